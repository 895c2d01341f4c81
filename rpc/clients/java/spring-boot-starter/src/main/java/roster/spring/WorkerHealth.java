package roster.spring;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Map;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import roster.Worker;

/**
 * Adds the health indicator "roster", if the application has the Actuator. It is DOWN only once a
 * worker has ended with an error. An outage of Roster affects all instances at once, and restarting
 * them would not help.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(HealthIndicator.class)
class WorkerHealth {
  @Bean
  HealthIndicator rosterHealthIndicator(ObjectProvider<Worker> workers) {
    return () -> healthOf(workers);
  }

  private static Health healthOf(Iterable<Worker> workers) {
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
    var health = isLive ? Health.up() : Health.down();
    return health.withDetail("workers", descriptions).build();
  }
}
