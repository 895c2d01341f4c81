package com.example;

import java.time.Duration;
import java.util.List;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import roster.Client;
import roster.Shard;
import roster.Worker;

/** A worker as a bean. Nothing but Spring starts and closes it. */
@SpringBootApplication
public class BotsApplication {
  @Value("${roster.session:5m}")
  private Duration sessionTimeout;

  /** Makes the work ignore the request to stop, so that the watchdog must kill it. */
  @Value("${bots.hang:false}")
  private boolean hangs;

  @Bean
  Client rosterClient(@Value("${roster.nodes}") String[] nodes) {
    return Client.create(nodes);
  }

  @Bean(initMethod = "start")
  Worker botWorker(Client client) {
    return Worker.builder(client, "crew")
        .topics("bots")
        .sessionTimeout(sessionTimeout)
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
  }

  public static void main(String[] args) {
    SpringApplication.run(BotsApplication.class, args);
    System.out.println("main returns");
  }
}
