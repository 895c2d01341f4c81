package roster;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Relates a list of names to the shards that splits and merges have made of them.
 *
 * @param partitions ordered by number, so parents come before their children
 */
record Lineage(List<Partition> partitions) {
  /** For a deleted parent, the name is the one that it had. */
  record Partition(long number, String name, boolean isLive, List<Long> parents) {}

  /** Returns the live shards that have one of the names, or descend from one. */
  Set<String> withDescendants(Set<String> names) {
    var result = new HashSet<String>();
    var family = new HashSet<Long>();
    for (var partition : partitions) {
      boolean isDescendant = partition.parents().stream().anyMatch(family::contains);
      if (isDescendant || names.contains(partition.name())) {
        family.add(partition.number());
        if (partition.isLive()) {
          result.add(partition.name());
        }
      }
    }
    return result;
  }

  /** Returns the names of the live shards and of their ancestors, even deleted ones. */
  Set<String> presentNames() {
    var names = new HashSet<String>();
    var ancestors = new HashSet<Long>();
    for (int i = partitions.size() - 1; i >= 0; i--) {
      var partition = partitions.get(i);
      if (partition.isLive() || ancestors.contains(partition.number())) {
        names.add(partition.name());
        ancestors.addAll(partition.parents());
      }
    }
    return names;
  }
}
