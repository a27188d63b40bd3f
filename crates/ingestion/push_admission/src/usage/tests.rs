use super::*;
use base::unit::SECOND_NS;

#[test]
fn rates_over_the_last_minute() {
    let usage = SampleUsage::default();
    let tenant = Tenant::single();
    usage.add(&tenant, 600, 30 * SECOND_NS);
    assert_eq!(usage.rate(&tenant, 30 * SECOND_NS), 10.0);
    usage.add(&tenant, 300, 90 * SECOND_NS);
    assert_eq!(usage.rate(&tenant, 90 * SECOND_NS), 10.0);
    assert_eq!(usage.rate(&tenant, 300 * SECOND_NS), 0.0);
    assert_eq!((usage.tenants(90 * SECOND_NS).len(), usage.tenants(300 * SECOND_NS).len()), (1, 0));
}
