package roster;

import com.google.gson.Gson;
import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import org.apache.hc.core5.http.HttpHost;

/**
 * The class path of the watchdog's JVM: this library and its dependencies.
 *
 * <p>A JVM cannot load a jar that is nested in another, as in a Spring Boot application. Such a jar
 * is copied to a temporary file. The copies are deleted as soon as the watchdog has opened them, so
 * that a later crash leaves nothing behind.
 */
final class WatchdogClassPath implements AutoCloseable {
  private final List<Path> copies = new ArrayList<>();

  /** Loads one class of each jar. The calling JVM keeps those jars open from then on. */
  static List<Class<?>> loadLibraries() {
    return List.of(WatchdogProcess.class, Gson.class, HttpHost.class);
  }

  /** Returns the value for the option -cp. It is valid until close(). */
  String resolve() throws IOException {
    var paths = new LinkedHashSet<String>();
    for (var type : loadLibraries()) {
      var location = type.getProtectionDomain().getCodeSource().getLocation();
      try {
        paths.add(toFile(location).toString());
      } catch (IOException | URISyntaxException error) {
        throw new IOException("cannot provide " + location + " as a file for the watchdog", error);
      }
    }
    return String.join(File.pathSeparator, paths);
  }

  private Path toFile(URL location) throws IOException, URISyntaxException {
    if ("file".equals(location.getProtocol())) {
      return Path.of(location.toURI());
    }
    // Writing into the new file, instead of replacing it, keeps it private to this user.
    var copy = Files.createTempFile("roster-watchdog-", ".jar");
    copies.add(copy);
    try (var input = location.openStream();
        var output = Files.newOutputStream(copy)) {
      input.transferTo(output);
    }
    return copy;
  }

  @Override
  public void close() throws IOException {
    for (var copy : copies) {
      Files.deleteIfExists(copy);
    }
  }
}
