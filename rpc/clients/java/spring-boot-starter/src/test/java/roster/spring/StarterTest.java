package roster.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import roster.Client;
import roster.Holder;
import roster.Shard;
import roster.Status;
import roster.Worker;
import roster.testing.Throwaway;

/** The starter's beans. tests/integration/libraries/test_spring_boot.py tests whole services. */
class StarterTest {
  private static final Duration LONG = Duration.ofMinutes(5);
  private static final String AFFECTS_READINESS = "--roster.affects-readiness=true";

  @AutoClose private final Throwaway node = Throwaway.start();

  static class OneWorker {
    @Bean
    Worker worker(Worker.Builder builder) {
      return builder.work(shard -> shard.sleep(LONG)).build();
    }
  }

  static class FailingWorker {
    @Bean
    Worker worker(Worker.Builder builder) {
      return builder.work(FailingWorker::work).build();
    }

    private static void work(Shard shard) {
      throw new IllegalStateException("the sink is down");
    }
  }

  static class WorkerWithoutWork {
    @Bean
    Worker worker(Worker.Builder builder) {
      return builder.build();
    }
  }

  /** The work of each worker ends only when both have been told to stop. */
  static class TwoWorkers {
    final CountDownLatch started = new CountDownLatch(2);
    final CountDownLatch stopping = new CountDownLatch(2);

    @Bean
    Worker first(Worker.Builder builder) {
      return builder.work(this::work).build();
    }

    @Bean
    Worker second(Client client) {
      return Worker.builder(client, "audit")
          .topics("bots")
          .sessionTimeout(LONG)
          .work(this::work)
          .build();
    }

    private void work(Shard shard) throws InterruptedException {
      started.countDown();
      shard.sleep(LONG);
      stopping.countDown();
      stopping.await();
    }
  }

  @BeforeEach
  void createAlice() {
    node.client().createShards("bots", List.of("alice"));
  }

  private ConfigurableApplicationContext run(Class<?> beans, String... arguments) {
    return new SpringApplicationBuilder(beans, RosterAutoConfiguration.class)
        .registerShutdownHook(false)
        .properties(
            "roster.nodes=" + node.workers(),
            "roster.worker.group=crew",
            "roster.worker.topics=bots",
            "roster.worker.session-timeout=5m")
        .run(arguments);
  }

  private static void await(BooleanSupplier condition) throws InterruptedException {
    while (!condition.getAsBoolean()) {
      Thread.sleep(20);
    }
  }

  @Test
  void propertiesReachTheCluster() throws InterruptedException {
    try (var context =
        run(
            OneWorker.class,
            "--roster.worker.name=first",
            "--roster.worker.address=here:80",
            "--roster.worker.rack=")) {
      await(() -> !context.getBean(Worker.class).shards().isEmpty());

      var owner = node.client().owner("crew", "bots/alice").orElseThrow();
      assertEquals(Optional.of("first"), owner.name());
      assertEquals(Optional.of("here:80"), owner.address());
    }
  }

  @Test
  void labelsReachTheCluster() throws InterruptedException {
    node.client().createShards("models", List.of("large"), List.of("gpu", "region=eu"));
    try (var context =
        run(
            OneWorker.class,
            "--roster.worker.topics=models",
            "--roster.worker.labels=gpu,region=eu")) {
      await(() -> context.getBean(Worker.class).shards().contains("models/large"));
    }
  }

  @Test
  void missingGroupIsNamed() {
    var error =
        assertThrows(
            BeanCreationException.class, () -> run(OneWorker.class, "--roster.worker.group="));
    assertTrue(error.getMessage().contains("roster.worker.group"), error.getMessage());
  }

  @Test
  void twoWorkersStopAtTheSameTime() throws Exception {
    var context = run(TwoWorkers.class);
    context.getBean(TwoWorkers.class).started.await();

    // Unlike close(), this wait ends with the test's timeout.
    CompletableFuture.runAsync(context::close).get();

    assertEquals(Optional.empty(), node.client().owner("crew", "bots/alice"));
    assertEquals(Optional.empty(), node.client().owner("audit", "bots/alice"));
  }

  @Test
  void shutdownWaitsForAHoldOfAWorkerWithoutWork() throws Exception {
    var context = run(WorkerWithoutWork.class);
    await(() -> !context.getBean(Worker.class).shards().isEmpty());

    CompletableFuture<Void> closed;
    try (var hold = context.getBean(Holder.class).hold("bots/alice")) {
      closed = CompletableFuture.runAsync(context::close);
      assertFalse(hold.sleep(LONG));
      hold.save(1);
      hold.flush();
      assertFalse(closed.isDone());
    }
    closed.get();
    assertEquals(Optional.empty(), node.client().owner("crew", "bots/alice"));
  }

  private static ReadinessState readiness(ConfigurableApplicationContext context) {
    return context.getBean(ApplicationAvailability.class).getReadinessState();
  }

  @Test
  void serviceThatStartsDuringAnOutageIsReady() {
    try (var context = run(OneWorker.class, "--roster.nodes=127.0.0.1:1")) {
      assertEquals(ReadinessState.ACCEPTING_TRAFFIC, readiness(context));
    }
  }

  @Test
  void serviceWhoseShardFailsStaysReady() throws InterruptedException {
    try (var context = run(FailingWorker.class)) {
      await(() -> context.getBean(Worker.class).status().failureCount() > 0);

      assertEquals(ReadinessState.ACCEPTING_TRAFFIC, readiness(context));
    }
  }

  @Test
  void pureWorkerWhoseShardFailsIsNotReadyAndSaysWhy() throws InterruptedException {
    try (var context = run(FailingWorker.class, AFFECTS_READINESS)) {
      var worker = context.getBean(Worker.class);
      await(() -> worker.status().failureCount() > 0);

      assertEquals(ReadinessState.REFUSING_TRAFFIC, readiness(context));
      var details = context.getBean(HealthIndicator.class).health().getDetails().toString();
      assertTrue(details.matches(".*only ever failed.*restart it.*"), details);
    }
  }

  @Test
  void pureWorkerIsReadyOnceItHasJoined() throws InterruptedException {
    try (var context = run(OneWorker.class, AFFECTS_READINESS)) {
      await(() -> readiness(context) == ReadinessState.ACCEPTING_TRAFFIC);
    }
  }

  @Test
  void pureWorkerWithoutAServerStartsButIsNotReady() {
    try (var context = run(OneWorker.class, "--roster.nodes=127.0.0.1:1", AFFECTS_READINESS)) {
      var availability = context.getBean(ApplicationAvailability.class);
      assertEquals(ReadinessState.REFUSING_TRAFFIC, availability.getReadinessState());
      assertEquals(LivenessState.CORRECT, availability.getLivenessState());
    }
  }

  @Test
  void workerThatIsNotStartedDoesNotAffectTheReadiness() {
    try (var context = run(OneWorker.class, "--roster.auto-startup=false", AFFECTS_READINESS)) {
      assertEquals(Status.State.CREATED, context.getBean(Worker.class).status().state());
      var availability = context.getBean(ApplicationAvailability.class);
      assertEquals(ReadinessState.ACCEPTING_TRAFFIC, availability.getReadinessState());
    }
  }
}
