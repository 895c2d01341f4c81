/**
 * Fakes for unit tests of a work function or a hold, and a real Roster for other tests.
 *
 * @module roster-client/testing
 */

import type { Client, Holder, Position, Shard } from './index.js';

/**
 * The settings of a {@link FakeShard}. `text` is its cursor, or else `timestampMs` its start time.
 */
export interface FakeShardOptions extends Omit<Position, 'offset'> {
  /** "test/0" by default. */
  id?: string | undefined;
  /** 1 by default. */
  ownerEpoch?: number | undefined;
  /** What the previous owner has committed; 0 by default. */
  offset?: number | undefined;
  /** Ends a work loop: the shard is revoked by this call of save(), counted from 1. */
  revokeAfterSaves?: number | undefined;
  /** The same for sleep(). */
  revokeAfterSleeps?: number | undefined;
}

export interface FakeShard extends Shard {}

/**
 * A shard that needs no server, and does not really sleep. It rejects the values that a real shard
 * rejects with the default limits.
 */
export class FakeShard {
  constructor(options?: FakeShardOptions);
  /** All saves, in order. */
  readonly saves: readonly Position[];
  /** What was saved at the last successful flush(), or at the start. */
  readonly flushed: Position;
  /** The milliseconds of each sleep(). */
  readonly sleeps: readonly number[];
  /** Whether the work has called finish() before the shard was revoked or lost. */
  readonly finished: boolean;
  readonly load?: number | undefined;
  readonly lag?: number | undefined;
  readonly timeLagMs?: number | undefined;
  /** Begins an orderly handover: the work must stop, but flush() still succeeds. */
  revoke(): void;
  /** Ends the lease: the work must stop, and flush() rejects with ShardLostError. */
  lose(): void;
}

export interface FakeWorker extends Holder {}

/**
 * A worker that needs no server. Its hold() passes the fake shard itself to the action. It rejects
 * with NotOwnerError if the shard is unknown, has another epoch, or is revoked, lost or finished.
 */
export class FakeWorker {
  constructor(shards: readonly FakeShard[]);
}

/** A real Roster for a test. It ends with close() or with this process. */
export class Throwaway implements AsyncDisposable {
  private constructor();
  /** The program is `rosterd`, else $ROSTERD, else it is looked for on the PATH. */
  static start(options?: { rosterd?: string | undefined }): Promise<Throwaway>;
  readonly client: Client;
  /** The address of the workers' port. */
  readonly workers: string;
  /** The address of the admin port. */
  readonly admin: string;
  /** The address of the Kafka port. */
  readonly kafka: string;
  /** Ends a member's session now, without regard to its lease. Client.owner() names it. */
  expire(memberId: string): Promise<void>;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
