import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Kafka's own consumer in a cooperative group. It commits only when it gives up partitions, so a partition that is assigned too early
 * causes duplicates.
 */
final class JavaMember implements ConsumerRebalanceListener {
    final List<Integer> numbers = new CopyOnWriteArrayList<>();
    volatile int partitions;
    private final KafkaConsumer<String, String> consumer;
    private final Future<Void> reader;
    private volatile boolean isStopping;

    /** Joins the group that has the name of the topic. */
    JavaMember(String brokers, String topic) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", brokers, "group.id", topic, "auto.offset.reset", "earliest", "enable.auto.commit", false,
            "heartbeat.interval.ms", 300, "partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic), this);
        reader = Threads.start(() -> {
            try (consumer) {
                while (!isStopping) {
                    consumer.poll(Duration.ofMillis(200)).forEach(record -> numbers.add(Integer.parseInt(record.value())));
                }
            }
        });
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
        consumer.commitSync();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> added) {
        partitions = consumer.assignment().size();
    }

    void awaitShare(int share) throws InterruptedException {
        Threads.await(share + " partitions for Kafka's consumer", () -> partitions == share);
        int before = numbers.size();
        Threads.await("records for Kafka's consumer", () -> numbers.size() > before);
    }

    void leave() throws Exception {
        isStopping = true;
        reader.get();
    }
}
