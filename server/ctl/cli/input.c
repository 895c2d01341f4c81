#include "server/ctl/cli/input.h"

#include <errno.h>
#include <string.h>

#include "server/ctl/ctl.h"

FILE *input_open(const char *name)
{
    if (strcmp(name, "-") == 0) {
        return stdin;
    }
    FILE *file = fopen(name, "re");
    if (file == NULL) {
        input_report_error(name);
    }
    return file;
}

void input_close(FILE *file)
{
    if (file != stdin) {
        fclose(file);
    }
}

void input_report_error(const char *name)
{
    ctl_error("cannot read %s: %s", name, strerror(errno));
}
