/* A member of a group by librdkafka itself, in C. */
#include <librdkafka/rdkafka.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { POLL_MS = 100, CALL_TIMEOUT_MS = 10000, LINE_MAX_BYTES = 1 << 16, TEXT_MAX_BYTES = 512 };

struct args {
    int count;
    char **words;
};

struct client_member {
    rd_kafka_t *kafka;
    long polls, records;
};

/* The value of name=value among the arguments, or NULL. */
static const char *argument(const struct args *args, const char *name)
{
    size_t size = strlen(name);
    for (int i = 1; i < args->count; i++)
        if (strncmp(args->words[i], name, size) == 0 && args->words[i][size] == '=')
            return args->words[i] + size + 1;
    return NULL;
}

/* These functions write events. */

static void write_text(const char *text)
{
    putchar('"');
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\')
            putchar('\\');
        putchar((unsigned char)*text < ' ' ? ' ' : *text);
    }
    putchar('"');
}

static void write_failure(rd_kafka_resp_err_t code, const char *text)
{
    printf("\"code\":%d,\"text\":", code);
    write_text(text);
}

static void write_names(const rd_kafka_topic_partition_list_t *partitions)
{
    putchar('[');
    for (int i = 0; i < partitions->cnt; i++)
        printf("%s\"%s:%d\"", i > 0 ? "," : "", partitions->elems[i].topic,
               partitions->elems[i].partition);
    putchar(']');
}

static void write_offsets(const rd_kafka_topic_partition_list_t *partitions)
{
    printf(",\"offsets\":{");
    for (int i = 0; i < partitions->cnt; i++) {
        const rd_kafka_topic_partition_t *one = &partitions->elems[i];
        printf("%s\"%s:%d\":%lld", i > 0 ? "," : "", one->topic, one->partition,
               (long long)(one->offset < 0 ? -1 : one->offset));
    }
    putchar('}');
}

static void write_identity(rd_kafka_t *kafka)
{
    char *id = rd_kafka_memberid(kafka);
    printf(",\"member_id\":");
    write_text(id != NULL ? id : "");
    rd_kafka_mem_free(kafka, id);
}

static void emit_error(rd_kafka_resp_err_t code, const char *text)
{
    printf("{\"event\":\"error\",");
    write_failure(code, text);
    puts("}");
}

static void emit_partitions(rd_kafka_t *kafka,
                            const char *event,
                            const rd_kafka_topic_partition_list_t *partitions)
{
    printf("{\"event\":\"%s\",\"partitions\":", event);
    write_names(partitions);
    write_identity(kafka);
    puts("}");
}

/* The library calls these functions. */

static void rebalance(rd_kafka_t *kafka,
                      rd_kafka_resp_err_t code,
                      rd_kafka_topic_partition_list_t *partitions,
                      void *opaque)
{
    (void)opaque;
    bool is_assigned = code == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    bool is_incremental = strcmp(rd_kafka_rebalance_protocol(kafka), "COOPERATIVE") == 0;
    if (!is_assigned && code != RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS) {
        emit_error(code, rd_kafka_err2str(code));
        rd_kafka_assign(kafka, NULL);
        return;
    }
    if (!is_assigned)
        emit_partitions(kafka, rd_kafka_assignment_lost(kafka) ? "lost" : "revoked", partitions);
    if (is_incremental) {
        rd_kafka_error_t *error = is_assigned ? rd_kafka_incremental_assign(kafka, partitions)
                                              : rd_kafka_incremental_unassign(kafka, partitions);
        if (error != NULL)
            emit_error(rd_kafka_error_code(error), rd_kafka_error_string(error));
        rd_kafka_error_destroy(error);
    } else {
        rd_kafka_assign(kafka, is_assigned ? partitions : NULL);
    }
    if (is_assigned)
        emit_partitions(kafka, "assigned", partitions);
}

