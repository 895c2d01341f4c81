package roster;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** One lookup of a host name. It has a thread of its own, since it cannot be given a timeout. */
final class Lookup {
  /** Returns the addresses of a host name. Tests replace the JVM's resolver with a slow one. */
  interface Resolver {
    InetAddress[] resolve(String host) throws UnknownHostException;
  }

  private final long startedAtMs = Clock.nowMs();
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile List<InetAddress> answer = List.of();
  private volatile String failure = "the lookup is slow";

  private Lookup() {}

  /** The listener gets the answer, however late, before any wait for it ends. */
  static Lookup start(Resolver resolver, String host, Consumer<List<InetAddress>> listener) {
    var lookup = new Lookup();
    if (Threads.trySpawn("lookup", () -> lookup.run(resolver, host, listener)).isEmpty()) {
      lookup.failure = "no thread can be started for the lookup";
      lookup.ended.countDown();
    }
    return lookup;
  }

  /** Returns a lookup that has ended with this answer, for a host that is itself an address. */
  static Lookup endedWith(List<InetAddress> answer) {
    var lookup = new Lookup();
    lookup.answer = answer;
    lookup.ended.countDown();
    return lookup;
  }

  boolean hasEnded() {
    return ended.getCount() == 0;
  }

  boolean hasReturned(InetAddress address) {
    return answer.contains(address);
  }

  /** Waits until the lookup has ended, or has run for maxAgeMs. */
  void await(long maxAgeMs) throws InterruptedException {
    awaitUntil(startedAtMs + maxAgeMs);
  }

  /** Waits until the lookup has ended, or the Clock has reached the deadline. */
  void awaitUntil(long deadlineMs) throws InterruptedException {
    ended.await(deadlineMs - Clock.nowMs(), TimeUnit.MILLISECONDS);
  }

  /** Waits without a limit, and throws if the lookup fails. */
  void awaitAnswer() throws InterruptedException, UnknownHostException {
    ended.await();
    if (answer.isEmpty()) {
      throw toException();
    }
  }

  /** Says why there is no answer. */
  UnknownHostException toException() {
    return new UnknownHostException(failure);
  }

  private void run(Resolver resolver, String host, Consumer<List<InetAddress>> listener) {
    try {
      var found = List.of(resolver.resolve(host));
      listener.accept(found);
      answer = found;
    } catch (UnknownHostException error) {
      failure = error.getMessage();
    } finally {
      ended.countDown();
    }
  }
}
