use super::*;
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