/* librdkafka reports lost connections only for information, and connects again. */
static void report(rd_kafka_t *kafka, int code, const char *reason, void *opaque)
{
    (void)opaque;
    char text[TEXT_MAX_BYTES];
    if (code == RD_KAFKA_RESP_ERR__FATAL)
        emit_error(rd_kafka_fatal_error(kafka, text, sizeof text), text);
    else if (code == RD_KAFKA_RESP_ERR__AUTHENTICATION || code == RD_KAFKA_RESP_ERR__SSL)
        emit_error(code, reason);
    else
        fprintf(stderr, "%s: %s\n", rd_kafka_err2name(code), reason);
}

/* These functions carry out commands. */

/* Turns "t:0=5 t:1=7" or "t:0 t:1" into a list, which the caller destroys. */
static rd_kafka_topic_partition_list_t *parse(char *words)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(8);
    char *rest = NULL;
    for (char *word = strtok_r(words, " \n", &rest); word != NULL;
         word = strtok_r(NULL, " \n", &rest)) {
        char *offset = strchr(word, '=');
        char *colon = strrchr(word, ':');
        if (colon == NULL)
            continue;
        *colon = '\0';
        rd_kafka_topic_partition_t *one =
            rd_kafka_topic_partition_list_add(list, word, (int32_t)strtol(colon + 1, NULL, 10));
        if (offset != NULL)
            one->offset = strtoll(offset + 1, NULL, 10);
    }
    return list;
}

static rd_kafka_resp_err_t first_error(rd_kafka_resp_err_t code,
                                       const rd_kafka_topic_partition_list_t *list)
{
    for (int i = 0; code == 0 && i < list->cnt; i++)
        code = list->elems[i].err;
    return code;
}

static void execute(struct client_member *member, char *line)
{
    char *rest = NULL;
    const char *command = strtok_r(line, " \n", &rest);
    const char *id = strtok_r(NULL, " \n", &rest);
    bool is_commit = strcmp(command, "commit") == 0;
    rd_kafka_topic_partition_list_t *list = parse(rest);
    rd_kafka_resp_err_t code = 0;
    if (is_commit) {
        code = first_error(rd_kafka_commit(member->kafka, list, 0), list);
        printf("{\"event\":\"committed\",\"id\":%s", id);
        write_offsets(list);
    } else if (strcmp(command, "fetch") == 0) {
        code = first_error(rd_kafka_committed(member->kafka, list, CALL_TIMEOUT_MS), list);
        printf("{\"event\":\"fetched\",\"id\":%s", id);
        write_offsets(list);
    } else {
        rd_kafka_topic_partition_list_t *owned = NULL;
        code = rd_kafka_assignment(member->kafka, &owned);
        printf("{\"event\":\"status\",\"id\":%s,\"polls\":%ld,\"records\":%ld,\"owned\":", id,
               member->polls, member->records);
        write_names(owned);
        rd_kafka_topic_partition_list_destroy(owned);
    }
    write_identity(member->kafka);
    if (code != 0) {
        printf(",\"error\":{");
        write_failure(code, rd_kafka_err2str(code));
        putchar('}');
    }
    puts("}");
    rd_kafka_topic_partition_list_destroy(list);
}

static void leave(struct client_member *member)
{
    rd_kafka_consumer_close(member->kafka);
    rd_kafka_destroy(member->kafka);
    puts("{\"event\":\"left\"}");
    exit(EXIT_SUCCESS);
}

/* Carries out the commands that have arrived on standard input, and ends when that ends. */
static void read_commands(struct client_member *member)
{
    static char buffer[LINE_MAX_BYTES];
    static size_t used;
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    while (poll(&input, 1, 0) > 0) {
        ssize_t got = read(STDIN_FILENO, buffer + used, sizeof buffer - used - 1);
        if (got <= 0)
            exit(EXIT_SUCCESS);
        used += (size_t)got;
        buffer[used] = '\0';
        for (char *end = strchr(buffer, '\n'); end != NULL; end = strchr(buffer, '\n')) {
            *end = '\0';
            if (strcmp(buffer, "leave") == 0)
                leave(member);
            execute(member, buffer);
            used -= (size_t)(end + 1 - buffer);
            memmove(buffer, end + 1, used + 1);
        }
    }
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char text[TEXT_MAX_BYTES];
    if (value == NULL ||
        rd_kafka_conf_set(conf, name, value, text, sizeof text) == RD_KAFKA_CONF_OK)
        return;
    emit_error(RD_KAFKA_RESP_ERR__INVALID_ARG, text);
    exit(EXIT_FAILURE);
}

