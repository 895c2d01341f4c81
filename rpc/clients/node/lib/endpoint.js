'use strict';
// The connections to one URL, until a request fails.

const http = require('node:http');
const https = require('node:https');
const tls = require('node:tls');
const { Dialer } = require('./dialer');
const { abortable } = require('./time');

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

  // Closes the idle connections. Running requests continue.
  close() {
    this.#agent.maxFreeSockets = 0;
    for (const socket of Object.values(this.#agent.freeSockets).flat()) {
      socket.destroy();
    }
  }

  // Returns the endpoint to use after this one has failed.
  next() {
    this.close();
    this.#dialer.demote();
    return new Endpoint(this.#url, this.#credentials, this.#dialer);
  }

  // The timeout also covers name resolution and the token provider.
  async send(method, path, content, timeoutMs, signal) {
    const controller = new AbortController();
    const abort = () => controller.abort(new Error('the request timed out'));
    const timer = setTimeout(abort, timeoutMs);
    signal?.addEventListener('abort', abort);
    try {
      const exchange = this.#exchange(path, { method, signal: controller.signal }, content);
      return await abortable(exchange, controller.signal);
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
    options.agent = this.#agent;
    let request;
    if (url.protocol === 'http:') {
      request = http.request(url, options);
    } else {
      request = https.request(url, { ...options, ...this.#credentials.tlsOptions() });
    }
    const response = await new Promise((resolve, reject) => {
      request.on('response', resolve).on('error', reject).end(content);
    });
    const text = Buffer.concat(await response.toArray()).toString();
    return { status: response.statusCode, location: response.headers.location, text };
  }

  async #connect({ host, port, servername, ca, cert, key }) {
    if (!(this.#agent instanceof https.Agent)) {
      return this.#dialer.dial(host, port);
    }
    // An invalid key throws here, before there is a socket to leak.
    const secureContext = tls.createSecureContext({ ca, cert, key });
    const socket = await this.#dialer.dial(host, port);
    return tls.connect({ socket, host, servername, secureContext });
  }
};
