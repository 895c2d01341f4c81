package roster;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;

/**
 * The library's log, which also works while the JVM shuts down.
 *
 * <p>A handover after SIGTERM runs in a shutdown hook. By default, a System.Logger writes to
 * java.util.logging, whose own hook meanwhile removes all handlers and levels. That also removes
 * the bridge to SLF4J that Spring Boot installs. So from then on, the log goes directly to the
 * handlers that the last message before the shutdown has found.
 */
final class Log {
  private static final String NAME = "roster";
  private static final System.Logger LOGGER = System.getLogger(NAME);
  private static final boolean USES_JAVA_LOGGING =
      Logger.class.getModule().equals(System.LoggerFinder.getLoggerFinder().getClass().getModule());

  /** Removing a hook fails once the shutdown has begun, even if that hook was never added. */
  private static final Thread UNUSED_HOOK = new Thread("roster unused");

  private static volatile Configuration beforeShutdown = Configuration.DEFAULT;

  /** What java.util.logging does with the library's messages. */
  private record Configuration(java.util.logging.Level threshold, List<Handler> handlers) {
    static final Configuration DEFAULT =
        new Configuration(java.util.logging.Level.INFO, List.of(new ConsoleHandler()));

    static Configuration current() {
      return new Configuration(
          thresholdOf(Logger.getLogger(NAME)), handlersOf(Logger.getLogger(NAME)));
    }

    private static java.util.logging.Level thresholdOf(Logger logger) {
      if (logger == null) {
        return DEFAULT.threshold();
      }
      var level = logger.getLevel();
      return level != null ? level : thresholdOf(logger.getParent());
    }

    private static List<Handler> handlersOf(Logger logger) {
      var handlers = new ArrayList<>(List.of(logger.getHandlers()));
      if (logger.getUseParentHandlers() && logger.getParent() != null) {
        handlers.addAll(handlersOf(logger.getParent()));
      }
      return handlers;
    }

    void publish(LogRecord entry) {
      if (entry.getLevel().intValue() < threshold.intValue()) {
        return;
      }
      var open = handlers.stream().filter(handler -> !isClosedAtShutdown(handler)).toList();
      // Standard error replaces a closed file, unless the console gets the message anyway.
      boolean hasLostAll = open.isEmpty() && !handlers.isEmpty();
      for (var handler : hasLostAll ? DEFAULT.handlers() : open) {
        handler.publish(entry);
      }
    }

    private static boolean isClosedAtShutdown(Handler handler) {
      return handler instanceof StreamHandler && !(handler instanceof ConsoleHandler);
    }
  }

  private Log() {}

  static void write(Level level, String message) {
    write(level, message, null);
  }

  /** The cause may be null. */
  static void write(Level level, String message, Throwable cause) {
    if (!USES_JAVA_LOGGING) {
      LOGGER.log(level, message, cause);
      return;
    }
    // The severities of a System.Logger are the numbers of java.util.logging's levels.
    var entry =
        new LogRecord(
            java.util.logging.Level.parse(Integer.toString(level.getSeverity())), message);
    entry.setLoggerName(NAME);
    entry.setSourceClassName(null); // A formatter then shows the logger's name.
    entry.setThrown(cause);

    // The configuration is intact if the shutdown has still not begun after it was read.
    var current = Configuration.current();
    if (isShuttingDown()) {
      beforeShutdown.publish(entry);
    } else {
      beforeShutdown = current;
      Logger.getLogger(NAME).log(entry);
    }
  }

  private static boolean isShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(UNUSED_HOOK);
      return false;
    } catch (IllegalStateException shuttingDown) {
      return true;
    }
  }
}
