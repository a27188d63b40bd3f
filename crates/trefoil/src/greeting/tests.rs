use super::*;
use crate::args::{Args, Command};
use base::unit::{ByteSize, DAY_NS, Period};
use clap::Parser;

fn greeting(files: Option<Vec<PathBuf>>) -> Greeting {
    Greeting {
        url: "http://127.0.0.1:3200".to_owned(),
        other_ports: vec![("otlp-grpc", ([127, 0, 0, 1], 4317).into())],
        data: "/data".into(),
        retention: Some("30d".to_owned()),
        followed_files: files,
        first_admin: None,
        is_default: false,
    }
}

#[test]
fn all_commands_are_valid() {
    for files in [None, Some(vec![]), Some(vec!["/var/log/a.log".into(); 9])] {
        let text = greeting(files).text(Colors::stdout(), "trefoil");
        let commands: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("  trefoil ")).collect();
        assert!(commands.len() >= 2, "{text}");
        for command in commands {
            let words = command.split('\'').enumerate().flat_map(|(at, part)| match at % 2 {
                0 => part.split_whitespace().collect(),
                _ => vec![part],
            });
            let args = Args::try_parse_from(std::iter::once("trefoil").chain(words)).unwrap();
            assert!(
                matches!(
                    args.command,
                    Some(Command::Diagnose(_) | Command::Query(_) | Command::Tail(_) | Command::Load(_))
                ),
                "{command}"
            );
            assert!(command.ends_with(" --addr http://127.0.0.1:3200"), "{command}");
        }
    }
}

#[test]
fn the_way_to_an_administrator_is_a_link_or_a_valid_command() {
    let text = |offer| greeting(None).offer_text(&offer, Colors::stdout(), "trefoil");
    let with_link = text(FirstAdminOffer::Link("join#SECRET".to_owned()));
    assert!(with_link.lines().any(|line| line == "  http://127.0.0.1:3200/join#SECRET"), "{with_link}");
    let with_command = text(FirstAdminOffer::Command);
    let command = with_command.lines().find(|line| line.starts_with("  trefoil ")).unwrap();
    let args = Args::try_parse_from(command.split_whitespace()).unwrap();
    assert!(matches!(args.command, Some(Command::People(_))), "{command}");
    assert!(with_link.contains(command.trim()), "{with_link}");
}

#[test]
fn the_retention_has_its_periods_and_its_size() {
    let mut config = Config::default();
    assert_eq!(retention_summary(&config), None);
    config.compactor.retention_enabled = true;
    config.retention.total = Some(ByteSize(40 << 30));
    config.limits_config.retention_period = Period(30 * DAY_NS);
    let text = retention_summary(&config).unwrap();
    assert!(text.contains("30d") && text.contains("; up to 40GB"), "{text}");
}
