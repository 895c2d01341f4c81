'use strict';
// Runs a group member, and rejoins after its session ends.

const { setTimeout: sleep } = require('node:timers/promises');
const { BACKOFF_MS } = require('./failures');
const { Member } = require('./member');

exports.Worker = class Worker {
  #newMember;
  #member;
  #isStopping = false;
  #endState;
  #lastError;
  #readiness = { hasJoined: false, hasFailed: false, hasSucceeded: false };

  constructor(client, group, topics, work, options = {}) {
    this.#newMember = () =>
      new Member(client, group, topics, work, options, this.#readiness).on('failure', (error) => {
        this.#lastError = error;
      });
    this.#member = this.#newMember();
  }

  async run() {
    try {
      let formerCluster;
      for (let hasJoined = false; !this.#isStopping; hasJoined = true) {
        await this.#member.runSession(hasJoined, formerCluster);
        ({ formerCluster } = this.#member);
        this.#member = this.#newMember();
        if (!this.#isStopping) await sleep(BACKOFF_MS);
      }
      this.#endState = 'stopped';
    } catch (error) {
      this.#endState = 'failed';
      this.#lastError = error;
      throw error;
    }
  }

  stop() {
    this.#isStopping = true;
    this.#member.drain();
  }

  shard(id, ownerEpoch) {
    const shard = this.#member.running.has(id) && this.#member.shards.get(id);
    if (!shard || shard.ownerEpoch !== ownerEpoch || !shard.mayRun()) return undefined;
    shard.activity.isRouted = true;
    return shard;
  }

  shards() {
    return this.#member.ownedShards();
  }

  status() {
    const state = this.#endState ?? this.#member.state();
    const { hasJoined, hasFailed, hasSucceeded } = this.#readiness;
    const ready = hasJoined && (hasSucceeded || !hasFailed);
    return { healthy: state === 'active', ready, state, lastError: this.#lastError };
  }
};
