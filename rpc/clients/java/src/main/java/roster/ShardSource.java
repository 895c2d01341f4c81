package roster;

import java.util.Collection;

/**
 * Supplies the shards that a topic should have, such as the tenants in a database.
 *
 * @param <E> the checked exception that the source can throw, if any
 */
@FunctionalInterface
public interface ShardSource<E extends Exception> {
  /**
   * Returns all names. Read them anew in each call, and not from a cache or a lagging replica: a
   * name that is missing deletes its shard and that shard's offsets.
   *
   * @throws E if the names cannot be read
   */
  Collection<String> names() throws E;
}
