import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;

/** Ports for the programs that tests start, from the range of Java. tests/harness/ports.py lists the ranges of all languages. */
final class Ports {
    private static final int FIRST = 28_000;
    private static final int LAST = 28_999;
    private static final int BLOCK_PORTS = 20;
    /** A process reserves a block by listening on its first port. The list keeps the garbage collector from closing these sockets. */
    private static final List<ServerSocket> RESERVATIONS = new ArrayList<>();
    private static int next = FIRST;

    /** Returns a port on which nothing listens, and which no other test gets before this process ends. */
    static synchronized int free() {
        while (next <= LAST) {
            int port = next++;
            boolean beginsBlock = port % BLOCK_PORTS == 0;
            try {
                var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
                if (!beginsBlock) {
                    socket.close();
                    return port;
                }
                RESERVATIONS.add(socket);
            } catch (IOException taken) {
                if (beginsBlock) {
                    next = port + BLOCK_PORTS;
                }
            }
        }
        throw new IllegalStateException("no port from " + FIRST + " to " + LAST + " can be reserved");
    }
}
