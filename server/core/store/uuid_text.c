/* Each heartbeat compares a UUID. So byte i holds digit i and digit i + 16: compilers then treat
 * all digits at once, with a few vector instructions. */
#include "server/core/store/uuid_text.h"

#include <string.h>

enum { DIGITS = 2 * UUID_PACKED_BYTES };

static inline uint8_t digit_of(uint8_t value)
{
    return (uint8_t)(value + '0' + (value > 9 ? 'a' - '0' - 10 : 0));
}

/* Anything else than a digit gets some value, too. */
static inline uint8_t value_of(uint8_t digit)
{
    return (uint8_t)((digit + (digit > '9' ? 9 : 0)) & 15);
}

static inline void unpack(const uint8_t uuid[UUID_PACKED_BYTES], uint8_t digits[DIGITS])
{
    for (size_t i = 0; i < UUID_PACKED_BYTES; i++) {
        digits[i] = digit_of(uuid[i] >> 4);
        digits[i + UUID_PACKED_BYTES] = digit_of(uuid[i] & 15);
    }
}

void uuid_text_write(const uint8_t uuid[UUID_PACKED_BYTES], uint8_t text[UUID_TEXT_BYTES])
{
    uint8_t digits[DIGITS];
    unpack(uuid, digits);
    memcpy(text, digits, 8);
    memcpy(text + 9, digits + 8, 4);
    memcpy(text + 14, digits + 12, 4);
    memcpy(text + 19, digits + 16, 4);
    memcpy(text + 24, digits + 20, 12);
    text[8] = text[13] = text[18] = text[23] = '-';
}

bool uuid_text_equals(const uint8_t uuid[UUID_PACKED_BYTES], const uint8_t text[UUID_TEXT_BYTES])
{
    uint8_t digits[DIGITS];
    unpack(uuid, digits);
    return memcmp(text, digits, 8) == 0 && memcmp(text + 9, digits + 8, 4) == 0 &&
           memcmp(text + 14, digits + 12, 4) == 0 && memcmp(text + 19, digits + 16, 4) == 0 &&
           memcmp(text + 24, digits + 20, 12) == 0 && text[8] == '-' && text[13] == '-' &&
           text[18] == '-' && text[23] == '-';
}

bool uuid_text_read(const uint8_t text[UUID_TEXT_BYTES], uint8_t uuid[UUID_PACKED_BYTES])
{
    if (text[8] != '-' || text[23] != '-') {
        return false;
    }
    uint8_t digits[DIGITS];
    memcpy(digits, text, 8);
    memcpy(digits + 8, text + 9, 4);
    memcpy(digits + 12, text + 14, 4);
    memcpy(digits + 16, text + 19, 4);
    memcpy(digits + 20, text + 24, 12);
    for (size_t i = 0; i < UUID_PACKED_BYTES; i++) {
        uuid[i] = (uint8_t)(value_of(digits[i]) << 4 | value_of(digits[i + UUID_PACKED_BYTES]));
    }
    return uuid_text_equals(uuid, text);
}
