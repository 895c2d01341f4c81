package roster;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The threads in which one worker calls the application. They must not wait for that worker to end,
 * since it waits for them.
 */
final class ApplicationThreads {
  private final Set<Thread> running = ConcurrentHashMap.newKeySet();

  Thread spawn(String purpose, Runnable task) {
    return Threads.spawn(purpose, () -> run(task));
  }

  boolean containsCurrent() {
    return running.contains(Thread.currentThread());
  }

  private void run(Runnable task) {
    running.add(Thread.currentThread());
    try {
      task.run();
    } finally {
      running.remove(Thread.currentThread());
    }
  }
}
