'use strict';
// HTTP requests to one URL. Its DNS name may have several addresses: one is used until a request
// fails, and then the name is resolved again and the next one is used.

const dns = require('node:dns/promises');
const { once } = require('node:events');
const http = require('node:http');
const https = require('node:https');

const AGENT = new http.Agent({ keepAlive: true });
const TLS_AGENT = new https.Agent({ keepAlive: true });

exports.Endpoint = class Endpoint {
  #url;
  #credentials;
  #failedAddress;
  #address;

  constructor(url, credentials, failedAddress) {
    this.#url = url;
    this.#credentials = credentials;
    this.#failedAddress = failedAddress;
  }

  // Returns the endpoint to use after this one has failed.
  next() {
    return new Endpoint(this.#url, this.#credentials, this.#address ?? this.#failedAddress);
  }

  // The timeout also covers name resolution and the token provider.
  async send(method, path, content, timeoutMs, signal) {
    const controller = new AbortController(), abort = () => controller.abort();
    const timer = setTimeout(abort, timeoutMs);
    signal?.addEventListener('abort', abort);
    try {
      const response = await Promise.race([
        once(controller.signal, 'abort').then(() => null),
        this.#exchange(path, { method, signal: controller.signal }, content)]);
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
      'Content-Type': 'application/json', 'User-Agent': 'roster-node',
      Host: url.host, // Node also takes the TLS server name from this header.
      ...await this.#credentials.headers(),
    };
    this.#address ??= await this.#resolve(url.hostname.replace(/^\[|\]$/g, ''));
    options.hostname = this.#address;
    const request = url.protocol === 'http:'
      ? http.request(url, { ...options, agent: AGENT })
      : https.request(url, { ...options, agent: TLS_AGENT, ...this.#credentials.tlsOptions() });
    const response = await new Promise((resolve, reject) => {
      request.on('response', resolve).on('error', reject).end(content);
    });
    const text = Buffer.concat(await response.toArray()).toString();
    return { status: response.statusCode, location: response.headers.location, text };
  }

  async #resolve(name) {
    const addresses = (await dns.lookup(name, { all: true })).map(({ address }) => address);
    if (!this.#failedAddress) return addresses[0];
    addresses.sort(); // DNS servers shuffle them.
    return addresses.find((address) => address > this.#failedAddress) ?? addresses[0];
  }
};
