use super::*;
use base::unit::{ByteSize, DAY_NS, Period};
use config::Config;
use limits::Limits;
use limits::{AggregationRule, DownsamplingRule, StreamRetention};
use model::{Signal, Tenant};
use store::SizeLimits;

const SELECTORS: [&str; 2] = [r#"{app="a"}"#, r#"{app="b"}"#];

/// The configuration of one compactor.
#[derive(Clone, Debug)]
struct Node {
    config: Config,
    of_team: Limits,
}

impl Node {
    fn keeping(days: i64) -> Self {
        let mut config = Config::default();
        config.compactor.retention_enabled = true;
        config.limits_config.retention_period = Period(days * DAY_NS);
        Self { of_team: config.limits_config.clone(), config }
    }

    fn settings(&self) -> RetentionSettings {
        RetentionSettings::new(&self.config).with_overrides(
            self.config.compactor.retention_enabled,
            &[("team".to_owned(), Arc::new(self.of_team.clone()))].into(),
        )
    }

    fn limits(&self, tenant: &str) -> &Limits {
        if tenant == "team" { &self.of_team } else { &self.config.limits_config }
    }

    fn as_peer(&self, name: &str) -> PeerRetention {
        let value = serde_json::to_value(self.settings()).unwrap();
        PeerRetention {
            node: name.into(),
            settings: Some((value.to_string().into(), Arc::new(value))),
            has_left: false,
        }
    }

    /// The retention of this node, which is called `a`, among `peers`.
    fn among(&self, peers: Option<&[PeerRetention]>) -> Arc<AgreedRetention> {
        let own = Arc::new(self.settings());
        let agreed = AgreedRetention::new(&Member::new("a", "", vec![Role::Compactor]));
        peers.inspect(|peers| agreed.update(&own, peers));
        agreed
    }

    fn agreed_limits(&self, peers: Option<&[PeerRetention]>, tenant: &str) -> Arc<Limits> {
        let own = self.enforced(tenant);
        self.among(peers).limits(Arc::new(move |_| own.clone()))(&Tenant::new(tenant).unwrap())
    }

    fn enforced(&self, tenant: &str) -> Arc<Limits> {
        enforced_limits(&Arc::new(self.limits(tenant).clone()), self.config.compactor.retention_enabled)
    }
}

/// Draws numbers below a limit.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }

    fn period(&mut self) -> Period {
        Period(self.below(5) as i64 * DAY_NS)
    }

    /// Changes one setting of `node`.
    fn change(&mut self, node: &mut Node) {
        let limits = if self.below(2) == 0 { &mut node.of_team } else { &mut node.config.limits_config };
        let period = self.period();
        let selector = SELECTORS[self.below(2) as usize].to_owned();
        let compactor = &mut node.config.compactor;
        let bytes = ByteSize(self.below(3) * 1000);
        match self.below(12) {
            0 => limits.retention_period = period,
            1 => limits.compactor_blocks_retention_period = period,
            2 => limits.block_retention = period,
            3 | 4 => {
                let signal = Signal::ALL[self.below(3) as usize].name().to_owned();
                let priority = self.below(2) as i64;
                limits.retention_stream.push(StreamRetention { signal, selector, priority, period });
            }
            5 => {
                limits.downsampling.push(DownsamplingRule { selector, after: period, interval: Period(1000) })
            }
            6 => limits.label_aggregation.push(AggregationRule {
                selector,
                after: period,
                ..AggregationRule::default()
            }),
            7 => {
                (limits.trace_sampling_after, limits.trace_sampling_share) =
                    (period, self.below(4) as f64 / 10.0)
            }
            8 => compactor.logs_retention_size = bytes,
            9 => compactor.traces_retention_size = bytes,
            10 => compactor.retention_free_space = bytes,
            _ => compactor.retention_enabled = self.below(4) > 0,
        }
    }
}

/// Time for which `limits` keep the stream that only `selector` matches.
fn kept_ns(limits: &Limits, is_enabled: bool, signal: Signal, selector: &str) -> i64 {
    let rules = limits.stream_retention(signal).into_iter().filter(|rule| rule.selector == selector);
    let rule = rules.min_by_key(|rule| (-rule.priority, rule.period));
    let period = rule.map_or(limits.retention(signal), |rule| rule.period);
    if is_enabled && !period.is_zero() { period.ns() } else { i64::MAX }
}

