#include "server/ctl/work/last_good.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "server/ctl/client/credentials.h"
#include "server/system/log/log.h"

enum { READ_BYTES = 16 << 10, FILE_BYTES_MAX = 16 << 20 };

static struct {
    int fd;
    struct buf content;
    bool is_failing; /* its source has failed, and that was logged */
} items[LAST_GOOD_ITEMS];

static const struct {
    const char *name; /* of its option */
    CURLoption curl_option;
} tls_files[] = {
    [LAST_GOOD_CA] = {"ca-file", CURLOPT_CAINFO},
    [LAST_GOOD_CERT] = {"cert-file", CURLOPT_SSLCERT},
    [LAST_GOOD_KEY] = {"key-file", CURLOPT_SSLKEY},
};

/* ---- Items ---- */

int last_good_fd(enum last_good_item item)
{
    return items[item].fd;
}

struct span last_good_get(enum last_good_item item)
{
    struct buf *content = &items[item].content;
    return content->len == 0 ? SPAN_LITERAL("") : buf_span(content);
}

void last_good_set(enum last_good_item item, struct span content)
{
    if (span_equal(content, last_good_get(item))) {
        return;
    }
    /* After an error the content still differs, so the next call tries again. */
    if (pwrite(items[item].fd, content.data, content.len, 0) != (ssize_t)content.len) {
        return;
    }
    if (ftruncate(items[item].fd, (off_t)content.len) != 0) {
        return;
    }
    items[item].content.len = 0;
    buf_append(&items[item].content, content.data, content.len);
}

/* Leaves [content] empty after an error. */
static void read_to_end(int fd, struct buf *content)
{
    while (content->len <= FILE_BYTES_MAX) {
        ssize_t count = read(fd, buf_reserve(content, READ_BYTES), READ_BYTES);
        if (count == 0) {
            return;
        }
        if (count < 0) {
            break;
        }
        content->len += (size_t)count;
    }
    content->len = 0;
}

void last_good_inherit(int first_fd)
{
    for (int item = 0; item < LAST_GOOD_ITEMS; item++) {
        items[item].fd = first_fd + item;
        read_to_end(items[item].fd, &items[item].content);
    }
    credentials_set_secret(last_good_get(LAST_GOOD_SECRET));
}

/* ---- Credentials ---- */

static void note_source(enum last_good_item item, const char *name, bool has_failed)
{
    if (has_failed && !items[item].is_failing) {
        log_event(LOG_LEVEL_WARN, "credentials_unreadable option=%s effect=\"%s\"", name,
                  "the last good one is used until the file has content again");
    }
    items[item].is_failing = has_failed;
}

/* Appends the present content of a TLS file. Returns false if the file is given, and has none. */
static bool read_tls_file(enum last_good_item item, struct buf *content)
{
    const char *path = credentials_path(tls_files[item].name);
    if (path == NULL) {
        return true;
    }
    struct span known = last_good_get(item);
    if (known.len > 0 && credentials_is_read_once(path)) {
        buf_append(content, known.data, known.len);
        return true;
    }

    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        read_to_end(fd, content);
        close(fd);
    }
    if (known.len > 0) {
        note_source(item, tls_files[item].name, content->len == 0);
    }
    return content->len > 0;
}

/* Takes the TLS files from [first] to [last], either all or none. Returns the path of one that has
 * no content, or NULL. */
static const char *refresh_together(enum last_good_item first, enum last_good_item last)
{
    struct buf contents[LAST_GOOD_ITEMS] = {0};
    const char *failed_path = NULL;
    for (enum last_good_item item = first; item <= last; item++) {
        if (!read_tls_file(item, &contents[item])) {
            failed_path = credentials_path(tls_files[item].name);
        }
    }
    for (enum last_good_item item = first; item <= last; item++) {
        if (failed_path == NULL && contents[item].len > 0) {
            last_good_set(item, buf_span(&contents[item]));
        }
        buf_close(&contents[item]);
    }
    return failed_path;
}

static const char *refresh_tls_files(void)
{
    const char *failed_ca = refresh_together(LAST_GOOD_CA, LAST_GOOD_CA);
    /* A new certificate would not match the last good key. */
    const char *failed_pair = refresh_together(LAST_GOOD_CERT, LAST_GOOD_KEY);
    return failed_ca != NULL ? failed_ca : failed_pair;
}

const char *last_good_open(bool uses_tls)
{
    for (int item = 0; item < LAST_GOOD_ITEMS; item++) {
        items[item].fd = memfd_create("roster-last-good", MFD_CLOEXEC);
        ensure(items[item].fd >= 0);
    }
    return uses_tls ? refresh_tls_files() : NULL;
}

/* libcurl calls this for each new connection, before it loads the TLS files. */
static int on_new_socket(void *ctx, curl_socket_t socket, curlsocktype purpose)
{
    (void)ctx;
    (void)socket;
    (void)purpose;
    refresh_tls_files();
    return CURL_SOCKOPT_OK;
}

void last_good_apply(CURL *curl, bool has_tls)
{
    bool is_secret_current = credentials_apply(curl);
    bool has_token = credentials_path("token-file") != NULL;
    note_source(LAST_GOOD_SECRET, has_token ? "token-file" : "password-file", !is_secret_current);
    last_good_set(LAST_GOOD_SECRET, credentials_secret());
    if (!has_tls) {
        return;
    }

    curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, on_new_socket);
    for (enum last_good_item item = LAST_GOOD_CA; item <= LAST_GOOD_KEY; item++) {
        if (credentials_path(tls_files[item].name) != NULL) {
            char path[32];
            snprintf(path, sizeof path, "/proc/self/fd/%d", items[item].fd);
            curl_easy_setopt(curl, tls_files[item].curl_option, path);
        }
    }
}
