#include "server/ctl/client/ca_store.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <sys/stat.h>

#include "rpc/base/ensure.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/client/nodes.h"
#include "server/system/system_cas.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of the two below */
static X509_STORE *store;                                /* NULL: none was loaded yet */
static struct stat loaded;                               /* its file, just before that was read */

static struct system_cas find_cas(void)
{
    const char *named = credentials_path("ca-file");
    if (named != NULL) {
        return (struct system_cas){.file = named}; /* no other CA counts */
    }
    return system_cas_find();
}

static bool is_loaded(const struct stat *file)
{
    bool is_same_file = file->st_dev == loaded.st_dev && file->st_ino == loaded.st_ino;
    bool is_unchanged = file->st_size == loaded.st_size &&
                        file->st_ctim.tv_sec == loaded.st_ctim.tv_sec &&
                        file->st_ctim.tv_nsec == loaded.st_ctim.tv_nsec;
    return store != NULL && is_same_file && is_unchanged;
}

/* Returns NULL if the file is invalid. */
static X509_STORE *load(struct system_cas cas)
{
    X509_STORE *fresh = X509_STORE_new();
    ensure(fresh != NULL);
    bool is_valid = X509_STORE_load_file(fresh, cas.file) == 1;
    if (is_valid && cas.directory != NULL) {
        is_valid = X509_STORE_load_path(fresh, cas.directory) == 1;
    }
    if (!is_valid) {
        ERR_clear_error();
        X509_STORE_free(fresh);
        return NULL;
    }
    /* As in libcurl's own store, an intermediate CA is enough. */
    X509_STORE_set_flags(fresh, X509_V_FLAG_TRUSTED_FIRST | X509_V_FLAG_PARTIAL_CHAIN);
    return fresh;
}

/* Returns whether [store] is current. */
static bool refresh(void)
{
    struct system_cas cas = find_cas();
    struct stat file;
    if (cas.file == NULL || stat(cas.file, &file) != 0) {
        return false;
    }
    /* After a failure here, libcurl could not read a pipe again. */
    if (!S_ISREG(file.st_mode)) {
        return false;
    }
    if (is_loaded(&file)) {
        return true;
    }
    X509_STORE *fresh = load(cas);
    if (fresh == NULL) {
        return false;
    }
    X509_STORE_free(store); /* each connection has its own reference */
    store = fresh;
    loaded = file;
    return true;
}

/* The context's default store is left alone, because libcurl writes to it. The chain store
 * completes a client certificate that comes without its intermediate CA. */
static CURLcode on_context(CURL *curl, void *context, void *ctx)
{
    (void)curl;
    (void)ctx;
    ensure(pthread_mutex_lock(&lock) == 0);
    ensure(SSL_CTX_set1_verify_cert_store(context, store) == 1);
    ensure(SSL_CTX_set1_chain_cert_store(context, store) == 1);
    ensure(pthread_mutex_unlock(&lock) == 0);
    return CURLE_OK;
}

void ca_store_apply(CURL *curl, const char *url)
{
    if (!nodes_has_tls(url)) {
        return;
    }
    ensure(pthread_mutex_lock(&lock) == 0);
    bool is_current = refresh();
    ensure(pthread_mutex_unlock(&lock) == 0);
    if (!is_current) {
        return;
    }

    /* Only a libcurl that is built with OpenSSL has this option. */
    CURLcode code = curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, on_context);
    if (code == CURLE_OK) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
}
