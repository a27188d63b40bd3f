//! Limits that all distributors keep together.

use cluster::Members;
use cluster::member::{Role, State};
use cluster::view::View;
use model::{Limits, Tenant, TenantLimits};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

/// Limits of a tenant with the part that belongs to one distributor.
struct Part {
    whole: Arc<Limits>,
    distributors: usize,
    part: Arc<Limits>,
}

/// Gives each distributor its part of the limits that are declared as shared.
pub fn divide(limits: TenantLimits, members: Members) -> TenantLimits {
    // Callers keep what they derive from limits as long as these are the same object.
    let parts: Mutex<HashMap<Tenant, Part>> = Mutex::default();
    Arc::new(move |tenant| {
        let whole = limits(tenant);
        let distributors = distributors(&members.view());
        if distributors < 2 {
            return whole;
        }
        let mut parts = parts.lock();
        if let Some(known) = parts.get(tenant)
            && known.distributors == distributors
            && Arc::ptr_eq(&known.whole, &whole)
        {
            return known.part.clone();
        }
        let part = Arc::new(whole.part(distributors));
        parts.insert(tenant.clone(), Part { whole, distributors, part: part.clone() });
        part
    })
}

/// Number of nodes that share the limits.
pub fn distributors(view: &View) -> usize {
    let healthy = view.members().iter().filter(|status| status.is_healthy).map(|status| &status.member);
    healthy
        .filter(|member| member.state == State::Active && member.roles.contains(&Role::Distributor))
        .count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Clock;
    use cluster::member::Member;

    fn member(name: &str) -> Member {
        Member { state: State::Active, protocol: 1, ..Member::new(name, "", vec![Role::Distributor]) }
    }

    #[test]
    fn distributors_share_the_rates() {
        let members = Members::new(member("a"), Clock::manual(0));
        let limits = divide(Limits::default().fixed(), members.clone());
        let tenant = Tenant::single();
        let whole = limits(&tenant);
        assert_eq!(whole.ingestion_rate_mb, 4.0);
        let other = Members::new(member("b"), Clock::manual(0));
        members.merge(other.read(|membership, now_ns| membership.news_of(&["b".into()], now_ns))).unwrap();
        let part = limits(&tenant);
        assert_eq!(
            (part.ingestion_rate_mb, part.ingestion_burst_size_mb),
            (2.0, whole.ingestion_burst_size_mb)
        );
        assert_eq!(part.metrics_generator_max_active_series * 2, whole.metrics_generator_max_active_series);
        assert!(Arc::ptr_eq(&part, &limits(&tenant)));
    }
}
