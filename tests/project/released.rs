//! Every path of a released version still exists. The compiler makes this test.
//!
//! `tests/public-api.txt` has only the documented paths, and can be written again. This file has the
//! older paths too, and only grows.
#![expect(unused_imports, reason = "a missing path fails the build")]

mod root {
    use meta0::{
        Addition, AdminRequest, Alternative, Answer, AnswerError, AnyError, ApplyError,
        AssignError, Audit, Band, Base, BootstrapError, BootstrapOptions, Breach, BreachKind,
        BrokenRule, Budget, CacheStatus, Call, Candidate, Certificate, CertificateError, Change,
        CheckOptions, CheckReport, CheckSummary, Comparison, Confined, Cost, Curve, CurvePoint,
        Database, DecimalWeight, DecimalWeightError, DecommissionError, DecommissionOptions,
        Degradation, DiffError, Digits, DirectoryRequest, Domain, DomainLoad, DomainsLost,
        ExpectedNumber, ExpectedOutcome, ExplainedBase, ExplainedLoad, FilePart, Freed, FullDomain,
        Goal, Harm, Hindrance, InputError, JsonError, Level, LinkedService, Location,
        LocationError, Loss, LossOptions, Meta0Request, Meta2Request, MinDist, MissingLocation,
        Mistake, Naming, Next, Obstacle, OldCopies, Otherwise, Outcome, Outlook, OverCap, PREFIXES,
        Partial, Partner, PeerAnswer, Plan, PlanFileError, Portion, Prefix, PrefixError,
        PrefixMapping, Prepared, Preview, Progress, Ratio, RatioError, ReaddressError,
        RebalanceError, RebalanceOptions, Reference, Remedy, ReplaceError, ReplaceOptions, Replica,
        Request, RestError, Retention, RollingRestart, Round, RoundFile, RoundRebalance, Rows,
        Rules, RulesError, RulesFile, RulesFileError, Run, RunError, RunMark, RunOptions,
        RunProgress, RunReport, Safety, Scenario, ScenarioError, ScenarioFile, Service,
        ServiceIndex, ServiceList, ServiceListError, ServiceLoad, ServiceState, ServicesOf, Setup,
        Shares, Shortfall, Spread, Step, StepKind, Strategy, Stuck, StuckBase, SyntaxError,
        Tolerance, ToleranceDrop, ToleranceError, Topology, TopologyError, Unsatisfiable, Verified,
        VerifyError, Wave, WavePartial, Way, WeakenedBase, WithoutSteps, WordError, WorstLoss,
        WorstLosses, WorstOptions, count_prefixes, generate_prefixes, generate_short_prefixes,
        prefix_siblings, prefix_to_base, read_services, with_digits,
    };
}

mod files {
    use meta0::files::{
        DecimalWeight, DecimalWeightError, Degradation, RulesFile, RulesFileError, Setup,
        with_digits,
    };
}

mod meta2 {
    use meta0::meta2::{
        Container, ContainerError, ContainerOutcome, Event, Handled, IndexFault, Maintenance,
        Operation, Workload,
    };
}

mod operations {
    use meta0::operations::{
        Candidate, Freed, ReaddressError, ReplaceError, ReplaceOptions, Stuck,
    };
}

mod parts {
    use meta0::parts::{
        AssignError, InputError, JsonError, LocationError, Naming, PREFIXES, PrefixError, Ratio,
        RatioError, Rows, RulesError, ServiceIndex, ServiceList, ServiceListError, ServicesOf,
        SyntaxError, ToleranceError, TopologyError, WordError, count_prefixes,
        generate_short_prefixes, prefix_siblings, prefix_to_base,
    };
}

mod plans {
    use meta0::plans::{
        ApplyError, Candidate, DiffError, Freed, Partial, PlanFileError, Prepared, Progress,
        ReaddressError, ReplaceError, ReplaceOptions, RestError, Shortfall, Stuck, Verified,
        VerifyError, Wave, WavePartial, WithoutSteps,
    };
}

mod proof {
    use meta0::proof::{Budget, Certificate, CertificateError, Goal};
}

mod proxy {
    use meta0::proxy::{
        AdminRequest, Answer, AnswerError, CacheStatus, Database, DirectoryRequest, LinkedService,
        Meta0Request, Meta2Request, Otherwise, PeerAnswer, Reference, Request, Step, StepKind,
    };
}

mod questions {
    use meta0::questions::{
        Alternative, Comparison, Cost, Curve, CurvePoint, DomainsLost, ExpectedNumber,
        ExpectedOutcome, ExplainedBase, ExplainedLoad, FilePart, Harm, Loss, LossOptions, Obstacle,
        Outcome, Outlook, Partner, Portion, Prepared, Replica, RollingRestart, Round, RoundFile,
        RoundRebalance, Scenario, ScenarioError, ScenarioFile, ServiceState, Way, WeakenedBase,
        WorstLosses, WorstOptions,
    };
}

mod reports {
    use meta0::reports::{
        Addition, Band, Breach, BreachKind, BrokenRule, CheckSummary, Confined, DomainLoad,
        FullDomain, HighestLoad, OverCap, Remedy, ServiceLoad, Shares, Spread, ToleranceDrop,
        Unsatisfiable, UsableSpace, WorstLoss,
    };
}

mod review {
    use meta0::review::{
        Advice, Concern, Confined, Drawback, Mistake, Objection, Proposal, Refusal, Relevance,
        Review, ReviewError, Safety, Setting, ToleranceDrop, Verdict, Wish, WorstLoss,
    };
}

mod run {
    use meta0::run::{
        Audit, Call, Hindrance, LINK_TIME, NewerTable, Next, OldCopies, Preview, Retention, Run,
        RunError, RunMark, RunOptions, RunProgress, RunReport, StuckBase,
    };
}
