import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.FutureTask;
import roster.Client;
import roster.HealthHandler;
import roster.Hold;
import roster.IncomingShard;
import roster.NamedShard;
import roster.NotOwnerException;
import roster.Shard;
import roster.StreamShard;
import roster.Worker;

/** The program that the conformance suite tests. Arguments: NODES GROUP TOPIC SESSION_MS MODE */
public class Counter {
  static Worker worker;

  static void step(Shard shard) throws InterruptedException {
    System.out.print(shard.id() + " " + shard.ownerEpoch() + " " + (shard.offset() + 1) + "\n");
    shard.save(shard.offset() + 1);
    Thread.sleep(10);
  }

  static void hang(Shard shard) throws Exception {
    if (shard.name().equals("erin")) {
      try (Hold hold = worker.hold(shard.id(), shard.ownerEpoch())) {
        step(hold);
      }
    } else if (!shard.name().equals("carol") && shard.offset() == 0) {
      step(shard);
      if (shard.name().equals("dave")) {
        throw new Exception("it fails");
      }
      if (shard.name().equals("bob")) {
        shard.sleep(Duration.ofHours(1));
      }
      shard.reportLag(7);
    }
    awaitResume();
  }

  static void awaitResume() throws InterruptedException {
    while (!Files.exists(Path.of(System.getenv("SCENARIO"), "resume"))) {
      worker.shards(); // as a health check does
      Thread.sleep(10);
    }
  }

  static void linger(Shard shard) throws InterruptedException {
    while (shard.isMine()) {
      step(shard);
    }
    awaitResume();
  }

  static void runTool(Shard shard) throws Exception {
    step(shard);
    var tool = new ProcessBuilder(System.getenv("SCENARIO") + "/tool", shard.name());
    tool.environment().clear();
    tool.start().waitFor();
  }

