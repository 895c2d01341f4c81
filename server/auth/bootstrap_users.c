#include "server/auth/bootstrap_users.h"

#include "rpc/kafka/errors.h"
#include "server/auth/bootstrap_file.h"
#include "server/core/containers/deadline.h"
#include "server/core/state/security/user.h"
#include "server/core/state/state.h"

enum { RETRY_MS = 1000 };

bool bootstrap_users_init(struct bootstrap_users *bootstrap,
                          const struct config *config,
                          char *message,
                          size_t message_len)
{
    *bootstrap =
        (struct bootstrap_users){.overwrites = strcmp(config->bootstrap_overwrite, "true") == 0};
    arena_init(&bootstrap->file_arena, SIZE_MAX);
    arena_init(&bootstrap->call_arena, SIZE_MAX);
    if (config->bootstrap_file[0] == '\0') {
        return true;
    }
    return bootstrap_file_read(config->bootstrap_file, &bootstrap->file_arena, &bootstrap->request,
                               message, message_len);
}

void bootstrap_users_close(struct bootstrap_users *bootstrap)
{
    arena_close(&bootstrap->file_arena);
    arena_close(&bootstrap->call_arena);
}

bool bootstrap_users_are_due(const struct bootstrap_users *bootstrap, const struct driver *driver)
{
    if (bootstrap->request.count == 0) {
        return false;
    }
    if (!bootstrap->overwrites && user_count(driver_state(driver)) != 0) {
        return false;
    }
    return driver_is_leading(driver) && driver_now_ms(driver) >= bootstrap->next_ms;
}

static void on_responded(struct request *req, const void *response)
{
    struct bootstrap_users *bootstrap = container_of(req, struct bootstrap_users, req);
    int16_t error = ((const struct alter_users_response *)response)->results[0].error_code;
    bootstrap->next_ms = bootstrap->began_ms + RETRY_MS;
    if (error != KAFKA_NONE) {
        log_event(LOG_LEVEL_WARN, "bootstrap_users_not_set error=%s effect=\"retrying\"",
                  kafka_error_name(error));
    } else if (bootstrap->overwrites) {
        bootstrap->overwrites = false;
        log_event(LOG_LEVEL_WARN,
                  "bootstrap_users_overwritten advice=\"remove scram.bootstrap.overwrite from the "
                  "configuration, or each start resets these passwords\"");
    }
}

void bootstrap_users_propose(struct bootstrap_users *bootstrap, struct driver *driver)
{
    arena_reset(&bootstrap->call_arena, 0);
    bootstrap->began_ms = driver_now_ms(driver);
    bootstrap->next_ms = INT64_MAX;
    bootstrap->request.must_be_new = !bootstrap->overwrites;
    bootstrap->req = (struct request){
        .api_key = REQUEST_CHANGE_USERS,
        .body = &bootstrap->request,
        .client_id = SPAN_LITERAL("scram.bootstrap.file"),
        .client_host = SPAN_LITERAL("-"),
        .arena = &bootstrap->call_arena,
        .responded = on_responded,
    };
    driver_request(driver, &bootstrap->req);
}
