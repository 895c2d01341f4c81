/* The text of a UUID as member ids end in it: 8-4-4-4-12 hexadecimal digits in lower case. Its
 * packed form has an order of its own, and never leaves memory. */
#ifndef SERVER_CORE_STORE_UUID_TEXT_H
#define SERVER_CORE_STORE_UUID_TEXT_H

#include <stdbool.h>
#include <stdint.h>

enum { UUID_PACKED_BYTES = 16, UUID_TEXT_BYTES = 36 };

static inline uint8_t uuid_text_last(const uint8_t uuid[UUID_PACKED_BYTES])
{
    return (uint8_t) "0123456789abcdef"[uuid[UUID_PACKED_BYTES - 1] & 15];
}

void uuid_text_write(const uint8_t uuid[UUID_PACKED_BYTES], uint8_t text[UUID_TEXT_BYTES]);
bool uuid_text_equals(const uint8_t uuid[UUID_PACKED_BYTES], const uint8_t text[UUID_TEXT_BYTES]);
/* False: uuid_text_write() writes no such text. */
bool uuid_text_read(const uint8_t text[UUID_TEXT_BYTES], uint8_t uuid[UUID_PACKED_BYTES]);

#endif
