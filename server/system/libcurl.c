#include "server/system/libcurl.h"

#include <dlfcn.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/build.h"
#include "server/system/system_cas.h"

#define LIBRARY "libcurl.so.4"

struct libcurl libcurl;

static bool load(void)
{
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        return false;
    }

    CURLcode (*global_init)(long flags) = NULL;
    const struct {
        const char *name;
        void *pointer;
    } functions[] = {
        {"curl_global_init", &global_init},      {"curl_easy_init", &libcurl.init},
        {"curl_easy_setopt", &libcurl.setopt},   {"curl_easy_perform", &libcurl.perform},
        {"curl_easy_getinfo", &libcurl.getinfo}, {"curl_easy_cleanup", &libcurl.cleanup},
    };
    for (size_t i = 0; i < sizeof functions / sizeof functions[0]; i++) {
        void *symbol = dlsym(library, functions[i].name);
        if (symbol == NULL) {
            return false;
        }
        /* ISO C has no cast from an object pointer to a function pointer. */
        memcpy(functions[i].pointer, &symbol, sizeof symbol);
    }
    return global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

const char *libcurl_load(void)
{
    static bool is_loaded;
    if (!is_loaded) {
        is_loaded = load();
    }
    return is_loaded ? NULL : LIBRARY " cannot be loaded; install libcurl4";
}

CURL *libcurl_new_transfer(const char *ca_file)
{
    CURL *easy = libcurl.init();
    ensure(easy != NULL);
    libcurl.setopt(easy, CURLOPT_NOSIGNAL, 1L);
    /* Firewalls such as AWS WAF reject a request without it. */
    libcurl.setopt(easy, CURLOPT_USERAGENT, "roster/" ROSTER_VERSION);
    system_cas_apply(easy, libcurl.setopt);
    if (ca_file[0] != '\0') {
        libcurl.setopt(easy, CURLOPT_CAINFO, ca_file);
        libcurl.setopt(easy, CURLOPT_CAPATH, (const char *)NULL);
    }
    return easy;
}
