use super::*;

#[test]
fn a_reload_names_the_keys_of_global_that_need_a_restart() {
    let (old, mut new) = (Config::default(), Config::default());
    new.rule_files.push("rules.yml".to_owned());
    assert!(restart_warnings(&old, &new).is_empty());
    new.global.external_labels.insert("region".to_owned(), "us".to_owned());
    new.ruler.external_labels.clone_from(&new.global.external_labels);
    new.ruler.evaluation_interval = base::unit::Period(SECOND_NS);
    new.server.http_listen_port = 1;
    let warnings = restart_warnings(&old, &new);
    let subjects: Vec<_> = warnings.iter().filter_map(|text| text.split(" has changed").next()).collect();
    assert_eq!(subjects, ["evaluation_interval", "the section server"]);
}
