use super::*;
use crate::server::{LoadedConfig, Sources, load};
use crate::{Product, RefusedKey, flags, parse_overrides, product};
use config::Limits;
use serde_json::json;

/// Loads a file with `text`, with the flags in `args`.
fn loaded(text: &str, args: &[&str]) -> anyhow::Result<LoadedConfig> {
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("config.yaml");
    std::fs::write(&file, text)?;
    let args = flags::translate(args.iter().map(|arg| (*arg).to_owned()).collect());
    let flags: Vec<String> = args.iter().map(|arg| arg.replace("--loki-flag=", "")).collect();
    load(Sources { file: Some(&file), flags: &flags, ..Sources::default() })
}

fn refusal(text: &str, args: &[&str]) -> String {
    format!("{:#}", loaded(text, args).err().unwrap_or_else(|| panic!("{text} {args:?} is accepted")))
}

/// A seeded sequence of numbers (xorshift).
struct Random(u64);

impl Random {
    fn below(&mut self, count: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % count as u64) as usize
    }
}

/// `path` with each kind of error in one of its names.
fn misspellings(path: &str, random: &mut Random) -> Vec<String> {
    let bytes = path.as_bytes();
    let places: Vec<usize> =
        (1..bytes.len()).filter(|at| bytes[at - 1..=*at].iter().all(u8::is_ascii_alphabetic)).collect();
    let mut edited = |edit: &dyn Fn(&mut Vec<u8>, usize)| {
        let mut bytes = bytes.to_vec();
        edit(&mut bytes, places[random.below(places.len())]);
        String::from_utf8(bytes).unwrap()
    };
    let words: Vec<_> = path.split('_').map(|word| word[..1].to_uppercase() + &word[1..]).collect();
    vec![
        edited(&|bytes, at| drop(bytes.drain(at..=at))),
        edited(&|bytes, at| bytes.insert(at, b'x')),
        edited(&|bytes, at| bytes[at] = b'q'),
        edited(&|bytes, at| bytes.swap(at - 1, at)),
        format!("{path}s"),
        path.replace('_', "-"),
        path.replace('.', "_"),
        path.to_uppercase(),
        words.concat(),
    ]
}

/// The reason for which a file of `product` with a value at `path` is rejected; `None` if the key has an effect.
fn reason(product: Product, path: &str) -> Option<String> {
    let mut file = tree::empty();
    tree::set(&mut file, path, "on".into());
    let effects = product::translate(product, &file).effects;
    match &effects[0].1 {
        KeyEffect::Refused(reason) => Some(reason.to_string()),
        KeyEffect::Used | KeyEffect::UsedAs(_) => None,
        other => panic!("{path} in a file of {product} is {other:?}"),
    }
}

#[test]
fn every_misspelling_of_a_protective_key_is_refused() {
    let mut random = Random(0x5eed);
    for product in [Product::Trefoil, Product::Mimir, Product::Tempo] {
        let table = product.table();
        for path in protective::own_paths().iter().flat_map(|own| walk::paths_for(&table, own)) {
            for written in misspellings(&path, &mut random).iter().filter(|written| **written != path) {
                let reason = reason(product, written).unwrap_or_else(|| panic!("{written} is used"));
                assert!(reason.contains("did you mean `"), "{written}: {reason}");
            }
        }
    }
}

#[test]
fn every_misplaced_protective_key_is_refused() {
    for path in protective::own_paths() {
        let is_unique = Product::Trefoil.review().unique_key(&path).is_some();
        let names: Vec<&str> = path.split('.').collect();
        let length = 1 + usize::from(["type", "file", "enabled"].contains(&names[names.len() - 1]));
        let name = names[names.len() - length..].join(".");
        let mut sections = vec!["", "server", "common", "querier", "trefoil", "limits_config", "security"];
        if is_unique {
            sections.extend(["frontend", "memberlist", "common.ring", "security.all.of.it"]);
        }
        for section in sections.into_iter().filter(|section| length == 1 || *section != "security") {
            // Some names are right in several sections.
            let reason = reason(Product::Trefoil, &tree::joined(section, &name));
            assert!(reason.is_none_or(|reason| reason.starts_with(UNKNOWN_KEY.as_str())), "{section} {name}");
        }
    }
}