fn assert_keeps_all_of(agreed: &Limits, node: &Node, tenant: &str, seed: u64) {
    let limits = node.limits(tenant);
    for (signal, selector) in
        Signal::ALL.into_iter().flat_map(|signal| [SELECTORS[0], SELECTORS[1], ""].map(|it| (signal, it)))
    {
        let wanted_ns = kept_ns(limits, node.config.compactor.retention_enabled, signal, selector);
        assert!(kept_ns(agreed, true, signal, selector) >= wanted_ns, "seed {seed}");
    }
    assert!(agreed.downsampling.iter().all(|rule| limits.downsampling.contains(rule)), "seed {seed}");
    assert!(
        agreed.label_aggregation.iter().all(|rule| limits.label_aggregation.contains(rule)),
        "seed {seed}"
    );
    if !agreed.trace_sampling_after.is_zero() {
        assert!(
            (1..=agreed.trace_sampling_after.ns()).contains(&limits.trace_sampling_after.ns()),
            "seed {seed}"
        );
        assert!(agreed.trace_sampling_share >= limits.trace_sampling_share, "seed {seed}");
    }
}

#[test]
fn nothing_is_destroyed_that_any_compactor_keeps_and_every_difference_is_named() {
    for seed in 0..400 {
        let random = &mut Random(seed);
        let mut own = Node::keeping(3);
        (0..12).for_each(|_| random.change(&mut own));
        let mut others = [own.clone(), own.clone()];
        for other in &mut others {
            (0..random.below(3)).for_each(|_| random.change(other));
        }
        let peers = [others[0].as_peer("b"), others[1].as_peer("c")];
        let are_equal = others.iter().all(|other| other.settings() == own.settings());
        let agreed = own.among(Some(&peers));
        assert_eq!(
            agreed.notes().iter().any(|note| note.contains(" is ") && note.contains(" on a")),
            !are_equal,
            "seed {seed}"
        );
        assert!(
            agreed.notes().iter().all(|note| !note.contains("team") && !note.contains("app=")),
            "seed {seed}"
        );
        let own_sizes = SizeLimits::of(&own.config);
        let sizes = agreed.size_limits(Arc::new(move || own_sizes))();
        for node in others.iter().chain([&own]) {
            for tenant in ["team", "other"] {
                let limits = own.agreed_limits(Some(&peers), tenant);
                assert_keeps_all_of(&limits, node, tenant, seed);
                assert!(!are_equal || limits == own.enforced(tenant), "seed {seed}");
            }
            let wanted = SizeLimits::of(&node.config);
            let fits = |signal: Signal| {
                sizes.block_bytes[signal] == 0
                    || (1..=sizes.block_bytes[signal]).contains(&wanted.block_bytes[signal])
            };
            assert!(
                Signal::ALL.into_iter().all(fits) && sizes.free_bytes <= wanted.free_bytes,
                "seed {seed}"
            );
        }
    }
}

#[test]
fn the_longest_period_holds_and_the_note_has_the_values_and_the_nodes() {
    let peers =
        [Node::keeping(90).as_peer("b"), Node::keeping(30).as_peer("c"), Node::keeping(3).as_peer("d")];
    let own = Node::keeping(3);
    assert_eq!(own.agreed_limits(Some(&peers), "team").retention_period, Period(90 * DAY_NS));
    let notes = own.among(Some(&peers)).notes();
    assert!(notes[0].ends_with("retention_period is 3d on a, d, but 90d on b, but 30d on c"), "{notes:?}");
}

#[test]
fn the_retention_of_the_bucket_limits_a_node_only_where_it_keeps_more() {
    for (stored_days, own_days, kept_days) in [(0, 1, 0), (30, 3, 30), (30, 30, 30), (3, 30, 30), (3, 0, 0)] {
        let own = Node::keeping(own_days);
        let stored = Node::keeping(stored_days).settings();
        assert_eq!(stored.holds_back(&own.settings()), kept_days != own_days, "{stored_days} {own_days}");
        let agreed = own.among(Some(&[]));
        agreed.set_ceiling(Some(stored));
        let enforced = own.enforced("team");
        let limits = agreed.limits(Arc::new(move |_| enforced.clone()))(&Tenant::new("team").unwrap());
        assert_eq!(limits.retention_period, Period(kept_days * DAY_NS));
    }
    let mut own = Node::keeping(0);
    own.config.retention.total = Some(ByteSize(1000));
    assert!(RetentionSettings::default().holds_back(&own.settings()));
    let agreed = own.among(Some(&[]));
    agreed.set_ceiling(Some(RetentionSettings::default()));
    assert_eq!(agreed.size_limits(Arc::new(move || SizeLimits::of(&own.config)))().total_bytes, 0);
}

