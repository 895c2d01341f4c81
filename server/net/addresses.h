/* IP addresses, and a hash table of counters keyed by an address or another 16-byte key. */
#ifndef SERVER_ADDRESSES_H
#define SERVER_ADDRESSES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* An IPv4 address is stored in its mapped IPv6 form. So a client counts as one address, whether it
 * connects by IPv4 or IPv6. */
struct address {
    uint8_t bytes[16];
};

/* Returns zeroes for an address that is neither IPv4 nor IPv6. */
struct address address_of(const struct sockaddr *from);

/* Writes the address as "10.0.0.5" or "fd00::1". */
enum { ADDRESS_TEXT_BYTES = 48 };
void address_format(const struct address *address, char text[ADDRESS_TEXT_BYTES]);

struct addresses {
    struct addresses_entry *entries; /* open addressing, linear; count 0: the entry is free */
    size_t cap;                      /* a power of two, or 0 */
    size_t used;
};

void addresses_init(struct addresses *addresses);
void addresses_close(struct addresses *addresses);

/* Increments the counter of the address and returns the new value. */
uint32_t addresses_add(struct addresses *addresses, const struct address *address);
void addresses_remove(struct addresses *addresses, const struct address *address);
uint32_t addresses_count(const struct addresses *addresses, const struct address *address);

#endif
