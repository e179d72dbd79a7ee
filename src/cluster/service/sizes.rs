//! The weight of a service as a size: where it is from, and how sizes become whole weights.

use std::num::NonZeroU16;
use std::sync::Arc;

use itertools::{Itertools, izip};
use serde::{Deserialize, Serialize};

use super::Service;
use crate::cluster::decimal_weight::DecimalWeight;
use crate::cluster::input_error::InputError;
use crate::cluster::location::Level;
use crate::cluster::size::{Size, Unit};

/// Where the weight of a service is from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WeightOrigin {
    /// It is no size.
    #[default]
    Plain,
    /// The list has a place for the weight, and no value there.
    Blank,
    /// A size that was written with its unit.
    Size,
    /// A size that was written without a unit.
    BareSize,
    /// The size of most services, since the list has no valid one. This has the reason, and a hint.
    BadCell(Arc<(String, Option<String>)>),
    /// The size of most services, since the caller has given none that fits theirs.
    Absent,
    /// The size of most services, since the rules have none.
    NoSize,
}

impl WeightOrigin {
    pub(crate) fn bad_cell(error: InputError) -> Self {
        Self::BadCell((error.reason, error.hint).into())
    }

    pub(super) const fn is_plain(&self) -> bool {
        matches!(self, Self::Plain)
    }

    pub(crate) const fn of(size: Size) -> Self {
        if size.unit.is_some() { Self::Size } else { Self::BareSize }
    }
}

impl Service {
    /// Sets the size of the disk, in place of a weight. A [`Topology`](crate::Topology) scales the sizes of its
    /// services to whole [weights](Service::weight).
    ///
    /// Services of one machine with the same volume and the same size share this size.
    ///
    /// If some services have sizes, one without a size counts like most others. For a review, that is a mistake.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Service, Topology};
    ///
    /// let disk = |name: &str| Service::new(name, format!("{name}.d1").parse().unwrap());
    /// let sized = [disk("a").with_size("960 GB".parse()?), disk("b").with_size("1.92 TB".parse()?)];
    /// let cluster = Topology::new(sized)?.with(disk("c"))?;
    /// assert!(cluster.services().iter().map(|service| service.weight().get()).eq([1, 2, 2]));
    /// assert_eq!(cluster.services()[0].size(), Some("0.96 TB".parse()?));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn with_size(self, size: Size) -> Self {
        Self { size: Some(size.into()), ..self.with_weight(NonZeroU16::MIN) }
    }

    /// The [size](Service::with_size), if the service has one. All sizes of a topology have the same unit.
    #[must_use]
    pub fn size(&self) -> Option<Size> {
        let scaled = || Size { number: self.unscaled_weight(), unit: self.weight_unit };
        self.size.as_deref().copied().or_else(|| self.has_size().then(scaled))
    }

    /// The part of the [size](Service::unscaled_weight) that is for this service.
    pub(crate) fn own_part(&self) -> DecimalWeight {
        part_of(self.unscaled_weight(), self.shared_by)
    }

    /// The number of services that share its size.
    pub(crate) const fn shared_by(&self) -> u16 {
        self.shared_by.get()
    }

    /// Whether the service is as its caller has made it, so that no size has affected its weight.
    fn is_unweighed(&self) -> bool {
        let is_plain = matches!(self.weight_origin, WeightOrigin::Plain | WeightOrigin::Blank);
        let is_derived = self.unscaled_weight.is_some() || self.own_weight.is_some();
        self.size.is_some()
            || (is_plain && !is_derived && (self.has_own_weight() || !self.is_imagined()))
    }

    /// States the weight as a number. It counts after [`scale_weights`].
    pub(crate) fn set_number(&mut self, number: DecimalWeight, origin: WeightOrigin) {
        self.unscaled_weight = Some(number);
        self.own_weight = Some(true);
        self.weight_origin = origin;
    }

    /// Takes the stated weight back.
    pub(crate) fn unset_number(&mut self, origin: WeightOrigin) {
        self.weight = NonZeroU16::MIN;
        self.shared_by = NonZeroU16::MIN;
        self.unscaled_weight = None;
        self.own_weight = None;
        self.weight_origin = origin;
    }

    #[cfg(feature = "review")]
    pub(crate) const fn weight_origin(&self) -> &WeightOrigin {
        &self.weight_origin
    }

    pub(crate) const fn set_weight_unit(&mut self, unit: Option<Unit>) {
        self.weight_unit = unit;
    }

    pub(crate) const fn weight_unit(&self) -> Option<Unit> {
        self.weight_unit
    }

    pub(crate) const fn has_size(&self) -> bool {
        matches!(self.weight_origin, WeightOrigin::Size | WeightOrigin::BareSize)
    }

    /// Whether other services have sizes, and this one has none.
    pub(crate) const fn lacks_size(&self) -> bool {
        matches!(
            self.weight_origin,
            WeightOrigin::BadCell(_) | WeightOrigin::Absent | WeightOrigin::NoSize
        )
    }

    /// Whether the list lets the service get replicas. Only then does its size matter.
    pub(crate) const fn is_open(&self) -> bool {
        self.is_available() && !self.put_locked
    }

    /// Why the list has no size for the service, if it can get replicas.
    pub(crate) fn size_error(&self) -> Option<InputError> {
        self.is_open().then(|| self.reason_for_no_size())?
    }

    pub(crate) fn reason_for_no_size(&self) -> Option<InputError> {
        match &self.weight_origin {
            WeightOrigin::BadCell(cell) => {
                Some(InputError { hint: cell.1.clone(), ..InputError::new(&cell.0) })
            }
            WeightOrigin::Absent => {
                let reason =
                    format!("service {} has no size in the unit of the others", self.address);
                Some(InputError::new(reason).with_hint("give each service a size with its unit"))
            }
            _ => None,
        }
    }
}

