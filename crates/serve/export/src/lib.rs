//! Writes log lines, samples and spans as Parquet, on request and daily.
