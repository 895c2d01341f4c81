export class RosterError extends Error {
  /** The HTTP status. With 503 no leader has responded, and the outcome is unknown. */
  readonly status: number;
  /** Roster's name for the error, such as "FENCED_INSTANCE_ID". */
  readonly error?: string;
}

export interface Owner {
  owner_epoch: number;
  member: string;
  name: string | null;
  address: string | null;
}

/** A call has not reached the shard's owner, and has had no effect. */
export class NotOwner extends Error {}

/** Returns "topic/N", where N is the partition that Kafka's Java producer chooses for the key. */
export function shardFor(topic: string, key: string | Uint8Array, count: number): string;

/** Caches the owners of a group with a watch, which keeps the process alive until close(). */
export interface Router {
  /**
   * Resolves to the result of `send`. Retries while there is no owner, or `send` throws NotOwner.
   * Rejects with NotOwner after `timeoutMs` (10,000) or close(). It does not interrupt `send`.
   */
  call<T>(
    shard: string,
    send: (owner: Owner) => T | Promise<T>,
    options?: { timeoutMs?: number },
  ): Promise<T>;
  close(): void;
}

/** Credentials default to ROSTER_TOKEN_FILE, ROSTER_USER and so on. They imply https. */
export interface ClientOptions {
  /**
   * A bearer token, or a provider that is called for each request and should cache. While a call
   * takes longer than 250 ms, requests use the previous token.
   */
  token?: string | (() => string | Promise<string>);
  tokenFile?: string;
  user?: string;
  password?: string;
  passwordFile?: string;
  /** PEM files. The key may be in `certFile`. */
  caFile?: string;
  certFile?: string;
  keyFile?: string;
  /** Such as `console`, pino or winston. The client's workers use it, too. */
  logger?: { info(message: string): void; warn(message: string): void };
}

export class Client {
  /** `nodes` are "[https://]host[:9095]". A call tries them for ten seconds. */
  constructor(nodes: string[], options?: ClientOptions);
  /** Creates the shards, and the topic, unless they exist. */
  createShards(topic: string, names: string[]): Promise<void>;
  /**
   * Deletes the shards and their offsets, once their owners have released them.
   * Resolves to true if `waitMs` is given and all were released within that time.
   */
  deleteShards(topic: string, names: string[], options?: { waitMs?: number }): Promise<boolean>;
  /** The sorted names of the topic's shards, without those that are being deleted. */
  listShards(topic: string): Promise<string[]>;
  /** Creates and deletes shards so that the topic has exactly these. This is not atomic. */
  syncShards(
    topic: string,
    names: string[],
    options?: { allowEmpty?: boolean },
  ): Promise<{ created: string[]; deleted: string[] }>;
  /** `shard` is "topic/name". */
  owner(group: string, shard: string): Promise<Owner | undefined>;
  /** Yields all owners, now and after each change, until the signal. It retries through outages. */
  watch(group: string, options?: { signal?: AbortSignal }): AsyncGenerator<Record<string, Owner>>;
  /** Starts a router for the group. Keep it for many calls. */
  router(group: string): Router;
  /** Sends a request, with failover. */
  call(method: string, path: string, body?: object): Promise<any>;
}

/** A shard under one owner epoch. */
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
  readonly timeMs?: number;
  /** It is aborted when the work must stop. */
  readonly signal: AbortSignal;
  /** Check before each unit of work. If it is false, save and return. */
  isMine(): boolean;
  /** Sleeps, but wakes early when the work must stop. Resolves to isMine(). */
  sleep(ms: number): Promise<boolean>;
  /**
   * Sets the offset to resume from. A heartbeat commits it, before any handover. Throws if `text`
   * exceeds the cluster's limit, by default 4,096 bytes of UTF-8.
   */
  save(offset: number, text?: string, timeMs?: number): void;
  /** Waits until the saved offset is committed. Resolves to false if unconfirmed. */
  flush(): Promise<boolean>;
  /** Says that this sealed shard has been read to its end. Return afterwards. */
  finish(): void;
  /** Reports the shard's load for balancing, in a unit common to the group. */
  reportLoad(load: number): void;
  /** Reports by how many offsets the work is behind. A negative lag counts as 0. */
  reportLag(lag: number): void;
}

