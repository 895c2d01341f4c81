package roster;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;

/** Connects to a host name, by the rule "connect" of docs/reference/workers.md. */
final class Dialer {
  private static final int ATTEMPT_DELAY_MS = 100;
  private static final int MAX_ATTEMPTS = 10;

  private final Lookup.Resolver resolver;
  private volatile List<InetAddress> addresses = List.of(); // the preferred one first
  private Lookup lookup; // the latest one, or null

  Dialer(Lookup.Resolver resolver) {
    this.resolver = resolver;
  }

  /** Returns the name's last answer, which is empty if there has never been one. */
  List<InetAddress> addresses() {
    return addresses;
  }

  /** Tries these addresses last from now on. */
  synchronized void demote(List<InetAddress> failed) {
    addresses = addresses.stream().sorted(Comparator.comparing(failed::contains)).toList();
  }

  /** Known addresses keep their order, since DNS servers shuffle them. */
  synchronized void update(List<InetAddress> found) {
    addresses = found.stream().sorted(Comparator.comparing(addresses::indexOf)).toList();
  }

  /** Connections share a lookup that still runs, so that a silent server piles up no threads. */
  synchronized Lookup lookUp(String host) {
    if (lookup == null || lookup.hasEnded()) {
      lookup = Lookup.start(resolver, host, this::update);
    }
    return lookup;
  }

  /** Starts staggered attempts at the addresses, and returns the first established connection. */
  Socket dial(int port, int timeoutMs) throws IOException, InterruptedException {
    var targets = addresses;
    var sockets = new ArrayList<Socket>();
    var results = new ExecutorCompletionService<Integer>(Dialer::startAttempt);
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
          results.submit(() -> {
            socket.connect(target, timeoutMs);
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

  /** At the process's limit of threads, the attempts are made one after the other. */
  private static void startAttempt(Runnable attempt) {
    if (Threads.trySpawn("connect", attempt).isEmpty()) {
      attempt.run();
    }
  }
}
