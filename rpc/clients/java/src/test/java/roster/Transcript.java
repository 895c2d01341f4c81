package roster;

import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import java.util.regex.Pattern;

/** Records the library's log, and any added lines, in order. */
final class Transcript implements AutoCloseable {
  private final Logger logger = Logger.getLogger("roster");
  private final StringBuffer text = new StringBuffer();

  Transcript() {
    logger.setFilter(
        entry -> {
          add(new SimpleFormatter().format(entry));
          return true;
        });
  }

  void add(String line) {
    text.append(line + "\n");
  }

  boolean contains(String regex) {
    return Pattern.compile(regex, Pattern.DOTALL).matcher(text.toString()).find();
  }

  @Override
  public void close() {
    logger.setFilter(null);
  }
}
