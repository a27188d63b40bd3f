//! Observations that the built-in meanings make of the metrics of common programs.

use super::*;
use diagnosis::observations::{Measure, Requests};

/// The labels of `name{a=b,c=d}`, which has no quotes.
fn series(text: &str) -> Vec<(&str, &str)> {
    let (name, rest) = text.split_once('{').unwrap();
    let pairs = rest.trim_end_matches('}').split(',').filter_map(|pair| pair.split_once('='));
    [("__name__", name)].into_iter().chain(pairs).collect()
}

impl World {
    /// Counters that grow by 60 in each minute of the hour.
    async fn counters(&self, all: &[&str]) {
        for text in all {
            self.samples(&series(text), 0..61, |minute| minute as f64 * 60.0).await;
        }
    }

    /// Each service with its requests and failures per second.
    async fn rates(&self) -> Vec<String> {
        let mut rates = std::collections::BTreeMap::<_, [f64; 2]>::new();
        for one in self.observe().await.aggregates.unwrap_or_default().requests {
            let [count, failed] = rates.entry(one.service).or_default();
            (*count, *failed) = (*count + one.count[100] / 15.0, *failed + one.failed[100] / 15.0);
        }
        rates.iter().map(|(name, [count, failed])| format!("{name} {count:.0} {failed:.0}")).collect()
    }
}

#[tokio::test]
async fn the_requests_of_meshes_proxies_and_servers_belong_to_the_service_that_answers() {
    for (pattern, statuses) in [
        (
            "istio_requests_total{reporter=destination,destination_workload=unknown,destination_service_name=shop,response_code=",
            ["200", "0"],
        ),
        ("response_total{direction=inbound,deployment=shop,classification=", ["success", "failure"]),
        (
            "envoy_cluster_upstream_rq_xx{envoy_cluster_name=httproute/web/shop/rule/0,envoy_response_code_class=",
            ["4", "5"],
        ),
        (
            "nginx_ingress_controller_requests{ingress=web,service=controller,exported_service=shop,status=",
            ["404", "503"],
        ),
        ("traefik_service_requests_total{service=shop@docker,code=", ["200", "502"]),
        ("haproxy_backend_http_responses_total{proxy=shop,code=", ["2xx", "5xx"]),
        ("caddy_http_request_duration_seconds_count{app=shop,code=", ["200", "502"]),
        ("flask_http_request_total{app=shop,status=", ["200", "500"]),
        ("coredns_dns_responses_total{app=shop,rcode=", ["NXDOMAIN", "SERVFAIL"]),
        ("grpc_server_handled_total{app=shop,grpc_code=", ["NotFound", "Unavailable"]),
        (
            "rpc_server_call_duration_seconds_count{app=shop,rpc_response_status_code=",
            ["NOT_FOUND", "DATA_LOSS"],
        ),
        ("rpc_server_duration_milliseconds_count{app=shop,rpc_grpc_status_code=", ["5", "14"]),
        ("http_server_duration_milliseconds_count{app=shop,http_status_code=", ["404", "503"]),
        ("orders_handled_total{app=shop,outcome=", ["success", "error"]),
    ] {
        let world = World::new();
        let all = statuses.map(|status| format!("{pattern}{status},job=target}}"));
        world.counters(&[&all[0], &all[1]]).await;
        assert_eq!(world.rates().await, ["shop 2 1"], "{pattern}");
    }
}

#[tokio::test]
async fn a_request_counts_once_however_many_programs_see_it() {
    let world = World::new();
    world
        .counters(&[
            "nginx_ingress_controller_requests{ingress=web,service=shop,pod=controller,status=503}",
            "nginx_ingress_controller_requests{ingress=web,service=blog,pod=controller,status=200}",
            "istio_requests_total{reporter=source,source_workload=web,destination_workload=shop,response_code=503}",
            "istio_requests_total{reporter=destination,pod=shop-1,node=n1,destination_workload=shop,response_code=200}",
            "istio_requests_total{reporter=destination,pod=cart-1,destination_workload=cart,response_code=500}",
            "http_requests_total{job=cart,code=200}",
            "cart_requests_total{job=cart,code=200}",
        ])
        .await;
    assert_eq!(world.rates().await, ["blog 1 0", "cart 1 0", "shop 1 0"]);
    let seen = world.observe().await;
    let [call] = &seen.aggregates.unwrap().calls[..] else { panic!() };
    assert_eq!((&*call.client, &*call.server, call.failed[100].round()), ("web", "shop", 15.0));
    // The pod of the controller is no instance of its backends.
    let [instance] = &seen.instances[..] else { panic!("{:?}", seen.instances) };
    let count = instance.requests.as_ref().unwrap().count[100].round();
    assert_eq!((&*instance.service, &*instance.name, &*instance.node, count), ("shop", "shop-1", "n1", 15.0));
}

