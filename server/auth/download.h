/* Gets a small document from a file: or http(s): URL. It blocks, so call it in a thread. */
#ifndef SERVER_AUTH_DOWNLOAD_H
#define SERVER_AUTH_DOWNLOAD_H

#include <stdatomic.h>

#include "rpc/base/buf.h"

struct download {
    const char *url;
    const char *ca_file;      /* empty: the machine's authorities */
    const char *token;        /* sent as a bearer token; NULL: none */
    atomic_bool is_cancelled; /* any thread may set it */
    struct buf text;
    char why[300];
};

/* Call this once, before the first download. Returns NULL or an error. */
const char *download_prepare(const struct download *download);
/* Replaces [text] by up to LOGIN_KEY_SET_BYTES. False: [why] says what has failed. */
bool download_run(struct download *download);
/* The same for the file at [path], whatever [url] is. */
bool download_file(struct download *download, const char *path);

#endif
