//! Decodes InfluxDB's line protocol.
