#include "server/system/s3.h"

#include <openssl/sha.h>
#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>

#include "rpc/base/ensure.h"
#include "server/system/libcurl.h"

#define SCHEME "s3://"
/* Releases of libcurl differ in how they sign a path with other characters. */
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-/"

enum { STALL_S = 60, HEADERS_MAX = 4, PUT_RESPONSE_BYTES = 65536 };
enum {
    STATUS_OK = 200,
    STATUS_FIRST_UNSUCCESSFUL = 300,
    STATUS_PRECONDITION_FAILED = 412,
    STATUS_BAD_GATEWAY = 502,
    STATUS_GATEWAY_TIMEOUT = 504
};

struct request {
    CURL *easy;
    struct curl_slist headers[HEADERS_MAX];
    size_t headers_count;
    struct buf *response;
    size_t max_bytes;
    int64_t timeout_ms;
    bool has_etag;
};

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);
    bool is_set = value != NULL && value[0] != '\0';
    return is_set ? value : otherwise;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool s3_is_url(const char *name)
{
    return starts_with(name, SCHEME);
}

const char *s3_prepare(const char *url)
{
    const char *path = url + strlen(SCHEME);
    const char *endpoint = variable("AWS_ENDPOINT_URL", "https://");
    bool has_bucket = strcspn(path, "/") > 0;
    bool has_valid_characters = strspn(path, NAME_CHARACTERS) == strlen(path);
    if (!has_bucket || !has_valid_characters) {
        return "must be s3://BUCKET/PATH, with only letters, digits, '.', '_', '-' and '/'";
    }
    if (variable("AWS_ACCESS_KEY_ID", NULL) == NULL ||
        variable("AWS_SECRET_ACCESS_KEY", NULL) == NULL) {
        return "set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    }
    if (!starts_with(endpoint, "https://") && !starts_with(endpoint, "http://")) {
        return "AWS_ENDPOINT_URL must begin with https:// or http://";
    }
    return libcurl_load();
}

__attribute__((format(printf, 1, 2))) static char *text_new(const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    ensure(vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    return text;
}

static void add_header(struct request *request, const char *name, const char *value)
{
    ensure(request->headers_count < HEADERS_MAX);
    struct curl_slist *header = &request->headers[request->headers_count++];
    header->data = text_new("%s: %s", name, value);
    /* The list runs backwards through the array, so the new header is its head. */
    header->next = header == request->headers ? NULL : header - 1;
    libcurl.setopt(request->easy, CURLOPT_HTTPHEADER, header);
}

/* AWS requires the payload's hash in a header, which libcurl 7.88 does not add. The store rejects a
 * body that does not match it. */
static void sign(struct request *request, const char *region, struct span body)
{
    uint8_t sum[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof sum + 1];
    char *scope = text_new("aws:amz:%s:s3", region);
    const char *session = variable("AWS_SESSION_TOKEN", NULL);
    ensure(SHA256(body.data, body.len, sum) != NULL);
    for (size_t i = 0; i < sizeof sum; i++) {
        snprintf(hex + 2 * i, 3, "%02x", sum[i]);
    }
    add_header(request, "x-amz-content-sha256", hex);
    if (session != NULL) {
        add_header(request, "x-amz-security-token", session);
    }
    libcurl.setopt(request->easy, CURLOPT_AWS_SIGV4, scope);
    libcurl.setopt(request->easy, CURLOPT_USERNAME, getenv("AWS_ACCESS_KEY_ID"));
    libcurl.setopt(request->easy, CURLOPT_PASSWORD, getenv("AWS_SECRET_ACCESS_KEY"));
    free(scope);
}

static void set_endpoint(CURL *easy, const char *region, const char *path)
{
    const char *endpoint = variable("AWS_ENDPOINT_URL", NULL);
    const char *ca_file = variable("AWS_CA_BUNDLE", NULL);
    char *url;
    if (endpoint == NULL) {
        url = text_new("https://s3.%s.amazonaws.com/%s", region, path);
    } else {
        const char *separator = endpoint[strlen(endpoint) - 1] == '/' ? "" : "/";
        url = text_new("%s%s%s", endpoint, separator, path);
    }
    libcurl.setopt(easy, CURLOPT_URL, url);
    free(url);
    if (ca_file != NULL) {
        libcurl.setopt(easy, CURLOPT_CAINFO, ca_file);
        libcurl.setopt(easy, CURLOPT_CAPATH, (const char *)NULL);
    }
}

static size_t on_header(char *bytes, size_t size, size_t count, void *ctx)
{
    struct request *request = ctx;
    static const char name[] = "etag:";
    if (size * count > strlen(name) && strncasecmp(bytes, name, strlen(name)) == 0) {
        request->has_etag = true;
    }
    return size * count;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *ctx)
{
    struct request *request = ctx;
    buf_append(request->response, bytes, size * count);
    if (request->response->len > request->max_bytes) {
        return 0; /* libcurl aborts the transfer */
    }
    return size * count;
}

/* Quotes only the message, since the rest of an error document can repeat the session token. */
static void describe_status(long status, struct buf *response, char error[S3_ERROR_BYTES])
{
    buf_put_u8(response, '\0');
    const char *tag = strstr((const char *)response->data, "<Message>");
    const char *message = "not the response for an object; check the name and AWS_ENDPOINT_URL";
    if (status == STATUS_PRECONDITION_FAILED) {
        message = "the object already exists; choose another name";
    } else if (tag != NULL) {
        message = tag + strlen("<Message>");
    }
    snprintf(error, S3_ERROR_BYTES, "HTTP %ld: %.*s", status, (int)strcspn(message, "<\n"),
             message);
}

static void set_transfer_options(struct request *request, char error[S3_ERROR_BYTES])
{
    _Static_assert(S3_ERROR_BYTES >= CURL_ERROR_SIZE, "libcurl writes its errors there");
    CURL *easy = request->easy;
    libcurl.setopt(easy, CURLOPT_NOSIGNAL, 1L);
    libcurl.setopt(easy, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms);
    libcurl.setopt(easy, CURLOPT_CONNECTTIMEOUT, (long)STALL_S);
    libcurl.setopt(easy, CURLOPT_LOW_SPEED_TIME, (long)STALL_S);
    libcurl.setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1024L); /* bytes per second */
    libcurl.setopt(easy, CURLOPT_ERRORBUFFER, error);
    libcurl.setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
    libcurl.setopt(easy, CURLOPT_HEADERDATA, request);
    libcurl.setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
    libcurl.setopt(easy, CURLOPT_WRITEDATA, request);
}

/* Whether the store may have executed a request that has failed. */
static bool is_outcome_unknown(CURLcode code, long status, long sent_bytes)
{
    bool is_from_proxy = status == STATUS_BAD_GATEWAY || status == STATUS_GATEWAY_TIMEOUT;
    if (is_from_proxy) {
        return true;
    }
    bool was_cut_off = code != CURLE_OK && sent_bytes > 0;
    bool was_rejected = status >= STATUS_FIRST_UNSUCCESSFUL;
    return was_cut_off && !was_rejected;
}

/* Sends and frees the request. Success needs an ETag, because a web page at a wrong endpoint may
 * respond with 200 to anything. */
static enum s3_result perform(struct request *request,
                              const char *url,
                              struct span body,
                              char error[S3_ERROR_BYTES])
{
    const char *region = variable("AWS_REGION", "us-east-1");
    CURL *easy = request->easy;
    long status = 0;
    long sent = 0;
    ensure(easy != NULL);
    set_endpoint(easy, region, url + strlen(SCHEME));
    sign(request, region, body);
    set_transfer_options(request, error);

    CURLcode code = libcurl.perform(easy);
    libcurl.getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    libcurl.getinfo(easy, CURLINFO_REQUEST_SIZE, &sent);
    libcurl.cleanup(easy);
    for (size_t i = 0; i < request->headers_count; i++) {
        free(request->headers[i].data);
    }

    bool is_ok = code == CURLE_OK && status == STATUS_OK;
    if (is_ok && request->has_etag) {
        return S3_OK;
    }
    if (code == CURLE_OK) {
        describe_status(status, request->response, error);
    } else if (error[0] == '\0') {
        snprintf(error, S3_ERROR_BYTES, "libcurl error %d", (int)code);
    }
    return is_outcome_unknown(code, status, sent) ? S3_UNKNOWN : S3_FAILED;
}

enum s3_result s3_put(const char *url,
                      struct span bytes,
                      bool is_exclusive,
                      int64_t timeout_ms,
                      char error[S3_ERROR_BYTES])
{
    if (strchr(url + strlen(SCHEME), '/') == NULL || url[strlen(url) - 1] == '/') {
        snprintf(error, S3_ERROR_BYTES, "add the name of the object"); /* or it creates a bucket */
        return S3_FAILED;
    }
    struct buf response = BUF_EMPTY;
    struct request request = {.easy = libcurl.init(),
                              .response = &response,
                              .max_bytes = PUT_RESPONSE_BYTES,
                              .timeout_ms = timeout_ms};
    libcurl.setopt(request.easy, CURLOPT_CUSTOMREQUEST, "PUT");
    libcurl.setopt(request.easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)bytes.len);
    libcurl.setopt(request.easy, CURLOPT_POSTFIELDS, bytes.data);
    add_header(&request, "content-type", "application/octet-stream");
    if (is_exclusive) {
        add_header(&request, "if-none-match", "*");
    }
    enum s3_result result = perform(&request, url, bytes, error);
    if (result == S3_OK && response.len > 0) { /* a static page can have an ETag, too */
        describe_status(STATUS_OK, &response, error);
        result = S3_FAILED;
    }
    buf_close(&response);
    return result;
}

bool s3_get(const char *url,
            struct buf *out,
            size_t max_bytes,
            int64_t timeout_ms,
            char error[S3_ERROR_BYTES])
{
    struct request request = {
        .easy = libcurl.init(), .response = out, .max_bytes = max_bytes, .timeout_ms = timeout_ms};
    return perform(&request, url, SPAN_LITERAL(""), error) == S3_OK;
}
