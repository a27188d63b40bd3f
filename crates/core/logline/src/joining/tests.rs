use super::*;

fn continues(entry: &str, line: &str) -> bool {
    let mut lines = entry.split('\n').map(str::as_bytes);
    let part = Part::of_first(lines.next().unwrap());
    let relation = lines.fold(part, Part::after).relation(entry.as_bytes(), line.as_bytes());
    matches!(relation, Relation::Continues | Relation::RepeatsHeader)
}

#[test]
fn traces_belong_together_without_headers() {
    for line in
        ["\tat org.acme.Shop.pay(Shop.java:12)", "\t... 12 more", "Caused by: java.io.IOException: closed"]
    {
        assert!(continues("started", line), "{line}");
    }
    let traceback = "Traceback (most recent call last):";
    for line in ["  File \"shop.py\", line 3", "    pay()", "ValueError: bad", "OutOfStock", ""] {
        assert!(continues(traceback, line), "{line}");
    }
    for line in ["", "main.main()", "\t/srv/main.go:5 +0x1d"] {
        assert!(continues("panic: x\n\ngoroutine 1 [running]:\nmain.add()", line), "{line}");
    }
    for line in ["  more", "ValueError: bad", "INFO next", "at noon", "exit status 1"] {
        assert!(!continues("started", line), "{line}");
    }
    assert!(!continues(traceback, "INFO next"));
}

#[test]
fn the_details_of_postgresql_belong_to_the_message_of_their_process() {
    let line = |process: u32, text: &str| format!("2026-12-20 10:00:00.123 UTC [{process}] {text}");
    assert!(continues(&line(7, "LOG:  duration: 1 ms"), &line(7, "LOCATION:  exec_simple_query")));
    assert!(continues(&line(7, "ERROR:  no"), &line(7, "STATEMENT:  select 1")));
    assert!(!continues(&line(7, "ERROR:  no"), &line(8, "STATEMENT:  select 1")));
    assert!(!continues(&line(7, "ERROR:  no"), &line(7, "LOG:  checkpoint")));
}

#[test]
fn reports_banners_and_documents_take_no_other_events() {
    let report = "SIGSEGV: segmentation violation\nrax    0x0";
    let banner = "  ____  shop\n |____|";
    let closed = "=== REDIS BUG REPORT START ===\n=== REDIS BUG REPORT END ===";
    for entry in [report, banner, closed] {
        for line in ["2026-12-20 10:00:00 starting", " INFO shop: starting", "[INFO] --- compile ---"] {
            assert!(!continues(entry, line), "{entry} {line}");
        }
    }
    assert!(continues(report, "rbx    0x0") && !continues(banner, "listening"));
    assert!(!continues("==== step 1 ====", "==== step 2 ===="));
    assert!(continues("INFO got <html>", "</html>") && !continues("INFO got nothing", "</html>"));
    assert!(!continues("<event id=\"1\"/>", "<event id=\"2\"/>"));
    assert!(
        continues("Error: x\n#0 {main}", "Next App\\PayException: y")
            && !continues("Error: x\n#0 {main}", "Next order: 7")
    );
}

#[test]
fn lines_that_resemble_parts_of_traces_stay_apart() {
    for (entry, line) in [
        ("#1 [internal] load build definition", "#1 DONE 0.0s"),
        ("#", "rsync error: some files could not be transferred"),
        ("requests.exceptions.ConnectionError: refused", "trying again"),
        ("/srv/app/index.js:12", "2026-12-20 10:00:00 INFO started"),
    ] {
        assert!(!continues(entry, line), "{entry}");
    }
    assert!(
        continues("ERROR failed", "#0 /srv/a.php(3): pay()")
            && continues("x\nStack trace:", "#0 phar://a.php(3): pay()")
    );
}

#[test]
fn an_exception_of_rails_is_one_entry_with_its_backtrace() {
    let header = "F, [2026-12-20T10:00:00.120000 #41] FATAL -- : ";
    for (header, tags) in [(header, "[5f2b] "), (header, "[shop] [5f2b] "), (header, ""), ("", "[5f2b] ")] {
        let mut entry = format!("{header}{tags}  ");
        for line in [
            "ZeroDivisionError (divided by 0):",
            "  ",
            "app/cart.rb:7:in `/'",
            "app/cart.rb:4:in 'Cart#show'",
        ] {
            let line = format!("{tags}{line}");
            assert!(continues(&entry, &line), "{entry}\n{line}");
            entry = format!("{entry}\n{line}");
        }
        for line in ["I, [2026-12-20T10:00:00.900000 #41]  INFO -- : finished", "[77ac] Started GET \"/\""] {
            assert!(!continues(&entry, line), "{entry}\n{line}");
        }
    }
    assert!(!continues("[5f2b] Started GET \"/\"", "[5f2b] Completed 200 OK in 1ms"));
}

#[test]
fn a_panic_in_gin_is_one_entry_with_its_request_and_frames() {
    let mut entry =
        "\x1b[31m2026/12/20 10:00:00 [Recovery] 2026/12/20 - 10:00:00 panic recovered:".to_owned();
    let request = "[GIN] 2026/12/20 - 10:00:00 | 500 | 7ms | 127.0.0.1 | GET \"/pay\"";
    for line in [
        "GET /pay HTTP/1.1",
        "If-Modified-Since: Sun, 20 Dec 2026 09:00:00 GMT",
        "",
        "ERROR: duplicate key",
        "/srv/shop/main.go:21 (0xa04dd1)",
        "\tpay: panic(err)",
        "runtime/asm_amd64.s:1264 (0x498ac0)",
        "\x1b[0m",
    ] {
        assert!(continues(&entry, line), "{line}");
        entry = format!("{entry}\n{line}");
        assert!(!continues(&entry, request) && !continues(&entry, "2026/12/20 10:00:01 started"), "{line}");
    }
    assert!(!continues(&entry, "started"));
    assert!(continues(request, "Error #01: no card") && !continues("started", "Error #01: no card"));
}
