/* Kafka's 16-byte identifiers: topics, directories. All zero means "none". */
#ifndef RPC_KAFKA_UUID_H
#define RPC_KAFKA_UUID_H

#include <stdint.h>
#include <string.h>

struct uuid {
    uint8_t bytes[16]; /* the most significant byte first, as on the wire */
};

/* Length of the text form, which is URL-safe base64 without padding. */
enum { UUID_TEXT_LEN = 22 };

static inline bool uuid_is_zero(struct uuid id)
{
    static const struct uuid zero;
    return memcmp(id.bytes, zero.bytes, sizeof id.bytes) == 0;
}

static inline bool uuid_equal(struct uuid a, struct uuid b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

/* Writes the text and a zero byte. */
void uuid_format(struct uuid id, char text[UUID_TEXT_LEN + 1]);

#endif
