#include "server/core/state/group/member_label.h"

#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/client_host.h"
#include "server/core/state/group/rebalance_history.h"

/* [replicated] */
enum { LABEL_ID_BYTES = 6 };

struct span member_label_of(struct span client_id,
                            struct span client_host,
                            struct span member_id,
                            struct member_label *room)
{
    if (client_id.len == 0) {
        return SPAN_EMPTY;
    }
    struct span host = client_host_address(client_host);
    size_t end_len = min(member_id.len, LABEL_ID_BYTES);
    snprintf(room->text, sizeof room->text, "%.*s@%.*s#%.*s",
             (int)min(client_id.len, sizeof room->text), (const char *)client_id.data,
             (int)host.len, (const char *)host.data, (int)end_len,
             (const char *)member_id.data + member_id.len - end_len);
    return span_from_cstr(room->text);
}

struct span member_label(const struct member *member, struct member_label *room)
{
    bool has_name = !span_equal(rebalance_history_name(member), member->member_id);
    if (has_name) {
        return SPAN_EMPTY;
    }
    return member_label_of(member->client_id, member->client_host, member->member_id, room);
}
