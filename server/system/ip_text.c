#include "server/system/ip_text.h"

#include <arpa/inet.h>
#include <string.h>

#include "rpc/base/ensure.h"

const char *ip_text(char text[IP_TEXT_BYTES], const uint8_t address[16])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    bool is_v4 = memcmp(address, mapped, sizeof mapped) == 0;
    const uint8_t *bytes = address + (is_v4 ? sizeof mapped : 0);
    ensure(inet_ntop(is_v4 ? AF_INET : AF_INET6, bytes, text, IP_TEXT_BYTES) != NULL);
    return text;
}
