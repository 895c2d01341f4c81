package roster;

import java.util.List;

/**
 * The cluster's response to the last attempt of {@link Client#syncShards}.
 *
 * @param created the names of the new shards
 * @param relisted the names that have returned to the list, and resume at their offsets
 * @param unlisted the names that have left the list, and keep their offsets for now
 * @param deferred the names that a later sync creates, since they are still being deleted
 * @param invalid the entries that were skipped, since they are not valid names
 */
public record SyncResult(
    List<String> created,
    List<String> relisted,
    List<String> unlisted,
    List<String> deferred,
    List<String> invalid) {}
