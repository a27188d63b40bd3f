use super::*;
use crate::StateKind;
use bucket::Bucket;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

const NAME: &str = "shop/silences";

/// An owner whose parsed records are the texts of a JSON list. A text begins with its key and a space.
struct Owner {
    collection: Collection,
    texts: Vec<String>,
}

fn key_of(text: &str) -> &str {
    text.split(' ').next().unwrap()
}

fn record(text: &str) -> Record {
    Record::new(key_of(text), serde_json::to_vec(text).unwrap())
}

/// The naive twin of a change: one list, searched from its start.
fn apply(texts: &mut Vec<String>, change: &Record) {
    let at = texts.iter().position(|text| key_of(text).as_bytes() == change.key);
    match (at, change.is_deletion()) {
        (Some(at), true) => drop(texts.remove(at)),
        (None, true) => {}
        (Some(at), false) => texts[at] = serde_json::from_slice(&change.content).unwrap(),
        (None, false) => texts.push(serde_json::from_slice(&change.content).unwrap()),
    }
}

impl Owner {
    fn new(documents: &Documents) -> Self {
        Self { collection: Collection::new(documents.clone(), NAME, Frame::JSON_LIST), texts: Vec::new() }
    }

    async fn refresh(&mut self) {
        let update = self.collection.read().await.unwrap();
        match &update.content {
            UpdateContent::Whole(content) => self.texts = serde_json::from_slice(content).unwrap(),
            UpdateContent::Changes(changes) => {
                changes.iter().for_each(|change| apply(&mut self.texts, change));
            }
        }
        self.collection.advance(update);
    }

    async fn change(&mut self, change: &Record) {
        for _ in 0..2 {
            let all = || Ok(self.texts.iter().map(|text| record(text)).collect());
            if self.collection.write(std::slice::from_ref(change), &all).await.unwrap() {
                return apply(&mut self.texts, change);
            }
            self.refresh().await;
        }
        panic!("a writer that has just read was refused");
    }
}

fn documents() -> Documents {
    Documents::open(&Bucket::memory(), StateKind::AlertmanagerObjects)
}

async fn newest_format(documents: &Documents) -> Format {
    let newest = *documents.stored_versions(NAME).await.unwrap().last().unwrap();
    documents.get(NAME, newest).await.unwrap().0
}

#[tokio::test]
async fn writers_that_fall_behind_lose_nothing() {
    let documents = documents();
    let mut owners = [(); 3].map(|()| Owner::new(&documents));
    let mut random = StdRng::seed_from_u64(1);
    let mut expected = Vec::new();
    let mut writer = 0;
    let mut journal_versions = 0;
    for step in 0..1500 {
        // Long turns let the others miss whole journals.
        if random.random_bool(if step % 500 < 100 { 0.5 } else { 0.01 }) {
            writer = random.random_range(0..owners.len());
        }
        let key = random.random_range(0..80).to_string();
        let change = if random.random_bool(0.2) {
            Record::deletion(&key)
        } else {
            record(&format!("{key} {step} {}", "x".repeat(random.random_range(0..1000))))
        };
        owners[writer].change(&change).await;
        apply(&mut expected, &change);
        assert_eq!(owners[writer].texts, expected, "step {step}");
        let format = newest_format(&documents).await;
        journal_versions += usize::from(format == Format::Journal);
        if step % 25 == 0 {
            let content = documents.read(NAME).await.unwrap().unwrap().content;
            assert_eq!(content, serde_json::to_vec(&expected).unwrap(), "step {step}");
        }
    }
    assert!(journal_versions > 1000, "{journal_versions}");
}

#[tokio::test]
async fn a_large_collection_may_be_stored_as_an_ordinary_document() {
    let documents = documents();
    let mut stale = Owner::new(&documents);
    let large = format!("a {}", "x".repeat(JOURNAL_BYTES_MIN));
    stale.change(&record(&large)).await;
    assert!(newest_format(&documents).await == Format::Journal);
    let whole = documents::encode(Format::Whole, &serde_json::to_vec(&[large.as_str(), "b 1"]).unwrap());
    assert!(documents.replace_with(NAME, 1, whole).await.unwrap());

    stale.change(&record("c 2")).await;
    assert_eq!(stale.texts, [large.as_str(), "b 1", "c 2"]);
    assert!(newest_format(&documents).await == Format::Journal);
}

