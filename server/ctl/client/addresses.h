/* Failover between the addresses of one DNS name.
 *
 * libcurl always begins with the first address, even if that node is unresponsive or has no leader.
 * This module makes it skip addresses that have failed, until all of the name's have failed. Its
 * state is shared by the requests of a thread.
 *
 * An address is always the one that was dialed. libcurl reports the socket's peer, which differs if
 * the kernel rewrites the connection, as some eBPF load balancers do. */
#ifndef SERVER_CTL_CLIENT_ADDRESSES_H
#define SERVER_CTL_CLIENT_ADDRESSES_H

#include <curl/curl.h>
#include <stdint.h>

enum { ADDRESSES_IP_BYTES = 64 };

struct dialed_address {
    char ip[ADDRESSES_IP_BYTES];
    long port; /* 0: there is none */
};

/* The state of one request. */
struct addresses {
    uint64_t skipped; /* a bit for each entry in the table of failed addresses */
    bool tries_all;
    struct dialed_address connected; /* once the request has a connection, new or old */
};

/* Prepares a request. [addresses] must stay valid until it has ended. */
void addresses_apply(struct addresses *addresses, CURL *curl);

/* The CURLOPT_PREREQFUNCTION that addresses_apply() sets, with [addresses] as its argument. Whoever
 * sets another one must call this from it. */
int addresses_on_connected(void *addresses, char *ip, char *local_ip, int port, int local_port);

/* Records the result of the request. Returns true, at most once, if it found no address to connect
 * to but skipped some. Nothing was sent then, and the caller must perform it again. */
bool addresses_finish(struct addresses *addresses, CURL *curl, CURLcode code);

/* Counts the address of a finished request as failed, although it has responded. */
void addresses_demote(const struct addresses *addresses);

#endif
