'use strict';
// Runs `prepare` for warm-ups and standbys, and `discard` for copies that the work does not get.
// A shard's prepare and discard never overlap. Nor do they overlap with its work or its holds,
// except for a standby's load that the work has cancelled. Its result is discarded when the shard
// has left.

const { toError } = require('./errors');
const { shardFields, summarize } = require('./events');
const { now } = require('./time');

const LOG_INTERVAL_MS = 10000; // between two errors of a standby's loads
const CLOSE_WARNING_MS = 2000;

// What the calls of `prepare` have left for one shard. Each replaces that of the one before.
class Copy {
  shard; // of the last load
  pending; // aborted when the result of that load is no longer wanted
  phase; // 'loading', 'idle' or 'discarding'
  settled; // a promise of the end of the load or the discard
  changedAt; // when the last load began or ended
  offset = 0; // the highest that it may contain
  failures = 0; // consecutive ones
  spread = 1 - Math.random() / 10; // Copies that were loaded together are refreshed apart.
  isLoaded = false; // Some load has succeeded.
  isReady = false; // A load has ended since the move was announced.
  isAwaited = false; // The work must wait for the end of this load.
  isDropped = false;
  isClaimed = false; // The work has begun without waiting for this load.

  isReadyForMove() {
    return !this.isDropped && (this.isReady || this.isLoaded);
  }
}

exports.Warmup = class Warmup {
  copies = new Map();
  announced = {};
  #member;
  #quietUntil = 0;

  constructor(member) {
    this.#member = member;
  }

  // Drops the copies that are no longer wanted, and loads the announced shards.
  update(announced, assigned, listed) {
    this.announced = announced;
    for (const [id, copy] of this.copies) {
      copy.isReady &&= id in announced;
      const entry = assigned[id] ?? announced[id];
      if (copy.isClaimed) {
        if (!this.#member.shards.has(id)) {
          copy.isClaimed = false; // The work has ended, so discard can take nothing from it.
          this.#drop(copy);
        }
        continue;
      }
      if (!entry) {
        if (!listed.has(id)) {
          this.#drop(copy);
        } else if (!copy.isDropped) {
          copy.isAwaited = false; // A cancelled move's load goes on as a standby's.
        }
      } else if ((entry.offset ?? 0) < copy.offset) {
        copy.isAwaited = true; // The group was rewound, so the work must not find it.
        this.#drop(copy);
      } else if (id in assigned) {
        copy.pending.abort();
      }
    }
    for (const [id, entry] of Object.entries(announced)) {
      const copy = this.copies.get(id);
      const needsLoad = !copy || (copy.phase === 'idle' && !copy.isReadyForMove());
      if (needsLoad && !this.#member.shards.has(id)) {
        this.start(id, entry, { isWarmup: true });
      }
    }
  }

  // The field `ready` of a heartbeat.
  readyIds() {
    const ids = Object.keys(this.announced).filter((id) => this.copies.get(id)?.isReadyForMove());
    return ids.length > 0 ? ids : undefined;
  }

  // Names the function that keeps an assigned shard from starting, if any does.
  awaitedCall(id) {
    const copy = this.copies.get(id);
    if (!copy || copy.isClaimed || copy.phase === 'idle') {
      return undefined;
    }
    return copy.phase === 'loading' ? 'prepare' : 'discard';
  }

  // Passes what was prepared to the work and the holds. Returns false if they must wait.
  claim(id) {
    const copy = this.copies.get(id);
    if (!copy || copy.isClaimed) {
      return true;
    }
    if (copy.phase === 'idle') {
      this.copies.delete(id);
    } else if (copy.phase === 'loading' && !copy.isAwaited) {
      copy.isClaimed = true;
      this.#drop(copy);
    } else {
      return false;
    }
    return true;
  }

  async close() {
    for (const copy of this.copies.values()) {
      copy.isClaimed = false;
    }
    this.update({}, {}, new Set());
    const warning = setTimeout(() => this.#warnOfOpenCopies(), CLOSE_WARNING_MS);
    while (this.copies.size > 0) {
      await Promise.all(this.copies.values().map((copy) => copy.settled));
    }
    clearTimeout(warning);
  }

  #warnOfOpenCopies() {
    const ids = [...this.copies.keys()];
    this.#member.events.warn(
      shardFields(ids),
      `the worker cannot stop or rejoin until prepare or discard returns for ${summarize(ids)}`,
    );
  }

  start(id, { offset = 0, text = '', timestamp_ms: timestampMs, address }, { isWarmup }) {
    const [topic, name] = id.split('/');
    const copy = this.copies.get(id) ?? new Copy();
    copy.pending = new AbortController();
    copy.shard = {
      id,
      topic,
      name,
      offset,
      text,
      cursor: text || undefined,
      startTimestampMs: text ? undefined : timestampMs,
      ownerAddress: address ?? undefined,
      signal: copy.pending.signal,
    };
    copy.phase = 'loading';
    copy.changedAt = now();
    copy.offset = Math.max(copy.offset, offset);
    copy.isAwaited = isWarmup;
    this.copies.set(id, copy);
    copy.settled = this.#prepare(copy.shard, isWarmup).then((ok) => this.#endLoad(copy, ok));
  }

  // Resolves to whether it has succeeded.
  async #prepare(shard, isWarmup) {
    try {
      await this.#member.options.prepare?.(shard);
      return true;
    } catch (error) {
      if (!shard.signal.aborted && (isWarmup || this.#mayLog())) {
        const fields = { shard: shard.id, err: toError(error) };
        this.#member.events.warnOfWork(fields, `prepare of ${shard.id} failed`);
      }
      return false;
    }
  }

  // Thousands of a standby's loads may keep failing for one reason.
  #mayLog() {
    if (now() < this.#quietUntil) {
      return false;
    }
    this.#quietUntil = now() + LOG_INTERVAL_MS;
    return true;
  }

  #endLoad(copy, hasSucceeded) {
    copy.phase = 'idle';
    copy.changedAt = now();
    copy.isReady = copy.shard.id in this.announced;
    if (hasSucceeded && !copy.pending.signal.aborted) {
      copy.failures = 0;
      copy.isLoaded = true;
      copy.offset = copy.shard.offset;
    } else {
      copy.failures++; // A cancelled load may have returned early.
    }

    if (copy.isClaimed && !hasSucceeded) {
      this.copies.delete(copy.shard.id); // There is no late result to discard.
    } else if (copy.isDropped && !copy.isClaimed) {
      this.#drop(copy);
    }
    this.#member.wakeup();
  }

  #drop(copy) {
    copy.isDropped = true;
    copy.pending.abort();
    if (copy.phase === 'idle') {
      copy.phase = 'discarding';
      copy.settled = this.#discard(copy.shard);
    }
  }

  async #discard(shard) {
    await this.#member.events.notify('discard', [shard], { shard: shard.id });
    this.copies.delete(shard.id);
    this.#member.wakeup();
  }
};
