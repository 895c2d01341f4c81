package roster;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.security.KeyException;
import java.util.concurrent.atomic.AtomicBoolean;

/** A credential that is loaded for each use, and keeps its last good value while that fails. */
final class LastGood<T> {
  @FunctionalInterface
  interface Source<T> {
    T load() throws IOException, KeyException;
  }

  volatile T value; // null until a load succeeds

  private final String name;
  private final AtomicBoolean isFailing = new AtomicBoolean();

  /** The name is for the warning, such as "token". */
  LastGood(String name) {
    this.name = name;
  }

  /** Throws the source's error only if there has never been a good value. */
  T load(Source<T> source) throws IOException, KeyException {
    try {
      value = source.load();
      isFailing.set(false);
    } catch (IOException | KeyException | IllegalArgumentException error) {
      // The last of these comes from a PEM file that is cut off within its Base64.
      if (value == null) {
        throw error;
      }
      if (!isFailing.getAndSet(true)) {
        var message = "using the last good %s: %s".formatted(name, error.getMessage());
        LogQueue.SHARED.log(Level.WARNING, message, null);
      }
    }
    return value;
  }
}
