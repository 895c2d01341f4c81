export class RosterError extends Error {
  /** That of HTTP. With 503 no leader has answered, and the call may have had its effect. */
  readonly status: number;
}

export interface Owner {
  owner_epoch: number;
  member: string;
  name: string | null;
  address: string | null;
}

export class Client {
  /** `nodes` are "[https://]host[:9095]". A call tries them for ten seconds. */
  constructor(nodes: string[]);
  /** Makes the shards that do not exist yet, and the topic if need be. */
  createShards(topic: string, names: string[]): Promise<void>;
  /** Asks their owners to stop. Then the shards go, with their progress. */
  deleteShards(topic: string, names: string[]): Promise<void>;
  /** `shard` is "topic/name". */
  owner(group: string, shard: string): Promise<Owner | undefined>;
  /** Yields all owners, now and after each change, until the signal. It outlasts any outage. */
  watch(group: string, options?: { signal?: AbortSignal }): AsyncGenerator<Record<string, Owner>>;
  /** Makes any call, at whichever node answers it. */
  call(method: string, path: string, body?: object): Promise<any>;
}

/** A shard under one owner epoch. */
export interface Shard {
  /** "topic/name" */
  readonly id: string;
  readonly topic: string;
  readonly name: string;
  /** Send it along with each write to a store that can compare it. */
  readonly ownerEpoch: number;
  /** What was saved last, here or by an earlier owner. */
  readonly offset: number;
  readonly text: string;
  readonly timeMs?: number;
  /** It is aborted when the work must stop. */
  readonly signal: AbortSignal;
  /** Ask before each piece of work. If it is false, save and return. */
  isMine(): boolean;
  /** Sleeps, but no longer than the shard is mine. Resolves to isMine(). */
  sleep(ms: number): Promise<boolean>;
  /** Notes where the next owner begins. The next beat stores it, before any handover. */
  save(offset: number, text?: string, timeMs?: number): void;
  /** Waits until the cluster has what was saved. Resolves to false if that is not certain. */
  flush(): Promise<boolean>;
  /** Says that this sealed shard has been read to its end. Return afterwards. */
  finish(): void;
  /** Says how much work the shard is, in the group's common unit. */
  reportLoad(load: number): void;
}

export interface WorkerOptions {
  /** What those who look up an owner are told. */
  address?: string;
  /** How long the shards of a silent machine wait for it. */
  sessionMs?: number;
  /** How much load this worker takes, compared with the others. */
  capacity?: number;
  /** How long the work may take to stop in an ordinary handover. */
  releaseMs?: number;
  /** Where a shard without progress begins. */
  start?: 'earliest' | 'latest';
  /** As for a Kafka consumer. */
  rack?: string;
  /** A name that outlasts restarts. */
  name?: string;
  /** How long the shards wait for the next worker of that name, once this one has ended. */
  backMs?: number;
}

/**
 * Calls `work` for each shard that this process owns. It must settle soon after `isMine()` has
 * become false. If it is still pending when the cluster's promise ends, THE PROCESS IS KILLED.
 * If it settles while the shard stays here, it is called again.
 */
export class Worker {
  constructor(client: Client, group: string, topics: string[],
              work: (shard: Shard) => Promise<void>, options?: WorkerOptions);
  /** Works until stop(), and resolves when all is handed over. */
  run(): Promise<void>;
  /** Begins to hand all shards over and to leave. */
  stop(): void;
}

/** A real Roster for a test. It ends with close() or with this process. */
export class Throwaway {
  /** The program is `rosterd`, else $ROSTERD, else it is looked for on the PATH. */
  static start(rosterd?: string): Promise<Throwaway>;
  readonly client: Client;
  readonly workers: string;
  readonly admin: string;
  readonly kafka: string;
  /** Ends a member's session now, without regard to its promise. Client.owner() names it. */
  expire(member: string): Promise<void>;
  close(): Promise<void>;
}
