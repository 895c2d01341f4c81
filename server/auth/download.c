#include "server/auth/download.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "server/auth/limits.h"
#include "server/system/libcurl.h"

/* NULL: the URL names no file. Kafka's documents write file:/path, and others file:///path. */
static const char *path_of(const char *url)
{
    size_t len = strlen("file:");
    return strncmp(url, "file:", len) == 0 ? url + len : NULL;
}

const char *download_prepare(const struct download *download)
{
    if (path_of(download->url) != NULL) {
        return NULL;
    }
    return libcurl_load();
}

/* libcurl's write callback. Returning 0 ends the transfer. */
static size_t take(char *bytes, size_t size, size_t count, void *ctx)
{
    struct download *download = ctx;
    if (download->text.len + size * count > LOGIN_KEY_SET_BYTES) {
        snprintf(download->why, sizeof download->why, "it has more than %d bytes",
                 LOGIN_KEY_SET_BYTES);
        return 0;
    }
    buf_append(&download->text, bytes, size * count);
    return size * count;
}

static void reset(struct download *download)
{
    download->text.len = 0;
    download->why[0] = '\0';
    buf_reserve(&download->text, 1); /* so that an empty document is not a null span */
}

static void set_file_error(struct download *download, const char *path)
{
    snprintf(download->why, sizeof download->why, "%.200s: %s", path, strerror(errno));
}

bool download_file(struct download *download, const char *path)
{
    reset(download);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        set_file_error(download, path);
        return false;
    }

    char chunk[4096];
    size_t len;
    while ((len = fread(chunk, 1, sizeof chunk, file)) > 0) {
        if (take(chunk, 1, len, download) == 0) {
            break;
        }
    }
    if (ferror(file)) {
        set_file_error(download, path);
    }
    fclose(file);
    return download->why[0] == '\0';
}

/* libcurl's progress callback. Any result but 0 ends the transfer. */
static int is_cancelled(void *ctx,
                        curl_off_t to_receive,
                        curl_off_t received,
                        curl_off_t to_send,
                        curl_off_t sent)
{
    struct download *download = ctx;
    (void)to_receive;
    (void)received;
    (void)to_send;
    (void)sent;
    return atomic_load(&download->is_cancelled);
}

/* A redirect is not followed, since it could lead from https to http. */
static void report_redirect(struct download *download, CURL *easy)
{
    long status = 0;
    const char *location = NULL;
    libcurl.getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    libcurl.getinfo(easy, CURLINFO_REDIRECT_URL, &location);
    const char *slashes = location == NULL ? NULL : strstr(location, "://");
    if (slashes == NULL) {
        return;
    }

    /* The location may repeat the configured URL's password and query, which are secrets. */
    const char *authority = slashes + strlen("://");
    const char *at_sign = memrchr(authority, '@', strcspn(authority, "/?#"));
    const char *host = at_sign == NULL ? authority : at_sign + 1;
    snprintf(download->why, sizeof download->why,
             "HTTP %ld redirects to %.*s%.*s; redirects are not followed, so set the final URL",
             status, (int)(authority - location), location, min((int)strcspn(host, "?#"), 200),
             host);
}

static bool read_http(struct download *download)
{
    char error[CURL_ERROR_SIZE] = "";
    CURL *easy = libcurl_new_transfer(download->ca_file);
    reset(download);
    libcurl.setopt(easy, CURLOPT_URL, download->url);
    libcurl.setopt(easy, CURLOPT_FAILONERROR, 1L);
    libcurl.setopt(easy, CURLOPT_TIMEOUT_MS, (long)LOGIN_FETCH_MS);
    libcurl.setopt(easy, CURLOPT_ERRORBUFFER, error);
    libcurl.setopt(easy, CURLOPT_WRITEFUNCTION, take);
    libcurl.setopt(easy, CURLOPT_WRITEDATA, download);
    libcurl.setopt(easy, CURLOPT_NOPROGRESS, 0L);
    libcurl.setopt(easy, CURLOPT_XFERINFOFUNCTION, is_cancelled);
    libcurl.setopt(easy, CURLOPT_XFERINFODATA, download);
    if (download->token != NULL) {
        libcurl.setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        libcurl.setopt(easy, CURLOPT_XOAUTH2_BEARER, download->token);
    }

    CURLcode code = libcurl.perform(easy);
    report_redirect(download, easy);
    libcurl.cleanup(easy);
    if (code != CURLE_OK && download->why[0] == '\0') {
        snprintf(download->why, sizeof download->why, "%s",
                 error[0] != '\0' ? error : "libcurl failed");
    }
    return download->why[0] == '\0';
}

bool download_run(struct download *download)
{
    const char *path = path_of(download->url);
    if (path != NULL) {
        return download_file(download, path);
    }
    return read_http(download);
}