#[test]
fn a_guest_only_lengthens_the_retention_of_the_bucket_and_an_ingester_vouches_for_compactors() {
    use Standing::{Guest, Owner, Undecided};
    let in_bucket = Node::keeping(30).settings();
    for (role, standing, own_days, peer_days, is_stored) in [
        (Role::Compactor, Owner, 3, None, true),
        (Role::Compactor, Guest, 3, None, false),
        (Role::Compactor, Guest, 90, None, true),
        (Role::Compactor, Guest, 0, None, true),
        (Role::Compactor, Undecided, 90, None, false),
        (Role::Ingester, Owner, 3, Some(3), true),
        (Role::Ingester, Owner, 3, Some(30), false),
        (Role::Ingester, Owner, 3, None, false),
        (Role::Ingester, Guest, 3, Some(3), false),
    ] {
        let own = Arc::new(Node::keeping(own_days).settings());
        let agreed = AgreedRetention::new(&Member::new("a", "", vec![role]));
        agreed.update(&own, &Vec::from_iter(peer_days.map(|days| Node::keeping(days).as_peer("b"))));
        let stores = agreed.may_replace(&in_bucket, &own, standing) && agreed.all_have(&own);
        assert_eq!(stores, is_stored, "{role:?} {standing:?} {own_days} {peer_days:?}");
    }
}

#[test]
fn a_first_start_limits_the_size_on_a_disk_unless_the_file_states_a_period() {
    let space = |free_bytes| Some(base::disk::DiskSpace { free_bytes, total_bytes: 1 << 40 });
    let mut config = Config::default();
    let total = |config: &Config, space| Setting::of_first_start(config, space).value.total;
    assert_eq!(total(&config, space(60 << 20)), Some(ByteSize(40 << 20)));
    assert_eq!(total(&config, space(101 << 30)), Some(ByteSize(80 << 30)));
    assert_eq!(total(&config, None), None);
    config.limits_config.retention_period = Period(DAY_NS);
    assert_eq!(total(&config, space(60 << 20)), None);
    let applied = Setting::of_first_start(&config, None).applied_to(&config);
    assert_eq!(RetentionSettings::new(&applied).defaults.periods[0], Period(DAY_NS));
}

#[test]
fn unknown_settings_keep_everything() {
    let own = Node::keeping(3);
    let older = PeerRetention { settings: None, ..own.as_peer("b") };
    let later = Arc::new(serde_json::json!({"defaults": {"periods": ["1d", "1d", "1d"], "except": "b"}}));
    let later = PeerRetention { settings: Some(("00".into(), later)), ..own.as_peer("b") };
    for peers in [None, Some(&[older][..]), Some(&[later][..])] {
        assert_eq!(own.agreed_limits(peers, "team").retention_period, Period(0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_disagreement_warns_when_it_outlasts_a_rollout() {
    use cluster::installation::InstallationRecord;
    let bucket = bucket::Bucket::memory();
    let warnings = Warnings::default();
    let start = async |name: &str, days| {
        let members =
            cluster::Members::new(Member::new(name, "", vec![Role::Compactor]), base::Clock::manual(0));
        let (settings, receiver) = watch::channel(Arc::new(Node::keeping(days).settings()));
        let expected = ExpectedMembers::new(InstallationRecord::open(&bucket).await, members.clone());
        let agreed = AgreedRetention::new(&members.own());
        agreed.set_own(receiver);
        (settings, agreed, expected)
    };
    let (_settings, agreed, first) = start("a", 90).await;
    first.join().await;
    let _ = tokio::time::timeout(Duration::from_secs(1), agreed.run(&first, &warnings)).await;
    // It has a role more, so the second node does not replace it.
    let record = InstallationRecord::open(&bucket).await;
    record
        .change(&|it| {
            it.members.values_mut().for_each(|a| a.roles = vec!["compactor".into(), "ruler".into()])
        })
        .await
        .unwrap();
    let (settings, agreed, second) = start("b", 3).await;
    second.join().await;
    let checking = async {
        for (seconds, days, count) in [(200, 3, 0), (200, 3, 1), (5, 90, 0)] {
            settings.send_replace(Arc::new(Node::keeping(days).settings()));
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            assert_eq!((warnings.texts().len(), agreed.notes().len()), (count, usize::from(days == 3)));
        }
    };
    tokio::select! {
        () = agreed.run(&second, &warnings) => panic!("it never ends"),
        () = checking => {}
    }
}
