#include "rpc/kafka/uuid.h"

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

void uuid_format(struct uuid id, char text[UUID_TEXT_LEN + 1])
{
    for (unsigned i = 0; i < UUID_TEXT_LEN; i++) {
        /* A character encodes six bits, which may straddle two bytes. */
        unsigned first_bit = i * 6;
        unsigned at = first_bit / 8;
        unsigned next_byte = at + 1 < sizeof id.bytes ? id.bytes[at + 1] : 0;
        unsigned pair = (unsigned)id.bytes[at] << 8 | next_byte;
        unsigned bits_after = 16 - 6 - first_bit % 8;
        text[i] = alphabet[(pair >> bits_after) & 0x3f];
    }
    text[UUID_TEXT_LEN] = '\0';
}
