use super::*;
use bucket::{Bucket, Connection, OtherServers};
use bytes::Bytes;
use limits::Limits;
use tenant_state::documents::{Peers, answer_peer, set_peers};
use tenant_state::{Documents, StateKind};
use tokio::time::sleep;

struct Node {
    store: Arc<IngestRuleStore>,
    bucket: Bucket,
    tasks: [tokio::task::JoinHandle<()>; 2],
}

impl Drop for Node {
    fn drop(&mut self) {
        self.tasks.iter().for_each(|task| task.abort());
    }
}

impl Node {
    fn start(objects: &Bucket, disk: &Bucket, connection: Connection) -> Self {
        let bucket = objects.reconnect();
        bucket.set_local_copy(disk.clone());
        bucket.set_other_servers(|| OtherServers::Announcing);
        bucket.set_connection(connection);
        let quotas = Quotas::fixed(Limits { max_ingest_rules_count: 3, ..Limits::default() });
        let store = Arc::new(IngestRuleStore::new(
            Documents::open(&bucket, StateKind::IngestRules),
            quotas,
            Clock::manual(7),
        ));
        Self {
            tasks: [store.clone().run(), tenant_state::keep_documents(&bucket)].map(tokio::spawn),
            store,
            bucket,
        }
    }

    fn fresh(objects: &Bucket) -> Self {
        Self::start(objects, &Bucket::memory(), Connection::Works)
    }

    async fn edit(&self, edit: Edit, expected: Option<u64>) -> Result<Option<u64>, ErrorKind> {
        let list = self.store.edit(&Tenant::single(), &edit, expected, "anna", &HashKey::default()).await;
        list.map(|list| list.map(|list| list.version)).map_err(|error| error.kind())
    }

    /// The names of the rules that a push would get, joined.
    async fn names(&self, tenant: &str) -> Result<String, ErrorKind> {
        let rules = self.store.rules(&Tenant::new(tenant).unwrap()).await.map_err(|error| error.kind())?;
        Ok(rules.iter().map(|rule| rule.name.as_str()).collect())
    }
}

struct Peer(Bucket);

impl Peers for Peer {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Vec<Bytes>> {
        Box::pin(async move { vec![answer_peer(&self.0, &request).await.unwrap()] })
    }
}

