//! Decodes Elasticsearch's `_bulk`, JSON lines and Splunk HEC.