#[tokio::test]
async fn native_histograms_count_requests_beside_classic_ones() {
    use model::sample::{Buckets, Histogram, Sample};
    let world = World::new();
    // 60 requests a minute of 30 ms each, in the bucket from 1/64 to 1/32 s.
    let row = |minute: i64| {
        let count = minute as f64 * 60.0;
        let positive = Buckets { spans: vec![(-5, 1)], counts: vec![count] };
        let histogram = Histogram { count, sum: count * 0.03, positive, ..Histogram::default() };
        let mut body = Vec::new();
        Sample::Histogram(Box::new(histogram)).encode(&mut body);
        (START_NS + minute * MINUTE_NS, body, Labels::default())
    };
    for labels in ["job=native,code=200", "job=native,code=500", "job=both,code=200"] {
        let text = format!("http_server_request_duration_seconds{{{labels}}}");
        world.append(Signal::Sample, &series(&text), (0..61).map(row).collect()).await;
    }
    world
        .counters(&[
            "http_server_request_duration_seconds_count{job=both,code=200}",
            "http_server_request_duration_seconds{job=summary,quantile=0.5}",
        ])
        .await;
    assert_eq!(world.rates().await, ["both 1 0", "native 2 1"]);
    let all = world.observe().await.aggregates.unwrap().requests;
    let native = all.iter().find(|one| &*one.service == "native").unwrap();
    assert_eq!((native.seconds[100] / native.count[100] * 1e3).round(), 30.0);
    assert!((1.0 / 64.0..=1.0 / 32.0).contains(&native.p95_seconds[100]), "{}", native.p95_seconds[100]);
    let rate = r#"rate(http_server_request_duration_seconds{job="native"}[5m])"#;
    assert_eq!(
        native.queries.durations.as_ref().unwrap().text,
        format!("sum(histogram_sum({rate})) / sum(histogram_count({rate}))")
    );
    assert!(native.queries.failures.as_ref().unwrap().text.starts_with("sum(histogram_count(rate("));
}

#[tokio::test]
async fn requests_have_durations_and_queries() {
    let world = World::new();
    world
        .counters(&[
            "traefik_service_requests_total{service=shop@docker,code=500}",
            "traefik_service_request_duration_seconds_sum{service=shop@docker,code=500}",
            "mail_request_duration_ms_count{job=mail}",
            "mail_request_duration_ms_sum{job=mail}",
        ])
        .await;
    let all = world.observe().await.aggregates.unwrap().requests;
    let mean_ms = |one: &Requests| (one.seconds[100] / one.count[100] * 1e3).round();
    assert_eq!(all.iter().map(mean_ms).collect::<Vec<_>>(), [1000.0, 1.0]);
    assert_eq!(
        all[0].queries.failures.as_ref().unwrap().text,
        r#"sum(rate(traefik_service_requests_total{service="shop@docker", code=~"5[0-9x][0-9x]"}[5m]))"#
    );
    assert_eq!(
        all[1].queries.durations.as_ref().unwrap().text,
        r#"sum(rate(mail_request_duration_ms_sum{job="mail"}[5m])) / sum(rate(mail_request_duration_ms_count{job="mail"}[5m])) * 0.001"#
    );
}

