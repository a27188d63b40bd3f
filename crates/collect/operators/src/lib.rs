//! The operators of the OpenTelemetry Collector's log receivers, and their expression language.