/// Whether [`weigh_by_sizes`] has work to do.
pub(crate) fn has_unweighed(services: &[Service]) -> bool {
    services.iter().any(|service| service.size.is_some() || service.has_size())
        && services.iter().any(Service::is_unweighed)
}

/// Gives services that are new among sizes their numbers, as a list would, and scales all weights.
pub(crate) fn weigh_by_sizes(services: &mut [Service]) {
    let units = services.iter().filter_map(|service| service.size.as_ref()?.unit);
    let unit = match services.iter().find(|service| service.has_size()) {
        Some(sized) => sized.weight_unit,
        None => units.clone().next().map(|_| Unit::common(units)),
    };
    for service in services.iter_mut().filter(|service| service.is_unweighed()) {
        match service.size.take().and_then(|size| Some((size.in_unit(unit)?, *size))) {
            _ if service.has_own_weight() => {
                service.set_number(service.unscaled_weight(), WeightOrigin::BareSize);
            }
            Some((number, size)) => service.set_number(number, WeightOrigin::of(size)),
            None => service.unset_number(WeightOrigin::Absent),
        }
        service.weight_unit = unit;
    }
    scale_weights(services);
}

/// Gives the services the whole weights that follow from their numbers. Planned services without a
/// number, and those that lack a size, get the number of most others: the largest, if several are as
/// frequent.
pub(crate) fn scale_weights(services: &mut [Service]) {
    let listed = services.iter().filter(|service| !service.is_imagined() && !service.lacks_size());
    let counts = listed.map(Service::unscaled_weight).sorted_unstable().dedup_with_count();
    let usual = counts.max().map_or(DecimalWeight::ONE, |(_, number)| number);
    let number_of = |service: &Service| {
        let is_guessed =
            service.lacks_size() || (service.is_imagined() && !service.has_own_weight());
        if is_guessed { usual } else { service.unscaled_weight() }
    };

    let numbers: Vec<_> = services.iter().map(number_of).collect();
    let sharers = count_sharers(services, &numbers);
    let parts = numbers.iter().zip(&sharers).map(|(&number, &count)| part_of(number, count));
    let weights = DecimalWeight::scale(&parts.collect_vec());
    for (service, number, weight, shared_by) in izip!(services, numbers, weights, sharers) {
        let scaled = service.clone().with_weight_as(weight, service.has_own_weight());
        let weight_origin = service.weight_origin.clone();
        *service = Service { shared_by, weight_origin, ..scaled.with_unscaled_weight(number) };
    }
}

fn part_of(size: DecimalWeight, sharers: NonZeroU16) -> DecimalWeight {
    if sharers == NonZeroU16::MIN {
        size
    } else {
        size.times(1, sharers.get().into()).unwrap_or(size)
    }
}

/// For each service, the number of those that have its volume and its size. Different sizes are quotas.
fn count_sharers(services: &[Service], numbers: &[DecimalWeight]) -> Vec<NonZeroU16> {
    let volumes = services.iter().zip(numbers).map(|(service, number)| {
        // A location of one part is often the name of a host.
        let is_volume = service.location.token(Level::Host).is_some() && !service.is_imagined();
        let machine = service.address.rsplit_once(':').map(|(machine, _)| machine);
        (is_volume && (service.has_size() || service.lacks_size())).then_some((
            &service.location,
            machine,
            number,
        ))
    });
    let counts = volumes.clone().flatten().counts();
    let count = |volume| u16::try_from(counts[&volume]).ok().and_then(NonZeroU16::new);
    volumes.map(|volume| volume.and_then(count).unwrap_or(NonZeroU16::MIN)).collect()
}
