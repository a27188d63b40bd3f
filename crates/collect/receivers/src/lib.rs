//! Receivers of the OpenTelemetry Collector that measure a host or a Kubernetes cluster.
