package roster.spring;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import roster.Metric;
import roster.Worker;

/** Adds the workers' metrics to Micrometer, if the application has that. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(MeterBinder.class)
class WorkerMeters {
  /** The workers are looked up late, since their work may itself depend on the registry. */
  @Bean
  MeterBinder rosterMeters(ObjectProvider<Worker> workers) {
    return registry -> workers.forEach(worker -> register(worker, registry));
  }

  private static void register(Worker worker, MeterRegistry registry) {
    for (var metric : worker.metrics()) {
      if (metric.type() == Metric.Type.COUNTER) {
        FunctionCounter.builder(metric.name(), metric, Metric::value)
            .description(metric.help())
            .tag("group", worker.group())
            .register(registry);
      } else {
        Gauge.builder(metric.name(), metric, Metric::value)
            .description(metric.help())
            .tag("group", worker.group())
            .register(registry);
      }
    }
  }
}
