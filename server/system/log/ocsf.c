#include "server/system/log/ocsf.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/base/utf8.h"
#include "rpc/build.h"
#include "rpc/kafka/errors.h"
#include "server/system/ip_text.h"

enum { AUTHENTICATION = 3002, LIFECYCLE = 6002, API_ACTIVITY = 6003, OTHER = 99 };

static const struct {
    int class_uid;
    int activity_id;
    const char *activity_name;
} kinds[] = {
    [AUDIT_LOGIN] = {AUTHENTICATION, 1, "Logon"}, [AUDIT_CREATE] = {API_ACTIVITY, 1, "Create"},
    [AUDIT_READ] = {API_ACTIVITY, 2, "Read"},     [AUDIT_UPDATE] = {API_ACTIVITY, 3, "Update"},
    [AUDIT_DELETE] = {API_ACTIVITY, 4, "Delete"}, [AUDIT_REQUEST] = {API_ACTIVITY, OTHER, NULL},
    [AUDIT_START] = {LIFECYCLE, 3, "Start"},      [AUDIT_STOP] = {LIFECYCLE, 4, "Stop"},
    [AUDIT_NODE] = {LIFECYCLE, OTHER, NULL},
};

static const char *const outcomes[] = {
    [AUDIT_DONE] = "\"severity_id\":1,\"status_id\":1,\"status\":\"Success\"",
    [AUDIT_FAILED] = "\"severity_id\":2,\"status_id\":2,\"status\":\"Failure\"",
    [AUDIT_DENIED] = ("\"severity_id\":3,\"status_id\":2,\"status\":\"Failure\",\"action_id\":2,"
                      "\"action\":\"Denied\""),
    [AUDIT_UNKNOWN] = "\"severity_id\":2,\"status_id\":0,\"status\":\"Unknown\"",
};

static void put(struct buf *line, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void put(struct buf *line, const char *format, ...)
{
    enum { PIECE_BYTES = 256 };
    char *piece = (char *)buf_reserve(line, PIECE_BYTES);
    va_list arguments;
    va_start(arguments, format);
    int len = vsnprintf(piece, PIECE_BYTES, format, arguments);
    va_end(arguments);
    ensure(len >= 0 && len < PIECE_BYTES);
    line->len += (size_t)len;
}

static void put_plain(struct buf *line, const char *text)
{
    buf_append(line, text, strlen(text));
}

/* Takes the first character off the text. A byte that begins none in UTF-8 gives U+FFFD. */
static uint32_t take_character(struct span *text)
{
    enum { REPLACEMENT_CHARACTER = 0xfffd };
    size_t len = utf8_sequence_len(text->data, text->len);
    if (len == 0) {
        *text = span_of(text->data + 1, text->len - 1);
        return REPLACEMENT_CHARACTER;
    }

    /* The first byte's leading ones give the length. Each further byte has six bits. */
    uint32_t code = text->data[0] & (0xffU >> len);
    for (size_t i = 1; i < len; i++) {
        code = code << 6 | (text->data[i] & 0x3fU);
    }
    *text = span_of(text->data + len, text->len - len);
    return code;
}

static void put_escape(struct buf *line, uint32_t unit)
{
    static const uint8_t digits[] = "0123456789abcdef";
    buf_append(line, "\\u", 2);
    for (int shift = 12; shift >= 0; shift -= 4) {
        buf_put_u8(line, digits[(unit >> shift) & 0xf]);
    }
}

static bool needs_escape(uint8_t byte)
{
    bool is_printable = byte >= ' ' && byte <= '~';
    return !is_printable || byte == '"' || byte == '\\';
}

/* The bytes at the beginning that need no escape. */
static size_t count_plain(struct span text)
{
    size_t len = 0;
    while (len < text.len && !needs_escape(text.data[len])) {
        len++;
    }
    return len;
}

static void put_text(struct buf *line, const char *before, struct span text, size_t max_bytes)
{
    put_plain(line, before);
    buf_put_u8(line, '"');
    text.len = min(text.len, max_bytes);
    while (text.len > 0) {
        size_t plain = count_plain(text);
        buf_append(line, text.data, plain);
        text = span_of(text.data + plain, text.len - plain);
        if (text.len == 0) {
            break;
        }
        uint32_t code = take_character(&text);
        if (code == '"' || code == '\\') {
            buf_put_u8(line, '\\');
            buf_put_u8(line, (uint8_t)code);
        } else if (code < 0x10000) {
            put_escape(line, code);
        } else {
            /* JSON escapes such a character as a UTF-16 surrogate pair. */
            put_escape(line, 0xd800 + ((code - 0x10000) >> 10));
            put_escape(line, 0xdc00 + (code & 0x3ff));
        }
    }
    buf_put_u8(line, '"');
}

static void put_name(struct buf *line, const char *before, struct span name, const char *after)
{
    put_text(line, before, name, AUDIT_NAME_BYTES);
    put_plain(line, after);
}

static void put_time(struct buf *line, int64_t wall_ms)
{
    char text[32];
    struct tm utc;
    time_t seconds = (time_t)(wall_ms / 1000);
    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &utc));
    put(line, "{\"time\":%" PRId64 ",\"time_dt\":\"%s.%03dZ\"", wall_ms, text,
        (int)(wall_ms % 1000));
}

