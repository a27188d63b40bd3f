//! Parses StatsD and DogStatsD, and aggregates their metrics.
