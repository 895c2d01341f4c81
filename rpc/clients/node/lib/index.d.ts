/**
 * Works on shards that Roster assigns: every shard has exactly one owner. A {@link Client} creates
 * shards and looks up their owners. A {@link Worker} calls a function with each {@link Shard} that
 * its process owns.
 *
 * @module roster-client
 */

/// <reference lib="esnext.disposable" />
/// <reference types="node" />

/** The base class of the library's errors. */
export class RosterError extends Error {}

/** The cluster has rejected a request, or could not be reached. */
export class RequestError extends RosterError {
  constructor(status: number, body?: { message?: string | undefined; error?: string | undefined });
  /** The HTTP status. */
  readonly status: number;
  /** Kafka's name for the error, such as "FENCED_INSTANCE_ID". */
  readonly errorName?: string | undefined;
}

/** No leader has responded. The outcome of the request is unknown. */
export class UnavailableError extends RequestError {}

/** The credentials are missing, wrong or unreadable. */
export class AuthenticationError extends RequestError {}

/** The credentials do not permit the request. */
export class AuthorizationError extends RequestError {}

/** Another worker has joined with this worker's name. */
export class NameTakenError extends RequestError {}

/** A sync has given up, since others kept changing the topic's shards. */
export class SyncConflictError extends RequestError {}

/**
 * The shard or the lease is lost. Work that was told to stop and throws this, even as the `cause`
 * of another error, is not reported as failing.
 */
export class ShardLostError extends RosterError {}

/** The cluster has rejected a saved offset, for example because it is below the committed one. */
export class OffsetRejectedError extends RosterError {}

/** A call has not reached the shard's owner, or a hold was not granted. Nothing has been done. */
export class NotOwnerError extends RosterError {}

/** The options of a call that waits. */
export interface Abortable {
  /** Makes the call reject with the signal's reason. What was sent may still take effect. */
  signal?: AbortSignal | undefined;
}

/** The member that has a shard. */
export interface Owner {
  /** Send it with a call, for {@link Worker.hold}. */
  readonly ownerEpoch: number;
  /** The member's public id. */
  readonly memberId: string;
  readonly name?: string | undefined;
  readonly address?: string | undefined;
}

/** A name with its requirements. */
export interface NamedShard {
  name: string;
  /** The labels that its worker must have. `undefined` keeps the present ones, `[]` clears them. */
  requires: readonly string[] | undefined;
}

/** A shard as a stream lists it. It is assigned when the group has finished its parents. */
export interface StreamShard {
  name: string;
  /** The names of up to two parents. Entries that are null, undefined or empty are dropped. */
  parents: readonly (string | null | undefined)[];
  /** As for a {@link NamedShard}. */
  requires?: readonly string[] | undefined;
}

/** Either names, or the complete listing of a stream in any order. */
export type ShardList = Iterable<string | NamedShard> | Iterable<StreamShard>;

/**
 * Returns all shards that a topic should have. It must read its source anew in each call: a list
 * of names from a cache or a lagging replica can stop a new shard.
 */
export type ListShards = (options: Abortable) => ShardList | Promise<ShardList>;

/** The cluster's response to the last attempt of {@link Client.syncShards}. */
export interface SyncResult {
  created: string[];
  /** These have returned to the list, and resume at their offsets. */
  relisted: string[];
  /** These have left the list. They keep their offsets for now. */
  unlisted: string[];
  /** These are in the list, but are still being deleted. A later call creates them. */
  deferred: string[];
  /** These entries were skipped, since they are not valid names. */
  invalid: string[];
}

/** Makes a worker call {@link Client.syncShards} at its start, and then at an interval. */
export interface ShardSync {
  topic: string;
  list: ListShards;
  /** The average interval; 30,000 by default. */
  intervalMs?: number | undefined;
}

/** Returns "topic/N", where N is the partition that Kafka's Java producer chooses for the key. */
export function shardFor(topic: string, key: string | Uint8Array, shardCount: number): string;

