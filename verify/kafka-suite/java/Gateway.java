package suite;

import java.io.Closeable;
import java.io.IOException;
import java.net.*;
import org.apache.kafka.common.security.auth.*;

/**
 * Stands in front of a PLAINTEXT listener whose principals a test's own class chooses. For each connection it asks that class,
 * logs in to the node as that principal, and then copies bytes unchanged. The node's own authorizer decides every request.
 */
final class Gateway implements Closeable {
    final int nodePort = Node.newPort();
    private final String listener;
    private final KafkaPrincipalBuilder builder;
    private final ServerSocket server = new ServerSocket();

    private interface Work {
        void run() throws Exception;
    }

    Gateway(String listener, int port, KafkaPrincipalBuilder builder) throws IOException {
        this.listener = listener;
        this.builder = builder;
        server.setReuseAddress(true);
        server.bind(new InetSocketAddress("127.0.0.1", port));
        inBackground(() -> {
            while (true) {
                Socket client = server.accept();
                inBackground(() -> serve(client));
            }
        });
    }

    private void serve(Socket client) throws Exception {
        try (client; Socket node = new Socket(server.getInetAddress(), nodePort, client.getInetAddress(), 0)) {
            client.setTcpNoDelay(true);
            node.setTcpNoDelay(true);
            var context = new PlaintextAuthenticationContext(client.getInetAddress(), listener);
            Wire.logIn(node, "OAUTHBEARER", "n,,\1auth=Bearer " + Tokens.of(builder.build(context)) + "\1\1");
            inBackground(() -> {
                try {
                    client.getInputStream().transferTo(node.getOutputStream());
                } finally {
                    node.shutdownOutput();
                }
            });
            node.getInputStream().transferTo(client.getOutputStream());
        }
    }

    private static void inBackground(Work work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (SocketException closed) {
                // Either side may close its socket at any time.
            } catch (Exception error) {
                error.printStackTrace();
            }
        }, "gateway");
        thread.setDaemon(true);
        thread.start();
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
