/* Gets the new password of a user. It never comes from the command line, which everybody can
 * read. */
#ifndef SERVER_CTL_CLI_PASSWORD_H
#define SERVER_CTL_CLI_PASSWORD_H

#include "server/ctl/ctl.h"

/* Generates a password with --generate. Otherwise reads the first line of --new-password-file or
 * stdin, prompting twice on a terminal. The caller frees the result. Returns NULL after printing an
 * error. */
char *password_get(const struct ctl *ctl, const char *user);

/* Returns 130 random bits as letters and digits, which no client, shell or file format needs
 * quoted. The caller frees the result. */
char *password_generate(void);

#endif
