package roster.spring;

import java.util.List;
import org.springframework.context.SmartLifecycle;
import roster.Worker;

/** Starts the workers after the web server, and hands their shards over before it stops. */
final class WorkerLifecycle implements SmartLifecycle {
  /**
   * Higher phases start later and stop earlier. The web server's graceful shutdown, which refuses
   * new calls, has DEFAULT_PHASE - 1024. Its start, executors and connection factories are below.
   */
  private static final int PHASE = DEFAULT_PHASE - 512;

  private final List<Worker> workers;
  private final boolean startsWorkers;
  private volatile boolean hasStarted;

  WorkerLifecycle(List<Worker> workers, boolean startsWorkers) {
    this.workers = List.copyOf(workers);
    this.startsWorkers = startsWorkers;
  }

  /** It always counts as started, so that stop() also covers workers that are started by hand. */
  @Override
  public void start() {
    hasStarted = true;
    if (startsWorkers) {
      workers.forEach(Worker::start);
    }
  }

  /**
   * Blocks on purpose. Spring abandons an asynchronous stop after
   * spring.lifecycle.timeout-per-shutdown-phase, and would then close the port in the middle of a
   * longer drain. The workers' own timeouts limit this wait.
   */
  @Override
  public void stop() {
    workers.forEach(Worker::shutdown); // They drain at the same time.
    workers.forEach(Worker::close);
    hasStarted = false;
  }

  @Override
  public boolean isRunning() {
    return hasStarted;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }

  /** A worker starts only once, but Spring would stop and restart it in a cached test context. */
  @Override
  public boolean isPauseable() {
    return false;
  }
}