  static void markExpired(List<String> ids) {
    for (var id : ids) {
      try {
        Files.writeString(Path.of(System.getenv("SCENARIO"), id.split("/")[1] + ".expired"), "");
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  static void cleanUp(Shard shard) throws Exception {
    shard.sleep(Duration.ofDays(1));
    var name = shard.name() + "." + shard.ownerEpoch() + ".cleaned";
    Files.writeString(Path.of(System.getenv("SCENARIO"), name), Long.toString(shard.offset()));
  }

  static Void holdRepeatedly(String id, String mode) throws Exception {
    while (true) {
      try (Hold hold = worker.hold(id)) {
        work(hold, mode);
      } catch (NotOwnerException notOwner) {
        Thread.sleep(10);
      }
    }
  }

  /** In each hold, a thread does the work of the mode. */
  static void startHolders(String topic, String mode) {
    for (var name : List.of("alice", "bob", "carol", "dave")) {
      var thread = new Thread(new FutureTask<>(() -> holdRepeatedly(topic + "/" + name, mode)));
      thread.setDaemon(true);
      thread.start();
    }
  }

  static void finishAfterStop(Shard shard) throws Exception {
    while (shard.isMine()) {
      step(shard);
    }
    Files.writeString(Path.of(System.getenv("SCENARIO"), shard.name() + ".stopped"), "");
    awaitResume();
    step(shard);
    shard.finish();
  }

  static void finishBeforeStop(Shard shard) throws Exception {
    step(shard);
    shard.finish();
    Files.writeString(Path.of(System.getenv("SCENARIO"), shard.name() + ".stopped"), "");
    awaitResume();
  }

  static void prepare(IncomingShard shard) throws Exception {
    var marker = Path.of(System.getenv("SCENARIO"), shard.name() + ".preparing");
    Files.writeString(marker, shard.offset() + " " + shard.ownerAddress().orElse(null));
    while (Files.exists(marker)) {
      Thread.sleep(10);
    }
  }

  static void noteCall(String call, IncomingShard shard) throws IOException {
    var journal = Path.of(System.getenv("SCENARIO"), "copies");
    Files.writeString(journal, call + " " + shard.name() + "\n", StandardOpenOption.APPEND);
  }

  static void loadCopy(IncomingShard shard) throws Exception {
    var hang = Path.of(System.getenv("SCENARIO"), "hang");
    noteCall("prepare", shard);
    if (Files.exists(hang)) {
      noteCall("hanging", shard);
    }
    while (Files.exists(hang)) {
      Thread.sleep(10);
    }
    if (Files.exists(hang.resolveSibling("fail"))) {
      throw new Exception("this load fails");
    }
    noteCall("loaded", shard);
  }

  /** For tests/integration/libraries/test_standbys.py. */
  static void setRequirements(Client client, String topic) {
    client.createShards("other", List.of("made"), List.of("gpu"));
    var child = StreamShard.of("child", "parent").requiring("gpu");
    client.syncStreamShards("stream", () -> List.of(StreamShard.of("parent"), child));
    var shards =
        List.of(
            NamedShard.of("plain"),
            NamedShard.of("kept"),
            NamedShard.of("cleared").requiring(),
            NamedShard.of("acme").requiring("gpu"));
    client.syncNamedShards(topic, () -> shards);
  }

  static void discard(IncomingShard shard) throws Exception {
    Files.writeString(Path.of(System.getenv("SCENARIO"), shard.name() + ".discarded"), "");
  }

  static String describeStart(Shard shard) {
    if (shard.cursor().isPresent()) {
      return "cursor " + shard.cursor().get();
    }
    return shard.startTimestamp().map(time -> "time " + time.toEpochMilli()).orElse("oldest");
  }

  static void readStream(Shard shard) throws Exception {
    var prefix = System.getenv("SCENARIO") + "/" + shard.name();
    Files.writeString(Path.of(prefix + "." + shard.ownerEpoch() + ".start"), describeStart(shard));
    shard.reportTimeLag(Duration.ofSeconds(shard.name().equals("bob") ? 0 : 68));
    while (shard.isMine()) {
      System.out.print(shard.id() + " " + shard.ownerEpoch() + " " + (shard.offset() + 1) + "\n");
      shard.saveCursor("%056d".formatted(shard.offset() + 1));
      if (Files.exists(Path.of(prefix + ".end"))) {
        shard.finish();
        return;
      }
      Thread.sleep(10);
    }
  }

  static void noteText(Shard shard) throws Exception {
    if (shard.offset() == 0) {
      step(shard);
    }
    var text = Files.readString(Path.of(System.getenv("SCENARIO"), "text"));
    if (!text.equals(shard.text())) {
      shard.save(shard.offset(), text);
    }
  }

  static List<StreamShard> listStream() throws Exception {
    var listing = new ArrayList<StreamShard>();
    for (var line : Files.readAllLines(Path.of(System.getenv("SCENARIO"), "listing"))) {
      var names = List.of(line.split(" "));
      listing.add(new StreamShard(names.get(0), names.subList(1, names.size())));
    }
    return listing;
  }

  static Void serveProbes() throws Exception {
    for (var probe = Path.of(System.getenv("SCENARIO"), "probe"); ; Thread.sleep(10)) {
      if (!Files.exists(probe)) {
        continue;
      }
      Files.move(probe, probe.resolveSibling(worker.status().ready() ? "ready" : "unready"));
    }
  }

  static Void serveScrapes() throws Exception {
    for (var scrape = Path.of(System.getenv("SCENARIO"), "scrape"); ; Thread.sleep(10)) {
      if (!Files.exists(scrape)) {
        continue;
      }
      Files.writeString(scrape, new HealthHandler(worker).metricsText());
      Files.move(scrape, scrape.resolveSibling("metrics"), StandardCopyOption.ATOMIC_MOVE);
    }
  }

  static void failOnRequest(Shard shard) throws Exception {
    if (shard.name().equals("carol")) {
      shard.save(shard.offset());
    } else {
      step(shard);
    }
    var request = Path.of(System.getenv("SCENARIO"), shard.name() + ".fail");
    while (shard.sleep(Duration.ofMillis(10))) {
      if (Files.deleteIfExists(request)) {
        throw new Exception("it fails");
      }
    }
  }

  /** The shard's name says how its work ends, which decides the worker's readiness. */
  static void endAsNamed(Shard shard) throws Exception {
    shard.save(shard.offset());
    if (shard.name().matches("idle|aborted")) {
      shard.sleep(Duration.ofHours(1));
    }
    if (shard.name().matches("broken|aborted")) {
      throw new Exception("it fails");
    }
  }

  static void work(Shard shard, String mode) throws Exception {
    if (mode.equals("probed") && !shard.name().equals("alice")) {
      endAsNamed(shard);
      return;
    }
    if (mode.equals("hanging")) {
      hang(shard);
    }
    while (shard.isMine() || mode.matches("stubborn|blocking")) {
      step(shard);
      if (mode.equals("failing") && shard.offset() < 3) {
        throw new Exception("it fails");
      }
      if (mode.equals("failing") && shard.offset() == 3) {
        return;
      }
      if (mode.equals("finish") && shard.name().equals("0")) {
        shard.finish();
      }
    }
    if (mode.equals("slow")) {
      for (int i = 0; i < 20; i++) {
        step(shard);
      }
    }
  }

  public static void main(String[] args) throws InterruptedException {
    // The scenarios change what names resolve to.
    Security.setProperty("networkaddress.cache.ttl", "0");
    Security.setProperty("networkaddress.cache.negative.ttl", "0");
    var client = Client.create(args[0].split(","));
    var mode = args[4];
    var builder =
        Worker.builder(client, args[1])
            .topics(args[2])
            .sessionTimeout(Duration.ofMillis(Long.parseLong(args[3])));
    if (!mode.matches("holding|clinging")) {
      builder.work(shard -> work(shard, mode));
    }
    switch (mode) {
      case "drain" -> builder.drainTimeout(Duration.ofMinutes(5));
      case "deadline" -> builder.drainTimeout(Duration.ofMillis(500));
      case "pinned" -> builder.capacity(0);
      case "prepare" ->
          builder
              .prepare(Counter::prepare)
              .discard(Counter::discard)
              .prepareTimeout(Duration.ofMinutes(5));
      case "standby" ->
          builder
              .prepare(Counter::loadCopy)
              .discard(shard -> noteCall("discard", shard))
              .prepareTimeout(Duration.ofMinutes(5));
      case "broken" ->
          builder
              .work(Counter::failOnRequest)
              .prepare(Counter::loadCopy)
              .prepareTimeout(Duration.ofMinutes(5));
      case "impatient" -> builder.prepare(Counter::loadCopy).prepareTimeout(Duration.ofMillis(500));
      case "requiring" -> setRequirements(client, args[2]);
      case "expiring" -> builder.work(Counter::linger).onLeaseExpired(Counter::markExpired);
      case "lingering" -> builder.work(Counter::linger);
      case "spawning" -> builder.work(Counter::runTool);
      case "reserving" ->
          builder
              .work(shard -> work(shard, "stubborn"))
              .name("one")
              .restartTimeout(Duration.ofMinutes(5))
              .releaseTimeout(Duration.ofMillis(500));
      case "serving" -> builder.work(Counter::cleanUp);
      case "careless" -> builder.work(Counter::finishAfterStop);
      case "early" -> builder.work(Counter::finishBeforeStop);
      case "flaky" -> builder.work(Counter::failOnRequest);
      case "noting" -> builder.work(Counter::noteText);
      case "stream" -> builder.work(Counter::readStream);
      case "listing" ->
          builder
              .work(Counter::readStream)
              .syncStreamShards(args[2], Duration.ofMillis(100), Counter::listStream);
      default -> {}
    }
    var labels = System.getenv().getOrDefault("LABELS", "");
    if (!labels.isEmpty()) {
      builder.labels(labels.split(";"));
    }
    worker = builder.build();
    if (mode.equals("probed")) {
      ForkJoinPool.commonPool().submit(Counter::serveProbes);
    }
    if (mode.equals("flaky")) {
      ForkJoinPool.commonPool().submit(Counter::serveScrapes);
    }
    if (mode.matches("holding|serving")) {
      startHolders(args[2], "slow");
    }
    if (mode.equals("clinging")) {
      startHolders(args[2], "stubborn");
    }
    worker.run();
  }
}
