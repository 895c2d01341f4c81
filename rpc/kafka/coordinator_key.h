/* The values of FindCoordinator's key_type: what the keys of the request name. */
#ifndef RPC_KAFKA_COORDINATOR_KEY_H
#define RPC_KAFKA_COORDINATOR_KEY_H

enum coordinator_key_type { COORDINATOR_KEY_GROUP = 0, COORDINATOR_KEY_TRANSACTION = 1 };

#endif