/** Caches the owners of a group with a watch, which keeps the process alive until close(). */
export interface Router extends AsyncDisposable {
  /**
   * Resolves to the result of `send`, whose client must neither retry nor follow redirects.
   * Retries while there is no owner, or `send` throws {@link NotOwnerError}. Rejects with that
   * error after `timeoutMs` (10,000) or close(). Neither these nor the signal interrupt `send`.
   */
  call<T>(
    shardId: string,
    send: (owner: Owner) => T | Promise<T>,
    options?: Abortable & { timeoutMs?: number | undefined },
  ): Promise<T>;
  /** Ends the watch. */
  close(): Promise<void>;
}

/** What a log message is about. A message has only the fields that apply. */
export interface LogFields {
  group?: string | undefined;
  /** The topic of a sync. */
  topic?: string | undefined;
  /** A shard's id, "topic/name". */
  shard?: string | undefined;
  /** The first ten ids, if the message can be about several shards. */
  shards?: string[] | undefined;
  /** The number of all these shards. */
  shardCount?: number | undefined;
  /** The error. The message does not repeat it. */
  err?: Error | undefined;
}

/** A logger with pino's arguments, such as Fastify's. A `console` gets one string instead. */
export interface Logger {
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
}

/** Credentials default to ROSTER_TOKEN_FILE, ROSTER_USER and so on. They imply https. */
export interface ClientOptions {
  /** Each is "[https://]host[:9095]". One name with an address for each node will do. */
  nodes: readonly string[];
  /**
   * A bearer token, or a provider that is called for each request and should cache. While a call
   * takes longer than 250 ms, requests use the previous token. While a provider or a file fails
   * or gives nothing, the last good value is used, with one warning.
   */
  token?: string | (() => string | Promise<string>) | undefined;
  tokenFile?: string | undefined;
  user?: string | undefined;
  password?: string | undefined;
  passwordFile?: string | undefined;
  /** PEM files. The key may be in `certFile`. */
  caFile?: string | undefined;
  certFile?: string | undefined;
  keyFile?: string | undefined;
  /** The client's workers use it, too. By default, warnings go to `process.emitWarning`. */
  logger?: Logger | undefined;
}

