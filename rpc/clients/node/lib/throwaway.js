'use strict';
// A real Roster for a test.

const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');
const { Client } = require('./client');
const { pathOf } = require('./transport');

exports.Throwaway = class Throwaway {
  #child;

  static async start({ rosterd = process.env.ROSTERD ?? 'rosterd' } = {}) {
    const child = spawn(rosterd, ['--throwaway'], { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(child, 'spawn');
    for await (const line of createInterface(child.stdout)) {
      return new Throwaway(child, JSON.parse(line));
    }
    throw new Error(`${rosterd} exited; see its standard error`);
  }

  constructor(child, { workers, admin, kafka }) {
    this.#child = child;
    this.workers = workers;
    this.admin = admin;
    this.kafka = kafka;
    this.client = new Client({ nodes: [workers] });
  }

  async expire(memberId) {
    await this.client.call('POST', pathOf('expire', memberId));
  }

  async close() {
    await this.client.close();
    const wasRunning = this.#child.kill();
    if (wasRunning) {
      await once(this.#child, 'exit');
    }
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }
};
