/* Failover between the addresses of one DNS name.
 *
 * libcurl always begins with the first address, even if that node is unresponsive or has no leader.
 * This module makes it skip addresses that have failed, until all of the name's have failed. Its
 * state is shared by the requests of a thread. */
#ifndef SERVER_CTL_CLIENT_ADDRESSES_H
#define SERVER_CTL_CLIENT_ADDRESSES_H

#include <curl/curl.h>
#include <stdbool.h>
#include <stdint.h>

/* The state of one request. */
struct addresses {
    uint64_t skipped; /* a bit for each entry in the table of failed addresses */
    bool tries_all;
};

/* Prepares a request. [addresses] must stay valid until it has ended. */
void addresses_apply(struct addresses *addresses, CURL *curl);

/* Records the result of the request. Returns true, at most once, if it found no address to connect
 * to but skipped some. Nothing was sent then, and the caller must perform it again. */
bool addresses_finish(struct addresses *addresses, CURL *curl, CURLcode code);

/* Counts the address of a finished request as failed, although it has responded. */
void addresses_demote(CURL *curl);

#endif
