/* Prints --help, and the tables of docs/reference/configuration.md, from the rows of config.def. */
#include <ctype.h>
#include <string.h>

#include "server/config/config.h"
#include "server/config/config_reload.h"

enum { HELP_COLUMNS = 78, HELP_INDENT = 8 };

static void print_wrapped(FILE *out, const char *text)
{
    int column = 0;
    while (*text != '\0') {
        int word = (int)strcspn(text, " ");
        if (column > 0 && HELP_INDENT + column + 1 + word > HELP_COLUMNS) {
            fputc('\n', out);
            column = 0;
        }
        fprintf(out, "%*s%.*s", column == 0 ? HELP_INDENT : 1, "", word, text);
        column += word + 1;
        text += word;
        text += strspn(text, " ");
    }
    fputc('\n', out);
}

static bool is_of_listeners(const struct config_row *row)
{
    return row->listener_offset != 0;
}

static void print_lists(FILE *out, const char *heading, const char *before, const char *after)
{
    static const struct {
        const char *title;
        bool (*has)(const struct config_row *row);
    } lists[] = {
        {"Per-listener keys", is_of_listeners},
        {"Reloadable keys", config_reload_allows},
        {"Secret keys", config_is_secret},
    };
    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++) {
        fprintf(out, "\n%s%s\n\n", heading, lists[k].title);
        for (size_t i = 0; i < config_rows_count; i++) {
            if (config_rows[i].section == NULL && lists[k].has(&config_rows[i])) {
                fprintf(out, "%s%s%s\n", before, config_rows[i].key, after);
            }
        }
    }
}

static void print_usage(FILE *out)
{
    fputs(
        "rosterd: a replicated coordinator for consumer groups.\n"
        "\n"
        "Usage: rosterd [--config FILE] [--KEY=VALUE...]\n"
        "\n"
        "  --config FILE   file of KEY=VALUE lines (" CONFIG_DEFAULT_FILE
        ")\n"
        "  --check-config  validate the configuration and exit\n"
        "  --throwaway     run a test node until standard input closes, and print its\n"
        "                  ports and temporary directory as JSON\n"
        "  --backup-to FILE --before-index N\n"
        "                  back up a stopped node without the entries from index N on\n"
        "  --version       print the version\n"
        "  --help          print the common settings\n"
        "  --help-all      print all settings, signals and exit statuses\n"
        "\n"
        "A flag (--node.id=1) overrides an environment variable (ROSTER_NODE_ID=1),\n"
        "which overrides the file (node.id=1).\n",
        out);
}

void config_help_print(FILE *out)
{
    static const struct {
        const char *key, *summary;
    } common[] = {
        {"node.id", "id of this node"},
        {"cluster.id", "name of the cluster"},
        {"cluster.nodes", "all nodes, as ID@HOST:PORT,..."},
        {"peer.secret.file", "shared secret of the nodes"},
        {"data.dir", "data directory"},
        {"backup.dir", "directory for periodic backups"},
        {"listeners", "listeners for Kafka clients"},
        {"advertised.listeners", "addresses advertised to Kafka clients"},
        {"workers.listen", "address of the worker API"},
        {"admin.listen", "address of the admin API and web UI"},
        {"ssl.keystore.location", "TLS certificate and key"},
        {"ssl.truststore.location", "CAs for client certificates"},
        {"scram.bootstrap.file", "initial users and passwords"},
        {"authorizer.class.name", "StandardAuthorizer enforces ACLs"},
        {"super.users", "users that bypass ACLs"},
        {"gateway.bootstrap.servers", "Kafka brokers behind the gateway (experimental)"},
        {"offsets.retention.minutes", "retention of unused offsets"},
        {"log.level", "minimum severity to log"},
        {"audit.log.file", "path of the audit log"},
    };
    print_usage(out);
    fputs("\nCommon settings (--help-all has their defaults):\n\n", out);
    for (size_t i = 0; i < sizeof common / sizeof common[0]; i++) {
        fprintf(out, "  %-27s %s\n", common[i].key, common[i].summary);
    }
}

void config_help_print_all(FILE *out)
{
    print_usage(out);
    fputs(
        "\n"
        "listener.name.NAME.KEY overrides a per-listener key for one listener, or for\n"
        "the port admin or workers.\n"
        "\n"
        "Signals:\n"
        "  TERM, INT  transfer leadership and exit; a second signal exits immediately\n"
        "  HUP        reread the file, and apply the reloadable keys listed below\n"
        "  USR1       log a status line\n"
        "\n"
        "Exit status:\n"
        "  0   clean shutdown\n"
        "  1   failed to start, or to make the backup\n"
        "  64  invalid command line\n"
        "  70  the replicated log or a disk failed; restart the node\n"
        "  78  the configuration is invalid, or it or this build does not match data.dir\n",
        out);
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->section != NULL) {
            fprintf(out, "\n%s%s\n", row->section, tier_suffix(row->tier));
        } else if (row->text != NULL) {
            fprintf(out, "\n    %s=%s\n", row->key, row->text);
            print_wrapped(out, row->help);
        } else {
            fprintf(out, "\n    %s=%lld    (%lld to %lld)\n", row->key, (long long)row->initial,
                    (long long)row->min, (long long)row->max);
            print_wrapped(out, row->help);
        }
    }
    print_lists(out, "", "    ", "");
}

void config_help_print_docs(FILE *out)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->section != NULL) {
            fprintf(out, "%s### %s%s\n\n| key | default | range | meaning |\n|---|---|---|---|\n",
                    i == 0 ? "" : "\n", row->section, tier_suffix(row->tier));
        } else if (row->text != NULL) {
            const char *quote = row->text[0] == '\0' ? "" : "`";
            fprintf(out, "| `%s` | %s%s%s | | %s |\n", row->key, quote, row->text, quote,
                    row->help);
        } else {
            fprintf(out, "| `%s` | %lld | %lld–%lld | %s |\n", row->key, (long long)row->initial,
                    (long long)row->min, (long long)row->max, row->help);
        }
    }
    print_lists(out, "### ", "- `", "`");
}
