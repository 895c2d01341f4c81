/* Converts the text of a log line to the members of a JSON object:
 *
 *   disk_low dir=/data reason="no space": free some
 *   ,"event":"disk_low","dir":"/data","reason":"no space","message":"free some"
 *
 * All values are strings, so a field's type never depends on a name that a client chose. */
#ifndef SERVER_SYSTEM_LOG_LOG_JSON_H
#define SERVER_SYSTEM_LOG_LOG_JSON_H

#include <stddef.h>

/* Returns the number of bytes written, without a terminator. Any [text] gives valid JSON in ASCII.
 * What does not fit into [size] is cut off. */
size_t log_json_members(char *to, size_t size, const char *text);

#endif
