package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * The monotonic clock of all deadlines. A worker and its watchdog process read the same time, and
 * on Linux it advances while the machine is suspended.
 */
final class Clock {
  static final long NEVER = Long.MAX_VALUE;

  private static RandomAccessFile uptime;

  private Clock() {}

  static synchronized long nowMs() {
    try {
      if (uptime == null) {
        uptime = new RandomAccessFile("/proc/uptime", "r");
      }
      var line = new byte[32];
      uptime.seek(0);
      uptime.read(line);
      var seconds = new String(line, UTF_8).split(" ")[0];
      return (long) (Double.parseDouble(seconds) * 1000);
    } catch (IOException notLinux) {
      return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }
  }

  /** Converts a duration, and limits it so that adding it to a time cannot overflow. */
  static long toMs(Duration duration) {
    long ms = TimeUnit.MILLISECONDS.convert(duration);
    return Math.max(0, Math.min(ms, Long.MAX_VALUE / 2));
  }
}
