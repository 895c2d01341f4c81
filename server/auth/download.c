#include "server/auth/download.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>

#include "server/auth/limits.h"

#define LIBRARY "libcurl.so.4"

static struct {
    CURLcode (*global_init)(long flags);
    CURL *(*init)(void);
    CURLcode (*setopt)(CURL *easy, CURLoption option, ...);
    CURLcode (*perform)(CURL *easy);
    void (*cleanup)(CURL *easy);
} curl;

/* NULL: the URL names no file. Kafka's documents write file:/path, and others file:///path. */
static const char *path_of(const char *url)
{
    return strncmp(url, "file:", 5) == 0 ? url + 5 : NULL;
}

static bool find(void *library, const char *name, void *function)
{
    void *symbol = dlsym(library, name);
    memcpy(function, &symbol, sizeof symbol);
    return symbol != NULL;
}

bool download_prepare(struct download *download)
{
    if (path_of(download->url) != NULL) {
        return true;
    }
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL || !find(library, "curl_global_init", &curl.global_init) ||
        !find(library, "curl_easy_init", &curl.init) ||
        !find(library, "curl_easy_setopt", &curl.setopt) ||
        !find(library, "curl_easy_perform", &curl.perform) ||
        !find(library, "curl_easy_cleanup", &curl.cleanup) ||
        curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        snprintf(download->why, sizeof download->why,
                 LIBRARY " cannot be loaded; install libcurl4, or use a file");
        return false;
    }
    return true;
}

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

static bool read_file(struct download *download, const char *path)
{
    FILE *file = fopen(path, "re");
    char chunk[4096];
    size_t len = 0;
    while (file != NULL && (len = fread(chunk, 1, sizeof chunk, file)) > 0 &&
           take(chunk, 1, len, download) > 0) {
    }
    if (file == NULL || ferror(file)) {
        snprintf(download->why, sizeof download->why, "%s", strerror(errno));
    }
    if (file != NULL) {
        fclose(file);
    }
    return download->why[0] == '\0';
}

static int is_cancelled(void *ctx, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    (void)a, (void)b, (void)c, (void)d;
    return atomic_load(&((struct download *)ctx)->is_cancelled);
}

/* It follows no redirection, which could lead from https to http. */
static bool read_http(struct download *download)
{
    char error[CURL_ERROR_SIZE] = "libcurl failed";
    CURL *easy = curl.init();
    curl.setopt(easy, CURLOPT_URL, download->url);
    curl.setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl.setopt(easy, CURLOPT_FAILONERROR, 1L);
    curl.setopt(easy, CURLOPT_TIMEOUT_MS, (long)LOGIN_FETCH_MS);
    curl.setopt(easy, CURLOPT_ERRORBUFFER, error);
    curl.setopt(easy, CURLOPT_WRITEFUNCTION, take);
    curl.setopt(easy, CURLOPT_WRITEDATA, download);
    curl.setopt(easy, CURLOPT_NOPROGRESS, 0L);
    curl.setopt(easy, CURLOPT_XFERINFOFUNCTION, is_cancelled);
    curl.setopt(easy, CURLOPT_XFERINFODATA, download);
    if (download->ca_file[0] != '\0') {
        curl.setopt(easy, CURLOPT_CAINFO, download->ca_file);
        curl.setopt(easy, CURLOPT_CAPATH, (const char *)NULL);
    }
    CURLcode code = curl.perform(easy);
    curl.cleanup(easy);
    if (code != CURLE_OK && download->why[0] == '\0') {
        snprintf(download->why, sizeof download->why, "%s", error);
    }
    return code == CURLE_OK;
}

bool download_run(struct download *download)
{
    const char *path = path_of(download->url);
    download->text.len = 0;
    download->why[0] = '\0';
    buf_reserve(&download->text, 1);
    return path != NULL ? read_file(download, path) : read_http(download);
}
