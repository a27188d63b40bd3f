import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.concurrent.Executors;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Charges cards: the JDK's HTTP server and JDBC. It logs with java.util.logging, which writes two lines for each call. */
public final class Payments {
  private static final Logger LOG = Logger.getLogger(Payments.class.getName());

  /** Each thread keeps its connection until a statement fails. */
  private static final ThreadLocal<Connection> CONNECTION = new ThreadLocal<>();

  public static void main(String[] arguments) throws IOException {
    Ledger.start();
    var address = new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT")));
    HttpServer server = HttpServer.create(address, 0);
    server.createContext("/charges", Payments::handle);
    server.setExecutor(Executors.newFixedThreadPool(3));
    server.start();
    LOG.info("Payments accepts charges on port " + address.getPort());
  }

  private static void handle(HttpExchange exchange) throws IOException {
    String traceId = exchange.getRequestHeaders().getFirst("traceparent").split("-")[1];
    int order = Integer.parseInt(new String(exchange.getRequestBody().readAllBytes()));
    int status;
    try {
      status = charge(order) ? 201 : 402;
    } catch (SQLException | RuntimeException failure) {
      Ledger.exception(failure, traceId);
      LOG.log(Level.SEVERE, "Could not charge order " + order + " in trace " + traceId, failure);
      status = 500;
    }
    Ledger.request("POST /charges", status, traceId);
    exchange.sendResponseHeaders(status, -1);
    exchange.close();
  }

  private static boolean charge(int order) throws SQLException {
    try {
      authorize();
    } catch (SocketTimeoutException cause) {
      throw new IllegalStateException("The card network did not answer", cause);
    }
    if (order % 9 == 0) {
      LOG.warning("Declined the card of order " + order + ", which expired on 2025-06-30 23:59:59");
      return false;
    }
    store(order);
    LOG.info("Charged order " + order);
    return true;
  }

  private static void authorize() throws SocketTimeoutException {
    if (Files.exists(Path.of("faults/card-network"))) {
      throw new SocketTimeoutException("Read timed out");
    }
  }

  private static void store(int order) throws SQLException {
    if (CONNECTION.get() == null) {
      CONNECTION.set(DriverManager.getConnection(System.getenv("DATABASE_URL")));
    }
    try (PreparedStatement insert = CONNECTION.get().prepareStatement("INSERT INTO charges (order_id) VALUES (?)")) {
      insert.setInt(1, order);
      insert.executeUpdate();
    } catch (SQLException failure) {
      CONNECTION.get().close();
      CONNECTION.remove();
      throw failure;
    }
  }
}
