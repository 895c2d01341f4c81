#include "server/ctl/client/shard_filter.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"

void shard_filter_add(json_t *ids, const char *topic, const char *shard)
{
    if (json_object_size(ids) > SHARD_FILTER_MAX) {
        return; /* the whole list is read anyway */
    }
    char *id;
    ensure(asprintf(&id, "%s/%s", topic, shard) > 0);
    json_object_set_new_nocheck(ids, id, json_true());
    free(id);
}

/* The request for the whole list reports an error, if that has it too. */
static enum ctl_status fetch_shard(struct client *client,
                                   struct shard_filter filter,
                                   const char *id,
                                   json_t **response)
{
    char *query =
        client_path(filter.path, "", strchr(filter.path, '?') == NULL ? "?shard=" : "&shard=");
    char *path = client_path(query, id, "");
    enum ctl_status status =
        client_pages_ignoring(client, path, filter.items, CLIENT_ANY_CODE, response);
    free(path);
    free(query);
    return status;
}

enum ctl_status shard_filter_try(struct client *client,
                                 struct shard_filter filter,
                                 json_t **response)
{
    *response = NULL;
    if (json_object_size(filter.ids) > SHARD_FILTER_MAX) {
        return CTL_OK;
    }

    const char *id;
    const json_t *unused;
    json_object_foreach(filter.ids, id, unused)
    {
        json_t *page;
        enum ctl_status status = fetch_shard(client, filter, id, &page);
        json_t *items = json_object_get(page, filter.items);
        bool is_missing = json_array_size(items) == 0;
        if (page == NULL || (is_missing && filter.expects_each)) {
            json_decref(page);
            json_decref(*response);
            *response = NULL;
            return status;
        }
        if (*response == NULL) {
            *response = page;
        } else {
            json_array_extend(json_object_get(*response, filter.items), items);
            json_decref(page);
        }
    }
    return CTL_OK;
}

enum ctl_status shard_filter_pages(struct client *client,
                                   struct shard_filter filter,
                                   json_t **response)
{
    enum ctl_status status = shard_filter_try(client, filter, response);
    if (status != CTL_OK || *response != NULL) {
        return status;
    }
    return client_pages_ignoring(client, filter.path, filter.items, filter.code, response);
}

enum ctl_status shard_filter_visit(struct client *client,
                                   struct shard_filter filter,
                                   struct client_visitor visitor)
{
    json_t *response;
    enum ctl_status status = shard_filter_try(client, filter, &response);
    if (status != CTL_OK) {
        return status;
    }
    if (response == NULL) {
        return client_visit_pages_ignoring(client, filter.path, filter.code, visitor);
    }
    visitor.visit(visitor.ctx, response);
    json_decref(response);
    return CTL_OK;
}
