'use strict';
// The connections to one URL, until a request fails.

const { once } = require('node:events');
const http = require('node:http');
const https = require('node:https');
const tls = require('node:tls');
const { Dialer } = require('./dialer');

const IDLE_TIMEOUT_MS = 60000;

exports.Endpoint = class Endpoint {
  #url;
  #credentials;
  #dialer;
  #agent;

  constructor(url, credentials, dialer = new Dialer()) {
    this.#url = url;
    this.#credentials = credentials;
    this.#dialer = dialer;
    const { Agent } = /^http:/i.test(url) ? http : https;
    this.#agent = new Agent({ keepAlive: true, timeout: IDLE_TIMEOUT_MS });
    this.#agent.createConnection = (options, done) => {
      this.#connect(options).then((socket) => done(null, socket), done);
    };
  }

  // Returns the endpoint to use after this one has failed. Running requests continue.
  next() {
    this.#agent.maxFreeSockets = 0;
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket.destroy();
    this.#dialer.demote();
    return new Endpoint(this.#url, this.#credentials, this.#dialer);
  }

  // The timeout also covers name resolution and the token provider.
  async send(method, path, content, timeoutMs, signal) {
    const controller = new AbortController(),
      abort = () => controller.abort();
    const timer = setTimeout(abort, timeoutMs);
    signal?.addEventListener('abort', abort);
    try {
      const response = await Promise.race([
        once(controller.signal, 'abort').then(() => null),
        this.#exchange(path, { method, signal: controller.signal }, content),
      ]);
      if (!response) throw new Error('the request timed out');
      return response;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }

  async #exchange(path, options, content) {
    const url = new URL(this.#url + path);
    options.headers = {
      'Content-Type': 'application/json',
      'User-Agent': 'roster-node',
      ...(await this.#credentials.headers()),
    };
    const request =
      url.protocol === 'http:'
        ? http.request(url, { ...options, agent: this.#agent })
        : https.request(url, { ...options, agent: this.#agent, ...this.#credentials.tlsOptions() });
    const response = await new Promise((resolve, reject) => {
      request.on('response', resolve).on('error', reject).end(content);
    });
    const text = Buffer.concat(await response.toArray()).toString();
    return { status: response.statusCode, location: response.headers.location, text };
  }

  async #connect({ host, port, servername, ca, cert, key }) {
    const secureContext =
      this.#agent instanceof https.Agent && tls.createSecureContext({ ca, cert, key });
    const socket = await this.#dialer.dial(host, port);
    return secureContext ? tls.connect({ socket, host, servername, secureContext }) : socket;
  }
};
