#include "server/driver/denial_log.h"

#include <stdio.h>

#include "server/core/containers/key_hash.h"
#include "server/system/ip_text.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/rejections.h"

enum { RULE_BYTES = 3 * sizeof(struct log_text) + 80 };

static const char *print_rule(char text[RULE_BYTES], const struct access_denial *denial)
{
    const struct acl *rule = denial->rule;
    if (rule == NULL) {
        return denial->is_upstream ? "Kafka does not allow it" : "no ACL allows it";
    }
    struct log_text principal, host, name;
    snprintf(text, RULE_BYTES, "deny %s from %s %s on %s %s %s",
             log_text(&principal, rule->principal), log_text(&host, rule->host),
             acl_value_name(ACL_FIELD_OPERATION, rule->operation),
             acl_value_name(ACL_FIELD_PATTERN, rule->pattern),
             acl_value_name(ACL_FIELD_RESOURCE, rule->resource), log_text(&name, rule->name));
    return text;
}

static void note_rejection(const struct access_denial *denial)
{
    /* http/access_log.c adds those of the HTTP ports, where it knows the group of each request. */
    struct span listener = denial->principal->listener;
    if (span_equal(listener, SPAN_LITERAL("admin")) ||
        span_equal(listener, SPAN_LITERAL("workers"))) {
        return;
    }

    bool is_denied_by_kafka = denial->is_upstream && denial->rule == NULL;
    struct log_text name;
    char reason[sizeof name + 100];
    snprintf(reason, sizeof reason, "Permission denied%s: the user needs \"%s\" on the %s \"%s\".",
             is_denied_by_kafka ? " by Kafka's ACLs" : "",
             acl_value_name(ACL_FIELD_OPERATION, (int)denial->operation),
             acl_value_name(ACL_FIELD_RESOURCE, (int)denial->resource),
             log_text(&name, denial->name));
    struct rejection rejection =
        rejections_begin(REJECTION_OTHER, denial->principal, access_error(denial->resource));
    rejection.reason = span_from_cstr(reason);
    if (denial->resource == ACL_GROUP) {
        rejection.group = denial->name;
        /* Without DESCRIBE, a consumer gets no further than FindCoordinator. */
        if (denial->operation == ACL_READ || denial->operation == ACL_DESCRIBE) {
            rejection.kind = REJECTION_MEMBER;
        }
    }
    rejections_add(&rejection);
}

void denial_log_write(struct denial_log *log, int64_t now_ms, const struct access_denial *denial)
{
    const char *operation = acl_value_name(ACL_FIELD_OPERATION, (int)denial->operation);
    uint64_t subject[] = {key_hash(denial->principal->name), key_hash(denial->name),
                          denial->resource};
    char rule[RULE_BYTES];
    note_rejection(denial);
    if (audit_log_is_open()) {
        audit_log_write(&(struct audit_event){
            .kind = AUDIT_REQUEST,
            .outcome = AUDIT_DENIED,
            .who = denial->principal,
            .listener = denial->principal->listener,
            .action = span_from_cstr(operation),
            .resource_type =
                span_from_cstr(acl_value_name(ACL_FIELD_RESOURCE, (int)denial->resource)),
            .resource = denial->name,
            .why = span_from_cstr(print_rule(rule, denial)),
            .error = access_error(denial->resource),
        });
    }
    if (!log_hint_is_due(&log->recent, now_ms, operation, span_of(subject, sizeof subject))) {
        return;
    }
    struct log_text user, name;
    char address[IP_TEXT_BYTES];
    log_limited(&log->recent.rate, LOG_LEVEL_INFO,
                "access_denied user=\"%s\" host=%s operation=%s %s=\"%s\" rule=\"%s\"",
                log_text(&user, denial->principal->name),
                ip_text(address, denial->principal->address), operation,
                acl_value_name(ACL_FIELD_RESOURCE, (int)denial->resource),
                log_text(&name, denial->name), print_rule(rule, denial));
}
