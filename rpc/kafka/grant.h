/* The command that gives the gateway's user a permission in Kafka. Suggest it only after Kafka has
 * denied that permission, and together with the sentences below. */
#ifndef RPC_KAFKA_GRANT_H
#define RPC_KAFKA_GRANT_H

#include "rpc/base/buf.h"

#define GRANT_VARIABLE "KAFKA='--bootstrap-server BROKER --command-config FILE' of an administrator"
#define GRANT_DENY_RULE "A matching DENY rule must be removed, too."
#define GRANT_LOCK_OUT                                                                          \
    "With allow.everyone.if.no.acl.found=true, the first ACL on a resource locks out everyone " \
    "else."
#define GRANT_ADVICE \
    "Grant the permission, with " GRANT_VARIABLE ". " GRANT_DENY_RULE " " GRANT_LOCK_OUT

/* In the words of kafka-acls.sh. */
struct grant {
    const char *user;      /* NULL: unknown, so the command gets a placeholder */
    const char *operation; /* such as "Read" */
    const char *resource;  /* "topic", "group" or "transactional-id" */
    const char *name;
};

/* Appends the command, without a NUL. */
void grant_put_command(struct buf *line, struct grant grant);

#endif
