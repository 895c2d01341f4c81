package roster;

import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import java.util.regex.Pattern;

/** Records the library's log, and any added lines, in order. */
final class Transcript implements AutoCloseable {
  private final Logger logger = Logger.getLogger("roster");
  private final StringBuffer text = new StringBuffer();

  Transcript() {
    LogQueue.SHARED.flush(); // An earlier test's lines do not belong here.
    logger.setFilter(entry -> {
      add(new SimpleFormatter().format(entry));
      return true;
    });
  }

  void add(String line) {
    text.append(line + "\n");
  }

  boolean contains(String regex) {
    LogQueue.SHARED.flush();
    return Pattern.compile(regex, Pattern.DOTALL).matcher(text.toString()).find();
  }

  @Override
  public void close() {
    logger.setFilter(null);
  }
}
