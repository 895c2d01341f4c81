#include "tests/unit/server/net/fixture.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/kafka/codec.h"
#include "rpc/kafka/frame.h"
#include "server/net/conn_user.h"

struct fixture fixture;

static void respond_large(struct conn_request *request)
{
    static const uint8_t text[FIXTURE_LARGE_BYTES];
    struct metadata_response response = {.cluster_id = {.data = text, .len = fixture.large_bytes}};
    conn_response(request, &response);
}

void fixture_respond(size_t i)
{
    static const struct heartbeat_response heartbeat;
    static const struct consumer_group_heartbeat_response consumer_heartbeat;
    static const struct offset_commit_response commit;
    static const struct leave_group_response leave;
    static const struct produce_response produce;
    static const struct fetch_response fetch;
    struct conn_request *request = fixture.running[i];
    fixture.running[i] = NULL;
    switch (request->req.api_key) {
        case API_Heartbeat:
        case API_JoinGroup: /* their clients never see it */
        case API_SyncGroup:
            conn_response(request, &heartbeat);
            break;
        case API_LeaveGroup:
            conn_response(request, &leave);
            break;
        case API_OffsetCommit:
            conn_response(request, &commit);
            break;
        case API_Produce:
            conn_response(request, &produce);
            break;
        case API_ConsumerGroupHeartbeat:
            conn_response(request, &consumer_heartbeat);
            break;
        case API_Metadata:
            respond_large(request);
            break;
        default:
            conn_respond_later(request, &fetch, fixture.hold_ms);
            break;
    }
}

static void on_request(void *ctx, struct conn_request *request)
{
    if (fixture.receiver != NULL) {
        fixture.receiver(fixture.receiver_ctx, request);
        return;
    }
    struct reader reader = reader_of(
        span_of(request->frame.data + FRAME_PREFIX_BYTES, request->frame.len - FRAME_PREFIX_BYTES));
    struct request_header header;
    (void)ctx;
    frame_read_header(&reader, &header, &request->api);
    request->req = (struct request){
        .api_key = header.api_key, .api_version = header.api_version, .arena = &request->arena};
    request->correlation_id = header.correlation_id;
    cr_assert_lt(fixture.started, FIXTURE_RUNNING_MAX);
    fixture.cpu_us += fixture.request_us;
    fixture.running[fixture.started++] = request;
    if (header.api_key == fixture.rejected_key) {
        fixture.running[fixture.started - 1] = NULL;
        conn_response_reject(request);
    } else if (fixture.responds_at_once || header.api_key == API_Fetch) {
        fixture_respond(fixture.started - 1);
    }
}

static int64_t cpu_us(void)
{
    return fixture.cpu_us;
}

static void on_gone(void *ctx, struct conn_request *request)
{
    (void)ctx;
    cr_assert_null(request->conn);
    fixture.gone++;
}

void fixture_set_up(void)
{
    fixture.limits = (struct conns_limits){
        .request_bytes_max = 1 << 20,
        .connections_max = 100,
        .connections_per_ip_max = 100,
        .pipeline_max = 8,
        .unsent_bytes_max = 1 << 20,
        .queued_bytes_max = 1 << 20,
        .idle_ms = 60000,
        .descriptors_max = 1 << 20,
    };
    fixture.rejected_key = -1;
    fixture.large_bytes = FIXTURE_LARGE_BYTES;
}

void fixture_begin(void)
{
    static const struct conns_events events = {on_request, on_gone, {cpu_us, cpu_us}, NULL};
    struct sockaddr_in address;
    socklen_t len = sizeof address;
    char message[256];
    static const struct config config = {
        .listeners_count = 1,
        .listener = {{.name = "TEST", .protocol = "PLAINTEXT"}},
        .bound = {{.at = {.host = "127.0.0.1"}}},
        .listen_backlog = 1024,
    };
    log_set_level(LOG_LEVEL_ERROR);
    signal(SIGPIPE, SIG_IGN); /* as the daemon does */
    cr_assert_eq(uv_loop_init(&fixture.loop), 0);
    conns_init(&fixture.conns, &fixture.loop, &fixture.limits, &events, NULL);
    cr_assert(conns_listen(&fixture.conns, &config, message, sizeof message), "%s", message);
    getsockname(fixture.conns.listener.sockets[0].fd, (struct sockaddr *)&address, &len);
    fixture.port = ntohs(address.sin_port);
}

void fixture_iteration(void)
{
    for (int i = 0; i < 4; i++) {
        uv_run(&fixture.loop, UV_RUN_NOWAIT);
        conns_end_iteration(&fixture.conns);
        conns_begin_iteration(&fixture.conns);
    }
}

