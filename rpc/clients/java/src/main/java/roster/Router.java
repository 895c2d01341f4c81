package roster;

import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;

/** Routes calls to the owners of shards, which it caches with a watch. Threads may share it. */
public final class Router implements AutoCloseable {
  /**
   * Sends a call with the application's own protocol.
   *
   * @param <T> the result of the call
   * @param <E> the checked exception that the call can throw, if any
   */
  @FunctionalInterface
  public interface Sender<T, E extends Exception> {
    /**
     * Sends the call, with the owner epoch, to the owner's address. Its client must neither retry
     * nor follow redirects, since a later attempt hides the effect of an earlier one.
     *
     * @throws NotOwnerException if the callee is not the owner, or no connection could be opened
     */
    T send(Owner owner) throws E, InterruptedException;
  }

  private static final int RETRY_INTERVAL_MS = 20;
  private static final int MURMUR_SEED = 0x9747b28c;
  private static final int MURMUR_FACTOR = 0x5bd1e995;

  private final Thread watcher;
  private volatile Map<String, Owner> owners = Map.of();
  private volatile RosterException watchError;
  private volatile boolean isClosed;

  Router(Client client, String group) {
    watcher = Threads.spawn("router", () -> watch(client, group));
  }

  /**
   * Calls the shard's owner, and returns the result. It retries while there is no owner, or the
   * sender throws {@link NotOwnerException}. The timeout does not interrupt the sender.
   *
   * @throws NotOwnerException after the timeout, or after {@link #close}
   * @throws E if the sender throws it. That is not retried, since the call may have taken effect
   */
  public <T, E extends Exception> T call(String shardId, Duration timeout, Sender<T, E> sender)
      throws E, InterruptedException {
    long deadlineMs = Clock.nowMs() + Clock.toMs(timeout);
    while (true) {
      var owner = owners.get(shardId);
      var cause = watchError;
      try {
        if (owner != null && !isClosed) {
          return sender.send(owner);
        }
      } catch (NotOwnerException rejection) {
        // A failing watch explains an outdated owner, so it is the more useful cause.
        if (cause == null) {
          cause = rejection;
        }
      }
      if (isClosed || Clock.nowMs() >= deadlineMs) {
        throw new NotOwnerException("no owner of " + shardId + " accepted the call", cause);
      }
      Thread.sleep(RETRY_INTERVAL_MS);
    }
  }

  /** Ends the watch. Calls that are waiting for an owner fail. */
  @Override
  public void close() {
    isClosed = true;
    watcher.interrupt();
  }

  /** Returns "topic/N", where N is the partition that Kafka's producer chooses for the key. */
  public static String shardFor(String topic, byte[] key, int shardCount) {
    if (shardCount < 1) {
      throw new IllegalArgumentException("shardCount must be positive");
    }
    return topic + "/" + (murmur2(key) & Integer.MAX_VALUE) % shardCount;
  }

  /** Like {@link #shardFor(String, byte[], int)}, for the key in UTF-8. */
  public static String shardFor(String topic, String key, int shardCount) {
    return shardFor(topic, key.getBytes(StandardCharsets.UTF_8), shardCount);
  }

  private static int murmur2(byte[] key) {
    var data = ByteBuffer.wrap(key).order(ByteOrder.LITTLE_ENDIAN);
    int state = MURMUR_SEED ^ key.length;
    while (data.remaining() >= Integer.BYTES) {
      int word = data.getInt() * MURMUR_FACTOR;
      word ^= word >>> 24;
      state *= MURMUR_FACTOR;
      state ^= word * MURMUR_FACTOR;
    }
    if (data.hasRemaining()) {
      int tail = ByteBuffer.allocate(Integer.BYTES).order(data.order()).put(data).getInt(0);
      state = (state ^ tail) * MURMUR_FACTOR;
    }
    state ^= state >>> 13;
    state *= MURMUR_FACTOR;
    state ^= state >>> 15;
    return state;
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
        Log.write(
            Level.WARNING, "group " + group + ": the watch was rejected: " + error.getMessage());
        watchError = error;
        Threads.pause(Member.BACKOFF_MS);
      } catch (InterruptedException closed) {
        return;
      }
    }
  }
}
