import java.net.URI;
import java.net.http.HttpRequest;
import java.util.StringJoiner;
import java.util.concurrent.Future;

/** Pushes numbered lines to an agent, which writes one record for each, and checks that the server stores each once. */
final class Load {
    static final String TOPIC = "logs-load";
    private static final int STREAMS = 50;
    /** A slow machine lowers the rate, so that the backlog stays below this time at the full rate. */
    private static final int BACKLOG_SECONDS = 20;
    /** The time of a line follows from its number, so a second holds a known range of numbers. */
    private static final long LINES_PER_SECOND = 100_000;
    private static final long LINE_NS = 1_000_000_000 / LINES_PER_SECOND;

    private final Trefoil server;
    private final long firstNs = (System.currentTimeMillis() / 1000 - 60) * 1_000_000_000;
    private final long startNs = System.nanoTime();
    private final Future<Void> sender;
    private volatile boolean isStopping;
    private long sent;

    Load(Trefoil server, int port, int rate) {
        this.server = server;
        var url = URI.create("http://127.0.0.1:" + port + "/loki/api/v1/push");
        sender = Threads.start(() -> {
            while (!isStopping) {
                if (sent > seconds() * rate || sent - read() > (long) BACKLOG_SECONDS * rate) {
                    Thread.sleep(250);
                    continue;
                }
                var body = HttpRequest.BodyPublishers.ofString(push(rate));
                Trefoil.send(HttpRequest.newBuilder(url).header("Content-Type", "application/json").POST(body));
                sent += rate;
            }
        });
    }

    private String push(int count) {
        var streams = new StringJoiner(",", "{\"streams\":[", "]}");
        for (int stream = 1; stream <= STREAMS; stream++) {
            var values = new StringJoiner(",", "{\"stream\":{\"pod\":\"" + stream + "\"},\"values\":[", "]}");
            for (long number = sent + stream; number <= sent + count; number += STREAMS) {
                values.add("[\"" + (firstNs + number * LINE_NS) + "\",\"n=" + number + "\"]");
            }
            streams.add(values.toString());
        }
        return streams.toString();
    }

    double seconds() {
        return Threads.secondsSince(startNs);
    }

    /** Records that the server has read, with the copies of repeated writes. */
    long read() throws Exception {
        return server.metric("trefoil_kafka_records_total", TOPIC);
    }

    void stopAndCheck() throws Exception {
        isStopping = true;
        sender.get();
        System.out.printf("%d records in %.0f s, %.0f a second%n", sent, seconds(), sent / seconds());
        String lines = "{topic=\"" + TOPIC + "\"}";
        for (long before = 0; before < sent; before += LINES_PER_SECOND) {
            long count = Math.min(LINES_PER_SECOND, sent - before);
            long endNs = firstNs + (before + LINES_PER_SECOND) * LINE_NS;
            Threads.await(count + " lines after " + before, () -> server.value("sum(count_over_time(" + lines + "[1s]))", endNs) == count);
            // A missing line and a duplicate would leave the count as it is.
            long sum = server.value("sum(sum_over_time(" + lines + " | logfmt n | unwrap n [1s]))", endNs);
            if (sum != before * count + count * (count + 1) / 2) {
                throw new AssertionError("the " + count + " lines after " + before + " have the wrong sum " + sum);
            }
        }
        System.out.printf("each is stored once; %d were read%n", read());
    }
}
