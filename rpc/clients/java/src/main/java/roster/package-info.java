/**
 * Works on shards that Roster assigns, so that each shard has one owner at a time.
 *
 * <p>A {@link roster.Client} connects to the cluster and manages shards. A {@link roster.Worker}
 * joins a group, and calls your code with each {@link roster.Shard} that it owns. A {@link
 * roster.Router} sends your requests to a shard's owner.
 *
 * <p>Failures are unchecked, and extend {@link roster.RosterException}. No argument may be null
 * unless its method says so. The library logs to the {@link java.lang.System.Logger} named {@code
 * roster}.
 */
package roster;