/** Manages shards and looks up owners. A call tries the nodes for ten seconds. */
export class Client implements AsyncDisposable {
  /** The client connects on first use. */
  constructor(options: ClientOptions);
  /** Creates the shards, and the topic, unless they exist. `requires` also applies to old ones. */
  createShards(
    topic: string,
    names: Iterable<string>,
    options?: Abortable & { requires?: readonly string[] | undefined },
  ): Promise<void>;
  /**
   * Asks the owners to release the shards, which are then deleted with their offsets.
   * With `wait`, it resolves only when nobody works on them.
   */
  deleteShards(
    topic: string,
    names: Iterable<string>,
    options?: Abortable & { wait?: boolean | undefined },
  ): Promise<void>;
  /** The sorted names of the topic's shards, without deleted and stopped ones. */
  listShards(topic: string, options?: Abortable): Promise<string[]>;
  /**
   * Makes a topic's shards follow a list, once.
   *
   * A shard that leaves the list is unlisted. It stops, and keeps its offsets for a week by default.
   * If its name returns in that time, it resumes there, so never give an old name to a new tenant.
   * The descendants and the unretired ancestors of a listed shard are kept. Invalid names are
   * skipped, with a warning. A {@link StreamShard} is read until every group has finished it.
   *
   * Any number of processes may call it at once. If the shards change while `list` runs, it begins
   * again, and rejects with the code "INVALID_UPDATE_VERSION" after five attempts. Nothing changes
   * if `list` throws. Nor does it after a `RequestError` with status 400: the list is empty, too
   * long, or an invalid listing of a stream.
   */
  syncShards(topic: string, list: ListShards, options?: Abortable): Promise<SyncResult>;
  /** The owner of the shard "topic/name", if it has one. */
  owner(group: string, shardId: string, options?: Abortable): Promise<Owner | undefined>;
  /** Yields all owners by shard id, now and after each change. It retries through outages. */
  watch(group: string, options?: Abortable): AsyncGenerator<Map<string, Owner>, void>;
  /** Starts a router for the group. Keep it for many calls. */
  router(group: string): Router;
  /** Sends a request for which there is no method. Both bodies have the protocol's field names. */
  call<T = unknown>(
    method: string,
    path: string,
    options?: Abortable & { body?: object | undefined },
  ): Promise<T>;
  /** Closes the idle connections. Stop the client's workers, watches and routers first. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Where the work on a shard resumes. */
export interface Position {
  /** It must not be negative, nor below the committed one. */
  offset: number;
  /** Any text, such as a cursor. */
  text?: string | undefined;
  /** The time of the record at the offset, as from Date.now(). */
  timestampMs?: number | undefined;
}

/** A shard under one owner epoch, as the work or a hold sees it. Each has its own signal. */
export interface Shard {
  /** "topic/name" */
  readonly id: string;
  readonly topic: string;
  readonly name: string;
  /** A fencing token: pass it with each write to an external store. */
  readonly ownerEpoch: number;
  /** The last offset saved by this or an earlier owner. */
  readonly offset: number;
  readonly text: string;
  readonly timestampMs?: number | undefined;
  /** The text, unless it is empty. A reader of a stream continues after it. */
  readonly cursor?: string | undefined;
  /** Where a reader begins if there is no cursor. Without either, it begins at the oldest record. */
  readonly startTimestampMs?: number | undefined;
  /** It is aborted when the work or the hold must stop, or has ended. */
  readonly signal: AbortSignal;
  /** Check before each unit of work. If it is false, save and return. */
  isMine(): boolean;
  /** Sleeps, but wakes early when the work must stop. Resolves to isMine(). */
  sleep(ms: number): Promise<boolean>;
  /**
   * Sets the offset to resume from. A heartbeat commits it, before any handover. Throws if `text`
   * exceeds the cluster's limit, by default 4,096 bytes of UTF-8.
   *
   * A save says that EVERYTHING BEFORE the offset is done. If concurrent tasks each save after
   * their own record, a crash skips the records of the slower ones. Save only the finished prefix,
   * as docs/guides/records.md shows.
   */
  save(offset: number, options?: Omit<Position, 'offset'>): void;
  /**
   * Saves the cursor of the last processed record as the text, and raises the offset by one.
   * Throws if the cursor is empty, or too long for {@link save}.
   *
   * This says that ALL EARLIER RECORDS are done, too. With concurrent tasks, save only the cursor
   * of the finished prefix, as docs/guides/records.md shows.
   */
  saveCursor(cursor: string, options?: Pick<Position, 'timestampMs'>): void;
  /**
   * Waits until the saved offset is committed, even during a handover. The shard's own signal
   * therefore does not end the wait.
   *
   * @throws `ShardLostError` if the shard or the lease is lost first. The offset may or may
   * not be committed.
   * @throws `OffsetRejectedError` if the cluster rejects the offset.
   */
  flush(options?: Abortable): Promise<void>;
  /**
   * Says that the group has read the shard to its end, so that its children can be assigned. Return
   * afterwards. If the cluster rejects it, the work counts as failed and is called again.
   *
   * Once isMine() is false, it is ignored and logged: the work may have left its loop only because
   * it had to stop. Its saves count, and the next call finds the end again.
   */
  finish(): void;
  /** Reports the shard's load for balancing, in a unit common to the group. */
  reportLoad(load: number): void;
  /** Reports by how many offsets the work is behind. A negative lag counts as 0. */
  reportLag(lag: number): void;
  /** Reports by how many milliseconds the work is behind. Report 0 after catching up. */
  reportTimeLag(ms: number): void;
}

/** A shard that is planned to move here. Another worker still owns it, so only read. */
export interface IncomingShard extends Pick<
  Shard,
  'id' | 'topic' | 'name' | 'cursor' | 'startTimestampMs'
> {
  /** As committed shortly before `prepare`. The work may begin at a later offset. */
  readonly offset: number;
  readonly text: string;
  readonly ownerAddress?: string | undefined;
  /** It is aborted when the result of `prepare` is no longer wanted. That should then settle soon. */
  readonly signal: AbortSignal;
}

/** The settings of a {@link Worker}. */
export interface WorkerOptions {
  client: Client;
  group: string;
  topics: readonly string[];
  /**
   * Runs for each shard that this process owns. It must settle soon after `isMine()` has become
   * false. If it is still pending when the shard's lease ends, THE PROCESS IS KILLED. If it settles
   * while the shard stays here, it is called again. Errors are logged and reported to the cluster,
   * except for {@link ShardLostError} and an abort by the shard's signal.
   *
   * In an ordinary handover it is told to stop after the shard's last hold has ended, so it can
   * then clean up. A worker that only uses {@link Worker.hold} needs no work.
   */
  work?: ((shard: Shard) => unknown) | undefined;
  /**
   * Keeps the shards of topics equal to lists. Every worker of a group may do so. A failure is
   * logged, and retried after a back-off.
   */
  syncShards?: readonly ShardSync[] | undefined;
  /**
   * The address that owner lookups return. A worker that has one stops no earlier than a second
   * after it has released its last shard, so that late calls can still be rejected.
   */
  address?: string | undefined;
  /** The session timeout, after which an unresponsive worker's shards are reassigned. */
  sessionTimeoutMs?: number | undefined;
  /** How much load this worker takes, compared with the others. 0: only pinned shards. */
  capacity?: number | undefined;
  /**
   * How long the work and the holds may take to stop in an ordinary handover. After that the worker
   * loses its lease. By default there is no limit, except 60,000 once the worker is leaving.
   */
  releaseTimeoutMs?: number | undefined;
  /** Where the group starts in a topic that is new to it; "earliest" by default. */
  startFrom?: 'earliest' | 'latest' | undefined;
  /** As for a Kafka consumer. */
  rack?: string | undefined;
  /**
   * What the worker has, such as "gpu" or "region=eu". It gets only shards whose requirements are
   * among them. `rack` adds the label "rack=".
   */
  labels?: readonly string[] | undefined;
  /** A static name that is stable across restarts. */
  name?: string | undefined;
  /** How long the shards wait for the next worker of that name, once this one has ended. */
  restartTimeoutMs?: number | undefined;
  /** How long the work may continue after stop(), while the cluster moves the shards. */
  drainTimeoutMs?: number | undefined;
  /**
   * Loads a shard's state before it moves here. After an error it is called again, until
   * `prepareTimeoutMs`. It never overlaps with the shard's work or holds. A shard that has waited
   * five seconds for it counts as failing, so that it can move. A shard without a live owner is
   * assigned without it.
   *
   * In a group with standbys, it also loads copies of other workers' shards, and replaces them with
   * newer ones.
   */
  prepare?: ((shard: IncomingShard) => unknown) | undefined;
  /** Follows the last `prepare` if the work does not get its result. Both are awaited. */
  discard?: ((shard: IncomingShard) => unknown) | undefined;
  /** How long a move waits for `prepare`; 60,000 by default. */
  prepareTimeoutMs?: number | undefined;
  /** Gets the ids of new shards. This and the following callbacks are not awaited. */
  onAssigned?: ((shards: string[]) => void) | undefined;
  /** Gets the ids of shards that were given up, after their work and holds have ended. */
  onRevoked?: ((shards: string[]) => void) | undefined;
  /**
   * Gets a shard that this worker has lost for good, after its work and holds have ended. A pause
   * does not call it, so drop the shard's state here. It may overlap with a later epoch's work.
   */
  unload?: ((id: string, ownerEpoch: number) => unknown) | undefined;
  /** Called once per outage, when a heartbeat reaches no leader. */
  onLeaderLost?: (() => void) | undefined;
  /**
   * Replaces the kill. It gets the shards whose lease has ended during their work or a hold, once
   * for each expiry. Another worker may then work on them AT THE SAME TIME, so all writes must
   * be fenced with the owner epoch.
   */
  onLeaseExpired?: ((shards: string[]) => void) | undefined;
}

/** Describes a worker for health checks and metrics. Counts run from its creation. */
export interface Status {
  /** The state is "active": the worker is a member, and its lease permits work. */
  healthy: boolean;
  /** The worker has joined and not failed, and its work has not only ever failed. */
  ready: boolean;
  state: 'joining' | 'active' | 'paused' | 'leaving' | 'stopped' | 'failed';
  /** The latest error of a heartbeat, a sync or the work. It is kept after recovery. */
  lastError?: Error | undefined;
  /** The lease permits work. Unlike `healthy`, this stays true while the worker leaves. */
  leaseValid: boolean;
  /** How many shards the worker owns. */
  shardCount: number;
  /** How many of them have work that has failed, and has not recovered since. */
  failingShardCount: number;
  /** How many of them have stalled work. */
  stalledShardCount: number;
  /** How often `work` was called. */
  startCount: number;
  /** How often `work` has failed. A rejected finish counts, too. */
  failureCount: number;
  /** How many heartbeats the cluster has accepted. */
  heartbeatCount: number;
  /** How many heartbeats have got an error, or no response. */
  requestFailureCount: number;
  /** How often the lease was not renewed in time, so that all work had to stop. */
  contactLossCount: number;
}

/** A value of the {@link Status} as a metric for Prometheus. */
export interface Metric {
  /** Such as "roster_work_failures_total". */
  name: string;
  type: 'gauge' | 'counter';
  help: string;
  labels: { group: string };
  value: number;
}

/** A request listener for node:http, which is also a middleware for Express. */
export type HealthHandler = (
  request: { url?: string | undefined },
  response: {
    writeHead(status: number, headers?: Record<string, string>): unknown;
    end(body?: string): unknown;
  },
  next?: () => void,
) => void;

/** What code needs to hold shards. A test can pass a `FakeWorker` for it. */
export type Holder = Pick<Worker, 'hold'>;

/** Keeps a process in a group, and works on the shards that it owns. */
export class Worker implements AsyncDisposable {
  constructor(options: WorkerOptions);
  /**
   * Works until the signal or {@link stop}, and resolves when all shards are handed over. It retries
   * through outages. A worker runs only once.
   *
   * @throws {@link RequestError} if the worker's settings or first credentials are rejected, or if
   * another worker takes its name.
   */
  run(options?: { signal?: AbortSignal | undefined }): Promise<void>;
  /**
   * Hands all shards over, and resolves when the worker has stopped. An error of the worker rejects
   * only {@link run}. Within a hold, `work`, `prepare` and `discard` it resolves at once, because
   * the worker waits for these.
   */
  stop(): Promise<void>;
  /** The same as {@link stop}. */
  [Symbol.asyncDispose](): Promise<void>;
  /**
   * The sorted ids of the shards on which this process may work now. This only checks: a shard can
   * move at the next `await`. To act on one, use {@link hold}.
   */
  shards(): string[];
  /**
   * Calls `action`, and keeps the shard here until that has settled. Settles like `action`, whose
   * error is no failure of the work. Any number of holds can be open on a shard at once.
   *
   * A hold counts as running work. It should end soon after its shard's `isMine()` has become
   * false. A handover waits for it, and if the shard's lease ends first, THE PROCESS IS KILLED.
   *
   * @param id "topic/name"
   * @param ownerEpoch The epoch that a routed call has brought. NaN matches none.
   * @throws `NotOwnerError` without calling `action`, if the shard is not here, has another
   * epoch, is being handed over, is finished, or lacks a lease. Likewise while its `prepare` runs,
   * or work that a pause has told to stop.
   */
  hold<T>(id: string, ownerEpoch: number, action: (shard: Shard) => T): Promise<Awaited<T>>;
  /** Holds the shard under any owner epoch, as a scheduler does. */
  hold<T>(id: string, action: (shard: Shard) => T): Promise<Awaited<T>>;
  /** The worker's current status. */
  status(): Status;
  /** The current values of all metrics, always in the same order. */
  metrics(): Metric[];
  /**
   * Serves the probes /readyz and /livez, under any prefix, with 200 or 503. A worker is ready as
   * its status says, and live unless run() has failed. An outage of Roster changes neither.
   * The body is the worker's state. If its work has only ever failed, /readyz also says so.
   * It also serves /metrics, in Prometheus's text format. Other paths go to `next`, or get 404.
   */
  healthHandler(): HealthHandler;
}
