use crate::{Exception, may_be_crash, pattern_of, push_shape};

const STRUCTLOG: &str = include_str!("../tests/structlog.txt");
const LIBPQ: &str = "connection to server at \"db\" (10.0.0.7), port 5432 failed:";

fn of(line: &str) -> Exception {
    Exception::of_log(line, [])
}

/// A traceback with frames such as `db.py query`, the outermost first.
fn python(frames: &[&str], source: &str, error: &str) -> String {
    let frame = |frame: &&str| {
        let (file, function) = frame.split_once(' ').unwrap();
        format!("  File \"/srv/{file}\", line 7, in {function}\n    {source}\n")
    };
    format!("Traceback (most recent call last):\n{}{error}", String::from_iter(frames.iter().map(frame)))
}

fn below_helper(caller: &str, error: &str) -> String {
    python(&[caller, "db.py query", "db.py retry", "db.py execute"], "return run(sql)", error)
}

fn java(error: &str, function: &str) -> String {
    format!("java.lang.{error}\n\tat com.shop.{function}(Shop.java:3)\n\tat com.shop.Api.show(Api.java:9)")
}

fn axios(status: u16) -> String {
    format!(
        "AxiosError: Request failed with status code {status}\n    at settle (/app/node_modules/axios/axios.cjs:2:1)\n    at async pay (/app/pay.js:3:1)"
    )
}

fn shape(line: &str) -> Vec<u8> {
    let mut shape = Vec::new();
    push_shape(&mut shape, line.as_bytes());
    shape
}

