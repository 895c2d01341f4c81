/* Writes an IP address for people: "10.0.0.5", "fd00::1". */
#ifndef SERVER_SYSTEM_IP_TEXT_H
#define SERVER_SYSTEM_IP_TEXT_H

#include <stdint.h>

enum { IP_TEXT_BYTES = 46 };

/* An IPv4 address has its mapped IPv6 form in [address]. Returns [text]. */
const char *ip_text(char text[IP_TEXT_BYTES], const uint8_t address[16]);

#endif
