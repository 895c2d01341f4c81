#include "server/ctl/work/contact.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "rpc/schema.h"
#include "server/ctl/work/versions.h"
#include "server/system/clock.h"
#include "server/system/log.h"

static const char client_id[] = "rosterctl-work";
static const char session_key[] = "group.consumer.session.timeout.ms";

enum { RETRY_FIRST_MS = 50, RETRY_MOST_MS = 1000, PROBE_AFTER_MS = 300, RESOURCE_BROKER = 4 };

static struct log_rate failures;

void contact_init(struct contact *contact, uv_loop_t *loop, const struct options *options)
{
    *contact = (struct contact){
        .loop = loop,
        .options = options,
        .pause = {.first_ms = RETRY_FIRST_MS, .most_ms = RETRY_MOST_MS},
        .session_ms = options->session_timeout_ms,
    };
    contact->resolver.data = contact;
}

static void close_links(struct contact *contact)
{
    struct link **links[] = {&contact->beats, &contact->offsets, &contact->probe};
    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        if (*links[i] != NULL) {
            link_close(*links[i]);
            *links[i] = NULL;
        }
    }
}

void contact_lose(struct contact *contact, const char *reason)
{
    const struct address_option *asked = &contact->options->addresses[contact->next_address];
    const struct address_option *node =
        contact->state == CONTACT_RESOLVING || contact->state == CONTACT_ASKING
            ? asked
            : &contact->coordinator;
    log_limited(&failures, LOG_LEVEL_WARN,
                "coordinator_unreachable group=%s node=%s:%s reason=\"%s\"",
                contact->options->group, node->host, node->port, reason);
    close_links(contact);
    contact->losses++;
    contact->state = CONTACT_LOST;
    contact->next_address = (contact->next_address + 1) % contact->options->addresses_count;
    contact->retry_at_ms = clock_boottime_ms() + backoff_take(&contact->pause);
}

void contact_close(struct contact *contact)
{
    close_links(contact);
    uv_freeaddrinfo(contact->addresses);
    contact->addresses = NULL;
    contact->state = CONTACT_LOST;
    contact->retry_at_ms = INT64_MAX;
    if (contact->is_resolving) {
        uv_cancel((uv_req_t *)&contact->resolver);
    }
}

/* ---- Steps ---- */

/* So short that several nodes may fail to answer before the session ends. */
static int64_t step_timeout_ms(const struct contact *contact)
{
    int64_t share_ms = contact->session_ms / 10;
    return share_ms == 0 || share_ms > CONTACT_STEP_TIMEOUT_MAX_MS ? CONTACT_STEP_TIMEOUT_MAX_MS
                                                                   : share_ms;
}

static void send_step(struct contact *contact,
                      enum api_key api,
                      int16_t version,
                      const void *body,
                      link_done *done)
{
    link_send(contact->beats, &(struct link_request){
                                  .api_key = (int16_t)api,
                                  .version = version,
                                  .body = body,
                                  .timeout_ms = step_timeout_ms(contact),
                                  .done = done,
                                  .ctx = contact,
                              });
}

static void try_address(struct contact *contact);

/* Returns false if there is no response, after trying the next address or giving up. */
static bool has_response(struct contact *contact, enum link_end end)
{
    if (end != LINK_REPLY && contact->address->ai_next != NULL) {
        close_links(contact);
        contact->address = contact->address->ai_next;
        try_address(contact);
    } else if (end != LINK_REPLY) {
        contact_lose(contact, end == LINK_TIMEOUT ? "no answer" : "connection lost");
    }
    return end == LINK_REPLY;
}

static void be_ready(struct contact *contact)
{
    contact->state = CONTACT_READY;
    log_event(LOG_LEVEL_INFO, "coordinator group=%s node=%d address=%s:%s session_timeout_ms=%lld",
              contact->options->group, contact->node_id, contact->coordinator.host,
              contact->coordinator.port, (long long)contact->session_ms);
}