void fixture_run_for(int64_t ms)
{
    uint64_t end = uv_hrtime() + (uint64_t)ms * 1000000;
    do {
        usleep(1000);
        fixture_iteration();
    } while (uv_hrtime() < end);
}

void fixture_end(void)
{
    conns_close_all(&fixture.conns);
    for (size_t i = 0; i < fixture.started; i++) {
        if (fixture.running[i] != NULL) {
            fixture_respond(i);
        }
    }
    fixture_iteration();
    conns_close(&fixture.conns);
    for (size_t i = 0; i < sizeof fixture.received / sizeof fixture.received[0]; i++) {
        inbox_close(&fixture.received[i]);
    }
    listener_stop(&fixture.conns.listener);
    uv_run(&fixture.loop, UV_RUN_DEFAULT);
    cr_assert_eq(uv_loop_close(&fixture.loop), 0);
}

int fixture_dial(void)
{
    return fixture_dial_from(INADDR_LOOPBACK);
}

int fixture_dial_from(uint32_t host)
{
    struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr = {htonl(host)}};
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(fixture.port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(fd, (struct sockaddr *)&source, sizeof source), 0);
    cr_assert_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    fixture_iteration();
    return fd;
}

void fixture_log_in(const char *user)
{
    struct conn *conn = LIST_FIRST(&fixture.conns.all);
    principal_release(conn->principal);
    conn->principal = principal_new(span_from_cstr(user), conn->address.bytes);
    conn_user_attach(conn);
}

void fixture_put_request(struct buf *out, int16_t key, int16_t version, int32_t correlation_id)
{
    buf_put_be32(out, 10);
    buf_put_be16(out, (uint16_t)key);
    buf_put_be16(out, (uint16_t)version);
    buf_put_be32(out, (uint32_t)correlation_id);
    buf_put_be16(out, 0xffff);
}

void fixture_send_all(int fd, const struct buf *bytes)
{
    cr_assert_eq(send(fd, bytes->data, bytes->len, 0), (ssize_t)bytes->len);
}

void fixture_send_commits(int fd, size_t count)
{
    struct buf bytes = BUF_EMPTY;
    for (size_t i = 0; i < count; i++) {
        fixture_put_request(&bytes, API_OffsetCommit, 1, (int32_t)i);
    }
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
}

void fixture_call(int fd, int32_t first, size_t count, const int16_t *keys)
{
    struct buf bytes = BUF_EMPTY;
    for (size_t i = 0; i < count; i++) {
        fixture_put_request(&bytes, keys[i], keys[i] == API_Fetch ? 4 : 1, first + (int32_t)i);
    }
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
    fixture_iteration();
}

void fixture_send_heartbeats(int fd, int32_t first, size_t count)
{
    int16_t keys[FIXTURE_RUNNING_MAX];
    for (size_t i = 0; i < count; i++) {
        keys[i] = API_Heartbeat;
    }
    fixture_call(fd, first, count, keys);
}

int32_t fixture_next_response(int fd)
{
    static uint8_t bytes[CONNS_READ_BYTES];
    struct buf response = BUF_EMPTY;
    struct span chunk = SPAN_EMPTY;
    ssize_t got = 1;
    cr_assert_lt(fd, FIXTURE_DESCRIPTORS);
    while (inbox_next(&fixture.received[fd], &chunk, FIXTURE_LARGE_BYTES * 2, &response) !=
           FRAME_COMPLETE) {
        got = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
        if (got <= 0) {
            return got < 0 && errno == EAGAIN ? -1 : -2;
        }
        chunk = span_of(bytes, (size_t)got);
    }
    inbox_keep(&fixture.received[fd], chunk);
    struct reader r = reader_of(span_of(response.data + FRAME_PREFIX_BYTES, 4));
    int32_t correlation_id = (int32_t)reader_be32(&r);
    buf_close(&response);
    return correlation_id;
}

struct conn *fixture_only_conn(void)
{
    cr_assert_eq(fixture.conns.count, 1);
    return LIST_FIRST(&fixture.conns.all);
}

void fixture_send_part(int fd, uint32_t claim, size_t sent)
{
    struct buf bytes = BUF_EMPTY;
    buf_put_be32(&bytes, claim);
    memset(buf_reserve(&bytes, sent), 0, sent);
    bytes.len += sent;
    fixture_send_all(fd, &bytes);
    buf_close(&bytes);
    fixture_iteration();
}

void fixture_run_until_closed(int fd)
{
    for (int i = 0; i < 500; i++) {
        int32_t response = fixture_next_response(fd);
        cr_assert_lt(response, 0);
        if (response == -2) {
            return;
        }
        fixture_run_for(10);
    }
    cr_assert_fail("the connection stays open");
}
