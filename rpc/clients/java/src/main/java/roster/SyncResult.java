package roster;

import java.util.List;

/**
 * The changes of {@link Client#syncShards} that the cluster has confirmed.
 *
 * @param created the sorted names of the new shards
 * @param deleted the sorted names of the deleted shards
 */
public record SyncResult(List<String> created, List<String> deleted) {}
