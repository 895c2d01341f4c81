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
  private static final int ATTEMPT_DELAY_MS = 100;
  private static final int MAX_ATTEMPTS = 10;

  private volatile List<InetAddress> addresses = List.of(); // the preferred one first

  /** Tries the preferred address last from now on, because a request to it has failed. */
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
    if (addresses.isEmpty()) {
      return update(InetAddress.getAllByName(host));
    }
    // A lookup cannot be given a timeout. If it is slow or fails, the known addresses serve.
    var lookup = new FutureTask<>(() -> update(InetAddress.getAllByName(host)));
    Threads.spawn("lookup", lookup).join(LOOKUP_WAIT_MS);
    return addresses;
  }

  /** Starts staggered attempts, and returns the first connection that is established. */
  Socket dial(String host, int port, int timeoutMs) throws IOException, InterruptedException {
    var targets = resolve(host);
    var sockets = new ArrayList<Socket>();
    var results = new ExecutorCompletionService<Integer>(task -> Threads.spawn("connect", task));
    long deadlineMs = Clock.nowMs() + timeoutMs;
    int failed = 0;
    try {
      while (Clock.nowMs() < deadlineMs) {
        int attempt = sockets.size();
        if (attempt < MAX_ATTEMPTS) {
          // Addresses repeat, since a virtual one may lead to another machine each time.
          var target = new InetSocketAddress(targets.get(attempt % targets.size()), port);
          var socket = new Socket(Proxy.NO_PROXY);
          sockets.add(socket);
          results.submit(
              () -> {
                socket.connect(target);
                return attempt;
              });
        }
        var result = results.poll(ATTEMPT_DELAY_MS, MILLISECONDS);
        if (result == null) {
          continue;
        }
        try {
          int winner = result.get();
          demote(targets.subList(0, winner % targets.size()));
          return sockets.remove(winner);
        } catch (ExecutionException error) {
          failed++;
          boolean isAnyPending = failed < sockets.size();
          boolean hasTriedAll = failed >= Math.min(targets.size(), MAX_ATTEMPTS);
          if (hasTriedAll && !isAnyPending) {
            throw new IOException(error.getCause().getMessage(), error);
          }
        }
      }
      throw new SocketTimeoutException("the connection timed out");
    } finally {
      // This also ends the attempts that are still pending.
      for (var socket : sockets) {
        socket.close();
      }
    }
  }
}
