package com.example;

import java.time.Duration;
import java.util.List;
import java.util.logging.Logger;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import roster.Shard;
import roster.Worker;

/** A worker as a bean. Nothing but the starter starts and closes it. */
@SpringBootApplication
public class BotsApplication {
  /** Makes the work ignore the request to stop, so that the watchdog must kill it. */
  @Value("${bots.hang:false}")
  private boolean hangs;

  @Bean
  Worker botWorker(Worker.Builder builder) {
    return builder
        .onFailure(error -> System.exit(3))
        .syncShards("bots", Duration.ofMinutes(1), () -> List.of("alice"))
        .work(this::work)
        .build();
  }

  private void work(Shard shard) throws InterruptedException {
    System.out.println(shard.name() + " starts at " + shard.offset());
    if (hangs) {
      Thread.sleep(Long.MAX_VALUE);
    }
    shard.sleep(Duration.ofDays(1));
    // Only an orderly handover commits this.
    shard.save(shard.offset() + 1);
    // The shutdown hook of java.util.logging removes the bridge to Spring's log.
    while (Logger.getLogger("").getHandlers().length > 0) {
      Thread.sleep(10);
    }
    throw new IllegalStateException("the last batch fails");
  }

  public static void main(String[] args) {
    SpringApplication.run(BotsApplication.class, args);
    System.out.println("main returns");
  }
}
