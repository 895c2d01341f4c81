/* rosterd: loads the configuration, then runs a node until it is signalled to stop. */
#include <errno.h>
#include <jansson.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/soft_ensure.h"
#include "rpc/build.h"
#include "server/admin/admin.h"
#include "server/auth/alter_users.h"
#include "server/auth/authenticator.h"
#include "server/auth/sasl_session.h"
#include "server/backup/backup_dir.h"
#include "server/backup/backup_schedule.h"
#include "server/backup/offline.h"
#include "server/backup/restore.h"
#include "server/config/config.h"
#include "server/core/containers/key_hash.h"
#include "server/descriptors.h"
#include "server/driver/leader_call.h"
#include "server/gateway/gateway.h"
#include "server/http/auth/tokens.h"
#include "server/http/forward/remote.h"
#include "server/server.h"
#include "server/service/service.h"
#include "server/service/throwaway.h"
#include "server/system/crash.h"
#include "server/system/entropy.h"
#include "server/system/log/async_writer.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"
#include "server/system/s3.h"
#include "server/system/signals.h"
#include "server/system/tasks/thread_pool.h"
#include "server/workers/workers.h"

/* config_help_print_all() documents them. systemd does not restart a node after either. */
enum { EXIT_USAGE = 64, EXIT_CONFIG = 78 };

/* The log's files, snapshots, jobs and name lookups share libuv's thread pool. Lookups may use half
 * of it. About three can hang for each lost peer, and must not delay those for the other peers. */
enum { THREADS_MIN = 16 };

static void size_thread_pool(void)
{
    const char *set = getenv("UV_THREADPOOL_SIZE");
    if (set == NULL || strtol(set, NULL, 10) < THREADS_MIN) {
        char size[16];
        snprintf(size, sizeof size, "%d", THREADS_MIN);
        setenv("UV_THREADPOOL_SIZE", size, 1);
    }
}

static void seed_hash_tables(void)
{
    struct key_hash_secret secret;
    entropy_fill(&secret, sizeof secret);
    key_hash_set_secret(secret);
}

static void on_broken_invariant(const char *condition, const char *file, int line, const char *func)
{
    log_event(LOG_LEVEL_ERROR, "broken_invariant condition=\"%s\" at=%s:%d function=%s", condition,
              file, line, func);
}

static void on_skipped_check(const char *condition, const char *file, int line, const char *func)
{
    /* The same check is likely to fail again for each shard, and in each pass. */
    static struct log_rate rate;
    log_limited(&rate, LOG_LEVEL_ERROR,
                "broken_invariant condition=\"%s\" at=%s:%d function=%s effect=\"a check is "
                "skipped\"",
                condition, file, line, func);
}

static void handle_broken_invariants(void)
{
    ensure_set_hook(on_broken_invariant);
    /* In a build with tests, soft_ensure() aborts too. */
    if (!IS_TEST_BUILD) {
        soft_ensure_set_hook(on_skipped_check);
    }
}

static void print_errors(const struct buf *errors)
{
    if (errors->len > 0) {
        fprintf(stderr, "%.*s", (int)errors->len, (const char *)errors->data);
    }
}

