package roster;

import java.util.List;
import java.util.Optional;

/**
 * A name with its requirements.
 *
 * @param name the shard's name within its topic
 * @param requires the labels that its worker must have. Without a list the shard keeps its present
 *     requirements, and an empty list clears them
 * @see Client#syncNamedShards
 */
public record NamedShard(String name, Optional<List<String>> requires) {
  /** Creates a named shard. */
  public NamedShard {
    requires = requires.map(List::copyOf);
  }

  /** Returns a shard that keeps its present requirements. */
  public static NamedShard of(String name) {
    return new NamedShard(name, Optional.empty());
  }

  /** Returns this shard with exactly these requirements. */
  public NamedShard requiring(String... labels) {
    return requiring(List.of(labels));
  }

  /** Returns this shard with exactly these requirements. */
  public NamedShard requiring(List<String> labels) {
    return new NamedShard(name, Optional.of(labels));
  }
}
