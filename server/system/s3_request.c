#include "server/system/s3_request.h"

#include <limits.h>
#include <openssl/sha.h>
#include <stdarg.h>
#include <stdlib.h>
#include <strings.h>

#include "rpc/base/ensure.h"
#include "server/system/aws_environment.h"
#include "server/system/libcurl.h"

enum { STALL_S = 60, HEADERS_MAX = 4, REGION_BYTES = 64 };
enum {
    STATUS_OK = 200,
    STATUS_FIRST_UNSUCCESSFUL = 300,
    STATUS_BAD_REQUEST = 400,
    STATUS_REQUEST_TIMEOUT = 408,
    STATUS_CONFLICT = 409,
    STATUS_PRECONDITION_FAILED = 412,
    STATUS_TOO_MANY_REQUESTS = 429,
    STATUS_INTERNAL_ERROR = 500,
    STATUS_BAD_GATEWAY = 502,
    STATUS_UNAVAILABLE = 503,
    STATUS_GATEWAY_TIMEOUT = 504
};

struct transfer {
    const struct s3_request *request;
    struct aws_environment aws;
    CURL *easy;
    struct curl_slist headers[HEADERS_MAX];
    size_t headers_count;

    CURLcode code;
    long status;
    long sent_bytes;
    bool has_etag;
    char bucket_region[REGION_BYTES]; /* empty: the response names none */
};

__attribute__((format(printf, 1, 2))) static char *text_new(const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    ensure(vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    return text;
}

static void add_header(struct transfer *transfer, const char *name, const char *value)
{
    ensure(transfer->headers_count < HEADERS_MAX);
    struct curl_slist *header = &transfer->headers[transfer->headers_count++];
    header->data = text_new("%s: %s", name, value);
    /* The list runs backwards through the array, so the new header is its head. */
    header->next = header == transfer->headers ? NULL : header - 1;
    libcurl.setopt(transfer->easy, CURLOPT_HTTPHEADER, header);
}

/* AWS requires the payload's hash in a header, which libcurl 7.88 does not add. The store rejects a
 * body that does not match it. */
static void sign(struct transfer *transfer)
{
    struct span body = transfer->request->body;
    uint8_t sum[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof sum + 1];
    char *scope = text_new("aws:amz:%s:s3", transfer->aws.region);
    ensure(SHA256(body.data, body.len, sum) != NULL);
    for (size_t i = 0; i < sizeof sum; i++) {
        snprintf(hex + 2 * i, 3, "%02x", sum[i]);
    }
    add_header(transfer, "x-amz-content-sha256", hex);
    if (transfer->aws.session_token != NULL) {
        add_header(transfer, "x-amz-security-token", transfer->aws.session_token);
    }
    libcurl.setopt(transfer->easy, CURLOPT_AWS_SIGV4, scope);
    libcurl.setopt(transfer->easy, CURLOPT_USERNAME, transfer->aws.key_id);
    libcurl.setopt(transfer->easy, CURLOPT_PASSWORD, transfer->aws.secret);
    free(scope);
}

static void set_upload(struct transfer *transfer)
{
    const struct s3_request *request = transfer->request;
    libcurl.setopt(transfer->easy, CURLOPT_CUSTOMREQUEST, "PUT");
    libcurl.setopt(transfer->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body.len);
    libcurl.setopt(transfer->easy, CURLOPT_POSTFIELDS, request->body.data);
    add_header(transfer, "content-type", "application/octet-stream");
    if (request->is_exclusive) {
        add_header(transfer, "if-none-match", "*");
    }
}

/* Returns what follows [name] in the header's line, or NULL. */
static const char *value_of(const char *line, size_t len, const char *name)
{
    if (len <= strlen(name) || strncasecmp(line, name, strlen(name)) != 0) {
        return NULL;
    }
    return line + strlen(name);
}

static size_t on_header(char *line, size_t size, size_t count, void *ctx)
{
    struct transfer *transfer = ctx;
    size_t len = size * count;
    if (value_of(line, len, "etag:") != NULL) {
        transfer->has_etag = true;
    }
    const char *region = value_of(line, len, "x-amz-bucket-region: ");
    if (region != NULL) {
        char *copy = transfer->bucket_region;
        snprintf(copy, REGION_BYTES, "%.*s", (int)(line + len - region), region);
        copy[strcspn(copy, " \r\n")] = '\0';
    }
    return len;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *ctx)
{
    const struct transfer *transfer = ctx;
    const struct s3_request *request = transfer->request;
    buf_append(request->response, bytes, size * count);
    if (request->response->len > request->max_bytes) {
        return 0; /* libcurl aborts the transfer */
    }
    return size * count;
}

static void set_options(struct transfer *transfer, int64_t timeout_ms, char error[S3_ERROR_BYTES])
{
    static_assert(S3_ERROR_BYTES >= CURL_ERROR_SIZE, "libcurl writes its errors there");
    CURL *easy = transfer->easy;
    char *url = aws_environment_url(&transfer->aws, transfer->request->path);
    libcurl.setopt(easy, CURLOPT_URL, url);
    free(url);
    if (timeout_ms < INT_MAX) { /* libcurl takes no longer limit */
        libcurl.setopt(easy, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    }
    libcurl.setopt(easy, CURLOPT_CONNECTTIMEOUT, (long)STALL_S);
    libcurl.setopt(easy, CURLOPT_LOW_SPEED_TIME, (long)STALL_S);
    libcurl.setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1024L); /* bytes per second */
    libcurl.setopt(easy, CURLOPT_ERRORBUFFER, error);
    libcurl.setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
    libcurl.setopt(easy, CURLOPT_HEADERDATA, transfer);
    libcurl.setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
    libcurl.setopt(easy, CURLOPT_WRITEDATA, transfer);
}

static void perform(struct transfer *transfer, int64_t timeout_ms, char error[S3_ERROR_BYTES])
{
    transfer->easy = libcurl_new_transfer(transfer->aws.ca_file);
    if (transfer->request->is_put) {
        set_upload(transfer);
    }
    sign(transfer);
    set_options(transfer, timeout_ms, error);

    transfer->code = libcurl.perform(transfer->easy);
    libcurl.getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &transfer->status);
    libcurl.getinfo(transfer->easy, CURLINFO_REQUEST_SIZE, &transfer->sent_bytes);
    libcurl.cleanup(transfer->easy);
    for (size_t i = 0; i < transfer->headers_count; i++) {
        free(transfer->headers[i].data);
    }
}

