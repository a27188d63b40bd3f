import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Sends records through three nodes of Kafka while these fail. An agent (the writer) writes the load, and the server reads it. A second
 * agent (the reader) reads the small topics and gives their lines the time of reading, so that the store cannot hide a duplicate.
 */
public final class Trial {
    private static final String OFFSETS = "__consumer_offsets";
    private static final AclBinding WRITE_ONLY = new AclBinding(
        new ResourcePattern(ResourceType.TOPIC, "logs-audit", PatternType.LITERAL),
        new AccessControlEntry("User:ann", "*", AclOperation.WRITE, AclPermissionType.ALLOW));

    private final Cluster cluster;
    private final KafkaProducer<String, String> producer;
    private final Trefoil server;
    private final Trefoil writer;
    private final Trefoil reader;
    private final Load load;

    private Trial(Path folder, String program, int rate) throws Exception {
        cluster = new Cluster(folder.resolve("kafka"), 3);
        // Records wait longer for a new leader than this topic allows them to be old.
        cluster.create(Load.TOPIC, "123,231,312", Map.of("min.insync.replicas", "2", "message.timestamp.before.max.ms", "5000"));
        cluster.create("logs-audit", "123", Map.of());
        cluster.create("shared", "123,231,312,123,231,312", Map.of());
        cluster.create("unclean", "12", Map.of("unclean.leader.election.enable", "true"));
        cluster.admin.createAcls(List.of(WRITE_ONLY)).all().get();
        producer = new KafkaProducer<>(
            Map.of("bootstrap.servers", cluster.addresses(Cluster.Listener.OPEN)), new StringSerializer(), new StringSerializer());
        produce("logs-audit", 0, 10);
        server = new Trefoil(folder.resolve("server"), """
            server: {http_listen_address: 127.0.0.1, http_listen_port: PORT, otlp_http_port: %d, otlp_grpc_port: %d, grpc_listen_port: %d}
            common: {path_prefix: DATA}
            limits_config: {ingestion_rate: 0, per_stream_rate_limit: 1GB, per_stream_rate_limit_burst: 1GB}
            kafka_consumers: [{%s, client_id: server, logs: {topics: ["^logs-"], encoding: raw}}]
            """.formatted(Ports.free(), Ports.free(), Ports.free(), connection("SCRAM-SHA-512")), program);
        String agent = "server: {http_listen_address: 127.0.0.1, http_listen_port: PORT}\ndisk_buffer: {directory: DATA}\n";
        int pushPort = Ports.free();
        writer = new Trefoil(folder.resolve("writer"), agent + """
            otlp: {http_port: %d}
            clients: [{batchwait: 100ms, kafka_producer: {%s, client_id: writer, logs: {topic: %s, encoding: raw}}}]
            """.formatted(pushPort, connection("SCRAM-SHA-256"), Load.TOPIC), program, "agent");
        reader = new Trefoil(folder.resolve("reader"), agent + """
            clients: [{url: "http://127.0.0.1:%d", batchwait: 100ms}]
            scrape_configs:
              - {job_name: shared, kafka: {%2$s, topics: [shared], group_id: shared, labels: {job: shared}}}
              - {job_name: unclean, kafka: {%2$s, topics: [unclean], group_id: unclean, labels: {job: unclean}}}
            """.formatted(server.port, connection("PLAIN")), program, "agent");
        load = new Load(server, pushPort, rate);
    }

    private String connection(String mechanism) {
        String sasl = "{mechanism: %s, user: ann, password: secret, use_tls: true, ca_file: '%s'}".formatted(mechanism, Cluster.CA);
        return "brokers: ['%s'], authentication: {type: sasl, sasl_config: %s}".formatted(cluster.addresses(Cluster.Listener.SECURE), sasl);
    }

    private void produce(String topic, int from, int to) throws Exception {
        var records = IntStream.range(from, to).mapToObj(Integer::toString).map(text -> new ProducerRecord<>(topic, text, text));
        for (var answer : records.map(producer::send).toList()) {
            answer.get();
        }
    }

    private void begin(String phase) throws Exception {
        System.out.printf("%.0f s, %d records read: %s%n", load.seconds(), load.read(), phase);
        for (var program : List.of(server, writer, reader)) {
            program.mark();
        }
    }

    /** Waits until new records have passed from the writer to the server in every partition. */
    private void awaitFlow() throws Exception {
        var ends = new HashMap<TopicPartition, Long>();
        Threads.await("new records in all partitions", () -> {
            if (ends.isEmpty()) {
                var request = new HashMap<TopicPartition, OffsetSpec>();
                IntStream.range(0, 3).forEach(index -> request.put(new TopicPartition(Load.TOPIC, index), OffsetSpec.latest()));
                cluster.admin.listOffsets(request).all().get().forEach((partition, end) -> ends.put(partition, end.offset()));
            }
            var commits = cluster.admin.listConsumerGroupOffsets("trefoil").partitionsToOffsetAndMetadata().get();
            return ends.keySet().stream().allMatch(partition -> commits.get(partition).offset() > ends.get(partition));
        });
        System.out.printf("  records flow in all partitions at %.0f s%n", load.seconds());
    }

    /** Checks that the stored lines of a job and the others are the numbers below the count, each once. */
    private void checkNumbers(String job, List<Integer> others, int count) throws Exception {
        var expected = IntStream.range(0, count).boxed().toList();
        var own = expected.stream().filter(number -> !others.contains(number)).toList();
        Threads.await(count + " records of " + job, () -> server.numbers(job).containsAll(own));
        var found = Stream.concat(server.numbers(job).stream(), others.stream()).sorted().toList();
        if (!found.equals(expected)) {
            throw new AssertionError(job + " has " + found.size() + " records instead of " + count + ": " + found);
        }
        System.out.printf("  each of %d records of %s was read once%n", count, job);
    }

