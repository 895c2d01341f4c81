/* Puts and gets whole objects in an object store, named s3://BUCKET/KEY. libcurl signs the
 * requests. The endpoint and credentials come from the AWS_* environment variables
 * (docs/operations/backup.md). Transfers block, and any thread may run them. */
#ifndef SERVER_SYSTEM_S3_H
#define SERVER_SYSTEM_S3_H

#include "rpc/base/buf.h"

enum { S3_ERROR_BYTES = 512, S3_NO_TIMEOUT = 0 };

enum s3_result {
    S3_OK,
    S3_FAILED,
    S3_UNKNOWN /* the request was sent, but the store's response was lost */
};

bool s3_is_url(const char *name);

/* Checks [url] and the environment, and loads libcurl. Call it on the main thread before a transfer
 * to [url] or below it. Returns NULL or an error. */
const char *s3_prepare(const char *url);

/* A transfer fails if it takes longer than [timeout_ms], or if it stalls for a minute. */

/* With [is_exclusive], an existing object is an error. The store never keeps a partial object. */
enum s3_result s3_put(const char *url,
                      struct span bytes,
                      bool is_exclusive,
                      int64_t timeout_ms,
                      char error[S3_ERROR_BYTES]);
/* Fills the empty [out], which the caller closes also after a failure. */
bool s3_get(const char *url,
            struct buf *out,
            size_t max_bytes,
            int64_t timeout_ms,
            char error[S3_ERROR_BYTES]);

#endif
