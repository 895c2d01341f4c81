'use strict';
// A real Roster for a test.

const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');
const { Client, pathOf } = require('./client');

exports.Throwaway = class Throwaway {
  #child;

  static async start(rosterd = process.env.ROSTERD ?? 'rosterd') {
    const child = spawn(rosterd, ['--throwaway'], { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(child, 'spawn');
    for await (const line of createInterface(child.stdout))
      return new Throwaway(child, JSON.parse(line));
    throw new Error(`${rosterd} exited; see its standard error`);
  }

  constructor(child, { workers, admin, kafka }) {
    this.#child = child;
    Object.assign(this, { workers, admin, kafka, client: new Client([workers]) });
  }

  async expire(member) {
    await this.client.call('POST', pathOf('expire', member));
  }

  async close() {
    if (this.#child.kill()) await once(this.#child, 'exit');
  }
};
