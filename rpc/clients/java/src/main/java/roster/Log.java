package roster;

import java.io.File;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.ConsoleHandler;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;

/**
 * The library's log, which also works while the JVM shuts down. A write may block, so a heartbeat's
 * path uses the {@link LogQueue}.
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

  /** It is never read. For a pipe, available() counts the bytes that its reader has not taken. */
  private static final FileInputStream STANDARD_ERROR = new FileInputStream(FileDescriptor.err);

  private static final int MAX_UNREAD_BYTES = 16 * 1024; // a quarter of a pipe on Linux
  private static final long ROOM_POLL_INTERVAL_MS = 20;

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

    boolean hasConsole() {
      return handlers.stream().anyMatch(ConsoleHandler.class::isInstance);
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
    write(level, message, cause, Instant.now());
  }

  /** A logger other than that of java.util.logging ignores the time. */
  static void write(Level level, String message, Throwable cause, Instant time) {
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
    entry.setInstant(time);

    rememberConfiguration();
    if (isShuttingDown()) {
      beforeShutdown.publish(entry);
    } else {
      Logger.getLogger(NAME).log(entry);
    }
  }

  /** Notes the handlers and the level for the lines of a shutdown. It does not block. */
  static void rememberConfiguration() {
    if (!USES_JAVA_LOGGING) {
      return;
    }
    // The configuration is intact if the shutdown has still not begun after it was read.
    var current = Configuration.current();
    if (!isShuttingDown()) {
      beforeShutdown = current;
    }
  }

  /**
   * Waits while the log goes to a pipe that is filling up. A write that blocked there would keep
   * the JVM from exiting, since the shutdown hook of java.util.logging waits for each handler.
   */
  static void awaitRoom() {
    while (USES_JAVA_LOGGING && beforeShutdown.hasConsole() && isPipeFilling()) {
      Threads.pause(ROOM_POLL_INTERVAL_MS);
    }
  }

  private static boolean isPipeFilling() {
    // For a regular file, available() would count what other processes have appended.
    var target = new File("/dev/stderr");
    if (!target.exists() || target.isFile()) {
      return false;
    }
    try {
      return STANDARD_ERROR.available() > MAX_UNREAD_BYTES;
    } catch (IOException noPipe) {
      return false;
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
