/* What a person sees in place of the web UI if the login has failed. The UI's own files need a
 * login, so this page stands alone. */
#ifndef SERVER_HTTP_AUTH_LOGIN_PAGE_H
#define SERVER_HTTP_AUTH_LOGIN_PAGE_H

struct exchange;

/* Whether a browser asks for the web UI. */
bool login_page_is_wanted(const struct exchange *exchange);

/* Replaces the body of the error with which [exchange] has responded, if the page is wanted. The
 * error's message is not escaped, so no part of it may come from a client. */
void login_page_replace_error(struct exchange *exchange);

#endif