/* Executes a command line that does not run a node. Returns the exit status. */
static int run_action(enum config_action action,
                      const struct config *config,
                      const struct buf *errors)
{
    if (action == CONFIG_HELP) {
        config_help_print(stdout);
    } else if (action == CONFIG_HELP_ALL) {
        config_help_print_all(stdout);
    } else if (action == CONFIG_VERSION) {
        printf("rosterd %s\n", ROSTER_VERSION);
    } else if (action == CONFIG_DOCS) {
        config_help_print_docs(stdout);
    } else if (action == CONFIG_USAGE) {
        print_errors(errors);
        fputs("rosterd --help-all lists all options\n", stderr);
        return EXIT_USAGE;
    } else if (errors->len > 0) {
        print_errors(errors);
        return EXIT_CONFIG;
    } else if (action == CONFIG_BACKUP) {
        enum start_result result =
            backup_offline(config->data_dir, config->before_index, config->backup_to);
        if (result != START_OK) {
            return result == START_MISMATCH ? EXIT_CONFIG : EXIT_FAILURE;
        }
    } else {
        puts("the configuration is valid");
    }
    if (fflush(stdout) != 0) {
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}

/* Formats errno after the audit log failed to open. */
static void format_audit_log_error(const struct config *config, char *message, size_t message_len)
{
    snprintf(message, message_len,
             "audit.log.file=%s cannot be opened: %s; create its directory, and make it writable",
             config->audit_log_file, strerror(errno));
}

static void prepare_bucket(const struct config *config, struct buf *errors)
{
    if (!s3_is_url(config->backup_dir)) {
        return;
    }
    const char *error = s3_prepare(config->backup_dir);
    if (error != NULL) {
        config_error(errors, "backup.dir: %s", error);
    }
}

/* Only a warning, since a node can serve without backups. */
static void warn_of_backups(const struct config *config)
{
    if (config->backup_dir[0] == '\0') {
        return;
    }
    int error = backup_dir_check(config);
    if (error != 0) {
        fprintf(stderr,
                "warning: backups to backup.dir=%s will fail: %s; create the directory, and make "
                "it writable\n",
                config->backup_dir, strerror(error));
    }
}

static void warn_of_loopback(const struct config *config)
{
    const char *effect = config_loopback_warning(config);
    if (effect != NULL) {
        fprintf(stderr, "warning: %s; %s\n", effect, CONFIG_LOOPBACK_HINT);
    }
}

static bool check_data_dir(const struct config *config, char *message, size_t message_len)
{
    char owner[CLUSTER_ID_BYTES_MAX + 1];
    if (!restore_find_owner(config, owner, message, message_len)) {
        return false;
    }
    return datadir_check(config->data_dir, owner, (uint64_t)config->node_id,
                         raftlog_recovery_hint(config->peers_count), message, message_len);
}

/* Checks this host for problems that would prevent a start. Changes nothing, so the node may be
 * running. */
static void check_machine(const struct config *config, struct buf *errors)
{
    char message[1000];
    config_addresses_probe(config, errors);
    tls_listeners_check(config, errors, stderr);
    authenticator_check(config, errors);
    warn_of_backups(config);
    warn_of_loopback(config);
    if (!config_check_host_name(config, message, sizeof message)) {
        config_error(errors, "%s", message);
    }
    if (!tokens_check(config->http_tokens_file, message, sizeof message)) {
        config_error(errors, "%s", message);
    }
    if (config->audit_log_file[0] != '\0' && !async_writer_can_open(config->audit_log_file)) {
        format_audit_log_error(config, message, sizeof message);
        config_error(errors, "%s", message);
    }
    if (!check_data_dir(config, message, sizeof message)) {
        config_error(errors, "%s", message);
    }
}

static bool open_audit_log(const struct config *config, char *message, size_t message_len)
{
    if (!audit_log_open(config->audit_log_file, config->cluster_id, config->node_id)) {
        format_audit_log_error(config, message, message_len);
        return false;
    }
    audit_log_write(&(struct audit_event){.kind = AUDIT_START});
    audit_log_tick(0); /* a start may take long, or crash */
    return true;
}

/* [why]: NULL after a graceful shutdown. */
static void close_audit_log(const char *why)
{
    audit_log_flush();
    audit_log_write(&(struct audit_event){.kind = AUDIT_STOP,
                                          .outcome = why == NULL ? AUDIT_DONE : AUDIT_FAILED,
                                          .why = span_from_cstr(why)});
    audit_log_close();
}

static void log_stopped(void)
{
    close_audit_log(NULL);
    log_event(LOG_LEVEL_INFO, "stopped");
}

/* A thread that hangs in getaddrinfo() or in a network file system cannot be cancelled. The log is
 * closed by now, so the process exits without it. */
static void abandon_threads(void *ctx)
{
    (void)ctx;
    log_event(LOG_LEVEL_WARN,
              "threads_abandoned reason=\"a DNS lookup or backup.dir is slow or hangs\"");
    log_stopped();
    _exit(EXIT_SUCCESS);
}

static void open_exit_alarm(struct server *server)
{
    static struct alarm alarm;
    alarm_init(&alarm, &server->loop, abandon_threads, NULL);
    uv_unref((uv_handle_t *)&alarm.timer);
    server->exit_alarm = &alarm;
}

static bool open_authenticator(struct authenticator *auth,
                               struct server *server,
                               char *message,
                               size_t message_len)
{
    server->auth = auth;
    server->login = (struct server_part){
        .close = authenticator_close, .stopping = authenticator_expire_all, .ctx = auth};
    server->dispatch.login =
        (struct dispatch_auth){sasl_session_intercept, alter_users_digest, auth};
    return authenticator_open(auth, server->config, &server->driver, message, message_len);
}

struct components {
    struct server server;
    struct admin admin;
    struct authenticator auth;
    struct gateway gateway;
    struct workers workers;
    struct service service;
    struct backup_schedule schedule;
};

/* The steps of a start that can fail. After a failure, [message] says why. */
static enum start_result open_components(struct components *node,
                                         struct config *config,
                                         char *message,
                                         size_t message_len)
{
    if (!descriptors_check(config, message, message_len)) {
        return START_FAILED;
    }
    if (!config_check_host_name(config, message, message_len)) {
        return START_FAILED;
    }
    if (!open_audit_log(config, message, message_len)) {
        return START_FAILED;
    }
    if (!tokens_check(config->http_tokens_file, message, message_len)) {
        return START_FAILED;
    }

    /* server_open() would reject the data of the cluster before a restore. */
    enum start_result result = restore_prepare_datadir(config, message, message_len);
    if (result != START_OK) {
        return result;
    }
    /* This may disable the port, so it precedes server_open(), which advertises it. */
    if (!workers_listen(&node->workers, config, message, message_len)) {
        return START_FAILED;
    }
    result = server_open(&node->server, config, message, message_len);
    if (result != START_OK) {
        return result;
    }

    /* The HTTP ports need the authenticator when they open. */
    if (!open_authenticator(&node->auth, &node->server, message, message_len)) {
        return START_FAILED;
    }
    if (!gateway_open(&node->gateway, &node->server, message, message_len)) {
        return START_FAILED;
    }
    if (!admin_open(&node->admin, &node->server, &node->workers.port, message, message_len)) {
        return START_FAILED;
    }
    return START_OK;
}

/* [throwaway]: NULL for an ordinary node. */
static int run(struct config *config, struct throwaway *throwaway)
{
    static struct components node;
    static struct port *ports[] = {&node.admin.port, &node.workers.port, NULL};
    struct server *server = &node.server;
    char message[2048];
    log_set_level(config->level);
    log_set_json(strcmp(config->log_format, "json") == 0);
    log_event(LOG_LEVEL_INFO, "starting version=%s node=%lld cluster=%s nodes=%zu data_dir=%s",
              ROSTER_VERSION, (long long)config->node_id, config->cluster_id, config->peers_count,
              config->data_dir);
    if (config->gateway.is_on) { /* must precede the start of libuv's thread pool */
        thread_boost();
    }

    enum start_result result = open_components(&node, config, message, sizeof message);
    if (result != START_OK) {
        log_event(LOG_LEVEL_ERROR, "cannot_start reason=\"%s\"", message);
        close_audit_log(message);
        /* Some components may already be running. None needs a clean shutdown. */
        _exit(result == START_MISMATCH ? EXIT_CONFIG : EXIT_FAILURE);
    }
    workers_open(&node.workers, server);
    struct leader_call_targets calls = {&server->driver, gateway_notice, &node.gateway};
    struct remote_targets targets = {&calls, ports, self_check_write, &node.admin};
    remote_listen(&targets);
    if (throwaway != NULL) {
        node.workers.is_throwaway = true;
        throwaway_open(throwaway, server);
    } else {
        service_init(&node.service, server, config);
    }
    node.schedule = (struct backup_schedule){.config = config,
                                             .driver = &server->driver,
                                             .status = &server->backups,
                                             .stop_phase = &server->stop_phase};
    backup_schedule_open(&node.schedule);
    open_exit_alarm(server);

    /* Every component now exists, so a signal that arrived during the start can be handled. */
    signals_unblock();
    server_run(server);
    log_stopped();
    return EXIT_SUCCESS;
}

/* Blocks signals until their handlers are installed, since SIGUSR1 would terminate the process. The
 * dynamic loader calls this before any library constructor. */
static void hold_signals_early(int argc, char **argv, char **environment)
{
    (void)argc;
    (void)argv;
    (void)environment;
    signals_block();
}

static void (*const preinit)(int, char **, char **)
    __attribute__((section(".preinit_array"), used)) = hold_signals_early;

/* Large buffers get their own mapping, so realloc() does not copy them and free() returns them to
 * the kernel. Fast bins are off, because glibc would consolidate all of them in one later call. */
static void configure_malloc(void)
{
    mallopt(M_MMAP_THRESHOLD, 2 << 20);
    mallopt(M_MXFAST, 0);
}

int main(int argc, char **argv)
{
    static struct config config;
    static struct throwaway throwaway;
    struct buf errors = BUF_EMPTY;
    size_thread_pool();
    configure_malloc();
    /* Otherwise Jansson would go on without what it could not allocate. */
    json_set_alloc_funcs(memory_alloc, free);
    log_detect_journal();
    log_detect_pipe();
    log_reopen_terminal();
    seed_hash_tables();
    handle_broken_invariants();
    crash_install_handlers();
    struct crash_stack *crash_stack = crash_stack_new();

    config_init(&config);
    enum config_action action = config_load(&config, argc, (const char *const *)argv,
                                            (const char *const *)environ, &errors);
    bool is_throwaway = action == CONFIG_THROWAWAY;
    if (is_throwaway) {
        throwaway_configure(&throwaway, &config, &errors);
        action = CONFIG_RUN;
    }
    if (action != CONFIG_RUN) {
        signals_unblock(); /* no handlers will be installed, and Ctrl-C must work */
    }
    if (action == CONFIG_RUN || action == CONFIG_CHECK) {
        config_check(&config, &errors);
        prepare_bucket(&config, &errors);
    }
    if (action == CONFIG_CHECK && errors.len == 0) {
        check_machine(&config, &errors);
    }

    int status;
    if (action == CONFIG_RUN && errors.len == 0) {
        status = run(&config, is_throwaway ? &throwaway : NULL);
    } else {
        status = run_action(action, &config, &errors);
    }
    buf_close(&errors);
    throwaway_close(&throwaway);
    config_close(&config);
    crash_stack_free(crash_stack);
    return status;
}
