/* The files that the admin port serves, which are a part of the program. */
#ifndef ADMIN_WEB_FILES_H
#define ADMIN_WEB_FILES_H

#include <uchar.h>

#include "rpc/base/span.h"

struct web_file {
    const char *name;
    const char *type;
    const char8_t *text;
};

/* A file of web/, or NULL. */
[[nodiscard]] const struct web_file *web_files_find(struct span name);

/* docs/openapi.json */
[[nodiscard]] struct span web_files_openapi(void);

#endif
