'use strict';
// The HTTP handler for a worker's probes.

const PROBES = new Map([
  ['readyz', (status) => status.ready],
  ['livez', (status) => status.state !== 'failed'],
]);

function healthHandler(worker) {
  return (request, response, next) => {
    const [path] = request.url.split('?');
    const passes = PROBES.get(path.split('/').at(-1));
    if (passes) {
      const status = worker.status();
      response.writeHead(passes(status) ? 200 : 503, { 'Content-Type': 'text/plain' });
      response.end(`${status.state}\n`);
    } else if (next) {
      next();
    } else {
      response.writeHead(404);
      response.end();
    }
  };
}

module.exports = { healthHandler };
