import java.time.Duration;
import java.util.List;
import roster.Worker;
import roster.testing.Throwaway;

/** System.exit() in the work ends the process, although run() has a shutdown hook. */
public class Exit {
  public static void main(String[] args) throws InterruptedException {
    var node = Throwaway.start();
    node.client().createShards("bots", List.of("alice"));
    Worker.builder(node.client(), "crew")
        .topics("bots")
        .sessionTimeout(Duration.ofMinutes(5))
        .work(shard -> {
          node.close();
          System.exit(0);
        })
        .build()
        .run();
  }
}
