import java.util.List;
import java.util.Map;
import roster.Throwaway;
import roster.Worker;

/** System.exit() in the work ends the process, although run() has a shutdown hook. */
public class Exit {
  public static void main(String[] args) throws Exception {
    var node = new Throwaway();
    node.client().createShards("bots", List.of("alice"));
    new Worker(
            node.client(),
            "crew",
            List.of("bots"),
            Map.of("session_ms", 300000),
            shard -> {
              node.close();
              System.exit(0);
            })
        .run();
  }
}
