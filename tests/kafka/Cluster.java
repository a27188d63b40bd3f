import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import java.util.Set;
import java.util.StringJoiner;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;

/** A KRaft cluster on the loopback. Each node is a process with a broker and a controller. The user ann has the password "secret". */
public final class Cluster {
    static final Path TESTS = Path.of(System.getProperty("trefoil.tests"));
    static final Path CA = TESTS.resolve("fixtures/certificates/authority.pem");

    /** OPEN is plain text, SECURE needs TLS and SASL, and MUTUAL also a client certificate. */
    enum Listener { OPEN, SECURE, MUTUAL, INTERNAL, CONTROLLER }

    final Network network = new Network();
    final Admin admin;
    private final Path folder;
    private final Map<Integer, Map<Listener, Integer>> ports = new HashMap<>();
    private final Map<Integer, Process> processes = new HashMap<>();

    /** Starts the nodes 1 to size. */
    Cluster(Path folder, int size) throws Exception {
        this.folder = Files.createDirectories(folder);
        configure(size);
        for (int node = 1; node <= size; node++) {
            start(node);
        }
        admin = Admin.create(Map.of(
            "bootstrap.servers", addresses(Listener.OPEN), "request.timeout.ms", 15_000, "default.api.timeout.ms", 30_000));
        Threads.await("the start of Kafka; see " + folder, () -> admin.describeCluster().nodes().get().size() == size);
        for (var mechanism : List.of(ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512)) {
            var user = new UserScramCredentialUpsertion("ann", new ScramCredentialInfo(mechanism, 4096), "secret");
            admin.alterUserScramCredentials(List.of(user)).all().get();
        }
    }

    private void configure(int size) throws IOException {
        String key = Files.readString(CA.resolveSibling("server.key")) + Files.readString(CA.resolveSibling("server.pem"));
        Path keystore = Files.writeString(folder.resolve("keystore.pem"), key);
        var voters = new StringJoiner(",", "controller.quorum.voters=", "");
        var listeners = new ArrayList<String>();
        for (int node = 1; node <= size; node++) {
            var bound = new StringJoiner(",", "listeners=", "\n");
            var advertised = new StringJoiner(",", "advertised.listeners=", "");
            ports.put(node, new HashMap<>());
            for (var listener : Listener.values()) {
                int port = Ports.free();
                bound.add(listener + "://127.0.0.1:" + port);
                boolean isInner = listener == Listener.INTERNAL || listener == Listener.CONTROLLER;
                ports.get(node).put(listener, isInner ? network.proxy(node, port) : port);
                advertised.add(listener + "://" + address(node, listener));
            }
            voters.add(node + "@" + address(node, Listener.CONTROLLER));
            listeners.add(bound.toString() + advertised);
        }
        for (int node = 1; node <= size; node++) {
            Files.write(folder.resolve(node + ".properties"), List.of(
                Files.readString(TESTS.resolve("kafka/node.properties")), "node.id=" + node, listeners.get(node - 1), voters.toString(),
                "log.dirs=" + folder.resolve("data-" + node), "offsets.topic.replication.factor=" + size,
                "ssl.keystore.location=" + keystore, "ssl.truststore.location=" + CA));
        }
    }

    String address(int node, Listener listener) {
        return "127.0.0.1:" + ports.get(node).get(listener);
    }

    String addresses(Listener listener) {
        return String.join(",", ports.keySet().stream().map(node -> address(node, listener)).toList());
    }

    void start(int node) throws IOException {
        var command = new ProcessBuilder(
            "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms128m", "-Xmx384m", "-Djava.io.tmpdir=" + folder,
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", System.getProperty("java.class.path"),
            "Node", folder.resolve(node + ".properties").toString());
        var log = Redirect.appendTo(folder.resolve(node + ".log").toFile());
        processes.put(node, command.redirectErrorStream(true).redirectOutput(log).start());
    }

    void kill(int node) throws InterruptedException {
        processes.get(node).destroyForcibly().waitFor();
    }

    /** Creates a topic. The replicas "12,23" give it two partitions, led by the nodes 1 and 2. */
    void create(String topic, String replicas, Map<String, String> settings) throws Exception {
        var assignment = new HashMap<Integer, List<Integer>>();
        for (String nodes : replicas.split(",")) {
            assignment.put(assignment.size(), nodeIds(nodes));
        }
        admin.createTopics(List.of(new NewTopic(topic, assignment).configs(settings))).all().get();
        awaitReplicas(topic);
    }

    private static List<Integer> nodeIds(String digits) {
        return digits.chars().map(digit -> digit - '0').boxed().toList();
    }

    List<TopicPartitionInfo> partitions(String topic) throws Exception {
        return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
    }

    void awaitReplicas(String topic) throws Exception {
        Threads.await("all replicas of " + topic + " in sync", () -> partitions(topic).stream()
            .allMatch(partition -> partition.leader() != null && partition.isr().size() == partition.replicas().size()));
    }

    /** Moves a partition to the replicas, and makes the first its leader. */
    void move(String topic, int index, String replicas) throws Exception {
        var partition = new TopicPartition(topic, index);
        var nodes = nodeIds(replicas);
        Threads.await("the move of " + partition, () -> {
            admin.alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(nodes)))).all().get();
            admin.electLeaders(ElectionType.PREFERRED, Set.of(partition)).partitions().get();
            return partitions(topic).get(index).leader().id() == nodes.get(0);
        });
    }

    private Object execute(String[] words) throws Exception {
        switch (words[0]) {
            case "port":
                return ports.get(1).get(Listener.valueOf(words[1]));
            case "cpu":
                return processes.values().stream().mapToLong(node -> node.info().totalCpuDuration().orElseThrow().toMillis()).sum() / 1e3;
            case "create":
                create(words[1], words[2], Map.of());
                break;
            case "move":
                move(words[1], Integer.parseInt(words[2]), words[3]);
                break;
            case "kill":
                kill(Integer.parseInt(words[1]));
                break;
            case "start":
                start(Integer.parseInt(words[1]));
                break;
            default:
                throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "done";
    }

    /** Takes a folder and a number of nodes. Answers each command on standard input with one line, for the tests in Rust. */
    public static void main(String[] args) throws Exception {
        var cluster = new Cluster(Path.of(args[0]), Integer.parseInt(args[1]));
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            System.out.println(cluster.execute(input.nextLine().split(" ")));
        }
    }
}
