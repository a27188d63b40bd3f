//! The marker test: a value is planted in all signals and every kind of state is used. Then the value is deleted, masked or hidden,
//! or its tenant is removed, and it is searched everywhere.
//!
//! The routes come from the route table and the kinds from the registry, so a new one is covered without anybody remembering it.
//! Each scenario first runs the same searches where they must find the markers.

pub mod caller;
mod installation;
mod kinds;
pub mod objects;
mod protocols;
mod report;
mod routes;
mod rows;
mod search;
mod writers;

use crate::harness::{MINUTE, TestClock};
use caller::{Call, Caller};
use installation::{Installation, personal_data};
use kinds::Markers;
use report::{Report, places, places_with_copies};
use reqwest::Method;
use routes::Reader;
use search::Contents;
use serde_json::json;
use std::time::Duration;
use tenant_state::StateKind;
use tenant_state::kind::{OnDeletion, OnRemoval};

/// The interval of the rules, of span metrics and of the samples of Pushgateway groups.
const INTERVAL: Duration = Duration::from_secs(15);

fn table(name: &str) -> String {
    std::fs::read_to_string(format!("{}/tests/it/marker/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// The places that may have the id of a deleted customer: the request, the audit log, and the kinds that are declared to stay.
fn kept_by_deletion(markers: &Markers) -> Vec<String> {
    let kept =
        StateKind::ALL.iter().filter(|kind| matches!(kind.declaration().on_deletion, OnDeletion::Kept(_)));
    let copies = kept.flat_map(|kind| places_with_copies(*kind, markers));
    copies.chain(places("the delete request")).chain(places("the audit log")).collect()
}

/// A tenant in which all markers are planted.
struct Tenant {
    markers: Markers,
    member: Caller,
    /// The administrator of the server, who sees the most.
    reader: Reader,
}

struct Run {
    // The server must end before its clock.
    installation: Installation,
    clock: TestClock,
    report: Report,
}

impl Run {
    async fn start() -> Self {
        let clock = TestClock::start();
        Self { installation: Installation::start().await, clock, report: Report::default() }
    }

    async fn plant(&self, markers: Markers) -> Tenant {
        crate::harness::set_priority(true);
        let administrator = self.installation.administrator(markers.tenant);
        let name = format!("member-{}", crate::harness::now_ns());
        let token = json!({"name": name, "tenants": [markers.tenant], "permissions": ["read", "write"]});
        let member = administrator.create_token(&token).await;
        kinds::use_all(&administrator, &member, &markers, &self.installation.webhook_url).await;
        Tenant { markers, member, reader: Reader::unrestricted(&administrator) }
    }

    /// Lets alerts fire and be notified. Afterwards the rows of `tenants` are both in blocks and in write-ahead logs.
    async fn settle(&self, tenants: &[&Tenant]) {
        self.clock.advance_in_steps(MINUTE, INTERVAL).await;
        self.installation.flush().await;
        for Tenant { markers, member, .. } in tenants {
            member.send_all(markers.bystander.pushes().into_iter().chain(markers.customer.pushes())).await;
        }
        self.clock.advance_in_steps(2 * MINUTE, INTERVAL).await;
        crate::harness::set_priority(false);
    }

    /// Returns just after the server has written its own samples, so that the next ones are an interval away. One that is written
    /// during a delete request counts as later data, which a request spares.
    async fn await_periodic_samples(&self) {
        self.clock.advance_in_steps(INTERVAL, INTERVAL).await;
    }

    /// Responses, notifications, files and stored rows.
    async fn everything(&self, tenant: &mut Tenant) -> Contents {
        let responses = tenant.reader.read_all().await.and(self.installation.audit_log().await);
        self.clock.advance(Duration::ZERO).await;
        let rows = self.installation.stored_rows(tenant.markers.tenant).await;
        responses.and(self.installation.notifications("")).and(self.installation.files()).and(rows)
    }

    /// Proves that the searches can find what was planted, and returns what they have read.
    async fn expect_all_markers(&mut self, tenant: &mut Tenant) -> Contents {
        self.report.stage = "after planting";
        let contents = self.everything(tenant).await;
        let Tenant { markers, reader, .. } = tenant;
        for route in &reader.failing_routes {
            self.report.add(route);
        }
        self.report.expect_rows(&contents, &markers.customer);
        self.report.expect_at(&contents, &markers.customer.id, &places("copies of the id"));
        self.report.expect_at(&contents, &markers.customer.mailbox, &places("copies of the mailbox"));
        self.report.expect_all_kinds(&contents, markers);
        self.report.expect_all_protocols(&contents);
        contents
    }

    /// Only the `allowed` places may have the id of the customer, and no place the mailbox.
    fn expect_no_customer(&mut self, contents: &Contents, markers: &Markers, allowed: &[String]) {
        self.report.expect_only_at(contents, &markers.customer.id, allowed);
        self.report.expect_only_at(contents, &markers.customer.mailbox, &[]);
    }

    /// The rows of the customer must be there, but without the markers.
    fn expect_only_harmless_text(&mut self, contents: &Contents, markers: &Markers) {
        self.expect_no_customer(contents, markers, &[]);
        self.report.expect_at(contents, "payment", &places("rest of masked rows"));
    }

    /// Lets the cancel period, the rewrite and the delete delay pass, and then the half hour for which a replaced summary of a key
    /// index stays. Alerts would expire during longer steps.
    async fn let_deletion_finish(&self) {
        self.clock.advance_in_steps(6 * MINUTE, MINUTE).await;
        self.clock.advance_in_steps(42 * MINUTE, 3 * MINUTE).await;
    }

    /// Restarts the server, and lets it restore its alerts and repeat its notifications.
    async fn restart(&mut self) {
        self.report.stage = "after a restart";
        self.installation.forget_notifications();
        self.installation.restart().await;
        self.clock.advance_in_steps(5 * MINUTE, MINUTE).await;
    }

    /// Checks that the customer is deleted, and that the bystander and the objects of people are not.
    async fn expect_deleted(&mut self, tenant: &mut Tenant) {
        let contents = self.everything(tenant).await;
        let markers = &tenant.markers;
        self.expect_no_customer(&contents, markers, &kept_by_deletion(markers));
        self.report.expect_rows(&contents, &markers.bystander);
        self.report.expect_at(&contents, &markers.bystander.id, &places("alerts of the bystander"));
        for kind in StateKind::ALL.iter().filter(|kind| kind.folder().is_some()) {
            self.report.expect_written(&contents, markers, *kind);
        }
    }

    /// Checks that `contents` have nothing of the tenant of `markers` but the kinds that are declared to outlive it.
    fn expect_removed(&mut self, contents: &Contents, markers: &Markers) {
        let audit_log = places("the audit log");
        for customer in [&markers.customer, &markers.bystander] {
            self.report.expect_only_at(contents, &customer.id, &audit_log);
            self.report.expect_only_at(contents, &customer.mailbox, &[]);
        }
        for kind in StateKind::ALL {
            if !matches!(kind.declaration().on_removal, OnRemoval::Kept(_)) {
                self.report.expect_only_at(contents, &markers.written_into(*kind), &audit_log);
            }
        }
    }
}

#[tokio::test]
async fn a_deleted_value_is_nowhere() {
    let mut run = Run::start().await;
    let mut tenant = run.plant(Markers::new("shop", "gone")).await;
    run.settle(&[&tenant]).await;
    run.expect_all_markers(&mut tenant).await;

    run.report.stage = "while the request can be cancelled";
    run.await_periodic_samples().await;
    let request = Call::new(Method::POST, "/trefoil/api/v1/deletes");
    let selections = tenant.markers.customer.selections();
    let request = selections.iter().fold(request, |request, (signal, query)| request.with(signal, query));
    tenant.member.text(&request).await;
    // A message that was on its way has left.
    run.clock.advance(Duration::ZERO).await;
    run.installation.forget_notifications();
    run.clock.advance_in_steps(MINUTE, INTERVAL).await;
    let shown = tenant.reader.read_all().await.and(run.installation.notifications(""));
    let listed = places("lists of streams");
    let allowed = [kept_by_deletion(&tenant.markers), listed.clone()].concat();
    run.report.expect_only_at(&shown, &tenant.markers.customer.id, &allowed);
    run.report.expect_only_at(&shown, &tenant.markers.customer.mailbox, &listed);

    run.report.stage = "after the deletion";
    run.let_deletion_finish().await;
    run.expect_deleted(&mut tenant).await;
    run.restart().await;
    run.expect_deleted(&mut tenant).await;
    run.report.assert_clean();
}

/// One test has both scenarios, because the tenant with the hidden value is the control for the one with masks.
#[tokio::test]
async fn a_masked_value_is_nowhere_and_a_hidden_one_is_not_shown() {
    let mut run = Run::start().await;
    run.installation.administrator("masked").send_all(["logs", "metrics", "traces"].map(mask)).await;
    let mut markers = Markers::new("masked", "mask");
    // Masks apply to rows, and not to what people type.
    "typed".clone_into(&mut markers.typed_id);
    let mut masked = run.plant(markers).await;
    let mut plain = run.plant(Markers::new("plain", "hide")).await;
    let token = json!({"name": "support", "tenants": ["plain"], "permissions": ["read", "rules"], "hide": ["personal"]});
    let support = run.installation.administrator("plain").create_token(&token).await;
    // Messages are not masked for their receivers, but the rules of a restricted caller see only masked rows.
    support.send_all(kinds::alerting_rules("Support")).await;
    let mut restricted = Reader::restricted(&support, &plain.member);
    run.settle(&[&masked, &plain]).await;
    // This also fills the caches with unmasked answers to the requests of the restricted reader.
    run.expect_all_markers(&mut plain).await;

    run.report.stage = "under masks and hidden fields";
    let stored = run.everything(&mut masked).await;
    run.expect_only_harmless_text(&stored, &masked.markers);
    run.report.expect_all_protocols(&stored);
    let shown = restricted.read_all().await.and(run.installation.notifications("Support"));
    run.expect_only_harmless_text(&shown, &plain.markers);

    // A restart cannot bring back what was never stored, but it restores alerts from unmasked rows.
    run.restart().await;
    let shown = restricted.read_all().await.and(run.installation.notifications("Support"));
    run.expect_only_harmless_text(&shown, &plain.markers);
    run.report.assert_clean();
}

/// Stores an ingest rule that masks the personal data in `signal`.
fn mask(signal: &str) -> Call {
    let mut rule = personal_data();
    for (key, value) in [("name", signal), ("signal", signal), ("selector", "{}"), ("action", "mask")] {
        rule[key] = value.into();
    }
    Call::post("/trefoil/api/v1/ingest_rules", &rule)
}

#[tokio::test]
async fn a_removed_tenant_leaves_nothing() {
    let mut run = Run::start().await;
    let mut removed = run.plant(Markers::new("shop", "gone")).await;
    let mut neighbour = run.plant(Markers::new("shop2", "stay")).await;
    run.settle(&[&removed, &neighbour]).await;
    run.expect_all_markers(&mut removed).await;

    run.report.stage = "right after the removal";
    run.await_periodic_samples().await;
    let removal = Call::new(Method::DELETE, "/trefoil/api/v1/tenants/shop");
    if let Err(error) = run.installation.administrator("shop").try_text(&removal).await {
        run.report.add(&error);
    }
    run.clock.advance(Duration::ZERO).await;
    run.installation.forget_notifications();
    let (status, _) = removed.member.send(&Call::get("/loki/api/v1/labels")).await;
    if status != 401 {
        run.report.add(&format!("the token of the tenant gets {status}"));
    }
    let shown = removed.reader.read_all().await;
    run.expect_removed(&shown, &removed.markers);

    run.report.stage = "after the removal";
    run.let_deletion_finish().await;
    let contents = run.everything(&mut removed).await;
    run.expect_removed(&contents, &removed.markers);
    let kept = run.everything(&mut neighbour).await;
    run.report.expect_rows(&kept, &neighbour.markers.customer);
    run.report.expect_all_kinds(&kept, &neighbour.markers);
    // Objects that are left would collide with those of the successor.
    run.report.assert_clean();

    run.installation.restart().await;
    let mut successor = run.plant(Markers::new("shop", "anew")).await;
    run.settle(&[&successor]).await;
    let contents = run.expect_all_markers(&mut successor).await;
    run.expect_removed(&contents, &removed.markers);
    run.report.assert_clean();
}

#[test]
fn the_guide_names_each_kind_that_a_deletion_keeps() {
    let guide = include_str!("../../../../docs/guide/manage/delete.md").to_lowercase();
    let (_, exceptions) = guide.split_once("## what a request does not erase").unwrap();
    let (exceptions, _) = exceptions.split_once("\n## ").unwrap();
    for kind in tenant_state::StateKind::ALL.iter().map(|kind| kind.declaration()) {
        let is_kept = matches!(kind.on_deletion, tenant_state::kind::OnDeletion::Kept(_));
        assert!(!is_kept || exceptions.contains(&kind.name.to_lowercase()), "the guide lacks {}", kind.name);
    }
}
