#include "server/ctl/commands/acls.h"

#include <stdio.h>
#include <string.h>

#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/preview.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

enum action { ADD, REMOVE };

/* These two return false if the text is not valid UTF-8. NULL adds nothing. */
static bool set_text(json_t *body, const char *name, const char *text)
{
    if (text == NULL) {
        return true;
    }
    return json_object_set_new(body, name, json_string(text)) == 0;
}

static bool set_list(json_t *body, const char *name, const char *text)
{
    if (text == NULL) {
        return true;
    }
    json_t *list = json_array();
    json_object_set_new(body, name, list);
    for (size_t len;; text += len + 1) {
        len = strcspn(text, ",");
        if (json_array_append_new(list, json_stringn(text, len)) != 0) {
            return false;
        }
        if (text[len] == '\0') {
            return true;
        }
    }
}

/* With CTL_OK, [*response] lists the ACLs. The caller frees it. */
static enum ctl_status change(struct ctl *ctl,
                              const char *user,
                              enum action action,
                              json_t **response)
{
    json_t *body = json_object();
    if (action == REMOVE && !ctl->executes) {
        json_object_set_new(body, "dry_run", json_true());
    }
    if (ctl->acl.is_cluster) {
        json_object_set_new(body, "cluster", json_true());
    }

    bool is_utf8 = set_text(body, "user", user);
    is_utf8 &= set_text(body, "role", ctl->acl.role);
    is_utf8 &= set_text(body, "host", ctl->acl.host);
    is_utf8 &= set_list(body, "allow", ctl->acl.allow);
    is_utf8 &= set_list(body, "deny", ctl->acl.deny);
    is_utf8 &= set_list(body, "groups", ctl->acl.group);
    is_utf8 &= set_list(body, "topics", ctl->acl.topic);
    if (!is_utf8) {
        ctl_error("a name is not valid UTF-8");
        json_decref(body);
        *response = NULL;
        return CTL_USAGE;
    }

    const char *path = action == REMOVE ? "/v1/acls/delete" : "/v1/acls";
    enum ctl_status status = client_request(ctl->client, "POST", path, body, response);
    json_decref(body);
    return status;
}

void acls_warn_if_off(const json_t *response)
{
    if (json_is_false(json_object_get(response, "enforced"))) {
        ctl_error(
            "ACLs are not enforced: set authorizer.class.name=StandardAuthorizer on all nodes");
    }
}

static size_t count_of(const json_t *response)
{
    return json_array_size(json_object_get(response, "acls"));
}

static void print(const json_t *response)
{
    static const char *const members[] = {"principal", "permission", "operation", "resource",
                                          "pattern",   "name",       "host"};
    const json_t *acls = json_object_get(response, "acls");
    struct ctl_table table;
    table_open(&table, "PRINCIPAL PERMISSION OPERATION RESOURCE PATTERN NAME ~HOST");
    for (size_t i = 0; i < json_array_size(acls); i++) {
        for (size_t k = 0; k < sizeof members / sizeof members[0]; k++) {
            table_cell(&table, ctl_text(json_array_get(acls, i), members[k]));
        }
    }
    table_print(&table);
    ctl_table_close(&table);
    acls_warn_if_off(response);
}

/* Takes ownership of [response]. */
static enum ctl_status show(const struct ctl *ctl, enum ctl_status status, json_t *response)
{
    if (status == CTL_OK && ctl->is_json) {
        ctl_print_json(response);
    } else if (status == CTL_OK) {
        print(response);
    }
    json_decref(response);
    return status;
}

static bool names_user(const json_t *acl, const char *user)
{
    static const char prefix[] = "User:";
    const char *principal = ctl_text(acl, "principal");
    return strncmp(principal, prefix, strlen(prefix)) == 0 &&
           strcmp(principal + strlen(prefix), user) == 0;
}

/* Keeps only the ACLs that name [user] or [other]. */
static void filter_by_user(json_t *acls, const char *user, const char *other)
{
    for (size_t i = json_array_size(acls); i-- > 0;) {
        const json_t *acl = json_array_get(acls, i);
        if (!names_user(acl, user) && !names_user(acl, other)) {
            json_array_remove(acls, i);
        }
    }
}

enum ctl_status acls_list(struct ctl *ctl, int argc, char **argv)
{
    json_t *response = NULL;
    enum ctl_status status = client_request(ctl->client, "GET", "/v1/acls", NULL, &response);
    if (status == CTL_OK && argc > 0) {
        filter_by_user(json_object_get(response, "acls"), argv[0], "*");
    }
    return show(ctl, status, response);
}

enum ctl_status acls_add(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    enum ctl_status status = change(ctl, argv[0], ADD, &response);
    return show(ctl, status, response);
}

enum ctl_status acls_remove(struct ctl *ctl, int argc, char **argv)
{
    json_t *response;
    (void)argc;
    enum ctl_status status = change(ctl, argv[0], REMOVE, &response);
    if (status == CTL_OK && count_of(response) == 0) {
        ctl_error("no ACL of %s matches, so nothing was removed; rosterctl acl list shows all",
                  argv[0]);
        status = CTL_REJECTED;
    }
    json_object_set_new(response, "executed", json_boolean(ctl->executes));
    show(ctl, status, response);
    if (status == CTL_OK && !ctl->executes) {
        preview_warn();
    }
    return status;
}

enum ctl_status acls_on_user_added(struct ctl *ctl, const char *user)
{
    if (ctl->acl.role != NULL) {
        interrupt_set_advice(
            "the user was added, but its role may not be granted; use rosterctl acl add");
    }
    json_t *response = NULL;
    enum ctl_status status = client_request(ctl->client, "GET", "/v1/acls", NULL, &response);
    filter_by_user(json_object_get(response, "acls"), user, user);
    if (count_of(response) > 0) {
        ctl_error("%zu existing ACLs already apply to this user; rosterctl acl list shows them",
                  count_of(response));
    }
    json_decref(response);
    if (ctl->acl.role == NULL) {
        return status;
    }
    status = change(ctl, user, ADD, &response);
    acls_warn_if_off(response);
    json_decref(response);
    if (status != CTL_OK) {
        interrupt_print_advice();
    }
    return status;
}
