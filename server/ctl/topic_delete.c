/* rosterctl topic delete */
#include <stdlib.h>

#include "server/ctl/client.h"
#include "server/ctl/ctl.h"

enum { NAMED_GROUPS = 10 };

/* The topic's offsets are deleted with it, and nothing brings them back. */
static enum ctl_status check_unused(struct ctl *ctl, const char *topic)
{
    json_t *answer;
    char *path = client_path("/v1/groups?topic=", topic, "");
    enum ctl_status status = client_pages(ctl->client, path, "groups", &answer);
    const json_t *groups = json_object_get(answer, "groups");
    for (size_t i = 0; i < json_array_size(groups) && i < NAMED_GROUPS; i++) {
        const json_t *group = json_array_get(groups, i);
        char *name = json_dumps(json_object_get(group, "group"), JSON_ENCODE_ANY);
        ctl_complain("group %s uses this topic (members: %s)", name,
                     ctl_text(group, "member_count"));
        free(name);
    }
    if (json_array_size(groups) > 0) {
        ctl_complain(
            "topic %s was not deleted, because its groups would lose their offsets. Add --force if "
            "you want that; rosterctl groups --topic %s lists them all.",
            topic, topic);
        status = CTL_REFUSED;
    }
    json_decref(answer);
    free(path);
    return status;
}

enum ctl_status topic_delete_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *answer;
    (void)argc;
    enum ctl_status status = ctl->is_forced ? CTL_OK : check_unused(ctl, argv[0]);
    if (status != CTL_OK) {
        return status;
    }
    char *path = client_path("/v1/topics/", argv[0], "");
    status = client_ask(ctl->client, "DELETE", path, NULL, &answer);
    free(path);
    json_decref(answer);
    if (status == CTL_OK) {
        ctl_print_done(ctl, "topic", argv[0], "deleted");
    }
    return status;
}
