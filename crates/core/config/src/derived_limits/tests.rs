use super::*;
use crate::yaml::ToTree as _;

const MIB: u64 = 1 << 20;

/// The values in the order of [`FORMULAS`], for a configuration that sets none of them.
fn derived(mut config: Config, available_mib: u64) -> Vec<u64> {
    config.derive_limits(available_mib * MIB, &|_| false).iter().map(|limit| limit.value).collect()
}

#[test]
fn limits_grow_with_the_memory_from_the_declared_defaults() {
    let of = |available_mib| derived(Config::default(), available_mib);
    assert_eq!(of(128), [150_000, 30_000, 5000, 4, 6, 30_000_000, 30_000_000]);
    assert_eq!(of(1024), [150_000, 30_000, 25_000, 8, 16, 30_000_000, 30_000_000]);
    assert_eq!(of(4096), [500_000, 100_000, 100_000, 32, 64, 32_000_000, 64_000_000]);
    // A host with 16 GB reports less, because the kernel takes some.
    for available_mib in [14_900, 16_384, 65_536] {
        assert_eq!(of(available_mib), [1_500_000, 300_000, 300_000, 96, 192, 96_000_000, 192_000_000]);
    }
}

#[test]
fn each_formula_sets_the_limit_that_it_names() {
    for formula in &FORMULAS {
        let mut config = Config::default();
        config.limits_config.max_global_series_per_user = 1_000_000;
        let before = config.limits_config.clone();
        let derived = config.derive_limits(16_384 * MIB, &|name| name != formula.name);
        assert_eq!(config.limits_config.changed_keys(&before), [formula.name]);
        let mut applied = before.clone();
        derived[0].apply(&mut applied);
        assert_eq!(applied, config.limits_config);
        let key = serde_json::Map::from_iter([(formula.name.to_owned(), derived[0].value.into())]);
        let expected = crate::with_overrides(&before, key).unwrap();
        assert_eq!(config.limits_config.to_value().unwrap(), expected.to_value().unwrap());
    }
}

#[test]
fn one_of_several_tenants_gets_a_third() {
    let shared = Config::default().shared_limits(16_384 * MIB, &|_| false);
    let values: Vec<u64> = shared.iter().map(|limit| limit.value).collect();
    assert_eq!(values, [500_000, 100_000, 100_000, 32, 64, 32_000_000, 64_000_000]);
}

#[test]
fn head_memory_decides_in_place_of_the_machine() {
    let mut config = Config::default();
    config.trefoil.head_memory = ByteSize(8192 * MIB);
    assert_eq!(derived(config.clone(), 512), derived(config.clone(), 65_536));
    assert_eq!(derived(config, 512)[0], 4_000_000);
}

#[test]
fn span_metrics_leave_room_in_a_series_limit_that_is_set() {
    for (all_series, expected) in [(1000, 30_000), (400_000, 80_000), (9_000_000, 300_000), (0, 300_000)] {
        let mut config = Config::default();
        config.limits_config.max_global_series_per_user = all_series;
        config.derive_limits(16_384 * MIB, &|name| name == "max_global_series_per_user");
        assert_eq!(config.limits_config.metrics_generator_max_active_series, expected, "{all_series}");
    }
}

/// The chart computes some limits itself, from the memory of a pod, of which unflushed rows get a quarter.
#[test]
fn the_helm_chart_has_the_same_numbers() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../deploy/chart/templates/_limits.tpl");
    let template = std::fs::read_to_string(path).unwrap();
    let mut compared = 0;
    for formula in &FORMULAS {
        let Some(row) = template.lines().find_map(|line| line.strip_prefix(formula.name)) else { continue };
        let numbers: Vec<u64> =
            row.split(|c: char| !c.is_ascii_digit()).filter_map(|text| text.parse().ok()).collect();
        let lowest = (formula.raise)(&mut Limits::default(), 0);
        assert!(numbers.ends_with(&[formula.per_gib / 4, lowest]), "{}{row}", formula.name);
        compared += 1;
    }
    assert_eq!(compared, 4);
}

#[test]
fn a_burst_follows_a_rate_that_is_set() {
    let mut config = Config::default();
    config.limits_config.ingestion_rate_mb = 10.0;
    config.derive_limits(16_384 * MIB, &|name| name == "ingestion_rate_mb");
    assert_eq!(config.limits_config.ingestion_burst_size_mb as u64, 20);
}
