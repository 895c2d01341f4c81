import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import roster.Client;
import roster.HealthHandler;
import roster.Shard;
import roster.Worker;

/** Counts for each bot that it owns. Start it twice with the nodes as arguments, then kill one. */
public class Example {
  static void work(Shard shard) throws InterruptedException {
    while (shard.isMine()) {
      System.out.println(shard.name() + " is at " + shard.offset());
      shard.save(shard.offset() + 1);
      shard.sleep(Duration.ofSeconds(1));
    }
  }

  /** Serves /readyz, /livez and /metrics, if PROBE_PORT is set. */
  static Optional<HttpServer> serveProbes(Worker worker) throws IOException {
    var port = System.getenv().getOrDefault("PROBE_PORT", "");
    if (port.isEmpty()) {
      return Optional.empty();
    }
    var server = HttpServer.create(new InetSocketAddress(Integer.parseInt(port)), 0);
    server.createContext("/", new HealthHandler(worker));
    server.start();
    return Optional.of(server);
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    var nodes = args.length > 0 ? args : new String[] {"127.0.0.1:9095"};
    var client = Client.create(nodes);
    var worker = Worker.builder(client, "crew").topics("bots").work(Example::work).build();
    var probes = serveProbes(worker);
    try (client) {
      client.createShards("bots", List.of("alice", "bob", "carol", "dave"));
      worker.run();
    } finally {
      probes.ifPresent(server -> server.stop(0));
    }
  }
}
