import java.util.List;
import roster.Throwaway;
import roster.Worker;

/** System.exit() in the work ends the process, although run() has a shutdown hook. */
public class Exit {
    public static void main(String[] args) throws Exception {
        var node = new Throwaway();
        node.client().createShards("bots", List.of("alice"));
        new Worker(node.client(), "crew", List.of("bots"), shard -> {
            node.close();
            System.exit(0);
        }).sessionMs(300000).run();
    }
}
