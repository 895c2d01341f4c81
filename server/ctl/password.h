/* Gets the new password of a user. It never comes from the command line, which everybody can
 * read. */
#ifndef SERVER_CTL_PASSWORD_H
#define SERVER_CTL_PASSWORD_H

#include "server/ctl/ctl.h"

/* With --generate it makes one. Otherwise it reads the first line of --new-password-file or of
 * stdin; a terminal is asked twice. The caller frees the result. NULL: the reason was printed. */
char *password_get(const struct ctl *ctl, const char *user);

#endif
