/* TLS and authentication settings: a CA, a client certificate, and a password or token.
 *
 * They are kept in the environment variables in credentials.def. An option only sets its variable,
 * so the watchdog of `rosterctl work` inherits it. No option takes a secret itself, because command
 * lines are world-readable. */
#ifndef SERVER_CTL_CLIENT_CREDENTIALS_H
#define SERVER_CTL_CLIENT_CREDENTIALS_H

#include <curl/curl.h>

#include "rpc/base/span.h"

/* Takes the value of the option with this name. Ignores other options. */
void credentials_set_option(const char *option, const char *value);

/* Validates the credentials and their files. Returns an error message, or NULL. */
const char *credentials_check(void);

/* Whether any of the variables is set. */
bool credentials_are_given(void);

/* Whether requests have a password or a token. */
bool credentials_have_login(void);

/* Whether an entry "NAME=value" of the environment is one of the variables. */
bool credentials_has_entry(const char *entry);

/* The file of the option with this name, such as "ca-file", or NULL. */
const char *credentials_path(const char *option);

/* Whether the file is a pipe, an inherited descriptor or the like, which is read only once. */
bool credentials_is_read_once(const char *path);

/* Sets the credentials on a request. Rereads the password or token file each time. If that is
 * missing or empty, it uses the last content, and returns false. The CA, certificate and key are
 * read for each new connection. */
bool credentials_apply(CURL *curl);

/* That last content, which is empty if there is none. Not for use while other threads send. */
struct span credentials_secret(void);
/* Replaces it. Returns false, and changes nothing, if [text] is empty or too long. */
bool credentials_set_secret(struct span text);

/* Return a hint, with a leading space, for a failed TLS handshake or a status of 401 or 403;
 * otherwise "". [error] is libcurl's message. */
const char *credentials_hint_on_failure(CURLcode code, const char *error);
const char *credentials_hint_on_status(long status);

#endif
