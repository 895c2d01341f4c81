package roster;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;

/** The clock of promises, in ms. All processes share it, and it runs while the machine sleeps. */
final class Clock {
    private static final RandomAccessFile UPTIME = open();

    static synchronized long now() {
        if (UPTIME == null) return System.nanoTime() / 1_000_000;
        try {
            var line = new byte[32];
            UPTIME.seek(0);
            String seconds = new String(line, 0, UPTIME.read(line)).split(" ")[0];
            return (long) (Double.parseDouble(seconds) * 1000);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static RandomAccessFile open() {
        try {
            return new RandomAccessFile("/proc/uptime", "r");
        } catch (FileNotFoundException notLinux) {
            return null;
        }
    }
}
