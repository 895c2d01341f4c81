import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ForkJoinPool;
import roster.IncomingShard;
import roster.Nodes;
import roster.Shard;
import roster.Worker;

/** The program that the conformance suite tests. */
public class Counter {
  static Worker worker;

  static void step(Shard shard) throws InterruptedException {
    System.out.print(shard.id() + " " + shard.ownerEpoch() + " " + (shard.offset() + 1) + "\n");
    shard.save(shard.offset() + 1);
    Thread.sleep(10);
  }

  static void hang(Shard shard) throws Exception {
    if (shard.name().equals("erin")) {
      step(worker.shard(shard.id(), shard.ownerEpoch()).orElseThrow());
    } else if (!shard.name().equals("carol") && shard.offset() == 0) {
      step(shard);
      if (shard.name().equals("dave")) throw new Exception("it fails");
      if (shard.name().equals("bob")) shard.sleep(3_600_000);
      shard.reportLag(7);
    }
    while (!Files.exists(Path.of(System.getenv("SCENARIO"), "resume"))) {
      worker.shards(); // as a health check does
      Thread.sleep(10);
    }
  }

  static void prepare(IncomingShard shard) throws Exception {
    var marker = Path.of(System.getenv("SCENARIO"), shard.name() + ".preparing");
    Files.writeString(marker, shard.offset() + " " + shard.ownerAddress());
    while (Files.exists(marker)) Thread.sleep(10);
    if (shard.name().equals("erin")) throw new Exception("this warm-up fails");
  }

  static void discard(IncomingShard shard) throws Exception {
    Files.writeString(Path.of(System.getenv("SCENARIO"), shard.name() + ".discarded"), "");
  }

  static Void serveProbes() throws Exception {
    for (var probe = Path.of(System.getenv("SCENARIO"), "probe"); ; Thread.sleep(10)) {
      if (!Files.exists(probe)) continue;
      Files.move(probe, probe.resolveSibling(worker.status().ready() ? "ready" : "unready"));
    }
  }

  public static void main(String[] args) throws Exception {
    String mode = args[4];
    var nodes = new Nodes(List.of(args[0].split(",")));
    Map<String, Object> options = new HashMap<>(Map.of("session_ms", Integer.valueOf(args[3])));
    if (mode.equals("drain")) options.put("drain_ms", 300000);
    if (mode.equals("deadline")) options.put("drain_ms", 500);
    if (mode.equals("pinned")) options.put("capacity", 0);
    if (mode.equals("prepare")) options.put("prepare_ms", 300000);
    worker =
        new Worker(
            nodes,
            args[1],
            List.of(args[2]),
            options,
            shard -> {
              if (mode.equals("probed") && !shard.name().equals("alice")) {
                shard.save(shard.offset());
                if (shard.name().matches("idle|aborted")) shard.sleep(3_600_000);
                if (shard.name().matches("broken|aborted")) throw new Exception("it fails");
                return;
              }
              if (mode.equals("hanging")) hang(shard);
              while (shard.isMine() || mode.equals("stubborn")) {
                step(shard);
                if (mode.equals("failing") && shard.offset() < 3) throw new Exception("it fails");
                if (mode.equals("failing") && shard.offset() == 3) return;
                if (mode.equals("finish") && shard.name().equals("0")) shard.finish();
              }
              for (int i = 0; mode.equals("slow") && i < 20; i++) step(shard);
            });
    if (mode.equals("prepare")) worker.prepare(Counter::prepare).discard(Counter::discard);
    if (mode.equals("probed")) ForkJoinPool.commonPool().submit(Counter::serveProbes);
    worker.run();
  }
}