#[test]
fn every_secret_is_protective() {
    for path in tree::paths(&Config::default_keys()) {
        let mut file = tree::empty();
        tree::set(&mut file, &path, "hush".into());
        let is_secret = Config::from_value(file).is_ok_and(|config| !format!("{config:?}").contains("hush"));
        assert!(!is_secret || protective::is_protective(&path), "{path}");
    }
}

#[test]
fn refusals_name_the_key_that_was_meant() {
    for (text, key, meant) in [
        ("trefoil: {require_tokens: true}", "trefoil.require_tokens", "trefoil.require_token"),
        ("require_token: true", "require_token", "trefoil.require_token"),
        ("{server: {}, basic_auth_users: {a: b}}", "basic_auth_users", "trefoil.basic_auth_users"),
        ("trefiol: {threads: 1, requireToken: true}", "trefiol.requireToken", "trefoil.require_token"),
        ("trefoil: {thread: 0}", "trefoil.thread", "trefoil.threads"),
        ("{server: {}, auth_enabled:true}", "auth_enabled", "auth_enabled"),
        ("auth: {enabled: true}", "auth.enabled", "auth_enabled"),
        ("{trefoil: {}, multitenancy_enabled: true}", "multitenancy_enabled", "auth_enabled"),
        ("server: {tls: {cert_file: a}}", "server.tls.cert_file", "server.http_tls_config.cert_file"),
        ("memberlist: {tls_enable: true}", "memberlist.tls_enable", "memberlist.tls_enabled"),
        ("ruler: {enable_apis: false}", "ruler.enable_apis", "ruler.enable_api"),
        ("limits: {blocked_querys: [{pattern: a}]}", "limits.blocked_querys", "limits.blocked_queries"),
        ("{limits: {}, require_token: true}", "require_token", "trefoil.require_token"),
        ("{global: {}, storage: {require_token: true}}", "storage.require_token", "trefoil.require_token"),
        ("{global: {}, rule_file: [a]}", "rule_file", "rule_files"),
        (
            "{schema_config: {configs: [{object_store: s3}]}, storage_config: {object_store: {s3: {bucket_name: a, sse: {typ: SSE-S3}}}}}",
            "storage_config.object_store.s3.sse.typ",
            "storage_config.object_store.s3.sse.type",
        ),
    ] {
        let error = refusal(text, &[]);
        assert!(
            error.starts_with(&format!("{key}: ")) && error.contains(&format!("did you mean `{meant}`?")),
            "{error}"
        );
    }
    let error = refusal("scrape_configs: [{job_name: a, basic_auth: {pasword: a}}]", &[]);
    assert!(error.ends_with("did you mean `password`?"), "{error}");
}

#[test]
fn other_unknown_keys_are_warnings() {
    let text = "{target: all, server: {http_listen_prot: 1}, max_line_size: 1, auth_enable: false, trefiol: {threads: 1}}";
    let warnings = loaded(text, &[]).unwrap().warnings;
    let meant: Vec<_> = warnings.iter().map(|warning| warning.rsplit('`').nth(1).unwrap()).collect();
    assert_eq!(meant, ["auth_enabled", "limits_config.max_line_size", "server.http_listen_port", "trefoil"]);
}

#[test]
fn a_misspelt_section_that_selects_data_is_refused() {
    for (section, meant) in [
        ("scrape_config: [{job_name: a}]", "scrape_configs"),
        ("rule_file: [rules.yaml]", "rule_files"),
        ("remote_wirte: [{url: 'http://127.0.0.1:9'}]", "remote_write"),
    ] {
        let error =
            loaded(&format!("{{auth_enabled: false, {section}}}"), &[]).map(drop).unwrap_err().to_string();
        assert!(error.contains(&format!("did you mean `{meant}`?")), "{error}");
    }
    assert!(loaded("{auth_enabled: false, scrape_config: []}", &[]).is_ok());
}

