/* The calls of workers: the beat, and the end of a member. records/worker_calls.def has their
 * structs. The node gives them to coordinator_request() with the key WORKER_CALL_* and version 0. A
 * response lies wholly in the arena of its call. */
#ifndef SERVER_CORE_WORKER_WORKER_CALLS_H
#define SERVER_CORE_WORKER_WORKER_CALLS_H

#include "rpc/api.h"
#include "rpc/schema.h"

enum { WORKER_CALL_WorkerBeat = 20060, WORKER_CALL_WorkerLeave };

/* clang-format off */
#define BODY(name_) struct name_ {
/* clang-format on */
#define SCHEMA_ROWS "server/core/records/worker_calls.def"
#include "rpc/schema_structs.h"
#undef BODY

/* Finds the name and the schemas of a call; NULL: the key is none of these. */
const struct api *worker_calls_find(int key);

#endif
