#include "server/net/addresses.h"

#include <netinet/in.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/key_hash.h"
#include "server/system/ip_text.h"

struct addresses_entry {
    struct address address;
    uint32_t count;
};

enum { CAP_MIN = 64 };

/* The prefix of an IPv4-mapped IPv6 address. */
static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

struct address address_of(const struct sockaddr *from)
{
    struct address address = {{0}};
    if (from->sa_family == AF_INET) {
        struct sockaddr_in v4;
        memcpy(&v4, from, sizeof v4);
        memcpy(address.bytes, mapped, sizeof mapped);
        memcpy(address.bytes + sizeof mapped, &v4.sin_addr, sizeof v4.sin_addr);
    } else if (from->sa_family == AF_INET6) {
        struct sockaddr_in6 v6;
        memcpy(&v6, from, sizeof v6);
        memcpy(address.bytes, &v6.sin6_addr, sizeof address.bytes);
    }
    return address;
}

void address_format(const struct address *address, char text[ADDRESS_TEXT_BYTES])
{
    ip_text(text, address->bytes);
}

void addresses_init(struct addresses *addresses)
{
    *addresses = (struct addresses){NULL, 0, 0};
}

void addresses_close(struct addresses *addresses)
{
    free(addresses->entries);
    addresses_init(addresses);
}

static size_t place_of(const struct addresses *addresses, const struct address *address)
{
    struct span bytes = span_of(address->bytes, sizeof address->bytes);
    return (size_t)key_hash(bytes) & (addresses->cap - 1);
}

/* Returns the entry of the address, or the free entry where it belongs. */
static struct addresses_entry *find(const struct addresses *addresses,
                                    const struct address *address)
{
    size_t at = place_of(addresses, address);
    while (addresses->entries[at].count != 0 &&
           memcmp(&addresses->entries[at].address, address, sizeof *address) != 0) {
        at = (at + 1) & (addresses->cap - 1);
    }
    return &addresses->entries[at];
}

static void grow(struct addresses *addresses)
{
    struct addresses old = *addresses;
    addresses->cap = old.cap == 0 ? CAP_MIN : old.cap * 2;
    addresses->entries = memory_new_array(addresses->cap, sizeof *addresses->entries);
    for (size_t i = 0; i < old.cap; i++) {
        if (old.entries[i].count != 0) {
            *find(addresses, &old.entries[i].address) = old.entries[i];
        }
    }
    free(old.entries);
}

uint32_t addresses_add(struct addresses *addresses, const struct address *address)
{
    if (addresses->used >= addresses->cap / 2) {
        grow(addresses);
    }
    struct addresses_entry *entry = find(addresses, address);
    if (entry->count == 0) {
        entry->address = *address;
        addresses->used++;
    }
    return ++entry->count;
}

/* Frees the entry [gap] and moves later entries up, so that find() still reaches them. */
static void erase(struct addresses *addresses, size_t gap)
{
    struct addresses_entry *entries = addresses->entries;
    size_t mask = addresses->cap - 1;
    entries[gap].count = 0;
    for (size_t at = (gap + 1) & mask; entries[at].count != 0; at = (at + 1) & mask) {
        size_t home = place_of(addresses, &entries[at].address);
        /* An entry may move back only as far as its home, where find() begins. */
        size_t from_home = (at - home) & mask;
        size_t from_gap = (at - gap) & mask;
        if (from_home >= from_gap) {
            entries[gap] = entries[at];
            entries[at].count = 0;
            gap = at;
        }
    }
    addresses->used--;
}

void addresses_remove(struct addresses *addresses, const struct address *address)
{
    ensure(addresses->cap > 0);
    struct addresses_entry *entry = find(addresses, address);
    ensure(entry->count > 0);
    entry->count--;
    if (entry->count == 0) {
        erase(addresses, (size_t)(entry - addresses->entries));
    }
}

uint32_t addresses_count(const struct addresses *addresses, const struct address *address)
{
    if (addresses->cap == 0) {
        return 0;
    }
    return find(addresses, address)->count;
}
