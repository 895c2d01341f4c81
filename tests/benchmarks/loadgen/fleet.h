/* Thousands of clients of the workers' port: workers on the topic "bots", and watchers of the group
 * "g0". They keep the rules of docs/reference/workers.md, and let go of a shard at once.
 *
 * Each command on standard input is acknowledged by "done", after the events since the last
 * response. NODE is a place in the list of nodes, from 0.
 *
 *   create NODE FIRST END            makes the shards from bot-FIRST to before bot-END
 *   join NODE COUNT GROUPS SHARDS    starts workers, and waits until each has so many shards
 *   start NODE COUNT SHARDS          starts one group at once, and waits until so many shards are
 *                                    evenly assigned; each heartbeat saves an offset
 *   replace FIRST END                these workers leave gracefully, and a new one joins for each;
 *                                    waits as "start" does
 *   watch NODE COUNT VERSION         starts watchers
 *   await COUNT                      waits until there are so many events
 *
 * An event is a line with a word, a time in microseconds since 1970, a number and a name:
 *
 *   made TIME MICROSECONDS -    the call of "create" got a response, after so long
 *   joined TIME EXPIRED -       the last worker has its shards, and so many leases have expired in
 *                               this command, which makes no other events
 *   gained TIME BYTES SHARD     a response of that size has given a worker the shard
 *   lost TIME BYTES SHARD       or asked for it
 *   back TIME ATTEMPTS WORKER   a worker's heartbeat was accepted, after so many had failed
 *   seen TIME 0 SHARD           a watcher has heard of the shard's owner */
#ifndef TESTS_BENCHMARKS_LOADGEN_FLEET_H
#define TESTS_BENCHMARKS_LOADGEN_FLEET_H

/* Runs until the input ends. Returns false if [nodes] is no list of addresses. */
bool fleet_run(const char *nodes, unsigned session_ms);

#endif
