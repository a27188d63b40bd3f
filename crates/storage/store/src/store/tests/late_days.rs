//! The days that have got late rows.

use super::*;
use base::unit::{DAY_NS, HOUR_NS};
use model::late_days::LateDaysQuery;

#[tokio::test(flavor = "multi_thread")]
async fn only_days_with_late_rows_are_found() {
    let setup = TestSetup::new();
    let store = setup.open().await;
    let today = NOW_NS / DAY_NS;
    let late_days = async |delay_ns, received_after_ns| {
        let range = TimeRange::new((today - 20) * DAY_NS, today * DAY_NS);
        let query = LateDaysQuery { tenant: Tenant::single(), range, delay_ns, received_after_ns };
        Vec::from_iter(store.late_days(&query).await.unwrap().into_keys().map(|day| today - day))
    };
    for ages in [&[30, 9, 4, 0][..], &[7, 6], &[1]] {
        let rows = Vec::from_iter(ages.iter().map(|age| (NOW_NS - age * DAY_NS, "a line")));
        write_unchecked(&store, batch("shop", &rows)).await;
    }
    assert_eq!(late_days(HOUR_NS, 0).await, [9, 7, 6, 4, 1]);
    assert_eq!(late_days(6 * DAY_NS, 0).await, [9, 7]);
    assert_eq!(late_days(HOUR_NS, NOW_NS).await, [0; 0]);
}
