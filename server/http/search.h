/* The parameter `search` of a list: finds a text in names, ignoring case. */
#ifndef SERVER_HTTP_SEARCH_H
#define SERVER_HTTP_SEARCH_H

#include "rpc/base/arena.h"
#include "rpc/base/span.h"

struct search;
struct yield;

/* A search can take quadratic time, so it ignores the rest of a longer name. */
enum { SEARCH_NAME_BYTES = 1024 };

/* The search lives in [arena]. Returns NULL for an empty text, which every name contains. */
struct search *search_new(struct arena *arena, struct span text);

/* Whether [search] is NULL, or [name] contains its text. Counts steps, but does not yield. */
bool search_finds(const struct search *search, struct span name, struct yield *yield);

#endif
