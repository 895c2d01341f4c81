/* What a release promises about a public name. docs/reference/compatibility.md has the promises.
 *
 * The table that defines an item states its tier. A line EXPERIMENTAL marks the row that follows
 * it, and EXPERIMENTAL_SECTION all rows of a section. A row without a mark is stable. */
#ifndef SERVER_SYSTEM_TIER_H
#define SERVER_SYSTEM_TIER_H

enum tier { TIER_STABLE, TIER_EXPERIMENTAL };

/* What follows a title or a summary. */
static inline const char *tier_suffix(enum tier tier)
{
    return tier == TIER_EXPERIMENTAL ? " (experimental)" : "";
}

#endif
