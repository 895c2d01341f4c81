import java.time.Duration;
import roster.Client;
import roster.Shard;
import roster.Worker;

/** The worker of ../handover.py that uses Roster's library for Java. */
public class JavaWorker {
  static void report(String event, Shard shard) {
    long now = System.nanoTime();
    System.out.println(event + " " + now + " " + shard.ownerEpoch() + " " + shard.offset());
  }

  static void work(Shard shard) throws InterruptedException {
    report("start", shard);
    while (shard.isMine()) {
      shard.sleep(Duration.ofMinutes(1));
    }
    shard.save(shard.offset() + 1);
    report("end", shard);
  }

  public static void main(String[] args) throws InterruptedException {
    try (var client = Client.create(args[0])) {
      Worker.builder(client, args[1]).topics("single").work(JavaWorker::work).build().run();
    }
  }
}
