import java.time.Duration;
import java.util.List;
import java.util.logging.Logger;
import roster.Client;
import roster.Shard;
import roster.Worker;

/** Its work fails after SIGTERM, once java.util.logging has reset itself. Argument: NODE */
public class LastBatch {
  static void work(Shard shard) throws Exception {
    System.out.println("working");
    shard.sleep(Duration.ofDays(1));
    while (Logger.getLogger("").getHandlers().length > 0) {
      Thread.sleep(10);
    }
    throw new Exception("the last batch fails");
  }

  public static void main(String[] args) throws InterruptedException {
    Worker.builder(Client.create(args[0]), "crew")
        .topics("bots")
        .sessionTimeout(Duration.ofMinutes(5))
        .syncShards("bots", Duration.ofDays(1), () -> List.of("alice"))
        .work(LastBatch::work)
        .build()
        .run();
  }
}