#[test]
fn different_failures_are_apart_also_in_a_flood() {
    let locked = "sqlite3.OperationalError: database is locked";
    let both = |template: &str, values: [&str; 2]| values.map(|value| template.replace('§', value));
    for [one, other] in [
        [below_helper("a.py login", locked), below_helper("a.py list", locked)],
        both(
            &below_helper("a.py login", "sqlite3.OperationalError: §"),
            ["no such column: a", "disk is full"],
        ),
        both(
            &below_helper("a.py login", &format!("psycopg2.OperationalError: {LIBPQ} §")),
            ["Connection refused", "FATAL:  password authentication failed for user \"shop\""],
        ),
        both(
            "pymysql.err.OperationalError: (§)",
            ["1205, 'Lock wait timeout exceeded'", "1045, \"Access denied for user 'shop'@'db'\""],
        ),
        both(
            &python(
                &["a.py pay", "site-packages/redis/client.py execute"],
                "run()",
                "ResponseError: Command # 1 (LPUSH jobs a) of pipeline caused error: §",
            ),
            ["OOM command not allowed", "WRONGTYPE Operation against a key"],
        ),
        both(&python(&["a.py load"], "x = §[key]", "KeyError: 'a'"), ["prices", "stock"]),
        both(&python(&["a.py load"], "d['port'] + d[\"host\"]", "KeyError: '§'"), ["port", "host"]),
        both(&java("IllegalStateException: §", "Shop.lambda$order$0"), ["no stock", "cart is closed"]),
        both(&java("NullPointerException: Cannot invoke \"§()\"", "Shop.pay"), ["Cart.sum", "User.id"]),
        both("TypeError: Cannot read properties of null (reading '§')\n    at /app/a.js:1:2", ["id", "sum"]),
        [axios(401), axios(503)],
        both("ERROR provider answered HTTP §", ["401", "503"]),
        both("ERROR provider returned § for order 17", ["401", "503"]),
        both("ERROR upstream: HTTP/1.1 §", ["401", "503"]),
        both("ERROR call failed status=§", ["401", "503"]),
        both("HTTPError: § Client Error: no for url: http://pay/v1", ["401", "404"]),
        both("ERROR GET /api/v1/§/17 failed", ["orders", "users"]),
        both("ERROR POST /account/§ failed", ["login", "delete"]),
        both("ERROR cannot write /var/logs/§", ["debug", "audit"]),
        both("ERROR https://§.example/charge failed", ["pay", "mail"]),
        both(STRUCTLOG.replace("KeyError", "§").as_str(), ["KeyError", "OSError"]),
        both(r#"{"msg":"request failed","error":"§"}"#, ["client closed connection", "unknown currency"]),
        both(
            r#"{"msg":"failed","error":"§","stack":"Error\n    at log (/app/a.js:1:2)"}"#,
            ["closed", "late"],
        ),
        both(r#"{"msg":"a.PayException: failed","error":"§"}"#, ["closed", "late"]),
        both(r#"{"msg":"failed","error":{"fingerprint":"shard §"}}"#, ["1", "2"]),
        both(r#"{"msg":"failed","error.fingerprint":§}"#, ["1", "2"]),
        both("ERROR failed error_fingerprint=v§ order=17", ["1", "2"]),
    ] {
        assert_ne!(of(&one).fingerprint(), of(&other).fingerprint(), "{one}\n{other}");
        assert_ne!(shape(&one), shape(&other), "{one}\n{other}");
    }
}

#[test]
fn one_failure_is_one_group() {
    let proxied = |class: &str| {
        java("IllegalStateException: empty", &format!("Order.sum(Order.java:1)\n\tat com.shop.{class}.sum"))
    };
    let both = |template: &str, values: [&str; 2]| values.map(|value| template.replace('§', value));
    for [one, other] in [
        both(&proxied("Order$HibernateProxy$§"), ["KpQwLzRt", "mNbVcXaS"]),
        both(&proxied("Order_$$_javassist_§"), ["4", "42"]),
        both("ERROR cannot cast a.Order$HibernateProxy$§ to a.Bill", ["KpQwLzRt", "mNbVcXaS"]),
        both("ERROR GET https://shop.example/products/§ failed", ["red-shoes", "hat"]),
        both("ERROR no page /api/v2/search?q=§: timeout", ["red+shoes", "hat"]),
        both("ERROR order § failed", ["401", "503"]),
        both("ERROR the query returned § rows", ["401", "503"]),
        both("03:04:05,§ ERROR Service is down", ["401", "503"]),
        both(&java("IllegalStateException: no stock for §", "Shop.lambda$order$§"), ["1", "2"]),
        both(&java("IllegalStateException: § is locked", "Shop.login"), ["ann", "bob"]),
        both(&python(&["a.py price"], "return prices[sku]", "KeyError: '§'"), ["apple", "pear"]),
        both(&python(&["a.py user"], "raise Locked(name)", "Locked: § is locked"), ["ann", "bob"]),
        both(&python(&["a.py load"], "x = §", "KeyError: 'a'"), ["d['a']", "d[ \"a\" ]"]),
        both(&below_helper("a.py §", "TypeError: no int"), ["login", "list"]),
        both(&below_helper("a.py list", "sqlite3.OperationalError: no such table: §"), ["ann", "bob"]),
        both(
            &below_helper("a.py add", "IntegrityError: (1062, \"Duplicate entry '§' for key 'a'\")"),
            ["ann", "o'hara"],
        ),
        both(&below_helper("a.py add", "SqlError: The duplicate key value is (§)."), ["ann", "bob (jr), é"]),
        both(
            &below_helper("a.py add", "DatabaseError: invalid input for type uuid \"§\""),
            ["ann", "a b\nc"],
        ),
        both(r#"{"msg":"§ is locked","error.fingerprint":"locked"}"#, ["ann", "bob"]),
    ] {
        assert_eq!(of(&one).fingerprint(), of(&other).fingerprint(), "{one}\n{other}");
    }
    assert_eq!(pattern_of("GET /api/products/red-shoes: late"), "GET /api/products/<_>: late");
    let of_attributes = Exception::from_attributes([("exception.type", "A"), ("error.fingerprint", "pay")]);
    assert_eq!(
        of_attributes.unwrap().fingerprint(),
        Exception::of_log("b", [("error_fingerprint", "pay")]).fingerprint()
    );
}

#[test]
fn tracebacks_of_structlog_are_parsed() {
    let exception = of(STRUCTLOG);
    assert_eq!(
        (&*exception.title(), &*exception.innermost_title()),
        ("RuntimeError: no price", "KeyError: 'sku'")
    );
    assert_eq!(Vec::from_iter(exception.frames.iter().map(|frame| &*frame.function)), ["price", "handle"]);
    let field = serde_json::from_str::<serde_json::Value>(STRUCTLOG).unwrap()["exception"].to_string();
    assert_eq!(
        Exception::of_log("request failed", [("exception", &*field)]).fingerprint(),
        exception.fingerprint()
    );
    assert_eq!(exception.former_fingerprint(), of("request failed").former_fingerprint());
}

#[test]
fn the_innermost_cause_is_behind_an_exception_that_only_repeats_it() {
    let chain = |outer: &str| {
        let stack = |error| python(&["a.py send"], "call()", error);
        format!(
            "{}\n\nThe above exception was the direct cause of the following exception:\n\n{}\n\n\
             During handling of the above exception, another exception occurred:\n\n{}",
            stack("ssl.CertError: expired"),
            stack("RetryError: too many"),
            stack(outer)
        )
    };
    assert_eq!(of(&chain("SSLError: too many")).innermost_title(), "CertError: expired");
    assert_eq!(of(&chain("NameError: no log")).innermost_title(), "NameError: no log");
}

#[test]
fn only_uncaught_exceptions_are_crashes() {
    let caught = java("IllegalStateException: empty", "Shop.pay");
    for (text, is_crash) in [
        (&*python(&["a.py <module>", "a.py start"], "go()", "KeyError: 'port'"), true),
        (&python(&["threading.py _bootstrap_inner", "a.py work"], "go()", "KeyError: 'port'"), true),
        (&python(&["a.py <module>"], "go()", "KeyboardInterrupt"), false),
        (&python(&["a.py retry"], "go()", "KeyError: 'port'"), false),
        (&format!("Exception in thread \"main\" {caught}"), true),
        (&caught, false),
        (include_str!("../tests/go.txt"), true),
        (include_str!("../tests/rust.txt"), true),
        (include_str!("../tests/node_crash.txt"), true),
        (include_str!("../tests/node.txt"), false),
        ("Unhandled exception. System.Exception: a\n   at Shop.Pay.Run()", true),
        ("do not panic: all is well", false),
    ] {
        let line = format!("03:04:05 INFO order placed\n{text}");
        assert_eq!(of(&line).is_crash(), is_crash, "{line}");
        assert!(may_be_crash(&line) || !is_crash, "{line}");
    }
}

#[test]
fn calls_of_different_hosts_are_different_errors() {
    let call = |url: &str| of(&format!("Error: GET {url} failed\n    at call (/app/web.js:6:25)"));
    let [orders, again, catalog] =
        ["http://orders:80/a", "https://ann:pw@orders/b", "http://catalog/a"].map(call);
    assert_eq!(orders.fingerprint(), again.fingerprint());
    assert_ne!(orders.fingerprint(), catalog.fingerprint());
    assert_eq!(call("http://10.0.0.1/").fingerprint(), call("http://10.0.0.2/").fingerprint());
    let [ann, bob] = ["https://ann.example/hook", "https://hooks.bob.example:443/a"].map(call);
    assert_eq!(ann.fingerprint(), bob.fingerprint(), "public hosts are values");
    assert_ne!(call("http://a.shop.svc/").fingerprint(), call("http://b.shop.svc/").fingerprint());
    assert_eq!(orders.previous_fingerprints()[0], Some(call("/a").fingerprint()));
}

#[test]
fn an_exhausted_heap_is_a_crash_whatever_line_it_is_joined_to() {
    let line = "GET /verify 200\nFATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory\n 1: 0xb7a940 node::Abort() [node]";
    assert!(may_be_crash(line) && of(line).is_crash());
    assert_eq!(of(line).title(), "JavaScript heap out of memory");
    assert!(!of("INFO the job reported JavaScript heap out of memory").is_crash());
}
