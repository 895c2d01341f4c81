#include "server/core/state/security/acl_host.h"

/* [replicated] */
enum { MAPPED_BYTES = 12, MAPPED_BITS = 8 * MAPPED_BYTES, ALL_BITS = 8 * ACL_HOST_BYTES };

/* [replicated] */
enum { IPV4_BYTES = 4, DIGITS_MAX = 4, NOT_A_DIGIT = 16, NO_GAP = -1 };

/* The prefix of an IPv4-mapped address, ::ffff:0:0/96. */
static const uint8_t mapped[MAPPED_BYTES] = {[10] = 0xff, [11] = 0xff};

/* Consumes the next byte if it is [byte], and returns whether it was. */
static bool skip(struct span *rest, uint8_t byte)
{
    if (rest->len == 0 || rest->data[0] != byte) {
        return false;
    }
    *rest = span_of(rest->data + 1, rest->len - 1);
    return true;
}

static int digit_of(uint8_t byte)
{
    if (byte >= '0' && byte <= '9') {
        return byte - '0';
    }
    if (byte >= 'a' && byte <= 'f') {
        return byte - 'a' + 10;
    }
    if (byte >= 'A' && byte <= 'F') {
        return byte - 'A' + 10;
    }
    return NOT_A_DIGIT;
}

/* Parses up to four digits. Returns -1 if there are none or the number exceeds [max]. A decimal
 * with a leading 0 is rejected, because some programs read it as octal. */
static int read_number(struct span *rest, int base, int max)
{
    int number = 0;
    size_t len = 0;
    for (; len < rest->len && len < DIGITS_MAX; len++) {
        int digit = digit_of(rest->data[len]);
        if (digit >= base) {
            break;
        }
        number = number * base + digit;
    }
    if (len == 0 || number > max) {
        return -1;
    }
    bool has_leading_zero = len > 1 && rest->data[0] == '0';
    if (base == 10 && has_leading_zero) {
        return -1;
    }
    *rest = span_of(rest->data + len, rest->len - len);
    return number;
}

/* Consumes nothing if it fails. */
static bool read_ipv4(struct span *rest, uint8_t out[IPV4_BYTES])
{
    struct span left = *rest;
    for (int i = 0; i < IPV4_BYTES; i++) {
        if (i > 0) {
            if (!skip(&left, '.')) {
                return false;
            }
        }
        int number = read_number(&left, 10, UINT8_MAX);
        if (number < 0) {
            return false;
        }
        out[i] = (uint8_t)number;
    }
    *rest = left;
    return true;
}

/* Reads the 16-bit groups of an IPv6 address, and stores the offset of a "::" among them in [*gap].
 * Returns the number of bytes written, or -1 if a group is missing. */
static int read_groups(struct span *rest, uint8_t out[ACL_HOST_BYTES], int *gap)
{
    int len = 0;
    for (;;) {
        /* The last two groups may be written as an IPv4 address. */
        if (len + IPV4_BYTES <= ACL_HOST_BYTES) {
            if (read_ipv4(rest, out + len)) {
                return len + IPV4_BYTES;
            }
        }

        int group = read_number(rest, 16, UINT16_MAX);
        if (group < 0) {
            return *gap == len ? len : -1; /* an address may end with "::", but not with ":" */
        }
        out[len++] = (uint8_t)(group >> 8);
        out[len++] = (uint8_t)group;
        if (len == ACL_HOST_BYTES) {
            return len;
        }

        if (!skip(rest, ':')) {
            return len;
        }
        if (*gap == NO_GAP) {
            bool is_double_colon = skip(rest, ':');
            *gap = is_double_colon ? len : NO_GAP;
        }
    }
}

static bool read_ipv6(struct span *rest, uint8_t out[ACL_HOST_BYTES])
{
    int gap = NO_GAP;
    if (skip(rest, ':')) {
        /* An address may begin with "::", but not with ":". */
        if (!skip(rest, ':')) {
            return false;
        }
        gap = 0;
    }
    int len = read_groups(rest, out, &gap);
    if (len < 0) {
        return false;
    }
    if (gap == NO_GAP) {
        return len == ACL_HOST_BYTES;
    }

    /* "::" stands for at least one group of zeros. */
    int zeros = ACL_HOST_BYTES - len;
    if (zeros == 0) {
        return false;
    }
    memmove(out + gap + zeros, out + gap, (size_t)(len - gap));
    memset(out + gap, 0, (size_t)zeros);
    return true;
}

bool acl_host_parse(struct span text, struct acl_host *host)
{
    uint8_t address[ACL_HOST_BYTES] = {0};
    if (span_equal(text, SPAN_LITERAL("*"))) {
        return acl_host_network(address, ACL_HOST_ANY, host);
    }

    /* IPv4 is stored as mapped IPv6, whose fixed bits are added to the prefix length. */
    int implied = 0;
    if (read_ipv4(&text, address + MAPPED_BYTES)) {
        memcpy(address, mapped, sizeof mapped);
        implied = MAPPED_BITS;
    } else if (!read_ipv6(&text, address)) {
        return false;
    }

    int bits = ALL_BITS - implied;
    if (skip(&text, '/')) {
        bits = read_number(&text, 10, ALL_BITS - implied);
    }
    if (bits < 0 || text.len > 0) {
        return false;
    }
    return acl_host_network(address, (int16_t)(implied + bits), host);
}

bool acl_host_network(const uint8_t address[ACL_HOST_BYTES], int16_t bits, struct acl_host *host)
{
    *host = (struct acl_host){.bits = bits};
    if (bits == ACL_HOST_ANY) {
        return true;
    }
    memcpy(host->address, address, (size_t)bits / 8);
    if (bits % 8 != 0) {
        uint8_t network_mask = (uint8_t)(0xff << (8 - bits % 8));
        host->address[bits / 8] = address[bits / 8] & network_mask;
    }
    bool is_ipv4 = memcmp(address, mapped, sizeof mapped) == 0;
    return !is_ipv4 || bits >= MAPPED_BITS;
}
