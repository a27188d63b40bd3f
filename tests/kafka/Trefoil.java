import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** A server or an agent of Trefoil. */
final class Trefoil {
    private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private static final ObjectMapper JSON = new ObjectMapper();

    final int port = Ports.free();
    private final ProcessBuilder command;
    private final Path log;
    private Process process;
    private int markedLines;
    private long markedNs = System.nanoTime();

    /** Starts the program. PORT and DATA in the configuration stand for its HTTP port and its folder. */
    Trefoil(Path folder, String config, String... program) throws Exception {
        log = Files.createDirectories(folder).resolve("log");
        config = config.replace("PORT", Integer.toString(port)).replace("DATA", folder.resolve("data").toString());
        command = new ProcessBuilder(program).redirectErrorStream(true).redirectOutput(Redirect.appendTo(log.toFile()));
        command.command().add("-config.file=" + Files.writeString(folder.resolve("config.yaml"), config));
        start();
    }

    void start() throws Exception {
        process = command.start();
        Threads.await("the start; see " + log, 90, () -> !get("/metrics").isEmpty());
    }

    void stop() throws InterruptedException {
        process.destroy();
        process.waitFor();
    }

    double cpuSeconds() {
        return process.info().totalCpuDuration().orElseThrow().toMillis() / 1e3;
    }

    /** Marks the start of a failure. */
    void mark() throws IOException {
        markedLines = Files.readAllLines(log).size();
        markedNs = System.nanoTime();
    }

    /** Checks that the log names the cause within a minute of the mark. */
    void awaitLog(String cause) throws InterruptedException {
        var matches = Pattern.compile(cause).asPredicate();
        int seconds = 60 - (int) Threads.secondsSince(markedNs);
        Threads.await(cause + " in " + log, seconds, () -> Files.readAllLines(log).stream().skip(markedLines).anyMatch(matches));
        System.out.printf("  within %.0f s the %s logs: %s%n", Threads.secondsSince(markedNs), log.getParent().getFileName(), cause);
    }

    static String send(HttpRequest.Builder request) throws Exception {
        var answer = HTTP.send(request.timeout(Duration.ofMinutes(5)).build(), HttpResponse.BodyHandlers.ofString());
        if (answer.statusCode() >= 300) {
            throw new IOException(answer + ": " + answer.body());
        }
        return answer.body();
    }

    private String get(String path) throws Exception {
        return send(HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path)));
    }

    /** The sum of the series of a metric that have a label with this value. */
    long metric(String name, String value) throws Exception {
        var series = get("/metrics").lines().filter(line -> line.startsWith(name + "{") && line.contains('"' + value + '"'));
        return (long) series.mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ')))).sum();
    }

    private JsonNode query(String call, String query) throws Exception {
        return JSON.readTree(get("/loki/api/v1/" + call + "&query=" + URLEncoder.encode(query, StandardCharsets.UTF_8))).at("/data/result");
    }

    long value(String query, long timeNs) throws Exception {
        return (long) query("query?time=" + timeNs, query).at("/0/value/1").asDouble();
    }

    /** The lines of a job, which are numbers, sorted. */
    List<Integer> numbers(String job) throws Exception {
        var numbers = new ArrayList<Integer>();
        for (var stream : query("query_range?limit=5000", "{job=\"" + job + "\"}")) {
            stream.get("values").forEach(entry -> numbers.add(Integer.parseInt(entry.get(1).asText())));
        }
        numbers.sort(null);
        return numbers;
    }
}
