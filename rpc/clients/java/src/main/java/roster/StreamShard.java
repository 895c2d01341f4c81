package roster;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * A shard as a stream lists it. It is assigned when the group has finished its parents.
 *
 * @param name the shard's name within its topic
 * @param parents the names of up to two parents
 * @param requires as for a {@link NamedShard}
 * @see Client#syncStreamShards
 */
public record StreamShard(String name, List<String> parents, Optional<List<String>> requires) {
  /** Creates a stream shard. Parents that are null or empty are dropped. */
  public StreamShard {
    Objects.requireNonNull(name, "name");
    parents = parents.stream().filter(parent -> parent != null && !parent.isEmpty()).toList();
    requires = requires.map(List::copyOf);
  }

  /** Creates a stream shard that keeps its present requirements. */
  public StreamShard(String name, List<String> parents) {
    this(name, parents, Optional.empty());
  }

  /** Returns a stream shard. Parents that are null or empty are dropped. */
  public static StreamShard of(String name, String... parents) {
    return new StreamShard(name, Arrays.asList(parents));
  }

  /** Returns this shard with exactly these requirements. */
  public StreamShard requiring(String... labels) {
    return requiring(List.of(labels));
  }

  /** Returns this shard with exactly these requirements. */
  public StreamShard requiring(List<String> labels) {
    return new StreamShard(name, parents, Optional.of(labels));
  }
}
