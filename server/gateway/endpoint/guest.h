/* A client's connection to an endpoint, as the main loop sees it: it counts against the limits, has
 * the broker's name resolved, goes to a carrier as a pair, and is logged if it ends badly.
 *
 * A stranger has not finished its handshake or its login. If there are too many, one of the oldest
 * must go: the one whose network has most. */
#ifndef SERVER_GATEWAY_ENDPOINT_GUEST_H
#define SERVER_GATEWAY_ENDPOINT_GUEST_H

#include "server/gateway/endpoint/site.h"
#include "server/gateway/front/witness.h"

struct guest {
    struct site *site;
    LIST_ENTRY(guest) in_site;
    const struct config_door *door;
    struct address address;
    bool is_greeted; /* its TLS stands */
    bool is_stranger;
    TAILQ_ENTRY(guest) in_strangers;

    int fd; /* until a pair has it */
    struct lookup lookup;
    struct carrier *carrier;
    struct pair *pair; /* only to address letters; NULL: the name is not resolved yet */
    bool is_closing;   /* LETTER_CLOSE has been sent */

    /* talk.c */
    struct principal *principal; /* NULL: the client has still to log in */
    struct principal *counted;   /* for whom it counts (net/conn_user.h), or NULL */
    struct witness witness;
    struct buf request;
    struct consultation *consultation;
};

/* Takes [fd], a connection that a port of [site] has accepted. */
void guest_admit(struct site *site, size_t listener, int fd, const struct sockaddr *from);
/* Takes a letter about a guest. */
void guest_read(struct letter *letter);

/* Sends LETTER_CLOSE or LETTER_DRAIN. A guest without a pair is freed at once. */
void guest_dismiss(struct guest *guest, enum letter_kind kind);
/* Closes the connection for what the client has done, with a log line. */
void guest_expel(struct guest *guest, const char *reason);
/* The client has authenticated as [name]; an empty one stands for ANONYMOUS. */
void guest_welcome(struct guest *guest, struct span name);
/* Counts a guest for its user after each welcome. Closes it if the user may not have it. */
void guest_count(struct guest *guest);
/* Writes a login to the audit log. [why] it has failed; NULL: the guest has just been welcomed. */
void guest_audit(const struct guest *guest, const char *mechanism, const char *why);

#endif