/* Returns 0 if the response does not have it. */
static int64_t find_session_ms(const struct describe_configs_response *response)
{
    for (int32_t i = 0; i < response->results_count; i++) {
        const struct describe_configs_response_result *result = &response->results[i];
        for (int32_t k = 0; k < result->configs_count; k++) {
            const struct describe_configs_response_config *config = &result->configs[k];
            char text[24] = "";
            if (span_equal(config->name, span_from_cstr(session_key)) && config->value.len > 0 &&
                config->value.len < sizeof text) {
                memcpy(text, config->value.data, config->value.len);
                return strtoll(text, NULL, 10);
            }
        }
    }
    return 0;
}

static void on_configs(void *ctx, enum link_end end, const void *response)
{
    struct contact *contact = ctx;
    if (!has_response(contact, end)) {
        return;
    }
    int64_t told_ms = find_session_ms(response);
    int64_t asked_ms = contact->options->session_timeout_ms;
    if (told_ms <= 0 && asked_ms == 0) {
        contact_lose(contact,
                     "the node does not tell group.consumer.session.timeout.ms: use "
                     "--session-timeout-ms");
        return;
    }
    contact->session_ms = asked_ms == 0 || (told_ms > 0 && told_ms < asked_ms) ? told_ms : asked_ms;
    be_ready(contact);
}

static void ask_for_session(struct contact *contact)
{
    char name[16];
    snprintf(name, sizeof name, "%d", contact->node_id);
    struct span key = span_from_cstr(session_key);
    struct describe_configs_request_resource resource = {
        .resource_type = RESOURCE_BROKER,
        .resource_name = span_from_cstr(name),
        .configuration_keys = &key,
        .configuration_keys_count = 1,
    };
    struct describe_configs_request request = {.resources = &resource, .resources_count = 1};
    send_step(contact, API_DescribeConfigs, VERSION_DESCRIBE_CONFIGS, &request, on_configs);
}

static bool serves(const struct api_versions_response *response, int key, int version)
{
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        if (response->api_keys[i].api_key == key) {
            return response->api_keys[i].min_version <= version &&
                   response->api_keys[i].max_version >= version;
        }
    }
    return false;
}

static void on_versions(void *ctx, enum link_end end, const void *response)
{
    struct contact *contact = ctx;
    if (!has_response(contact, end)) {
        return;
    }
    for (size_t i = 0; i < versions_needed_count; i++) {
        if (!serves(response, versions_needed[i].api_key, versions_needed[i].version)) {
            contact_lose(contact,
                         "the node does not serve the new consumer group protocol in a version "
                         "that we know");
            return;
        }
    }
    ask_for_session(contact);
}

static void greet(struct contact *contact)
{
    struct api_versions_request request = {
        .client_software_name = SPAN_LITERAL("rosterctl"),
        .client_software_version = SPAN_LITERAL("1"),
        .node_id = -1,
    };
    contact->beats = link_open(contact->loop, contact->address->ai_addr, client_id);
    contact->offsets = link_open(contact->loop, contact->address->ai_addr, client_id);
    send_step(contact, API_ApiVersions, VERSION_API_VERSIONS, &request, on_versions);
}

/* ---- Where the coordinator is ---- */

static bool resolve(struct contact *contact, const struct address_option *address);

static bool take_coordinator(struct contact *contact,
                             const struct find_coordinator_response_coordinator *found)
{
    struct address_option *to = &contact->coordinator;
    if (found->host.len == 0 || found->host.len >= sizeof to->host || found->port <= 0 ||
        found->port > 65535) {
        return false;
    }
    memcpy(to->host, found->host.data, found->host.len);
    to->host[found->host.len] = '\0';
    snprintf(to->port, sizeof to->port, "%u", (unsigned)found->port & 0xffff);
    contact->node_id = found->node_id;
    return true;
}

