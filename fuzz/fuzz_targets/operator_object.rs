//! The `spec` of objects of the Prometheus operator, which CRDs without a schema let through unchecked.
#![no_main]

use kubernetes::SelectedObject;
use kubernetes::operator::{MatcherStrategy, References, alertmanager_config, check_fields};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let Ok(content) = serde_json::from_str::<serde_json::Value>(text) else { return };
    for kind in ["ServiceMonitor", "PodMonitor", "Probe", "ScrapeConfig", "PrometheusRule"] {
        let _ = check_fields(kind, &content);
    }
    let object = SelectedObject { namespace: "shop".to_owned(), name: "web".to_owned(), content };
    let config =
        alertmanager_config(&object, &References::new(Default::default()), &MatcherStrategy::OnNamespace);
    if let Some(route) = config.unwrap_or_default().get("route") {
        assert!(route["matchers"].as_array().unwrap().contains(&r#"namespace="shop""#.into()));
    }
});
