//! Decoders and encoders of the protocols that Trefoil speaks: pushes of Loki, Prometheus remote write, OTLP, Jaeger and Zipkin
//! are decoded; responses of Loki, Prometheus, Tempo and Jaeger are encoded. Agents report to servers in JSON.
//!
//! All are plain functions of bytes, without I/O and without a clock. Memory for decompressed and decoded requests is
//! always limited.

#![deny(missing_docs)]

pub mod agents;
pub mod bolt;
pub mod decode_budget;
pub mod decompress;
pub mod error;
pub mod exposition;
pub mod go_json;
pub mod histogram;
pub mod jaeger;
pub mod json_text;
pub mod label_name;
pub mod loki;
pub mod otlp;
pub mod port;
pub mod prometheus;
pub mod protobuf;
pub mod push;
pub mod response;
pub mod series;
pub mod targets;
pub mod thrift;
pub mod zipkin;

pub use error::{InvalidItems, WireError};
pub use push::Push;
