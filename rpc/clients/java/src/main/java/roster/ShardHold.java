package roster;

import java.lang.StackWalker.StackFrame;

/** A hold on a shard that a member owns. */
final class ShardHold extends ShardHandle implements Hold {
  /** The thread that has taken a hold, and its call of {@link Worker#hold}. */
  record Origin(Thread thread, StackFrame frame) {
    /** Walks only the top of the stack. The file and the line are resolved if they are logged. */
    static Origin ofCaller() {
      var frame =
          StackWalker.getInstance()
              .walk(frames -> frames.dropWhile(Origin::isOfLibrary).findFirst());
      return new Origin(Thread.currentThread(), frame.orElseThrow());
    }

    private static boolean isOfLibrary(StackFrame frame) {
      var name = frame.getClassName();
      return name.equals(Origin.class.getName()) || name.equals(Worker.class.getName());
    }

    String location() {
      return Stalls.describe(frame.toStackTraceElement());
    }
  }

  final Origin origin;

  private ShardHold(Member member, OwnedShard shard, Origin origin) {
    super(member, shard);
    this.origin = origin;
  }

  /** The caller holds the member's lock, and has checked that the shard may be held. */
  static ShardHold open(Member member, OwnedShard shard, Origin origin) {
    var hold = new ShardHold(member, shard, origin);
    shard.addHold(hold);
    member.deadlines.update(shard);
    // The lease may have paused since the check, for example while the watchdog's pipe was full.
    if (hold.stop.isRaised()) {
      hold.close();
      throw rejection(shard.id, OwnedShard.PAUSED);
    }
    return hold;
  }

  static NotOwnerException rejection(String id, String reason) {
    return new NotOwnerException("cannot hold " + id + ": " + reason, null);
  }

  @Override
  public void close() {
    synchronized (member) {
      stop.raise();
      boolean wasOpen = shard.removeHold(this);
      if (!wasOpen) {
        return;
      }
      member.deadlines.update(shard);
      // The cluster should learn of a release or a finish at once. Other holds cause no heartbeat.
      if (shard.isEnding() && !shard.isBusy()) {
        member.wakeup();
        member.notifyAll();
      }
    }
  }

  /** This is no progress of the work, so it ends none of its failures. */
  @Override
  void store(Position position) {
    shard.save(position);
  }

  @Override
  void finishIfRunning() {
    if (!stop.isRaised()) {
      shard.finish();
    }
  }
}