#[test]
fn keys_of_other_parts_are_no_misspellings() {
    for text in [
        "ingester_client: {grpc_client_config: {tls_enabled: true}}",
        "storage_config: {cos: {secret_access_key: a}}",
        "ruler: {alertmanager_client: {tls_server_name: a}}",
        "{server: {}, internal_server: {http_listen_address: a}}",
        "{target: all, client_of_tomorrow: {tls_enabled: true}}",
        "{limits: {}, ruler_storage: {s3: {sse: {type: SSE-S3}}}}",
    ] {
        assert!(loaded(text, &[]).is_ok(), "{text}");
    }
    assert!(loaded("", &["-etcd.password=a", "-ingester.client.tls-enabled=true"]).is_ok());
}

#[test]
fn misspelt_flags_are_refused() {
    for (flag, meant) in [
        ("-auth.enable=true", "auth_enabled"),
        ("-auth.multitenancy-enable", "-auth.multitenancy-enabled"),
        ("-require-token", "trefoil.require_token"),
        ("-server.http-tls-cert-pth=a", "-server.http-tls-cert-path"),
        ("--web.config.fle=web.yml", "--web.config.file"),
        ("-config-file=a.yaml", "-config.file"),
        ("-alertmanager.max-alert-count=5", "limits_config.alertmanager_max_alerts_count"),
    ] {
        let error = refusal("", &[flag]);
        assert!(error.contains(&format!("did you mean `{meant}`?")), "{flag}: {error}");
    }
}

