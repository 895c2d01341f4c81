package roster;

import java.util.concurrent.ThreadLocalRandom;

/**
 * What the calls of prepare have left for one shard. Each replaces that of the one before. The
 * member's lock guards it.
 */
final class Copy {
  enum Phase {
    LOADING,
    IDLE,
    DISCARDING
  }

  /** Copies that were loaded together are not all refreshed together. */
  final double spread = ThreadLocalRandom.current().nextDouble(0.9, 1);

  IncomingShard shard; // of the last load
  Phase phase;
  long changedAtMs; // when the last load began or ended
  long offset; // the highest that it may contain
  int failures; // consecutive ones
  boolean isLoaded; // Some load has succeeded.
  boolean isReady; // A load has ended since the move was announced.
  boolean isDropped;

  void beginLoad(IncomingShard incoming) {
    shard = incoming;
    phase = Phase.LOADING;
    changedAtMs = Clock.nowMs();
    offset = Math.max(offset, incoming.offset());
  }

  void endLoad(boolean hasSucceeded) {
    phase = Phase.IDLE;
    changedAtMs = Clock.nowMs();
    if (hasSucceeded && shard.isPending()) {
      failures = 0;
      isLoaded = true;
      offset = shard.offset();
    } else {
      failures++; // A cancelled load may have returned early.
    }
  }

  boolean isReadyForMove() {
    return !isDropped && (isReady || isLoaded);
  }

  boolean hasLastLoadSucceeded() {
    return !isDropped && isLoaded && failures == 0;
  }
}
