//! Distinguishes runtime and dependency code from application code.

use crate::Language;

/// Java and .NET print no paths, so only the packages of common libraries are known.
const JAVA_PACKAGES: &str = "java. javax. jakarta. jdk. sun. com.sun. kotlin. kotlinx. scala. groovy. clojure. akka. \
    org.springframework. org.apache. org.hibernate. org.eclipse. org.jboss. org.glassfish. org.postgresql. org.mariadb. \
    org.h2. org.jooq. org.mybatis. org.slf4j. org.junit. org.aspectj. org.codehaus. io.netty. io.grpc. io.undertow. \
    io.vertx. io.quarkus. io.micronaut. io.micrometer. io.opentelemetry. io.reactivex. io.lettuce. io.ktor. \
    io.github.resilience4j. reactor. feign. okhttp3. okio. retrofit2. redis.clients. ch.qos. net.bytebuddy. net.sf. \
    com.fasterxml. com.google. com.zaxxer. com.mysql. com.mongodb. com.rabbitmq. com.netflix. com.amazonaws. \
    software.amazon. oracle. android.";
const DOTNET_NAMESPACES: &str = "System. Microsoft. Npgsql. Newtonsoft. Grpc. Google. Polly. Serilog. StackExchange. \
    MongoDB. MySqlConnector. Dapper. MediatR. MassTransit. OpenTelemetry. Amazon. Azure. lambda_method";
const RUST_CRATES: &str = "std:: std[ core:: core[ alloc:: alloc[ __rust rust_begin_unwind __libc _start tokio:: futures hyper:: axum:: \
    tower anyhow:: backtrace:: tracing start_thread clone3 __clone";
const GO_PACKAGES: &str = "runtime. runtime/ net. net/ reflect. sync. testing. database/ encoding/ log. log/ os. io. \
    strconv. strings. internal/ go.opentelemetry.io/ go.uber.org/ google.golang.org/ golang.org/";

/// Whether the frame of `function` in `file` belongs to a library.
pub fn contains(language: Language, function: &str, file: &str) -> bool {
    let begins =
        |name: &str, prefixes: &str| prefixes.split_ascii_whitespace().any(|prefix| name.starts_with(prefix));
    let is_in = |folders: &[&str]| folders.iter().any(|folder| file.contains(folder));
    match language {
        Language::Java => {
            begins(function, JAVA_PACKAGES)
                || file == "<generated>"
                || function.contains("$$Lambda")
                || function.contains("$Proxy")
        }
        Language::Dotnet => begins(function, DOTNET_NAMESPACES),
        Language::Python => {
            file.starts_with("<frozen")
                || is_in(&["site-packages", "dist-packages", "/lib/python", "/lib64/python", "\\Lib\\"])
        }
        Language::Node => {
            begins(file, "node: internal/ <anonymous>")
                || file == "native"
                || file.starts_with("index ")
                || is_in(&["node_modules"])
        }
        Language::Go => {
            // A build with `-trimpath` leaves only the version in the path of a dependency.
            function == "panic"
                || begins(function, GO_PACKAGES)
                || is_in(&["/pkg/mod/", "/vendor/", "/usr/local/go/", "@v"])
        }
        Language::Ruby => file.starts_with("<internal:") || is_in(&["/gems/", "/lib/ruby/", ") "]),
        Language::Php => {
            begins(file, "vendor/ phar:") || is_in(&["/vendor/", "\\vendor\\", "/usr/share/php/"])
        }
        Language::Rust => {
            let is_foreign = begins(function.trim_start_matches('<'), RUST_CRATES)
                || matches!(function, "main" | "<unknown>");
            is_foreign || is_in(&["/rustc/", "/.cargo/", "/cargo/registry/", "/rustlib/"])
        }
    }
}
