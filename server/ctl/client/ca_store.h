/* The trusted CAs, parsed once for all connections and threads. libcurl would parse them for each
 * connection, within its timeout, and a system's bundle takes far longer than a handshake. */
#ifndef SERVER_CTL_CLIENT_CA_STORE_H
#define SERVER_CTL_CLIENT_CA_STORE_H

#include <curl/curl.h>

/* Makes a transfer to [url] use them. Call it after credentials_apply(). It loads the CAs again if
 * their file has changed. If it cannot load them, libcurl tries itself, and reports why. */
void ca_store_apply(CURL *curl, const char *url);

#endif
