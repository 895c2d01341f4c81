/* The host of an ACL: "*", an IP address, or a CIDR range such as "10.0.0.0/8".
 *
 * Parsing must be identical on all nodes regardless of their libc, so inet_pton() is not used. */
#ifndef SERVER_CORE_STATE_SECURITY_ACL_HOST_H
#define SERVER_CORE_STATE_SECURITY_ACL_HOST_H

#include "rpc/base/span.h"

/* [replicated] */
enum { ACL_HOST_BYTES = 16, ACL_HOST_ANY = -1 };
/* An upper bound on the length of a valid host. */
enum { ACL_HOST_TEXT_BYTES = sizeof "ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255/128" };

struct acl_host {
    int16_t bits;                    /* prefix length, up to 128; or ACL_HOST_ANY */
    uint8_t address[ACL_HOST_BYTES]; /* IPv6 or IPv4-mapped; host bits are 0 */
};

/* Returns false if [text] is invalid. */
bool acl_host_parse(struct span text, struct acl_host *host);

/* Computes the network with prefix length [bits] that contains [address]. Returns false for an IPv4
 * address with an IPv6 prefix length: an IPv6 range never matches IPv4. */
bool acl_host_network(const uint8_t address[ACL_HOST_BYTES], int16_t bits, struct acl_host *host);

#endif
