package roster;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import roster.Client.Owner;

/** Routes calls to the owners of shards, which it caches with a watch. Threads may share it. */
public final class Router implements AutoCloseable {
  /** Sends a call. It throws NotOwnerException if the callee has rejected it as no owner. */
  public interface Send<T, E extends Exception> {
    T to(Owner owner) throws E, InterruptedException;
  }

  private static final int RETRY_INTERVAL_MS = 20;
  private static final int MURMUR_SEED = 0x9747b28c, MURMUR_FACTOR = 0x5bd1e995;

  private final Thread watcher;
  private volatile Map<String, Owner> owners = Map.of();
  private volatile RosterException watchError;
  private volatile boolean isClosed;

  Router(Client client, String group) {
    watcher = Watchdog.spawn(() -> watch(client, group));
  }

  /**
   * Returns the result of send. Retries while there is no owner, or send throws NotOwnerException.
   * The timeout does not interrupt send.
   *
   * @throws NotOwnerException after the timeout, or after close()
   */
  public <T, E extends Exception> T call(String shard, Duration timeout, Send<T, E> send)
      throws E, InterruptedException {
    for (long began = System.nanoTime(); ; Thread.sleep(RETRY_INTERVAL_MS)) {
      var owner = owners.get(shard);
      Exception cause = watchError;
      try {
        if (owner != null && !isClosed) return send.to(owner);
      } catch (NotOwnerException rejection) {
        if (cause == null) cause = rejection;
      }
      if (isClosed || timeout.minusNanos(System.nanoTime() - began).isNegative()) {
        var message = "no owner of " + shard + " accepted the call";
        throw new NotOwnerException(message, cause);
      }
    }
  }

  @Override
  public void close() {
    isClosed = true;
    watcher.interrupt();
  }

  /** Returns "topic/N", where N is the partition that Kafka's producer chooses for the key. */
  public static String shardFor(String topic, byte[] key, int count) {
    if (count < 1) throw new IllegalArgumentException("count must be positive");
    return topic + "/" + (murmur2(key) & Integer.MAX_VALUE) % count;
  }

  public static String shardFor(String topic, String key, int count) {
    return shardFor(topic, key.getBytes(StandardCharsets.UTF_8), count);
  }

  private static int murmur2(byte[] key) {
    var data = ByteBuffer.wrap(key).order(ByteOrder.LITTLE_ENDIAN);
    int state = MURMUR_SEED ^ key.length;
    while (data.remaining() >= Integer.BYTES) {
      int word = data.getInt() * MURMUR_FACTOR;
      state = state * MURMUR_FACTOR ^ (word ^ word >>> 24) * MURMUR_FACTOR;
    }
    if (data.hasRemaining()) {
      int tail = ByteBuffer.allocate(Integer.BYTES).order(data.order()).put(data).getInt(0);
      state = (state ^ tail) * MURMUR_FACTOR;
    }
    state = (state ^ state >>> 13) * MURMUR_FACTOR;
    return state ^ state >>> 15;
  }

  private void watch(Client client, String group) {
    while (!isClosed) {
      try {
        client.watch(
            group,
            latest -> {
              owners = latest;
              watchError = null;
              return !isClosed;
            });
      } catch (RosterException error) {
        new Events(group).warn("the watch was rejected: " + error.getMessage(), null);
        watchError = error;
        Watchdog.park(Member.BACKOFF_MS);
      } catch (InterruptedException closed) {
        return;
      }
    }
  }
}
