/* How rosterctl trusts a node and says who it is: a CA, a certificate, and a password or a token.
 *
 * All of it stands in the environment, in the variables of CREDENTIALS_HELP. An option just sets
 * its variable, so the keeper of `rosterctl work` inherits it. No option takes a secret itself,
 * because everybody can read a command line. */
#ifndef SERVER_CTL_CREDENTIALS_H
#define SERVER_CTL_CREDENTIALS_H

#include <curl/curl.h>
#include <getopt.h>
#include <stdbool.h>

/* What getopt_long() returns for each of these options. */
enum { CREDENTIALS_OPTION = 0x1000 };

/* Rows for the table of getopt_long(). */
#define CREDENTIALS_OPTIONS                                             \
    {"ca-file", required_argument, NULL, CREDENTIALS_OPTION},           \
        {"cert-file", required_argument, NULL, CREDENTIALS_OPTION},     \
        {"key-file", required_argument, NULL, CREDENTIALS_OPTION},      \
        {"user", required_argument, NULL, CREDENTIALS_OPTION},          \
        {"password-file", required_argument, NULL, CREDENTIALS_OPTION}, \
    {                                                                   \
        "token-file", required_argument, NULL, CREDENTIALS_OPTION       \
    }

#define CREDENTIALS_HELP                                                                  \
    "For a secured cluster (a node without http:// is then asked by https):\n"            \
    "  --ca-file FILE        the CA of the nodes' certificates ($ROSTER_CA_FILE)\n"       \
    "  --cert-file FILE      a client certificate in PEM ($ROSTER_CERT_FILE)\n"           \
    "  --key-file FILE       its key, if that is in another file ($ROSTER_KEY_FILE)\n"    \
    "  --user NAME           logs in as this user ($ROSTER_USER)\n"                       \
    "  --password-file FILE  its password ($ROSTER_PASSWORD_FILE, or $ROSTER_PASSWORD)\n" \
    "  --token-file FILE     logs in with the token in this file ($ROSTER_TOKEN_FILE)\n"

/* Takes the value of the option with this name. */
void credentials_take(const char *option, const char *value);

/* Returns what is wrong with the credentials or their files, or NULL. */
const char *credentials_check(void);

/* Whether any of the variables is set. */
bool credentials_are_given(void);

/* Whether an entry "NAME=value" of the environment is one of the variables. */
bool credentials_has_entry(const char *entry);

/* Gives them to a request. It reads the file of a password or token each time, and keeps the last
 * content if the file is gone or empty. */
void credentials_apply(CURL *curl);

/* What to do about a failed TLS handshake, or about a status of 401 or 403, as a sentence with a
 * blank in front of it. For any other outcome it is empty. [error] is libcurl's text. */
const char *credentials_advice_on_failure(CURLcode code, const char *error);
const char *credentials_advice_on_status(long status);

#endif