#[tokio::test]
async fn ten_times_the_records_write_about_ten_times_the_bytes() {
    let mut written = Vec::new();
    for count in [200, 2000] {
        let documents = documents();
        let mut collection = Collection::new(documents.clone(), NAME, Frame::JSON_LIST);
        let mut bytes = 0;
        for index in 0..count {
            let change = record(&format!("{index} {}", "x".repeat(300)));
            assert!(collection.write(&[change], &|| Ok(Vec::new())).await.unwrap());
            bytes += documents.get(NAME, collection.version()).await.unwrap().1.len();
        }
        assert!(documents.stored_versions(NAME).await.unwrap().len() <= count / 8 + 34);
        written.push(bytes);
    }
    assert!(written[1] <= 12 * written[0], "{written:?}");
}

#[tokio::test]
async fn a_journal_that_lacks_a_change_is_damaged() {
    let documents = documents();
    let mut owner = Owner::new(&documents);
    for key in 0..4 {
        owner.change(&record(&format!("{key} {}", "x".repeat(JOURNAL_BYTES_MIN)))).await;
    }
    documents.bucket().delete(&format!("{NAME}/{:020}", 3)).await.unwrap();
    assert_eq!(documents.read(NAME).await.unwrap_err().kind(), ErrorKind::Corrupt);
}

#[tokio::test]
async fn the_stored_form_stays_readable() {
    let golden: [&[u8]; 2] = [
        include_bytes!("../documents/golden/version-2-snapshot"),
        include_bytes!("../documents/golden/version-2-change"),
    ];
    let frame = Frame::new("", "", "", "{}\n");
    let group = |namespace: &str, name: &str| Record::new(name, format!("- name: {name}\n")).under(namespace);
    let snapshot = journal::encode_snapshot(&frame, [group("a:\n", "one"), group("b:\n", "two")].iter());
    let change = journal::encode_change(7, &[group("a:\n", "three"), Record::deletion("two").under("b:\n")]);
    let documents = documents();
    for ((version, golden), entry) in (7..).zip(golden).zip([snapshot, change]) {
        assert_eq!(documents::encode(Format::Journal, &entry), golden);
        documents.create(NAME, version, Bytes::from_static(golden)).await.unwrap();
        assert!(JournalEntry::decode(entry[..entry.len() - 1].to_vec().into()).is_err());
    }
    let document = documents.read(NAME).await.unwrap().unwrap();
    assert_eq!((document.version, &*document.content), (8, &b"a:\n- name: one\n- name: three\n"[..]));
}

#[test]
fn a_snapshot_may_name_an_order() {
    let stored = "1:0\n1:[\n1:,\n1:]\n2:[]\n3:key\n0:\n1:a\n5:\"a 1\"\n";
    let entry = JournalEntry::decode(stored.into()).unwrap();
    assert_eq!(entry.frame, Some(Frame::JSON_LIST));
    assert_eq!(entry.records, [record("a 1")]);
}

#[tokio::test]
async fn a_collection_tells_whether_its_next_write_asks_for_all_records() {
    for (padding_bytes, is_journal) in [(0, false), (JOURNAL_BYTES_MIN, true)] {
        let documents = documents();
        let [mut first, mut second] = [(); 2].map(|()| Owner::new(&documents));
        let text = format!("a {}", "x".repeat(padding_bytes));
        assert!(first.collection.needs_all_records());
        first.change(&record(&text)).await;
        second.refresh().await;
        assert!(!first.collection.needs_all_records());
        assert_eq!(second.collection.needs_all_records(), !is_journal);
        let written = second.collection.write(&[record("b")], &|| Err(Error::invalid("asked"))).await;
        assert_eq!(written.is_ok(), is_journal);
    }
}
