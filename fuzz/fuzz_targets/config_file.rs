//! Configuration files of all products: each key has an effect, and the translated ones are read or rejected.
#![no_main]

use migrate::agent::{alloy, collector};
use migrate::{FileKind, Product, chart, product};
use std::path::Path;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let _ = alloy::parse(text).and_then(|blocks| {
        alloy::translate(
            &blocks,
            Path::new("/nowhere"),
            alloy::AlloyEnvironment { hostname: "machine", modules: Path::new("/nowhere") },
        )
    });
    let _ = migrate::parse_overrides(text, &config::Limits::default());
    let Ok(file) = config::yaml::parse(text) else { return };
    let translated = match FileKind::of(&file) {
        FileKind::Server(product) => product::translate(product, &file).file,
        FileKind::Values(chart) => chart::translate(chart, &file).values,
        _ => {
            // Inputs must not read the files of this host.
            let resolved = (!file.to_string().contains("${file:"))
                .then(|| collector::providers::Providers::new(&|_| None).resolve(&file));
            let settings = collector::translate_resolved(
                &resolved.and_then(Result::ok).unwrap_or_else(|| file.clone()),
                &file,
            )
            .settings;
            let _ = migrate::agent::parse(&settings.into());
            return;
        }
    };
    let own = product::translate(Product::Trefoil, &translated);
    let _ = config::Config::from_value(own.file);
});