#[test]
fn misspelt_overrides_are_refused() {
    for (text, words) in [
        (
            "overrides: {a: {blocked_query: [{pattern: a}]}}",
            "overrides.a.blocked_query: unknown key; did you mean `blocked_queries`?",
        ),
        ("overrides: {a: {limits: {required_labels: [a]}}}", "did you mean `required_labels`?"),
        ("overrides: {blocked_queries: [{pattern: a}]}", "did you mean `overrides.TENANT.blocked_queries`?"),
        ("configs: {a: {required_labels: [a]}}", "configs.a.required_labels: "),
        ("overrides: [{a: {}}]", "overrides must be a map"),
        ("overrides: {a: {limits_config: {retention_period: 1d}}}", "directly below the tenant"),
        ("overrides: {a: {ingestion: {ingest_rules: [{name: a}]}}}", "did you mean `ingest_rules`?"),
    ] {
        let error = format!("{:#}", parse_overrides(text, &Limits::default()).unwrap_err());
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_misspelt_limit_that_protects_is_refused_in_every_place() {
    for (written, meant) in [
        ("ingest_rule: [{name: cards}]", "ingest_rules`?"),
        ("ingestion_rules: [{name: cards}]", "ingest_rules`?"),
        ("backfil: never", "backfill`?"),
        ("label_agregation: [{selector: a}]", "label_aggregation`?"),
        ("otlp_config: {log_atributes: [{action: drop}]}", "otlp_config.log_attributes`?"),
        ("block_ingestion_untill: 2030-01-01", "block_ingestion_until`?"),
        ("max_pin_ages: 1d", "max_pin_age`?"),
    ] {
        let overrides = parse_overrides(&format!("overrides: {{a: {{{written}}}}}"), &Limits::default());
        for error in [
            format!("{:#}", overrides.unwrap_err()),
            refusal(&format!("{{target: all, limits_config: {{{written}}}}}"), &[]),
            refusal(&format!("{{multitenancy_enabled: true, limits: {{{written}}}}}"), &[]),
            refusal(&format!("{{query_frontend: {{}}, overrides: {{{written}}}}}"), &[]),
        ] {
            assert!(error.contains(meant), "{written}: {error}");
        }
    }
    assert!(
        refusal("overrides: {defaults: {ingest_rules: [{name: cards}]}}", &[]).contains("ingest_rules`?")
    );
    let (_, warnings) = parse_overrides("overrides: {'*': {backfill: never}}", &Limits::default()).unwrap();
    assert!(warnings[0].contains("no wildcard"), "{warnings:?}");
}

#[test]
fn limits_of_other_products_are_no_misspellings_in_overrides() {
    let accepted =
        product::other_keys().iter().filter(|(_, effect)| !matches!(effect, KeyEffect::Refused(_)));
    let paths = accepted.flat_map(|(entry, _)| walk::paths_of(entry));
    let names: Vec<String> =
        paths.filter_map(|path| Some(path.strip_prefix("limits_config.")?.to_owned())).collect();
    assert!(names.len() > 50, "{names:?}");
    for name in names {
        let mut limits = tree::empty();
        tree::set(&mut limits, &name, "on".into());
        let effects = product::translate_limits(&limits).effects;
        assert!(!matches!(effects[0].1, KeyEffect::Refused(_)), "{effects:?}");
    }
}

#[test]
fn access_control_of_other_products_is_refused() {
    let key =
        |text: &str, args: &[&str]| Some(loaded(text, args).err()?.downcast::<RefusedKey>().unwrap().key);
    for (text, args, expected) in [
        ("{limits: {}, auth: {type: enterprise}}", &[][..], Some("auth.type")),
        ("{auth_enabled: true, license: {path: a}}", &[], Some("auth.type")),
        ("{auth_enabled: true, license: {path: a}, auth: {type: trust}}", &[], None),
    ] {
        assert_eq!(key(text, args).as_deref(), expected, "{text} {args:?}");
    }
}

#[test]
fn limits_of_the_ruler_and_the_alertmanager_arrive() {
    let values = json!({
        "alertmanager_max_alerts_count": 7,
        "alertmanager_max_silence_size_bytes": "1KB",
        "alertmanager_notification_rate_limit_per_integration": {"email": 0.5},
        "alertmanager_receivers_firewall_block_cidr_networks": "10.0.0.0/8",
        "alertmanager_receivers_firewall_block_private_addresses": true,
        "ruler_max_rules_per_rule_group_by_namespace": {"team.a": 3},
        "ruler_min_rule_evaluation_interval": "10s",
        "ruler_protected_namespaces": "a,b",
    });
    let expected: Limits = config::yaml::read(values.clone()).unwrap();
    let cortex = values.to_string().replace("silence_size", "silences_size");
    let mimir = format!("{{querier: {{timeout: {}}}, limits: {values}}}", expected.query_timeout);
    let of_mimir = Limits {
        otel_prometheus_translation_enabled: true,
        otel_created_timestamp_zero_ingestion_enabled: false,
        max_label_names_per_metric_series: 30,
        max_label_names_per_info_series: 80,
        max_label_value_length: 2048,
        ..expected.clone()
    };
    for (text, expected) in
        [(mimir, &of_mimir), (format!("{{auth_enabled: true, limits: {cortex}}}"), &expected)]
    {
        let loaded = loaded(&text, &[]).unwrap();
        assert_eq!((&loaded.config.limits_config, loaded.warnings.len()), (expected, 0), "{text}");
    }
    let (overrides, _) = parse_overrides(&format!("overrides: {{a: {values}}}"), &Limits::default()).unwrap();
    assert_eq!(overrides["a"], expected);
    let flag = |(name, value): (&String, &Value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        format!("-{}={value}", name.replacen('_', ".", 1).replace('_', "-"))
    };
    let args: Vec<String> = values.as_object().unwrap().iter().map(flag).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    assert_eq!(loaded("", &args).unwrap().config.limits_config, expected);
}

#[test]
fn limits_without_effect_are_refused_only_with_a_value() {
    let defaults = "{blocks_storage: {backend: filesystem, swift: {max_retries: 3}}, limits: {alertmanager_max_tomorrow: 0, \
                    ruler_alertmanager_client_config: {alertmanager_url: '', tls_enabled: true, oauth2: {client_id: ''}}}}";
    assert!(loaded(defaults, &[]).is_ok());
    for text in [
        defaults.replace("tomorrow: 0", "tomorrow: 1"),
        defaults.replace("url: ''", "url: a"),
        defaults.replace("filesystem", "swift"),
    ] {
        assert!(loaded(&text, &[]).is_err_and(|error| error.is::<RefusedKey>()), "{text}");
    }
}

#[test]
fn switches_that_are_open_by_default_need_values() {
    let mut keys: Vec<String> = protective::keys_that_need_values().into_iter().map(|(key, _)| key).collect();
    keys.sort();
    let expected = [
        "auth_enabled",
        "common.ring.kvstore.etcd.tls_enabled",
        "common.storage.s3.sse_encryption",
        "lbac.enabled",
        "limits_config.alertmanager_receivers_firewall_block_private_addresses",
        "memberlist.tls_enabled",
        "ruler.enable_api",
        "storage_config.aws.sse_encryption",
        "trefoil.audit_queries",
        "trefoil.backup.s3.sse_encryption",
        "trefoil.cluster_secret",
        "trefoil.daily_export.s3.sse_encryption",
        "trefoil.enable_admin_api",
        "trefoil.previous_storage.s3.sse_encryption",
        "trefoil.require_token",
    ];
    assert_eq!(keys, expected);
}

#[test]
fn protective_keys_without_values_are_refused() {
    let firewall = "alertmanager_receivers_firewall_block_private_addresses";
    for (text, advice) in [
        ("trefoil:\n  require_token:\n", "`true` or `false`"),
        ("auth_enabled:\n", "`true` or `false`"),
        ("trefoil:\n  cluster_secret: !Zq7hush\n", "in quotes"),
        (&format!("limits_config:\n  {firewall}:\n"), firewall),
        (&format!("limits:\n  {firewall}:\n"), firewall),
    ] {
        let error = refusal(text, &[]);
        assert!(
            error.contains("has no value") && error.contains(advice) && !error.contains("hush"),
            "{error}"
        );
    }
    assert!(loaded("trefoil: {require_token: ''}", &[]).is_err());
    assert!(parse_overrides(&format!("overrides: {{a: {{{firewall}: null}}}}"), &Limits::default()).is_err());
}

#[test]
fn other_keys_may_have_no_values() {
    for text in [
        "trefoil: {cluster_secret: '', previous_cluster_secret: null, allowed_hosts: null, enable_lifecycle: null}",
        "{server: {http_tls_config: null}, common: {storage: {s3: {secret_access_key: null, insecure: null}}}}",
    ] {
        assert!(loaded(text, &[]).is_ok(), "{text}");
    }
    for (text, args) in [
        ("{schema_config: {}, auth_enabled: null}", &[][..]),
        ("{limits: {}, multitenancy_enabled: null}", &[]),
        ("auth_enabled: null", &["-auth.enabled=true"]),
    ] {
        assert!(loaded(text, args).unwrap().config.auth_enabled, "{text}");
    }
}

#[test]
fn anchors_are_reviewed_where_they_are_used() {
    for key in ["x-common", ".shared"] {
        let text = format!("{key}: &c {{password: a}}\ncommon: {{ring: {{kvstore: {{etcd: *c}}}}}}");
        assert!(loaded(&text, &[]).is_ok(), "{text}");
        let error = refusal(&format!("{key}: &c {{require_tokens: true}}\ntrefoil: *c"), &[]);
        assert!(error.starts_with("trefoil.require_tokens: "), "{error}");
    }
}

#[test]
fn other_names_of_protective_keys_are_refused() {
    let private = "alertmanager_receivers_firewall_block_private_addresses";
    for (path, meant) in [
        ("server.http_listen_addr", "server.http_listen_address"),
        ("server.listen_address", "server.http_listen_address"),
        ("runtime_config.path", "runtime_config.file"),
        ("limits_config.receivers_firewall_block_private_addresses", private),
        ("limits.alertmanager_firewall_block_private_addresses", private),
        ("alertmanager.receivers_firewall.block.private_addresses", private),
        ("alertmanager.receivers_firewall.block.cidr_networks", "firewall_block_cidr_networks"),
    ] {
        for product in [Product::Trefoil, Product::Mimir] {
            let reason = reason(product, path).unwrap();
            assert!(reason.contains(&format!("{meant}`?")), "{path}: {reason}");
        }
    }
    let error = refusal("{trefoil: {}, multitenancy_enabled: true}", &[]);
    assert!(error.contains("read as Trefoil's own") && !error.contains(UNKNOWN_KEY.as_str()), "{error}");
}

#[test]
fn every_spelling_of_access_by_label_takes_effect() {
    for (text, args, expected) in [
        ("{schema_config: {}, lbac: {enabled: true}}", &[][..], true),
        ("schema_config: {}", &["-lbac.enabled"], true),
        ("{limits: {}, label_access_control_enabled: true}", &[], true),
        ("{trefoil: {}, label_access_control_enabled: true}", &[], true),
        ("{limits: {}, label_access_control_enabled: false}", &["-auth.label-access-control-enabled"], true),
        ("{limits: {}, label_access_control_enabled: false}", &[], false),
    ] {
        let loaded = loaded(text, args).unwrap();
        assert_eq!((loaded.config.lbac.enabled, loaded.warnings), (expected, vec![]), "{text} {args:?}");
    }
}

#[test]
fn mistakes_in_sign_in_and_roles_are_refused() {
    for (text, words) in [
        ("sign_in: {oidc: {issuer: a}}", "did you mean `trefoil.sign_in`?"),
        ("server: {signin: {ldap: {url: a}}}", "did you mean `trefoil.sign_in`?"),
        ("role_bindings: [{role: viewer}]", "did you mean `trefoil.role_bindings`?"),
        ("hidden_fields: {mail: {values: [email]}}", "did you mean `trefoil.hidden_fields`?"),
        ("trefoil: {sign_in: {oidc: {isuer: a}}}", "did you mean `trefoil.sign_in.oidc.issuer`?"),
        ("trefoil: {role_bindings: [{selector: [a]}]}", "did you mean `selectors`?"),
        ("trefoil: {hidden_fields: {mail: {field: [a]}}}", "did you mean `fields`?"),
        ("trefoil: {role_bindings: [{selectors: }]}", "role_bindings[0].selectors: a value is missing"),
        ("trefoil: {role_bindings: [{selectors: ''}]}", "selectors"),
        ("trefoil: {role_bindings: [{hide: [~]}]}", "role_bindings[0].hide: a value is missing"),
        ("trefoil: {role_bindings: [{selectors: [{a=\"b\"}]}]}", "with quotes"),
        ("trefoil: {hidden_fields: {mail: {fields: }}}", "mail.fields: a value is missing"),
        ("trefoil: {sign_in: {users: {a: {password_hash:hush}}}}", "users.a.password_hash: "),
        ("trefoil: {sign_in: {users: {a: hush}}}", "users.a"),
        ("{limits: {}, label_access_control_enabled: }", "has no value"),
    ] {
        let error = refusal(text, &[]);
        assert!(error.contains(words) && !error.contains("hush"), "{text}: {error}");
    }
}

#[test]
fn the_secrets_of_sign_in_are_masked() {
    let text = "trefoil: {sign_in: {session_secret: hush, users: {a.b: {password_hash: hush}}, \
                oidc: {client_secret: hush, proxy_url: 'http://a:hush@proxy'}, ldap: {bind_password: hush}}}";
    let shown = crate::public::yaml(&loaded(text, &[]).unwrap().config).unwrap();
    assert!(shown.contains("a.b:") && !shown.contains("hush"), "{shown}");
}