/* Sets the property NAME for each argument set.NAME=VALUE. */
static void set_given(rd_kafka_conf_t *conf, const struct args *args)
{
    static const char prefix[] = "set.";
    for (int i = 1; i < args->count; i++) {
        if (strncmp(args->words[i], prefix, strlen(prefix)) != 0)
            continue;
        const char *word = args->words[i] + strlen(prefix);
        char *name = strndup(word, strcspn(word, "="));
        set(conf, name, word + strlen(name) + 1);
        free(name);
    }
}

static rd_kafka_t *create(const struct args *args)
{
    char text[TEXT_MAX_BYTES];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    const char *protocol = argument(args, "protocol");
    set(conf, "bootstrap.servers", argument(args, "bootstrap"));
    set(conf, "group.id", argument(args, "group"));
    set(conf, "client.id", argument(args, "client"));
    set(conf, "enable.auto.commit", "false");
    set(conf, "auto.offset.reset", "earliest");
    set(conf, "group.instance.id", argument(args, "instance"));
    set(conf, "topic.metadata.refresh.interval.ms", argument(args, "metadata_ms"));
    if (protocol != NULL && strcmp(protocol, "consumer") == 0) {
        set(conf, "group.protocol", protocol);
    } else {
        set(conf, "session.timeout.ms", argument(args, "session_ms"));
        set(conf, "heartbeat.interval.ms", argument(args, "heartbeat_ms"));
    }
    set_given(conf, args);
    rd_kafka_conf_set_rebalance_cb(conf, rebalance);
    rd_kafka_conf_set_error_cb(conf, report);
    rd_kafka_t *kafka = rd_kafka_new(RD_KAFKA_CONSUMER, conf, text, sizeof text);
    if (kafka == NULL) {
        emit_error(RD_KAFKA_RESP_ERR__FAIL, text);
        exit(EXIT_FAILURE);
    }
    rd_kafka_poll_set_consumer(kafka);
    return kafka;
}

static void subscribe(rd_kafka_t *kafka, const struct args *args)
{
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(2);
    const char *pattern =
        argument(args, "pattern"); /* librdkafka takes a name that begins with ^ for a pattern */
    char *names = strdup(pattern != NULL ? pattern : argument(args, "topics"));
    char *rest = NULL;
    for (char *name = strtok_r(names, ",", &rest); name != NULL; name = strtok_r(NULL, ",", &rest))
        rd_kafka_topic_partition_list_add(topics, name, RD_KAFKA_PARTITION_UA);
    rd_kafka_subscribe(kafka, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    free(names);
}

/* The tests write no value that needs an escape. */
static void report_record(struct client_member *member, const rd_kafka_message_t *message)
{
    member->records++;
    printf("{\"event\":\"read\",\"partition\":\"%s:%d\",\"offset\":%lld,\"value\":\"%.*s\"}\n",
           rd_kafka_topic_name(message->rkt), (int)message->partition, (long long)message->offset,
           (int)message->len, (const char *)message->payload);
}

static void poll_once(struct client_member *member)
{
    rd_kafka_message_t *message = rd_kafka_consumer_poll(member->kafka, POLL_MS);
    member->polls++;
    if (message == NULL)
        return;
    if (message->err == 0)
        report_record(member, message);
    else
        emit_error(message->err, rd_kafka_message_errstr(message));
    rd_kafka_message_destroy(message);
}

int main(int count, char **words)
{
    struct args args = {count, words};
    setvbuf(stdout, NULL, _IOLBF, 0);
    struct client_member member = {.kafka = create(&args)};
    subscribe(member.kafka, &args);
    printf("{\"event\":\"ready\",\"library\":\"librdkafka %s\"}\n", rd_kafka_version_str());
    for (;;) {
        poll_once(&member);
        read_commands(&member);
    }
}
