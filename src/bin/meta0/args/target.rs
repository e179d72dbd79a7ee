//! The arguments that name the namespace which a command changes.

use clap::{Args, ValueHint};

use super::file;
use super::rules::{RuleArgs, only_rules_file};
use crate::failure::{Failure, Kind};
use crate::input::Input;
use crate::live::NamespaceArgs;

const PROXY: &str = "A proxy, as HOST:PORT or its URL. Name every proxy of the namespace: each \
                     has a cache to flush";

#[derive(Debug, Args)]
#[command(mut_arg("proxy", |option| option.help(PROXY).help_heading(None)))]
#[command(mut_arg("timeout", |option| option.help_heading("Pace")))]
pub(crate) struct TargetArgs {
    #[command(flatten)]
    live: NamespaceArgs,

    /// Rules file that names the namespace and its proxies [default: `$META0_RULES`]
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = file())]
    rules: Vec<Input>,
}

impl TargetArgs {
    /// The arguments, with those of the rules file.
    pub(crate) fn read(&self) -> Result<NamespaceArgs, Failure> {
        Ok(self.read_rules()?.live)
    }

    /// The rules of the file, with the namespace of the arguments.
    pub(crate) fn read_rules(&self) -> Result<RuleArgs, Failure> {
        let file =
            only_rules_file(&self.rules).map_err(|text| Failure::new(text).of_kind(Kind::Usage))?;
        let mut rules = RuleArgs::of_namespace(file, self.live.clone());
        // With --proxy, the rules file of `META0_RULES` is ignored.
        if !self.rules.is_empty() || self.live.proxy.is_empty() {
            rules.read_file()?;
        }
        Ok(rules)
    }
}
