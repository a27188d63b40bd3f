//! Ruby, PHP, access logs, and the fingerprints that 0.3.0 gave their lines.

use super::{of, summary};
use crate::{Evidence, Exception, push_shape};

const TAG: &str = "[f6f892fc-f76f-4984-8de5-ed4dd45b5ae5]";
const NGINX: &str = "2027/01/10 01:50:55 [error] 15#15: *8 connect() failed";
const PHP: &str = "PHP Fatal error:  Uncaught Shop\\Declined: no card in /srv/vendor/pay/Api.php:5\nStack trace:\n\
    #0 /srv/Cart.php(8): Pay\\Api->send('a')\n#1 /srv/index.php(3): Shop\\Cart->pay()\n#2 {main}\n  thrown in /srv/vendor/pay/Api.php on line 5";

fn access(request: &str, status: u16) -> String {
    format!(r#"10.0.0.1 - - [10/Jan/2027:01:50:55 +0000] "{request} HTTP/1.1" {status} 157 "-" "curl/8""#)
}

#[test]
fn each_form_of_a_ruby_exception_has_one_group() {
    let frames = "/gems/pay-1.0/lib/pay.rb:2:in `send'\napp/cart.rb:7:in `pay'";
    let forms = [
        format!(
            "F, [2027-01-10T01:50:48.807744 #14] FATAL -- : {TAG}   \n{TAG} Shop::Declined (no card):\n{TAG}   \n{TAG} app/cart.rb:7:in `pay'"
        ),
        "Shop::Declined (no card):\n\npay (1.0) lib/pay.rb:2:in 'send'\napp/cart.rb:7:in 'pay'".to_owned(),
        format!("E, [2027-01-09T22:51:13.975407 #14] ERROR -- : no card (Shop::Declined)\n{frames}"),
        format!("2027-01-10 01:51:03 - Shop::Declined - no card:\n{frames}"),
        format!("Rack app error: #<Shop::Declined: no card>\n{frames}"),
        "/gems/pay.rb:2:in `send': no card (Shop::Declined)\n\tfrom app/cart.rb:7:in `pay'".to_owned(),
    ];
    for form in &forms {
        assert_eq!(summary(&of(form)), "Ruby | Shop::Declined: no card |  | pay app/cart.rb:7", "{form}");
    }
    assert_eq!(of(&forms[2]).fingerprint(), of(&forms[5].replace(":7:", ":9:")).fingerprint());
    let missing = |method| of(&format!("undefined method `{method}' for nil (NoMethodError)\n{frames}"));
    assert_ne!(missing("name").fingerprint(), missing("total").fingerprint());
    assert_eq!(
        of(&format!("{TAG}  \n{TAG} A::RoutingError (No route):")).title(),
        "A::RoutingError: No route"
    );
    assert_eq!(of("\tfrom app/cart.rb:7:in `pay'").language, None, "a line that was not joined");
}

#[test]
fn each_form_of_a_php_exception_has_one_group() {
    let laravel = r#"[2027-01-10 01:50:12] production.ERROR: no card {"exception":"[object] (Shop\\Declined(code: 0): no card at /srv/vendor/pay/Api.php:5)
[stacktrace]
#0 /srv/Cart.php(8): Pay\\Api->send('a')
#1 /srv/index.php(3): Shop\\Cart->pay()
#2 {main}
"}"#;
    let apache =
        format!("[Sat Jan 09 20:51:23.473845 2027] [php:error] [pid 15] {}", PHP.replace('\n', r"\n"));
    for form in [PHP, laravel, &apache] {
        assert_eq!(
            summary(&of(form)),
            r"Php | Shop\Declined: no card |  | Shop\Cart->pay /srv/Cart.php:8",
            "{form}"
        );
        assert_eq!(of(form).fingerprint(), of(PHP).fingerprint());
    }
    assert_ne!(of(&PHP.replace("pay()", "refund()")).fingerprint(), of(PHP).fingerprint());
}

#[test]
fn failed_requests_are_grouped_by_method_route_and_status() {
    let group = |request: &str, status: u16| of(&access(request, status)).fingerprint();
    assert_eq!(of(&access("GET /users/17?a=b", 502)).title(), "GET /users/{id} answered 502");
    assert_eq!(group("GET /users/17?a=b", 502), group("GET /users/4", 502));
    assert_eq!(group("GET /products/hat", 502), group("GET /products/red-shoes", 502));
    for other in [group("PUT /users/4", 502), group("GET /users/4/orders", 502), group("GET /users/4", 504)] {
        assert_ne!(other, group("GET /users/4", 502));
    }
    let record = |fields: &str| of(&format!(r#"{{"method":"GET","path":"/users/4","status":502{fields}}}"#));
    assert_eq!(record("").fingerprint(), group("GET /users/4", 502));
    assert_eq!(record(r#","error":"no stock""#).title(), "no stock");
    assert_eq!(record(r#","level":"error","msg":"no stock""#).title(), "no stock");
    let shapes = [500, 502].map(|status| {
        let mut shape = Vec::new();
        push_shape(&mut shape, format!("GET /cart {status} 1.2 ms - 5").as_bytes());
        shape
    });
    assert_ne!(shapes[0], shapes[1]);
}

#[test]
fn the_fingerprints_of_messages_with_a_part_of_their_header_are_known() {
    for (line, former_message) in [
        (NGINX, "15#15: *8 connect() failed"),
        (PHP, PHP.lines().next().unwrap()),
        (
            "E, [2027-01-09T22:51:13.975407 #14] ERROR -- : late",
            "E, [2027-01-09T22:51:13.975407 #14] ERROR -- : late",
        ),
        (r#"{"level":"error","msg":"handled request","uri":"/a","status":502}"#, "handled request"),
    ] {
        let former = Exception { message: former_message.to_owned(), ..Exception::default() };
        assert!(of(line).textual_fingerprints(line).contains(&former.fingerprint()), "{line}");
    }
    assert_eq!(of(NGINX).title(), "connect() failed");
    let line = "ERROR failed";
    assert_eq!(Exception::of_log(line, [("error", "late")]).textual_fingerprints(line), [0; 0]);
    let event = |stack| Exception::from_parts("Shop\\Declined", "no card", stack).unwrap();
    assert_eq!(event(PHP).textual_fingerprints(""), [event("").fingerprint()]);
}

#[test]
fn errors_that_were_stored_without_their_level_are_found() {
    for line in [
        "[2027-01-10 01:53:09,573: ERROR/MainProcess] no broker",
        "[01:53:09 ERR] no broker",
        "ERRO[0001] no broker",
        r#"{"level":50,"msg":"no broker"}"#,
        "PANIC:  no broker",
    ] {
        assert!(crate::error_texts().any(|text| line.contains(text)), "{line}");
        assert_eq!(Evidence::needed_by(line, "unknown"), Some(Evidence::None), "{line}");
        assert_eq!(Evidence::needed_by(line, "warn"), None, "{line}");
        assert_eq!(of(line).title(), "no broker");
    }
}

#[test]
fn an_exception_that_a_script_has_logged_is_no_crash() {
    let stack =
        "Traceback (most recent call last):\n  File \"/app/work.py\", line 3, in <module>\nKeyError: 'port'";
    let is_crash = |line: &str, level: &str| Exception::of_log(line, [("detected_level", level)]).is_crash();
    assert!(!is_crash(&format!("ERROR:root:failed\n{stack}"), "error"));
    assert!(!is_crash(&format!("failed\n{stack}"), "error"));
    assert!(is_crash(stack, "error") && is_crash(&format!("INFO:root:placed\n{stack}"), "info"));
    assert!(is_crash(&format!("CRITICAL:root:uncaught\n{stack}"), "critical"));
}

#[test]
fn a_crash_behind_a_record_is_read() {
    for record in [r#"{"level":"info","msg":"placed"}"#, "level=info msg=placed"] {
        assert!(of(&format!("{record}\n{}", super::GO)).is_crash(), "{record}");
    }
}
