package roster.spring;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Map;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import roster.Worker;

/**
 * What the health indicator "roster" reports. It is DOWN only once a worker has ended with an
 * error. An outage of Roster affects all instances at once, and restarting them would not help.
 */
record WorkerHealth(String status, Map<String, Object> details) {
  private static final String INDICATOR_OF_SPRING_BOOT_4 =
      "org.springframework.boot.health.contributor.HealthIndicator";

  static WorkerHealth of(Iterable<Worker> workers) {
    boolean isLive = true;
    var descriptions = new ArrayList<Map<String, Object>>();
    for (var worker : workers) {
      var status = worker.status();
      isLive &= status.live();
      var description = new LinkedHashMap<String, Object>();
      description.put("group", worker.group());
      description.put("state", status.state());
      description.put("ready", status.ready());
      status.unreadyReason().ifPresent(reason -> description.put("unreadyReason", reason));
      description.put("shardCount", status.shardCount());
      status.lastError().ifPresent(error -> description.put("lastError", error.toString()));
      descriptions.add(description);
    }
    return new WorkerHealth(isLive ? "UP" : "DOWN", Map.of("workers", descriptions));
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = INDICATOR_OF_SPRING_BOOT_4)
  static class SpringBoot4 {
    @Bean
    HealthIndicator rosterHealthIndicator(ObjectProvider<Worker> workers) {
      return () -> {
        var health = of(workers);
        return Health.status(health.status()).withDetails(health.details()).build();
      };
    }
  }

  /** The same, with the types in the package that they had before Spring Boot 4. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  @ConditionalOnMissingClass(INDICATOR_OF_SPRING_BOOT_4)
  static class SpringBoot3 {
    @Bean
    org.springframework.boot.actuate.health.HealthIndicator rosterHealthIndicator(
        ObjectProvider<Worker> workers) {
      return () -> {
        var health = of(workers);
        return org.springframework.boot.actuate.health.Health.status(health.status())
            .withDetails(health.details())
            .build();
      };
    }
  }
}
