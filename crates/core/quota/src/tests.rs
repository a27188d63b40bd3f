use super::*;
use base::unit::{ByteSize, SECOND_NS};

fn tenant(name: &str) -> Tenant {
    Tenant::new(name).unwrap()
}

fn with_memory(bytes: u64) -> Quotas {
    Quotas::new(Limits::default().fixed(), bytes, Clock::System, Registry::default())
}

#[test]
fn a_tenant_with_too_many_alerts_can_still_create_silences_and_others_find_room() {
    let quotas = with_memory(6400);
    let shop = tenant("shop");
    let mut alerts = quotas.charge(&shop, ObjectKind::Alert);
    alerts.resize(3200).unwrap();
    let refused = alerts.grow(1).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Limit);
    assert!(refused.message().contains("3201 bytes of memory, but the limit is 3200"), "{refused}");
    let mut silences = quotas.charge(&shop, ObjectKind::Silence);
    silences.resize(1600).unwrap();
    assert!(silences.grow(1).unwrap_err().message().contains("the limit is 4800"));

    let mut second = quotas.charge(&tenant("till"), ObjectKind::Alert);
    second.resize(800).unwrap();
    assert_eq!(second.grow(1).unwrap_err().kind(), ErrorKind::Busy);
    quotas.charge(&tenant("small"), ObjectKind::Alert).resize(100).unwrap();

    drop(alerts);
    assert_eq!(quotas.charged_bytes(&shop, ObjectKind::Alert), 0);
    second.grow(1).unwrap();
}

#[test]
fn stored_objects_load_beyond_the_limit_and_can_only_shrink() {
    let quotas = with_memory(1000);
    let shop = tenant("shop");
    let mut rules = quotas.charge(&shop, ObjectKind::RuleGroup);
    rules.set(5000);
    assert!(rules.grow(1).is_err());
    rules.resize(5000).unwrap();
    rules.resize(4000).unwrap();
    assert_eq!(quotas.charged_bytes(&shop, ObjectKind::RuleGroup), 4000);
}

#[test]
fn a_refused_count_names_the_value_the_limit_and_the_setting() {
    let registry = Registry::default();
    let limits = Limits { max_agents_count: 2, max_dashboards_count: 0, ..Limits::default() };
    let quotas = Quotas::new(limits.fixed(), u64::MAX, Clock::System, registry.clone());
    quotas.check_count(&tenant("shop"), ObjectKind::Agent, 2).unwrap();
    quotas.check_count(&tenant("shop"), ObjectKind::Dashboard, usize::MAX).unwrap();
    assert_eq!(
        quotas.check_count(&tenant("shop"), ObjectKind::Agent, 3).unwrap_err().message(),
        "the number of agents would be 3, but the limit is 2; stay below it, or raise max_agents_count for this tenant"
    );
    assert!(registry.render().contains(r#"{tenant="shop",kind="agent",limit="max_agents_count"} 1"#));
}

#[test]
fn each_tenant_and_kind_has_a_rate_of_its_own() {
    let clock = Clock::manual(0);
    let limits = Limits { object_change_rate: 0.5, ..Limits::default() };
    let quotas = Quotas::new(limits.fixed(), u64::MAX, clock.clone(), Registry::default());
    let taken = |name, kind| {
        (0..100).filter(|_| quotas.take_request(&tenant(name), kind, Action::Store).is_ok()).count()
    };
    assert_eq!(taken("shop", ObjectKind::Silence), 30);
    assert_eq!((taken("shop", ObjectKind::Dashboard), taken("till", ObjectKind::Silence)), (30, 30));
    quotas.take_request(&tenant("shop"), ObjectKind::Silence, Action::Remove).unwrap();
    clock.advance(10 * SECOND_NS);
    assert_eq!(taken("shop", ObjectKind::Silence), 5);
    assert_eq!(
        quotas.take_request(&tenant("shop"), ObjectKind::Silence, Action::Store).unwrap_err().kind(),
        ErrorKind::Rate
    );
}

#[test]
fn no_setting_makes_the_size_of_a_request_unlimited() {
    let limits = Limits { max_dashboard_size_bytes: ByteSize(0), ..Limits::default() };
    assert_eq!(ObjectKind::Dashboard.limits(&limits).request_bytes.value, 64 << 20);
    for (index, kind) in ObjectKind::ALL.into_iter().enumerate() {
        assert_eq!(kind as usize, index, "the ledger finds a kind by its position");
    }
}

#[test]
fn alerts_fire_when_stored_rules_take_all_memory() {
    let quotas = with_memory(1600);
    let mut rules = quotas.charge(&tenant("shop"), ObjectKind::RuleGroup);
    rules.set(5000);
    let mut alerts = ["shop", "till", "third"].map(|name| quotas.charge(&tenant(name), ObjectKind::Alert));
    assert!(alerts[0].resize(100).is_ok() && alerts[0].grow(1).is_err());
    assert!(alerts[1].resize(100).is_ok() && alerts[2].grow(1).is_err(), "the reserve is bounded");
    alerts[0].shrink(1);
    assert!(alerts[2].grow(1).is_ok());
    assert!(quotas.charge(&tenant("shop"), ObjectKind::RuleAlert).grow(100).is_ok());
    assert!(quotas.charge(&tenant("till"), ObjectKind::Dashboard).grow(1).is_err());
}
