/* Authorization of requests (access.h). Handlers authorize before they check that a resource
 * exists, so that a denial does not reveal its existence. */
#ifndef SERVER_CORE_REQUEST_AUTHORIZE_H
#define SERVER_CORE_REQUEST_AUTHORIZE_H

#include "server/core/request/access.h"
#include "server/core/request/response.h"

struct member;

/* Checks without logging. */
bool authorize_allows(const struct coordinator *c,
                      const struct request *req,
                      enum acl_operation operation,
                      enum acl_resource resource,
                      struct span name);

/* Checks one item of a request. A denial is counted, audited and returned. */
struct request_error authorize_item(const struct coordinator *c,
                                    struct request *req,
                                    enum acl_operation operation,
                                    enum acl_resource resource,
                                    struct span name);
/* The same for a topic, where the permission on the cluster is also sufficient. */
struct request_error authorize_topic_or_cluster(const struct coordinator *c,
                                                struct request *req,
                                                enum acl_operation operation,
                                                struct span name);

/* Checks the whole request. If this returns true, the request has failed or is delayed, and the
 * handler must return. A denial is fatal for most clients, so it goes through the read barrier. */
bool authorize_rejects(struct coordinator *c,
                       struct request *req,
                       enum acl_operation operation,
                       enum acl_resource resource,
                       struct span name);

/* Whether [member] is a worker that has joined as another user than the caller. False for NULL, for
 * a Kafka consumer, and for a worker that has joined anonymously. */
bool authorize_is_other_user(const struct request *req, const struct member *member);
/* The same for a request that acts as [member]. If this returns true, the request has been rejected
 * and audited. ACLs do not apply, so super users are rejected too. */
bool authorize_rejects_other_user(struct coordinator *c,
                                  struct request *req,
                                  const struct member *member);

/* authorize_allows() and authorize_rejects() for the request's permission in handlers.def. */
bool authorize_allows_api(const struct coordinator *c, const struct request *req);
bool authorize_rejects_api(struct coordinator *c, struct request *req);

#endif
