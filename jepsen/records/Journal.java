import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.atomic.AtomicLong;

/** Appends the lines that checkers/delivery.py describes, each with a single write. */
final class Journal {
  private final FileOutputStream file;
  private final AtomicLong operations = new AtomicLong();

  Journal(String path) throws IOException {
    file = new FileOutputStream(path, true);
  }

  long nextOperation() {
    return operations.incrementAndGet();
  }

  synchronized void note(String what, String group, int partition, long offset, long number) {
    long now = System.nanoTime();
    String line = "%s %s %s %s %s %s\n".formatted(now, what, group, partition, offset, number);
    try {
      file.write(line.getBytes());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
