#include "server/ctl/work/options.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    STOP_TIMEOUT_MS = 10000,
    RESTART_PAUSE_MAX_MS = 60000,
    COMMIT_INTERVAL_MS = 200,
    DAY_MS = 86400000,
};

void options_print_help(void)
{
    puts(
        "Joins a group and runs a command for each partition that it is assigned.\n"
        "\n"
        "  rosterctl work --bootstrap HOST:PORT[,...] --group NAME --topic NAME [--topic ...]\n"
        "                 [options] -- COMMAND [ARGUMENT ...]\n"
        "\n"
        "  -b, --bootstrap LIST      nodes of the cluster, separated by commas (port 9092)\n"
        "  --group NAME              the group to join\n"
        "  --topic NAME              the topic to work on; repeat it for several topics\n"
        "  --start earliest|latest   where to begin without a committed offset (earliest)\n"
        "  --stop-timeout MS         time between SIGTERM and SIGKILL for a command (10000)\n"
        "  --max-restart-pause MS    longest pause before a failing command is started again "
        "(60000)\n"
        "  --commit-interval MS      shortest time between two commits (200)\n"
        "  --instance-id ID          keeps the partitions over a restart (static member)\n"
        "  --rack ID                 the rack or zone that operators see for this worker\n"
        "  --session-timeout-ms MS   length of the session, if the cluster does not tell\n"
        "                            group.consumer.session.timeout.ms\n"
        "  --quiet                   logs only warnings and errors\n"
        "\n"
        "The command gets these environment variables: ROSTER_GROUP, ROSTER_TOPIC,\n"
        "ROSTER_PARTITION, ROSTER_OFFSET (where to begin), ROSTER_METADATA (the text that was\n"
        "committed with the offset) and ROSTER_OWNER_EPOCH (a number that rises with each new\n"
        "owner). It reports progress with a line `offset N [text]` on its standard output: N is\n"
        "committed, and the next owner begins there. Other lines are passed on with the\n"
        "partition in front. SIGTERM to its process group asks the command to stop.\n"
        "\n"
        "SIGTERM, SIGINT and SIGHUP make rosterctl work stop the commands, commit their last\n"
        "reports and leave the group. Another SIGTERM or SIGINT, at least 1 s later, ends it\n"
        "at once.\n"
        "\n"
        "Exit status: 0 everything was handed back; 1 the cluster refused the worker; 2 wrong\n"
        "command line; 4 it ended before everything was committed and handed back.");
}

static bool complain(const char *what, const char *value)
{
    fprintf(stderr, "rosterctl work: %s%s%s\n", what, value == NULL ? "" : ": ",
            value == NULL ? "" : value);
    return false;
}

static bool parse_ms(const char *text, int64_t min, int64_t *out)
{
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || value < min || value > DAY_MS) {
        return complain("this is not a valid number of milliseconds", text);
    }
    *out = value;
    return true;
}

/* host, host:port, [address]:port */
static bool parse_address(const char *text, size_t len, struct address_option *out)
{
    const char *host = text;
    const char *end = text + len;
    const char *host_end = NULL;
    if (len > 0 && *text == '[') {
        host = text + 1;
        host_end = memchr(host, ']', (size_t)(end - host));
    } else {
        const char *colon = memchr(text, ':', len);
        host_end = colon == NULL ? end : colon;
    }
    if (host_end == NULL || host_end == host || (size_t)(host_end - host) >= sizeof out->host) {
        return false;
    }
    const char *port = host_end + (host_end < end && *host_end == ']');
    if (port < end && *port == ':') {
        port++;
    } else if (port != end) {
        return false;
    } else {
        port = "9092";
        end = port + 4;
    }
    size_t port_len = (size_t)(end - port);
    if (port_len == 0 || port_len >= sizeof out->port || strspn(port, "0123456789") < port_len) {
        return false;
    }
    memcpy(out->host, host, (size_t)(host_end - host));
    out->host[host_end - host] = '\0';
    memcpy(out->port, port, port_len);
    out->port[port_len] = '\0';
    return true;
}