static void put_actor_and_endpoints(struct buf *line, const struct audit_event *event)
{
    struct span user = event->who == NULL ? SPAN_EMPTY : event->who->name;
    if (event->kind == AUDIT_LOGIN) {
        put_name(line, ",\"user\":{\"name\":", span_is_null(event->claimed) ? user : event->claimed,
                 "}");
        put_name(line, ",\"auth_protocol_id\":99,\"auth_protocol\":", event->action, "");
    } else {
        put_name(line, ",\"api\":{\"operation\":", event->action, "}");
        put_name(line, ",\"actor\":{\"user\":{\"name\":", user, "}");
        put_name(line, ",\"app_name\":", event->client, "}");
    }
    if (event->who == NULL) {
        put(line, ",\"src_endpoint\":{\"name\":\"rosterd\"}");
    } else {
        char text[IP_TEXT_BYTES];
        put(line, ",\"src_endpoint\":{\"ip\":\"%s\"}", ip_text(text, event->who->address));
    }
    put_name(line, ",\"dst_endpoint\":{\"name\":\"rosterd\",\"svc_name\":", event->listener, "}");
}

static void put_classification(struct buf *line, const struct audit_event *event)
{
    int class_uid = kinds[event->kind].class_uid;
    int activity_id = kinds[event->kind].activity_id;
    /* OCSF defines these two by the class and the activity. */
    int category_uid = class_uid / 1000;
    int type_uid = class_uid * 100 + activity_id;
    put(line, ",\"category_uid\":%d,\"class_uid\":%d,\"activity_id\":%d,\"type_uid\":%d",
        category_uid, class_uid, activity_id, type_uid);

    struct span activity = span_from_cstr(kinds[event->kind].activity_name);
    put_name(line, ",\"activity_name\":", activity_id == OTHER ? event->action : activity, "");
}

static void put_resource(struct buf *line, const struct audit_event *event)
{
    /* The other classes have no such field, so there it goes under "unmapped". */
    bool is_in_schema = kinds[event->kind].class_uid == API_ACTIVITY;
    put_plain(line, is_in_schema ? "," : ",\"unmapped\":{");
    put_name(line, "\"resources\":[{\"type\":", event->resource_type, "");
    put_name(line, ",\"name\":", event->resource, is_in_schema ? "}]" : "}]}");
}

void ocsf_write(struct buf *line, const struct audit_event *event, const struct ocsf_stamp *stamp)
{
    int class_uid = kinds[event->kind].class_uid;
    put_time(line, stamp->wall_ms);
    put_classification(line, event);
    put(line, ",\"count\":%" PRIu64 ",%s", stamp->count, outcomes[event->outcome]);
    if (event->error != KAFKA_NONE) {
        put(line, ",\"status_code\":\"%s\"", kafka_error_name(event->error));
    }
    if (event->why.len > 0) {
        put_text(line, ",\"status_detail\":", event->why, AUDIT_MESSAGE_BYTES);
    }
    if (class_uid == LIFECYCLE) {
        put(line, ",\"app\":{\"name\":\"rosterd\",\"vendor_name\":\"Roster\"}");
    } else {
        put_actor_and_endpoints(line, event);
    }
    if (event->resource_type.len > 0) {
        put_resource(line, event);
    }
    if (event->detail.len > 0) {
        put_text(line, ",\"message\":", event->detail, AUDIT_MESSAGE_BYTES);
    }
    put(line,
        ",\"metadata\":{\"version\":\"1.3.0\",\"profiles\":[\"datetime\",\"security_control\"],"
        "\"sequence\":%" PRIu64
        ",\"product\":{\"name\":\"Roster\",\"vendor_name\":\"Roster\","
        "\"version\":\"" ROSTER_VERSION "\",\"uid\":\"%" PRId64 "\"}",
        stamp->sequence, stamp->node_id);
    put_name(line, ",\"tenant_uid\":", span_from_cstr(stamp->cluster_id), "}}\n");
}