#[tokio::test]
async fn only_a_few_counters_with_the_shape_of_served_requests_are_guessed() {
    let world = World::new();
    world
        .counters(&[
            "rest_client_requests_total{job=a,code=200}",
            "promhttp_metric_handler_requests_total{job=a,code=200}",
            "lookups_total{job=a,result=miss}",
            "timeouts_total{job=a,code=504}",
            "gc_pause_seconds_count{job=a}",
        ])
        .await;
    assert_eq!(world.rates().await, [""; 0]);
    for number in 0..11 {
        world.counters(&[&format!("s{number}_requests_total{{job=s{number},code=200}}")]).await;
    }
    assert_eq!(world.rates().await.len(), 10);
    assert!(world.observe().await.notes.concat().contains("were not examined: s9_requests_total."));
}

#[tokio::test]
async fn the_state_of_databases_probes_and_kubernetes_is_measured() {
    let world = World::new();
    for text in
        ["pg_up{job=db,instance=db:9187}", "probe_success{job=probe,instance=https://shop.test/health}"]
    {
        world.samples(&series(text), 0..60, |minute| f64::from(minute < 50)).await;
    }
    for text in [
        "kube_job_failed{job=state,job_name=backup-29000000,condition=true}",
        "kube_pod_container_status_waiting_reason{job=state,pod=shop-0,container=app,reason=ErrImagePull}",
    ] {
        world.samples(&series(text), 50..60, |_| 1.0).await;
    }
    world.samples(&series("kube_statefulset_replicas{statefulset=queue}"), 0..60, |_| 3.0).await;
    let ready = series("kube_statefulset_status_replicas_ready{statefulset=queue}");
    world.samples(&ready, 0..60, |minute| if minute < 50 { 3.0 } else { 1.0 }).await;
    world
        .samples(&series("kube_deployment_status_replicas_unavailable{deployment=fine}"), 0..60, |_| 0.0)
        .await;
    let deadlocks = series("pg_stat_database_deadlocks{job=db,instance=db:9187}");
    world.samples(&deadlocks, 0..60, |minute| f64::from(minute >= 55) * 4.0).await;
    let describe = |one: &Measure| {
        let Measure { kind, service, title, product, values, .. } = one;
        format!("{kind:?} {service} {title} {} {} {product}", values[0], values[220]).trim_end().to_owned()
    };
    let mut all: Vec<String> = world.observe().await.measures.iter().map(describe).collect();
    all.sort();
    assert_eq!(
        all,
        [
            "Availability db PostgreSQL 1 0 postgresql",
            "Availability shop.test probe 1 0",
            "Errors db deadlocks 0 4 postgresql",
            "Faults backup failed jobs 0 1",
            "Faults queue unavailable replicas 0 2",
            "Faults shop containers that cannot pull their image 0 1",
        ]
    );
}

#[tokio::test]
async fn a_host_has_the_name_of_its_node_on_both_days() {
    let world = World::new();
    for minutes in [-1440..-1380, 0..60] {
        for labels in ["a:9100,node=n1", "10.0.0.2:9100", "10.0.0.3:9100", "n4:9100", "local:1", "local:2"] {
            let text = format!("node_cpu_seconds_total{{mode=idle,instance={labels}}}");
            world.samples(&series(&text), minutes.clone(), |minute| minute as f64 + 2000.0).await;
        }
        for text in [
            "kube_node_info{node=n2,internal_ip=10.0.0.2}",
            "node_uname_info{instance=10.0.0.3:9100,nodename=n3}",
        ] {
            world.samples(&series(text), minutes.clone(), |_| 1.0).await;
        }
    }
    let seen = world.observe().await;
    for measures in [&seen.measures, &seen.earlier[0].measures] {
        let hosts: Vec<&str> =
            measures.iter().filter(|one| one.is_of_host).map(|one| &*one.instance).collect();
        assert_eq!(hosts, ["local:1", "local:2", "n1", "n2", "n3", "n4"]);
    }
}

#[tokio::test]
async fn a_gauge_with_the_stem_of_a_counter_stays_a_gauge() {
    for name in ["container.cpu.usage", "container_cpu_usage"] {
        let world = World::new();
        world.samples(&[("__name__", name), ("pod", "shop-0")], 0..60, |_| 0.5).await;
        assert_eq!(world.observe().await.measures[0].values[100].to_string(), "0.5");
    }
}
