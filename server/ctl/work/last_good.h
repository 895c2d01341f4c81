/* What a worker needs to reach a node, kept for the time when its source fails: the content of the
 * files with credentials, and the addresses of the nodes' names.
 *
 * Each item is a file in memory (memfd_create(2)). The watchdog inherits these files, so it finds
 * the latest content when the worker has died. libcurl reads the TLS items by their paths in /proc.
 * If it got their bytes instead, each change would make it give up its working connections. */
#ifndef SERVER_CTL_WORK_LAST_GOOD_H
#define SERVER_CTL_WORK_LAST_GOOD_H

#include <curl/curl.h>

#include "rpc/base/span.h"

enum last_good_item {
    LAST_GOOD_CA,
    LAST_GOOD_CERT,
    LAST_GOOD_KEY,
    LAST_GOOD_SECRET, /* the token or the password */
    LAST_GOOD_ADDRESSES,
    LAST_GOOD_ITEMS
};

/* Creates the items in the worker. If [uses_tls], it reads the TLS files, and returns the path of
 * one that has no content. Otherwise it returns NULL. */
const char *last_good_open(bool uses_tls);

/* The item's descriptor, for the watchdog. */
int last_good_fd(enum last_good_item item);

/* Loads the items in the watchdog, which has their descriptors in order from [first_fd] on. */
void last_good_inherit(int first_fd);

/* The result is valid until the item changes. It is empty if nothing was stored. */
struct span last_good_get(enum last_good_item item);
void last_good_set(enum last_good_item item, struct span content);

/* Like credentials_apply(), but also outlasts TLS files that are missing or empty. Warns once for
 * each outage of a file. */
void last_good_apply(CURL *curl, bool has_tls);

#endif
