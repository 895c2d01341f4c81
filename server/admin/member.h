/* A member on the page of its group. It is copied at once, but for very many runs of partitions,
 * and shown with pauses. */
#ifndef SERVER_ADMIN_MEMBER_H
#define SERVER_ADMIN_MEMBER_H

#include <stdint.h>

struct arena;
struct exchange;
struct group;
struct member;
struct member_copy;

const struct member_copy *member_copy(struct arena *arena,
                                      const struct group *group,
                                      const struct member *member);
/* Adds the member to the open list (page.h). Returns how many partitions and topics it has. */
int32_t member_show(struct exchange *exchange, const struct member_copy *member);

#endif
