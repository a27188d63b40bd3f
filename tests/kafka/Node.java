import java.io.IOException;
import java.io.OutputStream;

/** One node of Apache Kafka, with the properties in the file that the argument names. It formats its disk at the first start. */
public final class Node {
    private static final String CLUSTER_ID = "dHJlZm9pbC10ZXN0cy0wMQ";

    public static void main(String[] args) {
        Threads.start(Node::endWithParent);
        String[] format = {"format", "--ignore-formatted", "--cluster-id", CLUSTER_ID, "--config", args[0]};
        kafka.tools.StorageTool.execute(format, System.out);
        kafka.Kafka.main(args);
    }

    /** Standard input closes even when the parent is killed. */
    private static void endWithParent() throws IOException {
        System.in.transferTo(OutputStream.nullOutputStream());
        Runtime.getRuntime().halt(0);
    }
}
