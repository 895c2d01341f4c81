/* The internal request that raises the high-water mark of owner epochs: R15 (owner epochs). */
#ifndef SERVER_CORE_RAISE_EPOCH_H
#define SERVER_CORE_RAISE_EPOCH_H

/* The API key. The body is a struct record_owner_epoch (records.def, which lists the errors), and
 * the response a struct request_error (request/response.h). */
enum { REQUEST_RAISE_EPOCH = 20101 };

#endif
