//! Errors that a client has caused. All texts are in lower case.

/// Missing files, bad requests and clients that have left, as web servers and frameworks word them.
const CERTAIN: &[&str] = &[
    // nginx and Apache.
    "\" is not found (2: no such file",
    "directory index of \"",
    "access forbidden by rule",
    "client intended to send too large",
    "client sent ",
    "client timed out",
    "client prematurely closed",
    "client closed",
    "primary script unknown",
    "was not found in \"",
    "password mismatch",
    "file does not exist: /",
    "client denied by server configuration",
    "not found or unable to stat",
    "invalid uri in request",
    // Python.
    "werkzeug.exceptions.notfound",
    "werkzeug.exceptions.badrequest",
    "werkzeug.exceptions.methodnotallowed",
    ": not found: /",
    ": bad request: /",
    ": method not allowed (",
    "invalid http_host header",
    "invalid http request",
    "bad request version",
    "bad request syntax",
    "clientdisconnect",
    "client disconnected",
    // Java.
    "clientabortexception",
    "asyncrequestnotusableexception",
    "noresourcefoundexception",
    "nohandlerfoundexception",
    "httpmessagenotreadableexception",
    "httprequestmethodnotsupportedexception",
    "methodargumentnotvalidexception",
    "methodargumenttypemismatchexception",
    "missingservletrequestparameterexception",
    "invalid character found in the request target",
    "invalid character found in method name",
    // Go, Node, Ruby, PHP and .NET.
    "http: tls handshake error from",
    "request aborted",
    "payloadtoolargeerror",
    "urierror: failed to decode param",
    "actioncontroller::routingerror",
    "actioncontroller::badrequest",
    "actioncontroller::invalidauthenticitytoken",
    "notfoundhttpexception",
    "methodnotallowedhttpexception",
    "badhttprequestexception",
    "the client has disconnected",
    // Databases.
    "connection to client lost",
    "got an error reading communication packets",
];

/// Signs of a closed connection. It is that of a client unless the text names a dependency.
const LIKELY: &[&str] = &["broken pipe", "write epipe", "context canceled"];

/// Errors with which a database refuses a statement that is wrong.
const WRONG_STATEMENTS: &[&str] = &[
    "syntax error at",
    "error in your sql syntax",
    "violates ",
    "duplicate entry",
    "duplicate key",
    "constraint fails",
    "invalid input syntax",
    "value too long for",
    "data too long for",
    "unknown column",
    "' doesn't exist",
    "\" does not exist",
    "wrongtype ",
    "wrong number of arguments for",
    "integrityerror",
    "programmingerror",
    "constraintviolation",
    "sqlgrammar",
];

fn has_any(text: &str, signs: &[&str]) -> bool {
    signs.iter().any(|sign| text.contains(sign))
}

pub fn is_certain(text: &str) -> bool {
    let is_of_nginx_client = || {
        let is_missing = text.contains("open() \"") && text.contains("(2: no such file");
        let is_handshake = text.contains("while ssl handshaking, client");
        text.contains(", client: ") && !text.contains("upstream") && (is_missing || is_handshake)
    };
    has_any(text, CERTAIN) || is_of_nginx_client()
}

pub fn is_likely(text: &str) -> bool {
    has_any(text, LIKELY)
}

pub fn is_wrong_statement(text: &str) -> bool {
    has_any(text, WRONG_STATEMENTS)
}
