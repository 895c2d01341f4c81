'use strict';
// What a secured cluster asks for. It stands in the environment, which the keeper inherits.
// Files are read for each request, so they can be renewed while the worker runs.

const { readFileSync } = require('node:fs');

const setting = (name) => process.env[`ROSTER_${name}`] || undefined;
const file = (name) => setting(name) && readFileSync(setting(name), 'utf8');
const secret = (name) => file(name)?.split(/\r?\n/)[0];

// Credentials are sent in the clear only to a node that is written with http://.
exports.urlOf = (node) => {
  const isSecured = ['CA_FILE', 'CERT_FILE', 'USER', 'TOKEN_FILE'].some(setting);
  return node.includes('://') ? node : `${isSecured ? 'https' : 'http'}://${node}`;
};

exports.tls = () => {
  const cert = file('CERT_FILE');
  // In a list, an empty file trusts nobody. Alone it would stand for the machine's authorities.
  const ca = setting('CA_FILE') && [file('CA_FILE')];
  return { ca, cert, key: file('KEY_FILE') ?? cert };
};

exports.headers = () => {
  if (setting('TOKEN_FILE')) return { Authorization: `Bearer ${secret('TOKEN_FILE')}` };
  if (!setting('USER')) return {};
  const login = `${setting('USER')}:${secret('PASSWORD_FILE') ?? setting('PASSWORD') ?? ''}`;
  return { Authorization: `Basic ${Buffer.from(login).toString('base64')}` };
};
