//! The data that an installation collects. As in real ones, it differs between services and has gaps.

use super::random::Random;

/// The signals that an installation has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    Logs,
    /// Logs and metrics.
    Metrics,
    /// Logs and traces, and mostly metrics.
    Traces,
}

/// The way in which a service logs a failed call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// The error, with the host that was called.
    WithHost,
    WithoutHost,
    /// Only that the request failed.
    Vague,
    Nothing,
}

/// The data that one service sends.
#[derive(Debug)]
pub struct Habits {
    pub counts_requests: bool,
    pub has_durations: bool,
    /// Whether its requests are counted for each route.
    pub has_routes: bool,
    /// Whether its streams and series have the labels of their node and zone.
    pub has_places: bool,
    pub wording: Wording,
}

/// The data that a database sends, and the way in which it is addressed.
pub struct DatabaseHabits {
    pub has_log: bool,
    pub logs_slow_statements: bool,
    pub has_exporter: bool,
    /// Whether clients connect to an IP address, which no other data has.
    pub is_reached_by_ip: bool,
}

/// The settings of a whole installation.
pub struct Telemetry {
    pub shape: Shape,
    pub has_places: bool,
    pub has_versions: bool,
    pub has_mesh: bool,
    /// Whether the access log of the entry has its upstreams.
    pub has_upstreams: bool,
    pub has_dns_log: bool,
    pub has_kubernetes_state: bool,
}

impl Telemetry {
    pub fn new(shape: Shape, random: &mut Random) -> Self {
        Self {
            shape,
            has_places: random.chance(0.75),
            has_versions: random.chance(0.6) || shape == Shape::Traces,
            has_mesh: random.chance(0.2) && shape == Shape::Metrics,
            has_upstreams: random.chance(0.3),
            has_dns_log: random.chance(0.5),
            has_kubernetes_state: random.chance(0.8),
        }
    }

    pub fn habits(&self, is_entry: bool, random: &mut Random) -> Habits {
        let has_access_log = random.chance(if is_entry { 0.85 } else { 0.5 });
        let has_metrics = random.chance(0.7) && self.shape == Shape::Metrics;
        Habits {
            counts_requests: has_access_log || has_metrics || self.has_mesh,
            has_durations: random.chance(0.65) || has_metrics || self.has_mesh,
            has_routes: has_metrics,
            has_places: random.chance(0.9) && self.has_places,
            wording: match random.unit() {
                ..0.6 => Wording::WithHost,
                ..0.8 => Wording::WithoutHost,
                ..0.9 => Wording::Vague,
                _ => Wording::Nothing,
            },
        }
    }
}

impl DatabaseHabits {
    pub fn new(random: &mut Random) -> Self {
        Self {
            has_log: random.chance(0.65),
            logs_slow_statements: random.chance(0.5),
            has_exporter: random.chance(0.6),
            is_reached_by_ip: random.chance(0.3),
        }
    }
}