/* A web page at a wrong endpoint may respond with 200 to anything. A static one even has an ETag,
 * but the store's response to a PUT has no body. */
static bool has_succeeded(const struct transfer *transfer)
{
    bool is_ok = transfer->code == CURLE_OK && transfer->status == STATUS_OK;
    bool has_stray_body = transfer->request->is_put && transfer->request->response->len > 0;
    return is_ok && transfer->has_etag && !has_stray_body;
}

/* Quotes only the message, since the rest of an error document can repeat the session token. */
static void describe_status(const struct transfer *transfer,
                            const char *document,
                            char error[S3_ERROR_BYTES])
{
    const char *region = transfer->bucket_region;
    if (region[0] != '\0' && strcmp(region, transfer->aws.region) != 0) {
        snprintf(error, S3_ERROR_BYTES,
                 "HTTP %ld: the bucket is not in the region %.64s; set AWS_REGION=%s",
                 transfer->status, transfer->aws.region, region);
        return;
    }

    const char *tag = strstr(document, "<Message>");
    const char *message = "not the response for an object; check the name and AWS_ENDPOINT_URL";
    if (transfer->status == STATUS_PRECONDITION_FAILED) {
        message = "the object already exists; choose another name";
    } else if (tag != NULL) {
        message = tag + strlen("<Message>");
    } else if (transfer->status >= STATUS_INTERNAL_ERROR) {
        message = "the store has failed; try again later";
    }
    snprintf(error, S3_ERROR_BYTES, "HTTP %ld: %.*s", transfer->status,
             (int)strcspn(message, "<\n"), message);
}

/* Whether the store may have executed a request that has failed. */
static bool is_outcome_unknown(const struct transfer *transfer)
{
    long status = transfer->status;
    bool is_from_proxy = status == STATUS_BAD_GATEWAY || status == STATUS_GATEWAY_TIMEOUT;
    if (is_from_proxy || status == STATUS_INTERNAL_ERROR) {
        return true;
    }
    bool was_cut_off = transfer->code != CURLE_OK && transfer->sent_bytes > 0;
    bool was_rejected = status >= STATUS_FIRST_UNSUCCESSFUL;
    return was_cut_off && !was_rejected;
}

static bool is_transient_status(long status, const char *document)
{
    switch (status) {
        case STATUS_BAD_REQUEST:
            return strstr(document, "<Code>RequestTimeout</Code>") != NULL;
        case STATUS_REQUEST_TIMEOUT:
        case STATUS_CONFLICT: /* with a concurrent request for the same object */
        case STATUS_TOO_MANY_REQUESTS:
        case STATUS_INTERNAL_ERROR:
        case STATUS_BAD_GATEWAY:
        case STATUS_UNAVAILABLE:
        case STATUS_GATEWAY_TIMEOUT:
            return true;
        default:
            return false;
    }
}

static bool is_network_error(CURLcode code)
{
    static const CURLcode codes[] = {
        CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_CONNECT, CURLE_SSL_CONNECT_ERROR,
        CURLE_OPERATION_TIMEDOUT,   CURLE_SEND_ERROR,      CURLE_RECV_ERROR,
        CURLE_GOT_NOTHING,          CURLE_PARTIAL_FILE,    CURLE_HTTP2,
        CURLE_HTTP2_STREAM,
    };
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        if (code == codes[i]) {
            return true;
        }
    }
    return false;
}

struct s3_outcome s3_request_send(const struct s3_request *request,
                                  int64_t timeout_ms,
                                  char error[S3_ERROR_BYTES])
{
    struct transfer transfer = {.request = request, .aws = aws_environment_read()};
    request->response->len = 0;
    perform(&transfer, timeout_ms, error);
    if (has_succeeded(&transfer)) {
        return (struct s3_outcome){.result = S3_OK};
    }

    struct s3_outcome outcome = {
        .result = is_outcome_unknown(&transfer) ? S3_UNKNOWN : S3_FAILED,
        .is_taken = transfer.status == STATUS_PRECONDITION_FAILED,
        .is_too_large = request->response->len > request->max_bytes,
    };
    /* A store that rejects an upload early also closes the connection. The status says why. */
    if (transfer.code == CURLE_OK || transfer.status >= STATUS_FIRST_UNSUCCESSFUL) {
        buf_put_u8(request->response, '\0');
        const char *document = (const char *)request->response->data;
        describe_status(&transfer, document, error);
        outcome.is_transient = is_transient_status(transfer.status, document);
    } else if (outcome.is_too_large) {
        snprintf(error, S3_ERROR_BYTES, "the response has more than %zu bytes", request->max_bytes);
    } else {
        outcome.is_transient = is_network_error(transfer.code);
    }
    if (error[0] == '\0') {
        snprintf(error, S3_ERROR_BYTES, "libcurl error %d", (int)transfer.code);
    }
    return outcome;
}
