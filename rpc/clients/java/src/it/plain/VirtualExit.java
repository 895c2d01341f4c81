import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import roster.Client;
import roster.Hold;
import roster.Shard;
import roster.Worker;

/** A virtual thread ends the process with status 7, or works until SIGTERM. Arguments: NODE MODE */
public class VirtualExit {
  static Worker worker;

  static Void hold(String id, String mode) throws InterruptedException {
    try (Hold hold = worker.hold(id)) {
      System.out.println("working");
      if (!mode.equals("hold")) {
        hold.sleep(Duration.ofHours(1));
      }
      if (!mode.equals("handover")) {
        System.exit(7);
      }
      Thread.sleep(1000); // Meanwhile close() looks for a call of exit() several times.
      hold.save(11);
    }
    return null;
  }

  static void work(Shard shard, String mode) throws InterruptedException {
    if (mode.equals("task")) {
      System.out.println("working");
      try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
        executor.execute(() -> System.exit(7));
      }
    }
    Thread.startVirtualThread(new FutureTask<>(() -> hold(shard.id(), mode)));
    shard.sleep(Duration.ofHours(1));
  }

  public static void main(String[] args) throws InterruptedException {
    worker =
        Worker.builder(Client.create(args[0]), "crew")
            .topics("bots")
            .sessionTimeout(Duration.ofMinutes(5))
            .work(shard -> work(shard, args[1]))
            .build();
    worker.run();
  }
}
