use super::*;
use cluster::installation::DiskNote;
use config::retention::Retention;

#[tokio::test]
async fn a_server_takes_its_retention_to_a_bucket_without_the_limit_of_its_disk() {
    let space = DiskSpace { free_bytes: 60 << 20, total_bytes: 1 << 40 };
    let first = Setting::of_first_start(&Config::default(), Some(space));
    for change in [json!("30d"), json!({"total": "1GB"})] {
        let proposed = Retention::from_value(&change).unwrap();
        let setting = first.changed(&proposed);
        assert!(setting.value.total.is_some());
        let directory = tempfile::tempdir().unwrap();
        let record = InstallationRecord::open(&store::folder_bucket(directory.path()).unwrap()).await;
        record.change(&|description| put(description, SETTING, json!(setting))).await.unwrap();
        let moved = setting_of_directory(directory.path()).await.unwrap().unwrap();
        assert_eq!(moved.value.by_signal(), proposed.by_signal());
        assert_eq!(moved.value.total, proposed.total);
    }
}

#[tokio::test]
async fn only_a_guest_with_a_shorter_retention_waits_for_a_confirmation() {
    let storage = tempfile::tempdir().unwrap();
    let bucket = store::folder_bucket(storage.path()).unwrap();
    let record = InstallationRecord::open(&bucket).await;
    record.change(&|description| description.id = "ours".to_owned()).await.unwrap();
    let data = tempfile::tempdir().unwrap();
    let mut config = Config::default();
    config.common.path_prefix = data.path().display().to_string();
    config.compactor.retention_enabled = true;
    let disk_id = store::disk_id::of(&config.wal_directory());
    for (owned, confirmed, days, waits) in [
        ("other", "another disk", 1, true),
        ("other", &*disk_id, 1, false),
        ("other", "another disk", 0, false),
        ("ours", "another disk", 1, false),
    ] {
        DiskNote { owned: Some(vec![owned.to_owned()]), ..DiskNote::default() }.write(data.path()).unwrap();
        record.change(&|description| description.confirmed_disks = vec![confirmed.into()]).await.unwrap();
        config.limits_config.retention_period = base::unit::Period(days * base::unit::DAY_NS);
        let limits = RuntimeLimits::open(&config).unwrap();
        let found = waits_for_confirmation(&limits, &bucket).await.unwrap();
        assert_eq!(found, waits, "{owned}, {confirmed}, {days} days");
    }
}
