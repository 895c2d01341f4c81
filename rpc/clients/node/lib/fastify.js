'use strict';
// The plugin for Fastify, which fastify.d.ts documents. It uses only the instance that it is given.

const { ENDPOINTS } = require('./health');
const { Worker } = require('./worker');

async function fastifyRoster(app, { workers }) {
  if (!Array.isArray(workers) || !workers.every((worker) => worker instanceof Worker)) {
    throw new TypeError('the option workers must be an array of Workers');
  }

  for (const [name, respond] of ENDPOINTS) {
    app.get(`/${name}`, async (request, reply) => {
      const { status, contentType, body } = respond(workers);
      return reply.code(status).type(contentType).send(body);
    });
  }

  app.addHook('onListen', async () => {
    for (const worker of workers) {
      runOrClose(worker, app);
    }
  });

  // The hook preClose is too late for a drain: Fastify already answers 503, and it gives up on the
  // hook after pluginTimeout. But onClose hooks have no timeout and run in reverse order, and
  // Fastify closes itself in one that it adds just before onReady. So this one runs before that.
  app.addHook('onReady', async () => {
    app.addHook('onClose', async () => {
      await Promise.all(workers.map((worker) => worker.stop()));
    });
  });
}

// Nothing awaits this. The error becomes an unhandled rejection, which ends the process with
// status 1, and is printed even if the application has no logger.
async function runOrClose(worker, app) {
  try {
    await worker.run();
  } catch (error) {
    app.log.error({ err: error }, 'a Roster worker has failed; closing the application');
    await app.close();
    throw error;
  }
}

module.exports = { fastifyRoster };
