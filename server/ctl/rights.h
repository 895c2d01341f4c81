/* rosterctl acl, and what rosterctl user needs of it. */
#ifndef SERVER_CTL_RIGHTS_H
#define SERVER_CTL_RIGHTS_H

#include "server/ctl/ctl.h"

/* Warns if ACLs name the new user already, and gives it the role of the options, if any. */
enum ctl_status rights_welcome(struct ctl *ctl, const char *user);
/* Removes the ACLs that allow something to a deleted user. Those that deny stay, because a
 * certificate or a token may have the same name. */
enum ctl_status rights_dismiss(struct ctl *ctl, const char *user);

#endif
