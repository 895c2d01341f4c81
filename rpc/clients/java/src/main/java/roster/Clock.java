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

  /** The uptime, and the times at which it was read. */
  private record Reading(long uptimeMs, long wallMs, long monotonicMs) {}

  private static RandomAccessFile uptime;
  private static volatile Reading last = new Reading(0, Long.MIN_VALUE, Long.MIN_VALUE);

  private Clock() {}

  /**
   * Reading the uptime takes a lock and two system calls, so a reading serves for a millisecond.
   * The time of day shows that the machine was suspended, and System.nanoTime() is right even if
   * that time is set.
   */
  static long nowMs() {
    long wallMs = System.currentTimeMillis();
    long monotonicMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    var reading = last;
    if (reading.wallMs() != wallMs || reading.monotonicMs() != monotonicMs) {
      reading = read(wallMs, monotonicMs);
    }
    return reading.uptimeMs();
  }

  /** The lock keeps an older reading from replacing a newer one. */
  private static synchronized Reading read(long wallMs, long monotonicMs) {
    last = new Reading(readUptimeMs(), wallMs, monotonicMs);
    return last;
  }

  private static long readUptimeMs() {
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
    return Math.clamp(ms, 0, Long.MAX_VALUE / 2);
  }
}
