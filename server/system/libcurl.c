#include "server/system/libcurl.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <string.h>

#define LIBRARY "libcurl.so.4"

struct libcurl libcurl;

static bool find(void *library, const char *name, void *function)
{
    void *symbol = dlsym(library, name);
    memcpy(function, &symbol, sizeof symbol);
    return symbol != NULL;
}

const char *libcurl_load(void)
{
    static bool is_loaded;
    if (!is_loaded) {
        CURLcode (*global_init)(long flags);
        void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
        is_loaded = library != NULL && find(library, "curl_global_init", &global_init) &&
                    find(library, "curl_easy_init", &libcurl.init) &&
                    find(library, "curl_easy_setopt", &libcurl.setopt) &&
                    find(library, "curl_easy_perform", &libcurl.perform) &&
                    find(library, "curl_easy_getinfo", &libcurl.getinfo) &&
                    find(library, "curl_easy_cleanup", &libcurl.cleanup) &&
                    global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
    }
    return is_loaded ? NULL : LIBRARY " cannot be loaded; install libcurl4";
}
