package roster.spring;

import java.util.function.Predicate;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.availability.AvailabilityState;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.availability.ReadinessState;
import roster.Status;
import roster.Worker;

/**
 * Makes Spring's readiness and liveness, and with them the Actuator's probes, follow the workers.
 *
 * <p>An AvailabilityChangeEvent would not do, since the last event wins. Spring's own
 * ACCEPTING_TRAFFIC would hide a worker that has not joined, and a worker's would hide a shutdown.
 */
final class WorkerAvailability extends ApplicationAvailabilityBean {
  private final ObjectProvider<Worker> workers;

  WorkerAvailability(ObjectProvider<Worker> workers) {
    this.workers = workers;
  }

  @Override
  public <S extends AvailabilityState> S getState(Class<S> type) {
    var published = super.getState(type);
    if (published == LivenessState.CORRECT && !allStartedAre(Status::live)) {
      return type.cast(LivenessState.BROKEN);
    }
    if (published == ReadinessState.ACCEPTING_TRAFFIC && !allStartedAre(Status::ready)) {
      return type.cast(ReadinessState.REFUSING_TRAFFIC);
    }
    return published;
  }

  private boolean allStartedAre(Predicate<Status> condition) {
    return workers.stream()
        .map(Worker::status)
        .filter(status -> status.state() != Status.State.CREATED)
        .allMatch(condition);
  }
}
