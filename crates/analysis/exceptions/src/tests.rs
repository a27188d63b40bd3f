//! The files in `tests/` are the output of Java 17, Python 3.11 and 3.13, Node 20, Go and Rust.

mod corpus;
mod lines;

use super::*;
use proptest::prelude::*;

const JAVA: &str = include_str!("tests/java.txt");
const PYTHON: &str = include_str!("tests/python.txt");
const NODE: &str = include_str!("tests/node.txt");
const NODE_CRASH: &str = include_str!("tests/node_crash.txt");
const GO: &str = include_str!("tests/go.txt");
const RUST: &str = include_str!("tests/rust.txt");
const RUST_FULL: &str = include_str!("tests/rust_full.txt");
const PYTHON_GROUP: &str = include_str!("tests/python_group.txt");
const PYTHON_CONTEXT: &str = include_str!("tests/python_context.txt");
const DOTNET: &str = "Unhandled exception. System.ApplicationException: order 4711 failed
 ---> System.NullReferenceException: Object reference not set to an instance of an object.
   at System.Linq.Enumerable.Sum[TSource](IEnumerable`1 source)
   at Shop.Cart.<Total>d__4.MoveNext() in C:\\src\\Cart.cs:line 6
--- End of stack trace from previous location ---
   at Shop.Orders.Place(Int32 id) in C:\\src\\Orders.cs:line 9
   --- End of inner exception stack trace ---
   at Program.<Main>$(String[] args) in C:\\src\\Program.cs:line 10";
const ALL: [&str; 8] = [JAVA, PYTHON, NODE, NODE_CRASH, GO, RUST, RUST_FULL, DOTNET];

fn of(line: &str) -> Exception {
    Exception::of_log(line, [])
}

/// Language, title, types of the causes, and top frame.
fn summary(exception: &Exception) -> String {
    let causes: Vec<&str> = exception.causes.iter().map(|cause| cause.kind.as_str()).collect();
    let Frame { function, file, line, .. } = exception.top_frame().unwrap();
    format!(
        "{:?} | {} | {} | {function} {file}:{}",
        exception.language.unwrap(),
        exception.title(),
        causes.join(","),
        line.unwrap()
    )
}

#[test]
fn stack_traces_of_all_runtimes_are_parsed() {
    let rust = "Rust | panic: called `Result::unwrap()` on an `Err` value: ParseIntError { kind: InvalidDigit } |  | shop::price";
    let expected = [
        "Java | IllegalStateException: order 4711 failed | java.lang.NumberFormatException | com.shop.Shop.price Shop.java:4",
        "Python | RuntimeError: order 4711 failed | json.decoder.JSONDecodeError | parse /srv/releases/41/shop.py:3",
        "Node | Error: order 4711 failed | TypeError |  /srv/releases/41/shop.js:1",
        "Node | Error: ENOENT: no such file or directory, open '/nope' |  |  /srv/releases/41/shop.js:3",
        "Go | panic: runtime error: index out of range [5] with length 0 |  | main.(*Cart).Item ./shop.go:3",
        &format!("{rust} ./shop.rs:1"),
        &format!("{rust} /srv/releases/41/shop.rs:1"),
        "Dotnet | ApplicationException: order 4711 failed | System.NullReferenceException | Shop.Cart.<Total>d__4.MoveNext C:\\src\\Cart.cs:6",
    ];
    assert_eq!(ALL.map(|text| summary(&of(text))), expected);
    assert_eq!(of(JAVA).frames.len(), 2, "frames of suppressed exceptions are left out");
    assert_eq!(of(JAVA).message, "order 4711 failed\nsecond line");
    assert_eq!((of(DOTNET).frames.len(), of(DOTNET).causes[0].frames.len()), (1, 3));
}

#[test]
fn every_carrier_gives_the_same_fingerprint() {
    for text in ALL {
        let expected = of(text).fingerprint();
        let quoted = serde_json::to_string(text).unwrap();
        for line in [
            format!("2026-01-02 03:04:05,678 ERROR [main] com.shop.Api - Request 17 failed\n{text}"),
            format!(r#"{{"level":"error","message":"Request failed","stack_trace":{quoted}}}"#),
            format!(r#"{{"level":50,"err":{{"stack":{quoted}}},"msg":"Request failed"}}"#),
            format!(r#"level=error msg="Request failed" exc_info={quoted}"#),
        ] {
            assert_eq!(of(&line).fingerprint(), expected, "{line}");
        }
        for name in
            ["exception_stacktrace", "error_stack_trace", "err_stack", "errorVerbose", "_x", "exception"]
        {
            assert_eq!(Exception::of_log("failed", [(name, text)]).fingerprint(), expected, "{name}");
        }
        let without_stack = [("error_type", "Other"), ("error_name", "Other")];
        assert_eq!(Exception::of_log("failed", without_stack).fingerprint(), of("failed").fingerprint());
        // States are stored under the fingerprints of these two, so further metadata must not change them.
        let others = [("error_type", "Other"), ("stack", "a.OtherError\n\tat a.B.c(B.java:1)")];
        assert_eq!(Exception::of_log(text, others).fingerprint(), expected);
        let with_attribute = others.into_iter().chain([("exception_stacktrace", text)]);
        assert_eq!(Exception::of_log("failed", with_attribute).fingerprint(), expected);
        assert_eq!(
            Exception::from_attributes([("exception.stacktrace", text)]).unwrap().fingerprint(),
            expected
        );
    }
}

#[test]
fn a_release_keeps_the_fingerprint_and_another_function_changes_it() {
    for (text, function) in [
        (JAVA, "price"),
        (PYTHON, "parse"),
        (NODE, "total"),
        (GO, "Item"),
        (RUST_FULL, "price"),
        (DOTNET, "Total"),
    ] {
        let digit =
            |c: char| c.to_digit(10).and_then(|digit| char::from_digit(digit % 9 + 1, 10)).unwrap_or(c);
        let released = text.chars().map(digit).collect::<String>().replace("1x", "0x");
        assert_eq!(of(&released).fingerprint(), of(text).fingerprint(), "{released}");
        assert_ne!(of(&text.replace(function, "other")).fingerprint(), of(text).fingerprint(), "{text}");
    }
    assert_ne!(of(&JAVA.replace("NumberFormat", "Other")).fingerprint(), of(JAVA).fingerprint());
    assert_eq!(of(JAVA.split_once("Caused by: ").unwrap().1).fingerprint(), of(JAVA).fingerprint());
    assert_eq!(of(RUST).fingerprint(), of(RUST_FULL).fingerprint());
}

#[test]
fn ids_stay_as_they_are_because_states_are_stored_under_them() {
    let exceptions = [JAVA, GO, "ERROR order 17 failed"].map(of);
    let former_id = |one: &Exception| format!("{:016x}", group_number("shop", one.former_fingerprint()));
    assert_eq!(
        exceptions.each_ref().map(former_id),
        ["45c3e465381a18b0", "fcc428e2a32ac6ae", "d997f7c8a988b71e"]
    );
    assert_eq!(
        [PYTHON, NODE, RUST].map(|text| former_id(&of(text))[..8].to_owned()),
        ["0efc78f2", "0bbd0126", "f79e3865"]
    );
    assert_eq!(
        exceptions.map(|one| one.group_id("shop")[..8].to_owned()),
        ["22b0c21f", "58bb7c6a", "b93743c8"]
    );
}

#[test]
fn the_first_member_of_an_exception_group_is_its_cause() {
    assert_eq!(
        summary(&of(PYTHON_GROUP)),
        "Python | ExceptionGroup: unhandled errors in a TaskGroup (2 sub-exceptions) | KeyError | a1 /app/shop.py:7"
    );
    assert_ne!(
        of(&PYTHON_GROUP.replace("KeyError", "OSError")).fingerprint(),
        of(PYTHON_GROUP).fingerprint()
    );
    assert_eq!(
        of(&PYTHON_GROUP.replace("ValueError", "OSError")).fingerprint(),
        of(PYTHON_GROUP).fingerprint()
    );
    assert_eq!(of(include_str!("tests/node_aggregate.txt")).frames.len(), 7);
}

#[test]
fn an_exception_that_was_being_handled_decides_no_group() {
    let (context, last) = PYTHON_CONTEXT.split_at(PYTHON_CONTEXT.rfind("Traceback").unwrap());
    assert_eq!(of(PYTHON_CONTEXT).causes[0].kind, "KeyError");
    assert_eq!(of(PYTHON_CONTEXT).fingerprint(), of(last).fingerprint());
    assert_eq!(of(PYTHON_CONTEXT).top_frame(), of(last).top_frame());
    let after_group = PYTHON_GROUP.to_owned() + &PYTHON_CONTEXT[context.find("\nDuring").unwrap()..];
    assert_eq!(of(&after_group).fingerprint(), of(last).fingerprint());
    assert_eq!(of(&(context.repeat(40) + last)).causes.len(), 15);
}

#[test]
fn types_of_any_name_are_found_after_a_prefix() {
    for (prefix, stack) in [
        (
            "Exception in thread \"main\" ",
            "com.shop.Shop$OutOfStock: no apples\n\tat com.shop.Shop.take(Shop.java:5)",
        ),
        ("Exception in thread \"main\" ", "com.shop.Closed\n\tat com.shop.Shop.take(Shop.java:5)"),
        ("checkout failed: ", "CardDeclined: card 42\n    at pay (/app/shop.js:2:22)"),
        ("Unhandled exception. ", "Shop.Declined: card 42\n   at Shop.Pay.Run() in /src/Pay.cs:line 2"),
    ] {
        let found = of(&format!("{prefix}{stack}"));
        let bare = of(stack);
        assert_eq!(Some(&*found.kind), stack.split([':', '\n']).next());
        assert_eq!(found.fingerprint(), bare.fingerprint());
    }
}

#[test]
fn an_inner_exception_of_dotnet_may_lack_frames() {
    let found = of(
        "System.Exception: outer\n ---> System.IO.IOException: disk\n   --- End of inner exception stack trace ---\n   at Shop.Pay.Run()",
    );
    assert_eq!((found.frames.len(), &*found.causes[0].message, found.causes[0].frames.len()), (1, "disk", 0));
}

#[test]
fn pairs_after_a_sentence_give_the_error_and_its_stack() {
    assert_eq!(
        summary(&of(include_str!("tests/go_slog.txt"))),
        "Go | panic recovered: runtime error: invalid memory address or nil pointer dereference |  | main.(*Cart).Get /app/main.go:4"
    );
    assert_eq!(
        message_of(r#"2026/01/02 03:04:05 ERROR no charge order=17 err="i/o timeout""#),
        "no charge: i/o timeout"
    );
    assert_eq!(message_of("ERROR no charge order=17"), "no charge order=17");
}

#[test]
fn messages_lose_their_prefix() {
    for line in [
        "card declined",
        "2026-01-02T03:04:05.678Z ERROR 1 --- [shop] [nio-8080-exec-1] c.s.Payments   : card declined",
        "2026-01-02 03:04:05.678 ERROR [shop,4bf92f35,00f067aa] 7 --- [  main] o.a.c.c.C.[.[.[/].[dispatcherServlet]    : card declined",
        "21:07:45.645 ERROR o.a.c.c.C.[.[.[.[dispatcherServlet]#175 TraceID: 4bf92f3577b34da6 SpanID: 00f067aa0ba902b7 card declined",
        "03:04:05.678 [pool 1] ERROR com.shop.Payments - card declined",
        "2026-01-02 03:04:05,678 - payments - ERROR - card declined",
        "ERROR:shop.payments:card declined",
        "E0102 03:04:05.678901       1 payments.go:12] card declined",
        "2026/01/02 03:04:05 payments.go:12: card declined",
        "2026-01-02T03:04:05.678Z\terror\tshop/payments.go:12\tcard declined\t{\"order\": 17}",
        "\x1b[2m2026-01-02T03:04:05Z\x1b[0m \x1b[31mERROR\x1b[0m shop::payments: card declined",
        "[Fri Jan 02 03:04:05 2026] [error] [client 10.0.0.1] card declined",
        "Jan  2 03:04:05 host1 shop[123]: error: card declined",
        "fail: Shop.Payments[0]\n      card declined",
        "Jan 02, 2026 3:04:05 AM com.shop.Payments charge\nSEVERE: card declined",
        r#"{"@t":"2026-01-02T03:04:05Z","@mt":"card declined","@l":"Error"}"#,
        r#"ts=2026-01-02T03:04:05Z level=error msg="card declined" order=17"#,
        r#"{"level":"error","msg":"card declined","order":17}"#,
    ] {
        assert_eq!(message_of(line), "card declined", "{line}");
    }
    for line in [
        r#"{"msg":"no charge","error":"timeout"}"#,
        r#"E0102 03:04:05.678901 1 a.go:1] "no charge" err="timeout""#,
    ] {
        assert_eq!(message_of(line), "no charge: timeout");
    }
    assert_eq!(message_of("ERROR Error in handler"), "Error in handler");
    assert_eq!(message_of("03:04:05 ERROR 3 retries failed"), "3 retries failed");
    assert_eq!(message_of("May not connect"), "May not connect");
}

#[test]
fn patterns_hide_values() {
    assert_eq!(pattern_of("订单17支付失败"), "订单<_>支付失败");
    assert_eq!(pattern_of("expired at Sun Jul 10 07:24:24 UTC 2005"), "expired at <_>");
    assert_eq!(
        pattern_of("order 17 of a@b.org can't reach 10.0.0.1:80."),
        "order <_> of <_> can't reach <_>."
    );
    assert_eq!(pattern_of("no key 'blue' in [1, -2, 3] for user=ann"), "no key <_> in [<_>] for user=<_>");
}

#[test]
fn sentences_are_no_exceptions() {
    for line in [
        "Error: no such file",
        "retry\nat 10:30:15",
        "look\n at the door (left)",
        "an Exception happened",
        "",
    ] {
        assert_eq!(Exception::from_line(line), None, "{line}");
    }
    assert_eq!(
        of("03:04:05 ERROR call failed: java.net.ConnectException: refused").title(),
        "ConnectException: refused"
    );
}

#[test]
fn huge_stack_traces_are_bounded() {
    let cause =
        format!("Caused by: a.BException: {}\n{}", "é".repeat(1500), "\tat a.B.c(B.java:1)\n".repeat(300));
    let exception = of(&format!("a.AException\n\tat a.A.b(A.java:1)\n{}", cause.repeat(40)));
    assert_eq!((exception.causes.len(), exception.causes[0].frames.len()), (15, 200));
    assert!(exception.stack_trace.len() <= TEXT_BYTES_MAX);
    assert_eq!(of(&"é".repeat(5000)).title().chars().count(), TITLE_CHARS_MAX);
}

#[test]
fn a_long_line_takes_no_longer_than_its_parts() {
    const PARTS: usize = 32;
    let time = |line: &str, repeats: usize| {
        let started = std::time::Instant::now();
        (0..repeats).for_each(|_| drop(of(line)));
        started.elapsed()
    };
    for unit in [
        "a=1&",
        "\ta=1",
        "Error\t",
        "Error ",
        "a: ",
        "a=\" ",
        "[",
        "a.",
        "(a) ",
        "1 ",
        "\n\tat ",
        "404 ",
        "error fingerprint",
    ] {
        let part = format!("/?{}", unit.repeat(8000 / unit.len()));
        let whole = format!("/?{}", unit.repeat(PARTS * 8000 / unit.len()));
        // Another process can spoil one try, whereas quadratic time spoils all.
        assert!((0..5).any(|_| time(&whole, 1) < 4 * time(&part, PARTS)), "{unit:?}");
    }
}

proptest! {
    #[test]
    fn no_text_panics(pieces in prop::collection::vec((0..ALL.len() + 2, 0..900usize, 0..200usize, r#"[é\u{2003}\n\t "'=:\[\]{}()\\\x1b-]{0,3}"#), 0..8)) {
        let piece = |(text, start, length, noise): &(usize, usize, usize, String)| {
            let mut texts = ALL.iter().chain(&[PYTHON_GROUP, PYTHON_CONTEXT]);
            texts.nth(*text).unwrap().chars().cycle().skip(*start).take(*length).chain(noise.chars()).collect::<String>()
        };
        let text: String = pieces.iter().map(piece).collect();
        push_shape(&mut Vec::new(), text.as_bytes());
        for exception in [of(&text), Exception::from_parts("", "", &text).unwrap_or_default()] {
            prop_assert!(!exception.title().contains('\n'));
            prop_assert_eq!(exception.group_id("shop").len(), 16);
        }
    }
}
