//! Laws of the schedule, on simulated cores that the queries which go on share equally.

use super::*;

const TICK: Duration = Duration::from_millis(5);
const THREADS: usize = 2;
const SEEDS: u64 = 100;

/// Sends one query after the other. Times are in milliseconds.
#[derive(Clone, Copy, Debug)]
struct Client {
    tenant: &'static str,
    /// Time that a query takes alone.
    work: u32,
    pause: u32,
}

/// Number below `end` that depends only on `seed` and on the earlier calls with it.
fn below(seed: &mut u64, end: u32) -> u32 {
    *seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    (*seed >> 33) as u32 % end
}

/// One to seven clients of `tenant` with queries of at least `work_min`.
fn any_clients(seed: &mut u64, tenant: &'static str, work_min: u32) -> Vec<Client> {
    let count = 1 + below(seed, 7);
    let client = |_| {
        let work_range = [50, 300, 2000][below(seed, 3) as usize];
        Client { tenant, work: work_min + below(seed, work_range), pause: below(seed, 2) * below(seed, 200) }
    };
    (0..count).map(client).collect()
}

/// The time of a query of `measured` that arrives after `start` beside `others`, and the part of it in which the query waited. The
/// simulation ends after a minute.
fn simulate(measured: Client, start: u32, others: &[Client]) -> (u32, u32) {
    let clients = [&[measured], others].concat();
    let tick = TICK.as_millis() as u32;
    let mut arrivals = Vec::from_iter([start].into_iter().chain(others.iter().map(|client| client.pause)));
    let mut running: Vec<Option<(u64, f64)>> = vec![None; clients.len()];
    let mut schedule = Schedule::default();
    let mut waited = 0;
    for now in (0..start + 60_000).step_by(tick as usize) {
        for (at, client) in clients.iter().enumerate().filter(|(at, _)| arrivals[*at] <= now) {
            running[at].get_or_insert_with(|| (schedule.add(client.tenant), f64::from(client.work)));
        }
        let goes_on = |at: &usize| running[*at].is_some_and(|(id, _)| schedule.may_go_on(id, THREADS));
        let going_on = Vec::from_iter((0..clients.len()).filter(goes_on));
        waited += tick * u32::from(running[0].is_some() && !going_on.contains(&0));
        schedule.charge(TICK);
        for at in going_on.iter().copied() {
            let (id, left) = running[at].as_mut().unwrap();
            *left -= f64::from(tick) / going_on.len() as f64;
            if *left <= 0.0 && at == 0 {
                return (now + tick - start, waited);
            } else if *left <= 0.0 {
                schedule.remove(*id);
                (running[at], arrivals[at]) = (None, now + clients[at].pause);
            }
        }
    }
    (60_000, waited)
}

const LONG: Client = Client { tenant: "a", work: 3000, pause: 0 };

#[test]
fn no_query_is_overtaken_for_ever() {
    for mut seed in 0..SEEDS {
        let others = any_clients(&mut seed, "a", 5);
        let (time, _) = simulate(LONG, below(&mut seed, 5000), &others);
        // Short queries take at most half of the time, and the long ones share the rest.
        let long_clients =
            others.iter().filter(|client| client.work > SHORT.as_millis() as u32).count() as u32;
        let share = if long_clients == 0 { 1 + THREADS as u32 } else { 2 * (1 + long_clients) };
        assert!(time <= share * LONG.work + 500, "{time} ms beside {others:?}");
    }
}

#[test]
fn long_queries_share_the_cores_equally() {
    for mut seed in 0..SEEDS {
        let others = any_clients(&mut seed, "a", 300);
        let (time, _) = simulate(LONG, below(&mut seed, 5000), &others);
        assert!(time <= (1 + others.len() as u32) * LONG.work * 11 / 10, "{time} ms beside {others:?}");
    }
}

#[test]
fn a_short_query_waits_for_no_long_one() {
    for mut seed in 0..SEEDS {
        let others = any_clients(&mut seed, "a", 60_000);
        let short = Client { work: 1 + below(&mut seed, 95), ..LONG };
        let (time, waited) = simulate(short, 3000 + below(&mut seed, 1000), &others);
        assert!(waited == 0 && time <= 2 * short.work + 15, "{time} ms for {short:?} beside {others:?}");
    }
}

#[test]
fn a_tenant_gains_little_from_sending_more_queries() {
    for mut seed in 0..SEEDS {
        let others = any_clients(&mut seed, "b", 5);
        let (time, _) = simulate(LONG, below(&mut seed, 5000), &others);
        // The other tenant has at most the turns of the short queries, and one of a long query.
        assert!(time <= 4 * LONG.work + 500, "{time} ms beside {others:?}");
        let others = any_clients(&mut seed, "b", 60_000);
        let (time, _) = simulate(LONG, 3000, &others);
        assert!(time <= 2 * LONG.work + 500, "{time} ms beside {others:?}");
    }
}

#[test]
fn neither_an_unused_turn_nor_work_that_could_not_be_stopped_causes_a_long_wait() {
    let mut schedule = Schedule::default();
    let [_idle, busy] = ["a"; 2].map(|tenant| schedule.add(tenant));
    schedule.charge(4 * SHORT);
    // One query was told to wait and never asks again, while the other has worked for a minute without asking.
    (schedule.queries[0].is_waiting, schedule.queries[0].has_turn) = (true, false);
    schedule.charge(Duration::from_secs(60));
    let waits = |_: &u32| {
        let is_waiting = !schedule.may_go_on(busy, THREADS);
        schedule.charge(TICK);
        is_waiting
    };
    let waited = TICK * (0..10_000).take_while(waits).count() as u32;
    assert!((LEAD_MAX / 2..=LEAD_MAX + 2 * SLICE).contains(&waited), "{waited:?}");
}
