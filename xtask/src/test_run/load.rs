//! The share of the host that each test takes.

use super::Test;
use crate::packages::PROGRAM;

/// Many tests wait more than they compute.
pub const SLOTS_PER_CORE: usize = 3;

/// Tests start in this order, so that no slow one is left to run alone at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Load {
    /// It measures delays in a cluster that keeps two cores busy.
    TwoCores,
    Core,
    /// It has time limits, and keeps its server busy.
    BusyServer,
    /// It has time limits.
    Server,
    Integration,
    Unit,
}

/// The starts of the names of the tests of whole servers that take more than one slot.
const HEAVY: &[(&str, Load)] = &[
    ("chaos::", Load::TwoCores),
    ("crash::", Load::Core),
    ("object_flood::", Load::BusyServer),
    ("kafka::brokers_get_credentials", Load::BusyServer),
    ("reference_company::endpoints_", Load::BusyServer),
];

impl Load {
    pub fn of(test: &Test) -> Self {
        match (test.is_integration_test(), test.package == PROGRAM) {
            (false, _) => Self::Unit,
            (true, false) => Self::Integration,
            (true, true) => HEAVY
                .iter()
                .find(|(start, _)| test.name.starts_with(start))
                .map_or(Self::Server, |(_, load)| *load),
        }
    }

    pub fn slots(self) -> usize {
        match self {
            Self::TwoCores => 2 * SLOTS_PER_CORE,
            Self::Core => SLOTS_PER_CORE,
            Self::BusyServer => 2,
            Self::Server | Self::Integration | Self::Unit => 1,
        }
    }
}
