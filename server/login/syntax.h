/* Reads the messages of SASL's mechanisms. Functions that return a text return NULL if all is well,
 * and otherwise a word for the log. Pure: no clock, no I/O. */
#ifndef SERVER_LOGIN_SYNTAX_H
#define SERVER_LOGIN_SYNTAX_H

#include "rpc/buf.h"
#include "server/login/login.h"

/* Takes what stands before the next [separator] off [rest], and the separator, too. If there is no
 * separator, it takes everything, and [rest] becomes null. A null [rest] gives null. */
struct span syntax_take(struct span *rest, char separator);
/* Takes [prefix] off [text]. Returns false if that does not begin with it. */
bool syntax_skip(struct span *text, const char *prefix);

/* Appends a name in which "=2C" stands for a comma, and "=3D" for "=". False: it is empty, no
 * UTF-8, or has another "=". */
bool syntax_name(struct span text, struct buf *name);
/* Takes the header of RFC 5801 off [rest], and appends the name that it asks to act as, if any. */
const char *syntax_header(struct span *rest, struct buf *acts_as);

/* These read the one message of PLAIN (RFC 4616) and of OAUTHBEARER (RFC 7628). [claim] borrows
 * from it. */
const char *syntax_plain(struct span message, struct login_claim *claim);
const char *syntax_bearer(struct span message, struct login_claim *claim, struct buf *acts_as);

#endif
