'use strict';
// A real Roster for a test.

const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { firstLine } = require('./child');
const { Client, pathOf } = require('./client');

exports.Throwaway = class Throwaway {
  #child;

  static async start(rosterd = process.env.ROSTERD ?? 'rosterd') {
    const child = spawn(rosterd, ['--throwaway'], { stdio: ['pipe', 'pipe', 'inherit'] });
    return new Throwaway(child, JSON.parse(await firstLine(child)));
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
