#include "rpc/kafka/grant.h"

#include "rpc/base/shell.h"

void grant_put_command(struct buf *line, struct grant grant)
{
    struct buf principal = BUF_EMPTY;
    shell_put(&principal, "User:");
    shell_put(&principal, grant.user != NULL ? grant.user : "<the gateway's principal>");
    buf_put_u8(&principal, '\0');

    shell_put(line, "kafka-acls.sh $KAFKA --add");
    shell_put_option(line, "operation", grant.operation);
    shell_put_option(line, grant.resource, grant.name);
    shell_put_option(line, "allow-principal", (const char *)principal.data);
    buf_close(&principal);
}
