'use strict';
// The HTTP endpoints for the probes and metrics of workers.

const { ONLY_FAILED } = require('./events');
const { CONTENT_TYPE, formatMetrics } = require('./metrics');

// The Events of each worker. Applications cannot reach them.
const workerEvents = new WeakMap();

// Each function takes the workers, and returns a response as { status, contentType, body }.
const ENDPOINTS = new Map([
  ['readyz', (workers) => probe(workers, (status) => status.ready)],
  ['livez', (workers) => probe(workers, (status) => status.state !== 'failed')],
  ['metrics', scrape],
]);

function probe(workers, passes) {
  const statuses = workers.map((worker) => worker.status());
  const lines = [];
  for (const [index, status] of statuses.entries()) {
    lines.push(status.state);
    const isUnready = !passes(status) && status.state !== 'failed';
    if (isUnready && workerEvents.get(workers[index]).hasOnlyFailed()) {
      lines.push(ONLY_FAILED);
    }
  }
  return {
    status: statuses.every(passes) ? 200 : 503,
    contentType: 'text/plain',
    body: lines.map((line) => `${line}\n`).join(''),
  };
}

function scrape(workers) {
  const metrics = workers.flatMap((worker) => worker.metrics());
  return { status: 200, contentType: CONTENT_TYPE, body: formatMetrics(metrics) };
}

function healthHandler(worker) {
  return (request, response, next) => {
    const [path] = request.url.split('?');
    const respond = ENDPOINTS.get(path.split('/').at(-1));
    if (respond) {
      const { status, contentType, body } = respond([worker]);
      response.writeHead(status, { 'Content-Type': contentType });
      response.end(body);
    } else if (next) {
      next();
    } else {
      response.writeHead(404);
      response.end();
    }
  };
}

module.exports = { ENDPOINTS, healthHandler, workerEvents };
