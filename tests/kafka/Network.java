import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/** Proxies between the nodes. They can cut one node off from the others, while clients still reach it. */
final class Network {
    private static final InetAddress HOST = InetAddress.getLoopbackAddress();
    /** Size, API, version, number and length of the client id of a request. */
    private static final int HEADER_BYTES = 14;
    private static final Pattern NODE_ID = Pattern.compile("\\d");

    /** The node that is cut off; 0 for none. */
    volatile int isolated;

    /** Starts a proxy for a port of a node, and returns the port of the proxy. */
    int proxy(int node, int port) throws IOException {
        var listener = new ServerSocket(0, 50, HOST);
        Threads.start(() -> {
            while (true) {
                var caller = listener.accept();
                Threads.start(() -> forward(caller, node, port));
            }
        });
        return listener.getLocalPort();
    }

    private void forward(Socket caller, int target, int port) throws IOException {
        try (caller; var callee = new Socket(HOST, port)) {
            byte[] header = caller.getInputStream().readNBytes(HEADER_BYTES);
            byte[] clientId = caller.getInputStream().readNBytes(ByteBuffer.wrap(header).getShort(HEADER_BYTES - 2));
            // Nodes call themselves "2", "raft-client-2" or "broker-2-fetcher-0".
            var digit = NODE_ID.matcher(new String(clientId, StandardCharsets.UTF_8));
            int source = digit.find() ? Integer.parseInt(digit.group()) : -1;
            callee.getOutputStream().write(header);
            callee.getOutputStream().write(clientId);
            Threads.start(() -> copy(callee, caller, source, target));
            copy(caller, callee, source, target);
        }
    }

    private void copy(Socket from, Socket to, int source, int target) throws IOException {
        try (from; to) {
            to.setTcpNoDelay(true);
            byte[] buffer = new byte[65_536];
            int length;
            while ((length = from.getInputStream().read(buffer)) > 0 && (source == isolated) == (target == isolated)) {
                to.getOutputStream().write(buffer, 0, length);
            }
        }
    }
}
