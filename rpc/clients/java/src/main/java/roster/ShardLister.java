package roster;

import java.util.Collection;

/**
 * Supplies the shards that a topic should have, such as the tenants in a database.
 *
 * @param <T> {@link String} or {@link NamedShard} for names, or {@link StreamShard} for the listing
 *     of a stream
 * @param <E> the checked exception that the lister can throw, if any
 */
@FunctionalInterface
public interface ShardLister<T, E extends Exception> {
  /**
   * Returns all shards. Read them anew in each call, and not from a cache or a lagging replica: a
   * plain name that is missing stops its shard.
   *
   * @throws E if the shards cannot be read
   */
  Collection<T> list() throws E;
}
