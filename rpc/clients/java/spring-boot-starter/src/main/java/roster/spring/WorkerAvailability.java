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
 * Makes Spring's liveness, and with it the Actuator's probe, follow the workers. The readiness does
 * so only on request, since a service can serve calls while its worker is not ready.
 *
 * <p>An AvailabilityChangeEvent would not do, since the last event wins. Spring's own
 * ACCEPTING_TRAFFIC would hide a worker that has not joined, and a worker's would hide a shutdown.
 */
final class WorkerAvailability extends ApplicationAvailabilityBean {
  private final ObjectProvider<Worker> workers;
  private final boolean affectsReadiness;

  WorkerAvailability(ObjectProvider<Worker> workers, boolean affectsReadiness) {
    this.workers = workers;
    this.affectsReadiness = affectsReadiness;
  }

  @Override
  public <S extends AvailabilityState> S getState(Class<S> type) {
    var published = super.getState(type);
    if (published == LivenessState.CORRECT && !allStartedAre(Status::live)) {
      return type.cast(LivenessState.BROKEN);
    }
    boolean followsWorkers = affectsReadiness && published == ReadinessState.ACCEPTING_TRAFFIC;
    if (followsWorkers && !allStartedAre(Status::ready)) {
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
