//! The weight of a service as a size: where it is from, and how sizes become whole weights.

use std::num::NonZeroU16;
use std::sync::Arc;

use itertools::Itertools;

use super::Service;
use crate::cluster::decimal_weight::DecimalWeight;
use crate::cluster::input_error::InputError;
use crate::cluster::size::{Size, Unit};
use crate::util::Uncompared;

/// Where the weight of a service is from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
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
    /// The size of most services, since the list has no valid one. The error says why.
    BadCell(Arc<InputError>),
    /// The size of most services, since the rules have none.
    #[cfg_attr(not(feature = "review"), expect(dead_code, reason = "only rules files store sizes"))]
    NoSize,
}

impl WeightOrigin {
    pub(crate) const fn of(size: Size) -> Self {
        if size.unit.is_some() { Self::Size } else { Self::BareSize }
    }
}

impl Service {
    /// States the weight as a number. It counts after [`scale_weights`].
    pub(crate) fn set_number(&mut self, number: DecimalWeight, origin: WeightOrigin) {
        self.unscaled_weight = Uncompared(Some(number));
        self.own_weight = Uncompared(Some(true));
        self.weight_origin = Uncompared(origin);
    }

    /// Takes the stated weight back.
    pub(crate) fn unset_number(&mut self, origin: WeightOrigin) {
        self.weight = NonZeroU16::MIN;
        self.unscaled_weight = Uncompared(None);
        self.own_weight = Uncompared(None);
        self.weight_origin = Uncompared(origin);
    }

    pub(crate) const fn weight_origin(&self) -> &WeightOrigin {
        &self.weight_origin.0
    }

    pub(crate) const fn set_weight_unit(&mut self, unit: Option<Unit>) {
        self.weight_unit = Uncompared(unit);
    }

    pub(crate) const fn weight_unit(&self) -> Option<Unit> {
        self.weight_unit.0
    }

    pub(crate) const fn has_size(&self) -> bool {
        matches!(self.weight_origin.0, WeightOrigin::Size | WeightOrigin::BareSize)
    }

    /// Whether other services have sizes, and this one has none.
    pub(crate) const fn lacks_size(&self) -> bool {
        matches!(self.weight_origin.0, WeightOrigin::BadCell(_) | WeightOrigin::NoSize)
    }

    /// Whether the list lets the service get replicas. Only then does its size matter.
    pub(crate) const fn is_open(&self) -> bool {
        self.is_available() && !self.put_locked
    }

    /// Why the list has no size for the service, if it can get replicas.
    pub(crate) fn size_error(&self) -> Option<&InputError> {
        match self.weight_origin() {
            WeightOrigin::BadCell(error) if self.is_open() => Some(error),
            _ => None,
        }
    }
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
    let weights = DecimalWeight::scale(&numbers);
    for ((service, number), weight) in services.iter_mut().zip(numbers).zip(weights) {
        let scaled = service.clone().with_weight_as(weight, service.has_own_weight());
        let weight_origin = service.weight_origin.clone();
        *service = Service { weight_origin, ..scaled.with_unscaled_weight(number) };
    }
}
