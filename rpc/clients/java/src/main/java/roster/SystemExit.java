package roster;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Tells System.exit() from a signal. Both run the shutdown hooks, but the caller of exit() never
 * returns, so a hook must not wait for work that may depend on that thread.
 */
final class SystemExit {
  private SystemExit() {}

  /**
   * Whether a thread is inside System.exit().
   *
   * <p>The JVM lists no virtual threads. One is found if it has begun the shutdown, or if it is
   * among the suspects.
   */
  static boolean isCalled(List<Thread> suspects) {
    // This comes first, so that the stacks show the thread that has begun the shutdown.
    boolean isShuttingDown = isShuttingDown();
    var stacks = new ArrayList<>(Thread.getAllStackTraces().values());
    if (isShuttingDown && !hasCall(stacks, "java.lang.Shutdown", "runHooks")) {
      // A signal or the end of main() would run the hooks from a platform thread.
      return true;
    }
    suspects.stream().filter(Thread::isVirtual).map(Thread::getStackTrace).forEach(stacks::add);
    return hasCall(stacks, "java.lang.Runtime", "exit");
  }

  private static boolean isShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(new Thread("roster no hook"));
      return false;
    } catch (IllegalStateException hooksHaveStarted) {
      return true;
    }
  }

  private static boolean hasCall(List<StackTraceElement[]> stacks, String type, String method) {
    return stacks.stream()
        .flatMap(Arrays::stream)
        .anyMatch(
            frame -> type.equals(frame.getClassName()) && method.equals(frame.getMethodName()));
  }
}
