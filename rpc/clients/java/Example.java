import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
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

  static HttpServer serveProbes(int port, Worker worker) throws IOException {
    var server = HttpServer.create(new InetSocketAddress(port), 0);
    server.createContext(
        "/",
        exchange -> {
          var statuses = Map.of("/livez", 200, "/readyz", worker.status().ready() ? 200 : 503);
          var path = exchange.getRequestURI().getPath();
          exchange.sendResponseHeaders(statuses.getOrDefault(path, 404), -1);
          exchange.close();
        });
    server.start();
    return server;
  }

  public static void main(String[] nodes) throws Exception {
    var client = new Client(nodes.length > 0 ? List.of(nodes) : List.of("127.0.0.1:9095"));
    var worker = new Worker(client, "crew", List.of("bots"), Map.of(), Example::work);
    var port = System.getenv().getOrDefault("PROBE_PORT", "");
    var probes = port.isEmpty() ? null : serveProbes(Integer.parseInt(port), worker);
    try {
      client.createShards("bots", List.of("alice", "bob", "carol", "dave"));
      worker.run();
    } finally {
      if (probes != null) probes.stop(0);
    }
  }
}