fn rule(name: &str) -> IngestRule {
    let text = format!("{{name: {name}, signal: logs, selector: '{{}}', action: mask, values: [email]}}");
    crate::stored::text::parse_rule(text.as_bytes()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn changes_are_checked_and_reach_other_nodes() {
    let objects = Bucket::memory();
    let [one, other] = [(); 2].map(|()| Node::fresh(&objects));
    let (a, b) = tokio::join!(one.edit(Edit::Add(rule("a")), None), other.edit(Edit::Add(rule("b")), None));
    assert_eq!(a.unwrap().unwrap() + b.unwrap().unwrap(), 3);
    let long = IngestRule { description: "x".repeat(256 << 10), ..rule("c") };
    for (edit, expected, result) in [
        (Edit::Add(rule("a")), None, Err(ErrorKind::Conflict)),
        (Edit::Add(rule("b")), None, Err(ErrorKind::Conflict)),
        (Edit::Add(rule("c")), Some(1), Ok(None)),
        (Edit::Add(long), None, Err(ErrorKind::Limit)),
        (Edit::Add(IngestRule { action: "hash".into(), ..rule("c") }), None, Err(ErrorKind::Invalid)),
        (Edit::Set("a".into(), rule("b")), None, Err(ErrorKind::Invalid)),
        (Edit::Set("a".into(), rule("a")), None, Ok(Some(2))),
        (Edit::Set("c".into(), rule("c")), Some(2), Ok(Some(3))),
        (Edit::Add(rule("d")), None, Err(ErrorKind::Limit)),
        (Edit::Remove("d".into()), None, Err(ErrorKind::Missing)),
        (Edit::Remove("b".into()), None, Ok(Some(4))),
        (Edit::Set("a".into(), rule("e")), None, Ok(Some(5))),
    ] {
        assert_eq!(one.edit(edit.clone(), expected).await, result, "{:.200}", edit.describe());
    }
    assert_eq!(one.names("fake").await.unwrap(), "ec");
    sleep(Duration::from_secs(7)).await;
    assert_eq!(other.names("fake").await.unwrap(), "ec");
    assert_eq!(Node::fresh(&objects).names("fake").await.unwrap(), "ec");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_starts_in_an_outage_applies_the_rules_or_rejects_pushes() {
    start_in_an_outage(false, Ok("a"), Err(ErrorKind::Unavailable)).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_starts_in_an_outage_gets_the_newest_rules_from_a_peer() {
    start_in_an_outage(true, Ok("ab"), Ok("ab")).await;
}

/// Checks the names of the rules at a node whose disk has an old version, and at one whose disk is new.
async fn start_in_an_outage(
    has_peer: bool,
    with_old_disk: Result<&str, ErrorKind>,
    with_new_disk: Result<&str, ErrorKind>,
) {
    for outage in [Connection::Refuses, Connection::Hangs] {
        let objects = Bucket::memory();
        let disk = Bucket::memory();
        let running = Node::fresh(&objects);
        let stopped = Node::start(&objects, &disk, Connection::Works);
        running.edit(Edit::Add(rule("a")), None).await.unwrap();
        sleep(Duration::from_secs(30)).await;
        drop(stopped);
        running.edit(Edit::Add(rule("b")), None).await.unwrap();
        running.bucket.set_connection(outage);
        sleep(Duration::from_secs(120)).await;
        assert_eq!(running.names("fake").await.unwrap(), "ab");
        assert_eq!(running.edit(Edit::Remove("a".into()), None).await, Err(ErrorKind::Unavailable));
        for (disk, names) in [(disk.clone(), with_old_disk), (Bucket::memory(), with_new_disk)] {
            let node = Node::start(&objects, &disk, outage);
            if has_peer {
                set_peers(&node.bucket, Box::new(Peer(running.bucket.clone())));
            }
            assert_eq!(node.names("fake").await, names.map(str::to_owned), "with a peer: {has_peer}");
            assert_eq!(node.names("other").await, names.map(|_| String::new()));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_rule_keeps_its_times_while_others_change() {
    let documents = Documents::open(&Bucket::memory(), StateKind::IngestRules);
    let clock = Clock::manual(0);
    let store = IngestRuleStore::new(documents, Quotas::default(), clock.clone());
    let changed = IngestRule { description: "new".into(), ..rule("a") };
    for edit in [Edit::Add(rule("a")), Edit::Add(rule("b")), Edit::Set("a".into(), changed)] {
        clock.advance(1);
        store.edit(&Tenant::single(), &edit, None, "anna", &HashKey::default()).await.unwrap();
    }
    let list = store.known(&Tenant::single());
    assert_eq!([list.saved_ns("a"), list.saved_ns("b")], [vec![1, 3], vec![2]]);
}

#[tokio::test(start_paused = true)]
async fn the_first_format_stays_readable_and_an_unknown_one_stops_pushes_until_it_is_replaced() {
    let golden = r#"{"rules":[{"action":"mask","name":"a","selector":"{}","signal":"logs","values":["email"]}],"updated_by":"anna","updated_ns":7}"#;
    let objects = Bucket::memory();
    let documents = Documents::open(&objects, StateKind::IngestRules);
    for (tenant, content) in [("old", golden.to_owned()), ("fake", golden.replace("values", "later"))] {
        documents
            .update(tenant, |_| Ok(tenant_state::Edit::Replace(content.clone().into(), ())))
            .await
            .unwrap();
    }
    objects.put(&format!("ingest-rules/torn/{:020}", 1), "torn".into()).await.unwrap();
    let node = Node::fresh(&objects);
    assert_eq!(node.names("old").await.unwrap(), "a");
    for tenant in ["fake", "torn"] {
        assert_eq!(node.names(tenant).await, Err(ErrorKind::Unavailable));
        let id = Tenant::new(tenant).unwrap();
        let edit = Edit::ReplaceAll(vec![rule("a")]);
        node.store.edit(&id, &edit, Some(1), "anna", &HashKey::default()).await.unwrap().unwrap();
        assert_eq!(node.names(tenant).await.unwrap(), "a");
        let written = golden.replace(r#""updated_by""#, r#""saved_ns":{"a":[7]},"updated_by""#);
        assert_eq!(documents.read(tenant).await.unwrap().unwrap().content, written);
    }
}

#[tokio::test(start_paused = true)]
async fn twenty_writers_succeed_and_a_removed_tenant_starts_anew() {
    let objects = Bucket::memory();
    let tenant = Tenant::single();
    let nodes = [(); 2].map(|()| Node::fresh(&objects));
    let set = |client: usize| {
        let rule = IngestRule { description: client.to_string(), ..rule("a") };
        nodes[client % 2].edit(Edit::Set("a".into(), rule), None)
    };
    let results = futures_util::future::join_all((0..20).map(set)).await;
    assert!(results.iter().all(Result::is_ok), "{results:?}");
    tenant_state::Documents::open(&objects, tenant_state::StateKind::Pins)
        .empty_all_kinds(&tenant)
        .await
        .unwrap();
    sleep(Duration::from_secs(7)).await;
    for node in &nodes {
        assert_eq!(node.names("fake").await.unwrap(), "");
        assert_eq!(node.store.quotas.charged_bytes(&tenant, ObjectKind::IngestRule), 0);
    }
    nodes[0].edit(Edit::Add(rule("a")), None).await.unwrap();
}
