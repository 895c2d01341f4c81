#include "server/core/store/uuid_text.h"

#include <string.h>

/* Where the two digits of each byte stand. */
static const uint8_t places[UUID_PACKED_BYTES] = {0,  2,  4,  6,  9,  11, 14, 16,
                                                  19, 21, 24, 26, 28, 30, 32, 34};

/* Each heartbeat writes a UUID, so this makes all digits at once in a loop that compilers can turn
 * into a few vector instructions. */
void uuid_text_write(const uint8_t uuid[UUID_PACKED_BYTES], uint8_t text[UUID_TEXT_BYTES])
{
    uint8_t digits[2 * UUID_PACKED_BYTES];
    for (size_t i = 0; i < UUID_PACKED_BYTES; i++) {
        uint8_t high = uuid[i] >> 4;
        uint8_t low = uuid[i] & 15;
        digits[2 * i] = (uint8_t)(high + (high < 10 ? '0' : 'a' - 10));
        digits[2 * i + 1] = (uint8_t)(low + (low < 10 ? '0' : 'a' - 10));
    }
    memcpy(text, digits, 8);
    memcpy(text + 9, digits + 8, 4);
    memcpy(text + 14, digits + 12, 4);
    memcpy(text + 19, digits + 16, 4);
    memcpy(text + 24, digits + 20, 12);
    text[8] = text[13] = text[18] = text[23] = '-';
}

/* Anything else than a digit gets some value, too. */
static unsigned value_of(uint8_t digit)
{
    return (digit + 9U * (digit >> 6U)) & 15U;
}

bool uuid_text_read(const uint8_t text[UUID_TEXT_BYTES], uint8_t uuid[UUID_PACKED_BYTES])
{
    if (text[8] != '-' || text[23] != '-') {
        return false;
    }
    for (size_t i = 0; i < UUID_PACKED_BYTES; i++) {
        uuid[i] = (uint8_t)(value_of(text[places[i]]) << 4 | value_of(text[places[i] + 1]));
    }
    uint8_t again[UUID_TEXT_BYTES];
    uuid_text_write(uuid, again);
    return memcmp(text, again, sizeof again) == 0;
}