    private void forbiddenTopic() throws Exception {
        System.out.println("an ACL forbids one topic");
        server.awaitLog("topic logs-audit: the user has no permission");
        awaitFlow();
        cluster.admin.deleteAcls(List.of(WRITE_ONLY.toFilter())).all().get();
        checkNumbers("logs-audit", List.of(), 10);
    }

    private void sharedGroup() throws Exception {
        begin("Kafka's consumers join a group");
        Threads.await("the reader leads the group", () -> reader.metric("trefoil_kafka_partitions", "shared") == 6);
        var count = new AtomicInteger();
        var isDone = new AtomicBoolean();
        var trickle = Threads.start(() -> {
            for (; !isDone.get(); Thread.sleep(300)) {
                produce("shared", count.get(), count.addAndGet(10));
            }
        });
        var first = new JavaMember(cluster.addresses(Cluster.Listener.OPEN), "shared");
        first.awaitShare(3);
        var second = new JavaMember(cluster.addresses(Cluster.Listener.OPEN), "shared");
        second.awaitShare(2);
        // One of Kafka's consumers becomes the leader of the group.
        reader.stop();
        second.awaitShare(3);
        reader.start();
        Threads.await("a share for the reader", () -> reader.metric("trefoil_kafka_partitions", "shared") == 2);
        first.leave();
        second.awaitShare(3);
        second.leave();
        isDone.set(true);
        trickle.get();
        checkNumbers("shared", Stream.concat(first.numbers.stream(), second.numbers.stream()).toList(), count.get());
    }

    private void quota(Trefoil program, String clientId, String key, String request) throws Exception {
        begin("a quota limits the " + clientId);
        // A record takes over 10 bytes, and a broker has a third of them.
        setQuota(clientId, key, 2.0 * load.read() / load.seconds());
        program.awaitLog("throttles " + request + " requests");
        setQuota(clientId, key, null);
        awaitFlow();
    }

    private void setQuota(String clientId, String key, Double bytesPerSecond) throws Exception {
        var change = new ClientQuotaAlteration.Op(key, bytesPerSecond == null ? null : Math.ceil(bytesPerSecond));
        var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, clientId));
        cluster.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(client, List.of(change)))).all().get();
    }

    /** Lets the node lead a partition of the load and coordinate the groups, so that its failure matters. */
    private void promote(int node) throws Exception {
        String replicas = "12312".substring(node - 1, node + 2);
        cluster.awaitReplicas(Load.TOPIC);
        cluster.move(Load.TOPIC, node - 1, replicas);
        cluster.move(OFFSETS, 0, replicas);
        awaitFlow();
    }

    private void cutOff(int node) throws Exception {
        begin("node " + node + " is cut off");
        cluster.network.isolated = node;
        writer.awaitLog("replicas have not answered in time|outdated metadata");
        server.awaitLog(cluster.address(node, Cluster.Listener.SECURE) + " has outdated metadata");
        awaitFlow();
    }

    private void kill(int node) throws Exception {
        begin("node " + node + " is killed");
        cluster.kill(node);
        cluster.network.isolated = 0;
        for (var program : List.of(writer, server)) {
            program.awaitLog("broker " + cluster.address(node, Cluster.Listener.SECURE) + ": ");
        }
    }

    /** Node 2 misses records, and then becomes the leader. Its log grows beyond the offset of the reader before the reader sees it. */
    private void uncleanElection() throws Exception {
        cluster.move("unclean", 0, "12");
        produce("unclean", 0, 990);
        cluster.move(Load.TOPIC, 0, "123");
        promote(2);
        cutOff(2);
        produce("unclean", 990, 1000);
        checkNumbers("unclean", List.of(), 1000);
        reader.stop();
        kill(1);
        produce("unclean", 1000, 1100);
        begin("node 2 has won an unclean election");
        reader.start();
        reader.awaitLog("truncated records.*offset=990 records=10");
        checkNumbers("unclean", List.of(), 1100);
        awaitFlow();
    }

    private void run(int seconds) throws Exception {
        forbiddenTopic();
        sharedGroup();
        quota(writer, "writer", "producer_byte_rate", "Produce");
        quota(server, "server", "consumer_byte_rate", "Fetch");
        uncleanElection();
        for (int down = 1; load.seconds() < seconds - 120; down = down % 3 + 1) {
            int node = down % 3 + 1;
            cluster.start(down);
            promote(down);
            cutOff(down);
            cluster.network.isolated = 0;
            promote(node);
            kill(node);
            awaitFlow();
        }
        Thread.sleep((long) Math.max(0, (seconds - load.seconds()) * 1000));
        System.out.printf("CPU seconds: writer %.0f, server %.0f%n", writer.cpuSeconds(), server.cpuSeconds());
        load.stopAndCheck();
        checkNumbers("unclean", List.of(), 1100);
    }

    /** Takes a folder, the program, the least number of seconds, and the records per second. */
    public static void main(String[] args) throws Exception {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> ProcessHandle.current().children().forEach(child -> {
            child.destroyForcibly();
            child.onExit().join();
        })));
        System.out.println("Apache Kafka " + System.getProperty("kafka.version") + "; logs are in " + args[0]);
        new Trial(Path.of(args[0]), args[1], Integer.parseInt(args[3])).run(Integer.parseInt(args[2]));
    }
}
