package roster.spring;

import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.availability.ApplicationAvailabilityAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Scope;
import org.springframework.util.ObjectUtils;
import roster.Client;
import roster.Worker;

/**
 * Provides a {@code Client} and a {@code Worker.Builder} from the {@linkplain RosterProperties
 * properties}, and runs each {@code Worker} bean. Do not start or close such a bean yourself.
 *
 * <pre>
 * &#64;Bean
 * Worker worker(Worker.Builder builder, Bots bots) {
 *   return builder.work(bots::work).build();
 * }
 * </pre>
 *
 * <p>A worker that only grants holds needs no work: return {@code builder.build()}. Code that takes
 * holds can inject the bean as a {@code Holder}.
 *
 * <p>The workers join after the web server has opened its port. They have handed over before the
 * server or a connection factory stops. The application is not live once a worker has ended with an
 * error. Its readiness follows that of the workers only with {@code roster.affects-readiness=true}.
 *
 * <p>With the Actuator, the health indicator {@code roster} describes the workers, and Micrometer
 * has their metrics. A {@code Client} or {@code ApplicationAvailability} of the application
 * replaces the one from here.
 */
@AutoConfiguration(before = ApplicationAvailabilityAutoConfiguration.class)
@EnableConfigurationProperties(RosterProperties.class)
@Import({WorkerHealth.class, WorkerMeters.class})
public final class RosterAutoConfiguration {
  RosterAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean
  Client rosterClient(RosterProperties properties) {
    var builder = Client.builder().nodes(properties.nodes());
    ifSet(properties.token(), builder::token);
    ifSet(properties.tokenFile(), file -> builder.tokenFile(Path.of(file)));
    ifSet(properties.user(), builder::user);
    ifSet(properties.password(), builder::password);
    ifSet(properties.passwordFile(), file -> builder.passwordFile(Path.of(file)));
    ifSet(properties.caFile(), file -> builder.caFile(Path.of(file)));
    ifSet(properties.certFile(), file -> builder.certFile(Path.of(file)));
    ifSet(properties.keyFile(), file -> builder.keyFile(Path.of(file)));
    return builder.build();
  }

  /** A builder is mutable, so each bean that asks for one gets its own. */
  @Bean
  @Scope(ConfigurableBeanFactory.SCOPE_PROTOTYPE)
  @ConditionalOnMissingBean
  Worker.Builder rosterWorkerBuilder(Client client, RosterProperties properties) {
    var worker = properties.worker();
    if (ObjectUtils.isEmpty(worker.group())) {
      throw new IllegalStateException("a Worker.Builder needs the property roster.worker.group");
    }
    var builder = Worker.builder(client, worker.group());
    ifSet(worker.topics(), builder::topics);
    ifSet(worker.name(), builder::name);
    ifSet(worker.address(), builder::address);
    ifSet(worker.rack(), builder::rack);
    ifSet(worker.labels(), builder::labels);
    ifSet(worker.capacity(), builder::capacity);
    ifSet(worker.startFrom(), builder::startFrom);
    ifSet(worker.sessionTimeout(), builder::sessionTimeout);
    ifSet(worker.releaseTimeout(), builder::releaseTimeout);
    ifSet(worker.drainTimeout(), builder::drainTimeout);
    ifSet(worker.restartTimeout(), builder::restartTimeout);
    ifSet(worker.prepareTimeout(), builder::prepareTimeout);
    return builder;
  }

  @Bean
  WorkerLifecycle rosterLifecycle(List<Worker> workers, RosterProperties properties) {
    return new WorkerLifecycle(workers, properties.autoStartup());
  }

  @Bean
  @ConditionalOnMissingBean(ApplicationAvailability.class)
  WorkerAvailability rosterAvailability(
      ObjectProvider<Worker> workers, RosterProperties properties) {
    return new WorkerAvailability(workers, properties.affectsReadiness());
  }

  /** An empty value counts as unset, as in the placeholder ${POD_NAME:}. */
  private static <T> void ifSet(T value, Consumer<T> setter) {
    if (!ObjectUtils.isEmpty(value)) {
      setter.accept(value);
    }
  }
}
