/* AlterUserScramCredentials (51), v0. */
#ifndef SERVER_LOGIN_ALTER_USERS_H
#define SERVER_LOGIN_ALTER_USERS_H

#include "server/core/call/call.h"

/* Makes a CALL_CHANGE_USERS of the decoded request. The core gets only the keys that come of each
 * salted password. It may pause (rpc/pace.h). */
void alter_users_digest(struct call *call, struct pace *pace);

#endif
