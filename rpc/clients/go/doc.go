// Package roster works on shards that Roster assigns: every shard has exactly one owner.
//
// A [Client] creates shards and looks up their owners. A [Worker] joins a group, and calls a
// function with each [Shard] that its process owns. A [Router] sends calls to the owners.
// [ListenAndServe] runs workers together with an HTTP server.
// The package [roster/rostertest] has a fake shard and a real server for tests.
//
// # The watchdog
//
// A worker starts its own program once more, as "roster-watchdog". That process kills the worker
// if work runs past the lease, and frees the shards when the worker ends. It never reaches main,
// but the init functions of other packages may run in it.
package roster
