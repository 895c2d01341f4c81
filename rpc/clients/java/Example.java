import java.util.List;
import java.util.Map;
import roster.Client;
import roster.Shard;
import roster.Worker;

/** Counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one. */
public class Example {
    static void work(Shard shard) throws InterruptedException {
        while (shard.isMine()) {
            System.out.println(shard.name() + " is at " + shard.offset());
            shard.save(shard.offset() + 1);
            shard.sleep(1000);
        }
    }

    public static void main(String[] nodes) throws Exception {
        var client = new Client(nodes.length > 0 ? List.of(nodes) : List.of("127.0.0.1:9095"));
        client.createShards("bots", List.of("alice", "bob", "carol", "dave"));
        new Worker(client, "crew", List.of("bots"), Map.of(), Example::work).run();
    }
}