static void on_found(void *ctx, enum link_end end, const void *body)
{
    struct contact *contact = ctx;
    const struct find_coordinator_response *response = body;
    if (!has_response(contact, end)) {
        return;
    }
    if (response->coordinators_count != 1) {
        contact_lose(contact, "the node did not answer for our group alone");
        return;
    }
    const struct find_coordinator_response_coordinator *found = &response->coordinators[0];
    if (found->error_code != KAFKA_NONE) {
        contact_lose(contact, kafka_error_name(found->error_code));
    } else if (!take_coordinator(contact, found)) {
        contact_lose(contact, "the node told an invalid address");
    } else {
        close_links(contact);
        contact->state = CONTACT_LOCATING;
        if (!resolve(contact, &contact->coordinator)) {
            contact_lose(contact, "its name cannot be resolved");
        }
    }
}

static void ask(struct contact *contact)
{
    struct span group = span_from_cstr(contact->options->group);
    struct find_coordinator_request request = {
        .coordinator_keys = &group,
        .coordinator_keys_count = 1,
    };
    contact->beats = link_open(contact->loop, contact->address->ai_addr, client_id);
    contact->probe_at_ms = clock_boottime_ms() + PROBE_AFTER_MS;
    send_step(contact, API_FindCoordinator, VERSION_FIND_COORDINATOR, &request, on_found);
}

static void try_address(struct contact *contact)
{
    if (contact->state == CONTACT_ASKING) {
        ask(contact);
    } else {
        greet(contact);
    }
}

static void on_resolved(uv_getaddrinfo_t *resolver, int status, struct addrinfo *found)
{
    struct contact *contact = resolver->data;
    contact->is_resolving = false;
    if (contact->state != CONTACT_RESOLVING && contact->state != CONTACT_LOCATING) {
        uv_freeaddrinfo(found); /* the contact was lost meanwhile */
    } else if (status != 0) {
        contact_lose(contact, uv_strerror(status));
    } else {
        uv_freeaddrinfo(contact->addresses);
        contact->addresses = found;
        contact->address = found;
        contact->state = contact->state == CONTACT_RESOLVING ? CONTACT_ASKING : CONTACT_GREETING;
        try_address(contact);
    }
}

static bool resolve(struct contact *contact, const struct address_option *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG};
    int error = uv_getaddrinfo(contact->loop, &contact->resolver, on_resolved, address->host,
                               address->port, &hints);
    contact->is_resolving = error == 0;
    return contact->is_resolving;
}

/* An admin port does not answer Kafka's requests at all, so a silent node is asked in HTTP. */
static int64_t probe(struct contact *contact, int64_t now_ms)
{
    const struct address_option *node = &contact->options->addresses[contact->next_address];
    if (now_ms < contact->probe_at_ms) {
        return contact->probe_at_ms;
    }
    if (contact->probe == NULL) {
        contact->probe = link_open(contact->loop, contact->address->ai_addr, client_id);
        link_try_http(contact->probe);
    } else if (link_speaks_http(contact->probe)) {
        log_event(LOG_LEVEL_ERROR,
                  "wrong_port node=%s:%s hint=\"this port speaks HTTP, as an admin port does; "
                  "rosterctl work needs the port for Kafka clients (listeners, by default 9092)\"",
                  node->host, node->port);
        contact->has_wrong_port = true;
        contact_close(contact);
    }
    return INT64_MAX;
}

int64_t contact_turn(struct contact *contact, int64_t now_ms)
{
    bool has_just_started = contact->coordinator.host[0] == '\0'; /* a worker at work must go on */
    if (contact->state == CONTACT_ASKING && has_just_started) {
        return probe(contact, now_ms);
    }
    if (contact->state != CONTACT_LOST || contact->is_resolving) {
        return INT64_MAX;
    }
    if (now_ms < contact->retry_at_ms) {
        return contact->retry_at_ms;
    }
    contact->state = CONTACT_RESOLVING;
    if (!resolve(contact, &contact->options->addresses[contact->next_address])) {
        contact_lose(contact, "its name cannot be resolved");
        return contact->retry_at_ms;
    }
    return INT64_MAX;
}
