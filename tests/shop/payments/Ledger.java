import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Notes each log call before it is formatted, and each request and exception. */
final class Ledger extends Handler {
  private static final Map<Level, String> LEVELS = Map.of(Level.SEVERE, "error", Level.WARNING, "warn");

  static void start() {
    // The JVM and the Java agent print these before the application starts.
    log("warn", "Sharing is only supported for boot loader classes");
    log("info", "opentelemetry-javaagent - version");
    Logger.getLogger("").addHandler(new Ledger());
  }

  static void request(String route, int status, String traceId) {
    note("request", "\"route\":%s,\"status\":%d,\"traceId\":%s".formatted(quote(route), status, quote(traceId)));
  }

  static void exception(Exception failure, String traceId) {
    String type = quote(failure.getClass().getName()), message = quote(failure.getMessage());
    note("exception", "\"type\":%s,\"message\":%s,\"traceId\":%s".formatted(type, message, quote(traceId)));
  }

  @Override
  public void publish(LogRecord record) {
    log(LEVELS.getOrDefault(record.getLevel(), "info"), record.getMessage());
  }

  @Override
  public void flush() {}

  @Override
  public void close() {}

  private static void log(String level, String text) {
    note("log", "\"level\":%s,\"text\":%s".formatted(quote(level), quote(text)));
  }

  private static void note(String kind, String fields) {
    String service = quote(System.getenv("OTEL_SERVICE_NAME")), source = quote(System.getenv("SHOP_SOURCE"));
    String line =
        "{\"kind\":%s,\"timeMs\":%d,\"service\":%s,\"source\":%s,%s}\n"
            .formatted(quote(kind), System.currentTimeMillis(), service, source, fields);
    try {
      Files.writeString(Path.of(System.getenv("SHOP_LEDGER")), line, StandardOpenOption.APPEND);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  private static String quote(String text) {
    var quoted = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      quoted.append(c < ' ' || c == '"' || c == '\\' ? "\\u%04x".formatted((int) c) : c);
    }
    return quoted.append('"').toString();
  }
}
