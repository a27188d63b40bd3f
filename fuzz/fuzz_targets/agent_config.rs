//! Configurations of the agent and of Promtail: stages that are accepted can process a line.
#![no_main]

use agent::entry::Entry;
use agent::stage::{Flush, Pipeline, StageContext};
use agent_config::AgentConfig;
use model::Labels;

libfuzzer_sys::fuzz_target!(|text: &str| {
    // This stage opens the file that the configuration names.
    if text.contains("geoip") {
        return;
    }
    let context = StageContext::new(query::logql::run::compile_predicate);
    let Ok(config) = config::yaml::parse(text).and_then(AgentConfig::from_value) else { return };
    for source in config.scrape_configs {
        if let Ok(mut pipeline) = Pipeline::parse(&source.pipeline_stages, &context) {
            let line = r#"2026-01-02T03:04:05Z level=info n=7 {"a":[1,"x"]}"#;
            pipeline.apply(Entry::new(0, line.to_owned(), &Labels::from_pairs([("job", "a")])));
            pipeline.flush(Flush::All, &mut Vec::new());
        }
    }
});
