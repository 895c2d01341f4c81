// Changes ACLs with kafkajs's admin client, and prints what it finds after each step. It has no calls for users.
// Arguments: bootstrap, name (of the user and of the group), and those for TLS and SASL.
'use strict';
const {
  Kafka,
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ResourcePatternTypes,
} = require('kafkajs');
const { args, tls, sasl } = require('../program.js');

const admin = new Kafka({
  brokers: args.bootstrap.split(','),
  ssl: tls,
  sasl,
  connectionTimeout: 10000,
}).admin();
const rule = {
  resourceType: AclResourceTypes.GROUP,
  resourceName: args.name,
  resourcePatternType: ResourcePatternTypes.LITERAL,
  principal: `User:${args.name}`,
  host: '*',
  operation: AclOperationTypes.READ,
  permissionType: AclPermissionTypes.ALLOW,
};
const operation = (code) =>
  Object.keys(AclOperationTypes).find((key) => AclOperationTypes[key] === code);

async function rules() {
  const { resources } = await admin.describeAcls(rule);
  return resources.flatMap(({ acls }) =>
    acls.map((acl) => `${acl.principal} ${operation(acl.operation)}`),
  );
}

async function main() {
  await admin.connect();
  await admin.createAcls({ acl: [rule] });
  console.log('created:', ...(await rules()));
  const { filterResponses } = await admin.deleteAcls({ filters: [rule] });
  console.log('deleted:', filterResponses[0].matchingAcls.length);
  console.log('left:', ...(await rules()));
  await admin.disconnect();
}

main();
