//! Remote write 1.0 and 2.0: decoded series are encoded to the same series, and admitted they make a valid batch.
#![no_main]

use limits::Limits;
use model::Tenant;
use wire::prometheus::{write_v1, write_v2};
use wire::series::{MetricMetadata, Series, SeriesVisitor};

/// Encodes each series, decodes the result and compares it with the series.
struct RoundTrip;

impl SeriesVisitor for RoundTrip {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), wire::WireError> {
        let body = wire::prometheus::encode::write_request(std::slice::from_ref(series), &[]);
        assert!(write_v1::decode(&body, &mut Comparison(series)).is_ok());
        Ok(())
    }

    fn visit_metadata(&mut self, _metadata: MetricMetadata<'_>) {}
}

/// Compares a decoded series with the expected one. Floats are compared as text, because NaN is not equal to itself.
struct Comparison<'a>(&'a Series<'a>);

impl SeriesVisitor for Comparison<'_> {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), wire::WireError> {
        assert_eq!(format!("{:?}", series.floats), format!("{:?}", self.0.floats));
        assert_eq!(series.labels, self.0.labels);
        assert_eq!(series.exemplars.len(), self.0.exemplars.len());
        assert_eq!(series.histograms.len(), self.0.histograms.len());
        Ok(())
    }

    fn visit_metadata(&mut self, _metadata: MetricMetadata<'_>) {}
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _ = write_v1::decode(bytes, &mut RoundTrip);
    let _ = write_v2::decode(bytes, &mut RoundTrip);
    let tenant = Tenant::single();
    let limits = Limits::default();
    for version in [1, 2] {
        let mut admission = push_admission::samples::SampleAdmission::new(&tenant, &limits, 0, 1 << 20);
        let _ = match version {
            1 => write_v1::decode(bytes, &mut admission),
            _ => write_v2::decode(bytes, &mut admission),
        };
        let batch = admission.finish().batch;
        let decoded = model::Batch::decode(batch.bytes().clone()).expect("an admitted batch is valid");
        for row in decoded.streams().flat_map(|stream| stream.rows()) {
            assert!(model::sample::Sample::decode(row.body).is_some());
        }
    }
});