static bool parse_addresses(const char *text, struct options *options)
{
    options->addresses_count = 0;
    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ",");
        if (options->addresses_count == OPTIONS_ADDRESSES_MAX ||
            !parse_address(at, len, &options->addresses[options->addresses_count])) {
            return complain("--bootstrap is not a list of host:port", text);
        }
        options->addresses_count++;
        at += len;
        if (*at == '\0') {
            return true;
        }
    }
}

static bool add_topic(const char *name, struct options *options)
{
    if (*name == '\0') {
        return complain("--topic needs a name", NULL);
    }
    if (options->topics_count == OPTIONS_TOPICS_MAX) {
        return complain("there are too many --topic options", NULL);
    }
    options->topics[options->topics_count++] = name;
    return true;
}

static bool parse_start(const char *text, struct options *options)
{
    options->start = strcmp(text, "latest") == 0 ? START_LATEST : START_EARLIEST;
    return options->start == START_LATEST || strcmp(text, "earliest") == 0 ||
           complain("--start is neither earliest nor latest", text);
}

static bool take_name(const char *text, const char **out)
{
    *out = text;
    return *text != '\0' || complain("a name must not be empty", NULL);
}

static const struct option table[] = {
    {"bootstrap", required_argument, NULL, 'b'},
    {"group", required_argument, NULL, 'g'},
    {"topic", required_argument, NULL, 't'},
    {"instance-id", required_argument, NULL, 'i'},
    {"rack", required_argument, NULL, 'r'},
    {"start", required_argument, NULL, 's'},
    {"stop-timeout", required_argument, NULL, 'T'},
    {"max-restart-pause", required_argument, NULL, 'p'},
    {"commit-interval", required_argument, NULL, 'c'},
    {"session-timeout-ms", required_argument, NULL, 'S'},
    {"quiet", no_argument, NULL, 'q'},
    {"help", no_argument, NULL, 'h'},
    {NULL, 0, NULL, 0},
};

static bool take(struct options *options, int option)
{
    switch (option) {
        case 'b':
            return parse_addresses(optarg, options);
        case 'g':
            return take_name(optarg, &options->group);
        case 't':
            return add_topic(optarg, options);
        case 'i':
            return take_name(optarg, &options->instance_id);
        case 'r':
            return take_name(optarg, &options->rack);
        case 's':
            return parse_start(optarg, options);
        case 'T':
            return parse_ms(optarg, 0, &options->stop_timeout_ms);
        case 'p':
            return parse_ms(optarg, 1, &options->restart_pause_max_ms);
        case 'c':
            return parse_ms(optarg, 0, &options->commit_interval_ms);
        case 'S':
            return parse_ms(optarg, 1000, &options->session_timeout_ms);
        case 'q':
            options->is_quiet = true;
            return true;
        default:
            return false; /* getopt_long() has printed the reason */
    }
}

static bool is_complete(const struct options *options)
{
    if (options->addresses_count == 0 || options->group == NULL || options->topics_count == 0) {
        return complain("--bootstrap, --group and --topic are required", NULL);
    }
    return options->argv[0] != NULL || complain("a command is missing", NULL);
}

enum options_result options_parse(struct options *options, int argc, char **argv)
{
    *options = (struct options){
        .stop_timeout_ms = STOP_TIMEOUT_MS,
        .restart_pause_max_ms = RESTART_PAUSE_MAX_MS,
        .commit_interval_ms = COMMIT_INTERVAL_MS,
    };
    optind = 0; /* getopt_long() may have read the words before these */
    int option;
    while ((option = getopt_long(argc, argv, "+hb:", table, NULL)) != -1) {
        if (option == 'h') {
            return OPTIONS_HELP;
        }
        if (!take(options, option)) {
            return OPTIONS_WRONG;
        }
    }
    options->argv = argv + optind;
    return is_complete(options) ? OPTIONS_RUN : OPTIONS_WRONG;
}
