//! Searches and counts of text that repeats its templates, so that most blocks have a template index. The store in memory has none.

use super::layout::{Layouts, Row, sort_by_arrival};
use super::logs::LogRequest;
use super::random::Random;
use super::{Campaign, QUERIES_PER_SEED, START_NS};
use base::unit::{MINUTE_NS, SECOND_NS};
use model::{DETECTED_LEVEL, Direction, Labels, Signal};
use query::shared::eval::window::Steps;

/// Each `#` becomes a number.
const MESSAGES: &str = r#"GET /cart took # ms;GET /cart took #.#s;"Failed to spawn" after # tries;node-#failed;#error;
    TypeError: code:#;added # items;lock held #.#s"#;
const NEEDLES: &str = r#"|= "took";|= "/cart took 1";|= "failed";|= "Failed to spawn";|= "error";|= "added";!= "GET";!= "1 ms";
    |= "lock" or "items";|= "absent";|~ "(?i)error";|~ "(?i)fail|held";!~ "took|tries";|~ "held [1-9]\\.";|~ "^added";| search "spawn";
    | search "west";| detected_level="error";| zone="west""#;

fn lines(random: &Random, minutes: i64) -> Vec<Row> {
    let line = |_| {
        let app = random.text("web;web;jobs");
        let message = random.text(MESSAGES);
        let text: String = message
            .split_inclusive('#')
            .map(|part| part.replace('#', &random.below(12).to_string()))
            .collect();
        // Random bytes make the pages large enough for an index.
        let ids = [(); 4].map(|()| format!("{:x}", random.below(i64::MAX))).concat();
        let level =
            (DETECTED_LEVEL, if message.contains("rror") { "error" } else { random.text("info;info;warn") });
        let ts_ns = START_NS + random.below(minutes * 2) * 30 * SECOND_NS;
        let zone = (app == "jobs" && ts_ns < START_NS + minutes / 8 * MINUTE_NS).then_some(("zone", "west"));
        Row {
            stream: Labels::from_pairs([("app", app), ("pod", random.text("a;b"))]),
            ts_ns,
            body: format!("{text} id=0{ids}").into_bytes(),
            metadata: Labels::from_pairs([level].into_iter().chain(zone)),
        }
    };
    let mut rows: Vec<Row> = (0..2500).map(line).collect();
    if random.one_in(2) {
        sort_by_arrival(&mut rows, |row| row.ts_ns, random);
    } else {
        rows.sort_by_key(|row| row.ts_ns);
    }
    rows
}

fn request(random: &Random, minutes: i64) -> LogRequest {
    let filters = Vec::from_iter((0..random.pick(&[1, 1, 2])).map(|_| random.text(NEEDLES))).join(" ");
    let lines = format!("{{{}}} {filters}", random.text(r#"app=~".+";app="web";pod="a""#));
    // Most steps are whole cells of the index.
    let step_seconds = random.pick(&[60, 300, 300, 900, 3600, 70]).max(minutes / 60 * 60);
    let text = match random.below(5) {
        0 => lines,
        _ => {
            let grouping = random.text(";by (detected_level);by (pod, detected_level);by (zone)");
            format!("sum {grouping} (count_over_time({lines} [{step_seconds}s]))")
        }
    };
    let step_ns = step_seconds * SECOND_NS;
    let start_ns = START_NS + random.below(2) * step_ns;
    let steps = Steps { start_ns, end_ns: start_ns + random.pick(&[5, 70]) * step_ns, step_ns };
    LogRequest {
        text,
        steps,
        limit: random.pick(&[3, 100]),
        direction: random.pick(&[Direction::Forward, Direction::Backward]),
    }
}

#[test]
fn the_template_index_changes_no_answer() {
    Campaign::run(async |campaign, random| {
        let minutes = random.pick(&[16, 60, 300]);
        let layouts = Layouts::new(Signal::Line, &lines(random, minutes), &[], random).await;
        for _ in 0..QUERIES_PER_SEED {
            let _ = campaign.check(&request(random, minutes), &layouts, random).await;
        }
    });
}