/** A shard that is planned to move here. Another worker still owns it, so only read. */
export interface IncomingShard extends Pick<Shard, 'id' | 'topic' | 'name'> {
  /** As committed when the shard was announced. The work may begin at a later offset. */
  readonly offset: number;
  readonly text: string;
  readonly ownerAddress: string | null;
  /** It is aborted when the move no longer waits for `prepare`, which should then settle soon. */
  readonly signal: AbortSignal;
}

export interface WorkerOptions {
  /** The address that owner lookups return. */
  address?: string;
  /** The session timeout, after which an unresponsive worker's shards are reassigned. */
  sessionMs?: number;
  /** How much load this worker takes, compared with the others. 0: only pinned shards. */
  capacity?: number;
  /** How long the work may take to stop in an ordinary handover. */
  releaseMs?: number;
  /** Where a shard without a committed offset begins. */
  start?: 'earliest' | 'latest';
  /** As for a Kafka consumer. */
  rack?: string;
  /** A static name that is stable across restarts. */
  name?: string;
  /** How long the shards wait for the next worker of that name, once this one has ended. */
  backMs?: number;
  /** How long the work may continue after stop(), while the cluster moves the shards. */
  drainMs?: number;
  /**
   * Loads a shard's state before it moves here. An error is logged, and counts as ready. It never
   * overlaps with the shard's work. A shard without a live owner is assigned without it.
   */
  prepare?: (shard: IncomingShard) => unknown;
  /** Follows `prepare` if the shard is not assigned after all. Both are awaited. */
  discard?: (shard: IncomingShard) => unknown;
  /** How long a move waits for `prepare`; 60,000 by default. */
  prepareMs?: number;
  /** Gets the ids of new shards. This and the following callbacks are not awaited. */
  onAssigned?: (shards: string[]) => void;
  /** Gets the ids of shards that were given up, after their work has stopped. */
  onRevoked?: (shards: string[]) => void;
  /** Called once per outage, when a heartbeat reaches no leader. */
  onLeaderLost?: () => void;
  /**
   * Replaces the kill, and gets the shards whose work has outlived the lease. Another worker may
   * then work on them AT THE SAME TIME, so all writes must be fenced with the owner epoch.
   */
  onLeaseExpired?: (shards: string[]) => void;
}

export interface Status {
  /** The state is "active": the worker is a member, and its lease permits work. */
  healthy: boolean;
  /** The worker has joined, and its work has not failed or has succeeded once. */
  ready: boolean;
  state: 'joining' | 'active' | 'paused' | 'leaving' | 'stopped' | 'failed';
  /** The latest error of a heartbeat or of the work. It is kept after recovery. */
  lastError?: Error;
}

/**
 * Calls `work` for each shard that this process owns. It must settle soon after `isMine()` has
 * become false. If it is still pending when the lease ends, THE PROCESS IS KILLED.
 * If it settles while the shard stays here, it is called again.
 */
export class Worker {
  constructor(
    client: Client,
    group: string,
    topics: string[],
    work: (shard: Shard) => Promise<void>,
    options?: WorkerOptions,
  );
  /** Works until stop(), and resolves when all is handed over. */
  run(): Promise<void>;
  /** Begins to hand all shards over and to leave. */
  stop(): void;
  /** The sorted ids of the shards on which this process may work now. */
  shards(): string[];
  /** The shard, if its work runs here under that epoch. Otherwise reject the call. */
  shard(id: string, ownerEpoch: number): Shard | undefined;
  status(): Status;
}

/** A real Roster for a test. It ends with close() or with this process. */
export class Throwaway {
  /** The program is `rosterd`, else $ROSTERD, else it is looked for on the PATH. */
  static start(rosterd?: string): Promise<Throwaway>;
  readonly client: Client;
  readonly workers: string;
  readonly admin: string;
  readonly kafka: string;
  /** Ends a member's session now, without regard to its lease. Client.owner() names it. */
  expire(member: string): Promise<void>;
  close(): Promise<void>;
}
