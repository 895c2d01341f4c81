package roster;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;

/** Checks a worker's labels, so that a mistake shows before the worker joins. */
final class Labels {
  private static final int MAX_LABELS = 64;
  private static final int MAX_LABEL_BYTES = 127;
  private static final int MAX_LIST_BYTES = 1024; // with commas between the labels

  private Labels() {}

  static List<String> checked(Collection<String> labels) {
    if (labels.size() > MAX_LABELS || sizeOf(String.join(",", labels)) > MAX_LIST_BYTES) {
      throw new IllegalArgumentException(
          "a worker can have at most %d labels, of %d bytes in all"
              .formatted(MAX_LABELS, MAX_LIST_BYTES));
    }
    for (var label : labels) {
      if (sizeOf(label) > MAX_LABEL_BYTES || !label.matches("[^\\p{Cntrl} ,]+")) {
        throw new IllegalArgumentException(
            "the label \"%s\" must have 1 to %d bytes without a space or a comma"
                .formatted(label, MAX_LABEL_BYTES));
      }
      if (label.startsWith("rack=")) {
        throw new IllegalArgumentException(
            "the label \"%s\" comes from the option rack; set that instead".formatted(label));
      }
    }
    return List.copyOf(labels);
  }

  private static int sizeOf(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
  }
}
