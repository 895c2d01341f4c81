/** A fake shard for unit tests, and a real server for integration tests. */
package roster.testing;
