package roster;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.FutureTask;

/** Connects to a host name, by the rule "connect" of docs/reference/workers.md. */
final class Dialer {
  private static final int LOOKUP_WAIT_MS = 200; // After this, the previous addresses are used.
  private static final int ATTEMPT_DELAY_MS = 100, MAX_ATTEMPTS = 10;

  private volatile List<InetAddress> addresses = List.of(); // the preferred one first

  void demoteFirst() {
    demote(addresses.stream().limit(1).toList());
  }

  private synchronized void demote(List<InetAddress> failed) {
    addresses = addresses.stream().sorted(Comparator.comparing(failed::contains)).toList();
  }

  /** Known addresses keep their order, since DNS servers shuffle them. */
  private synchronized List<InetAddress> update(InetAddress... found) {
    addresses = Arrays.stream(found).sorted(Comparator.comparing(addresses::indexOf)).toList();
    return addresses;
  }

  private List<InetAddress> resolve(String host) throws IOException, InterruptedException {
    if (addresses.isEmpty()) return update(InetAddress.getAllByName(host));
    var lookup = new FutureTask<>(() -> update(InetAddress.getAllByName(host)));
    Watchdog.spawn(lookup).join(LOOKUP_WAIT_MS);
    return addresses;
  }

  Socket dial(String host, int port, int timeoutMs) throws IOException, InterruptedException {
    var targets = resolve(host);
    var sockets = new ArrayList<Socket>();
    var results = new ExecutorCompletionService<Integer>(Watchdog::spawn);
    try {
      for (long failed = 0, end = Watchdog.now() + timeoutMs; Watchdog.now() < end; ) {
        int i = sockets.size();
        if (i < MAX_ATTEMPTS) {
          var socket = new Socket(Proxy.NO_PROXY);
          sockets.add(socket);
          results.submit(
              () -> {
                socket.connect(new InetSocketAddress(targets.get(i % targets.size()), port));
                return i;
              });
        }
        var result = results.poll(ATTEMPT_DELAY_MS, MILLISECONDS);
        if (result == null) continue;
        try {
          int winner = result.get();
          demote(targets.subList(0, winner % targets.size()));
          return sockets.remove(winner);
        } catch (ExecutionException error) {
          failed++;
          if (failed == sockets.size() && failed >= Math.min(targets.size(), MAX_ATTEMPTS)) {
            throw new IOException(error.getCause().getMessage(), error);
          }
        }
      }
      throw new SocketTimeoutException("the connection timed out");
    } finally {
      for (var socket : sockets) socket.close();
    }
  }
}
