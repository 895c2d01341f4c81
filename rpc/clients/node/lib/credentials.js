'use strict';
// Credentials from arguments, with the environment as the default. Files are read for each
// request, so they can be renewed.

const { readFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');

const PROVIDER_WAIT_MS = 250; // After this, requests use the previous token.
const PROVIDER_TIMEOUT_MS = 10000; // After this, a provider that has not returned is called again.
const VARIABLES = {
  tokenFile: 'ROSTER_TOKEN_FILE',
  user: 'ROSTER_USER',
  password: 'ROSTER_PASSWORD',
  passwordFile: 'ROSTER_PASSWORD_FILE',
  caFile: 'ROSTER_CA_FILE',
  certFile: 'ROSTER_CERT_FILE',
  keyFile: 'ROSTER_KEY_FILE',
};
// A variable is ignored if it would override, or not match, this argument.
const CONFLICTS = { tokenFile: 'user', passwordFile: 'password', keyFile: 'certFile' };

class CredentialsError extends Error {}

class Credentials {
  #settings = {};
  #token;
  #lastToken;
  #refresh; // the pending call of the provider

  constructor({ token, ...given }) {
    for (const name of Object.keys(given)) {
      if (!(name in VARIABLES)) {
        throw new TypeError(`unknown option ${name} for Client`);
      }
    }
    for (const [name, variable] of Object.entries(VARIABLES)) {
      if (given[name]) {
        this.#settings[name] = given[name];
      } else if (!given[CONFLICTS[name]]) {
        this.#settings[name] = process.env[variable] || undefined;
      }
    }
    this.#token = token;
  }

  get areGiven() {
    const { caFile, certFile, user, tokenFile } = this.#settings;
    return [this.#token, caFile, certFile, user, tokenFile].some(Boolean);
  }

  // The watchdog cannot call a token provider, so it uses the latest result.
  get lastToken() {
    return this.#lastToken;
  }

  environment() {
    return Object.fromEntries(
      Object.entries(VARIABLES).map(([name, variable]) => [variable, this.#settings[name]]),
    );
  }

  async headers() {
    const { tokenFile, user, password = '', passwordFile } = this.#settings;
    if (this.#token) {
      return { Authorization: `Bearer ${await this.#currentToken()}` };
    }
    if (tokenFile) {
      return { Authorization: `Bearer ${firstLine(tokenFile).trim()}` };
    }
    if (!user) {
      return {};
    }
    const pair = `${user}:${passwordFile ? firstLine(passwordFile) : password}`;
    return { Authorization: `Basic ${Buffer.from(pair).toString('base64')}` };
  }

  tlsOptions() {
    const { caFile, certFile, keyFile = certFile } = this.#settings;
    // In a list, an empty file trusts nobody. Alone it would select the system's authorities.
    return { ca: caFile && [read(caFile)], cert: read(certFile), key: read(keyFile) };
  }

  // Concurrent requests share a call of the provider, and a slow call must not delay heartbeats.
  async #currentToken() {
    if (!this.#refresh || performance.now() > this.#refresh.startedAt + PROVIDER_TIMEOUT_MS) {
      const token = this.#fetchToken().finally(() => {
        if (this.#refresh?.token === token) {
          this.#refresh = undefined;
        }
      });
      const timeout = sleep(PROVIDER_WAIT_MS, null, { ref: false });
      this.#refresh = { token, timeout, startedAt: performance.now() };
    }
    const { token, timeout } = this.#refresh;
    await Promise.race([token, timeout]);
    return this.#lastToken ?? token; // The first call has no earlier token to fall back on.
  }

  async #fetchToken() {
    try {
      const token = typeof this.#token === 'function' ? await this.#token() : this.#token;
      this.#lastToken = token.trim();
      return this.#lastToken;
    } catch (error) {
      throw new CredentialsError(`the token provider failed: ${error}`);
    }
  }
}

const firstLine = (path) => read(path).split(/\r?\n/)[0];

function read(path) {
  try {
    return path && readFileSync(path, 'utf8');
  } catch (error) {
    if (error.code === 'EMFILE' || error.code === 'ENFILE') {
      throw error;
    } // Retriable.
    throw new CredentialsError(`${path} (${error.code})`);
  }
}

module.exports = { Credentials, CredentialsError };
