#include "server/ctl/cli/line.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/ctl/client/credentials.h"

enum { NAMES_MAX = 128, FIRST_KEY = 256 };

static void add_names(struct option *table, const struct command_option *option)
{
    for (; option->name != NULL; option++) {
        int i = 0;
        while (table[i].name != NULL && strcmp(table[i].name, option->name) != 0) {
            i++;
        }
        int has_arg = option->value[0] != '\0' ? required_argument : no_argument;
        ensure(i < NAMES_MAX && (table[i].name == NULL || table[i].has_arg == has_arg));
        table[i] = (struct option){option->name, has_arg, NULL,
                                   option->letter != '\0' ? option->letter : FIRST_KEY + i};
    }
}

static const char *name_of(const struct option *table, int key)
{
    while (table->name != NULL && table->val != key) {
        table++;
    }
    return table->name;
}

void line_parse(struct line *line, int argc, char **argv)
{
    struct option table[NAMES_MAX + 1] = {{"version", no_argument, NULL, FIRST_KEY}};
    add_names(table, commands_global_options);
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        add_names(table, commands_options(command));
    }
    *line = (struct line){.argv = argv + 1};
    for (int key, at = 1; (key = getopt_long(argc, argv, "-:b:f:o:hw", table, NULL)) != -1;
         at = optind) {
        if (key == 1) {
            line->argv[line->argc++] = optarg;
        } else if (key == ':') {
            line->unfinished = name_of(table, optopt);
        } else if (key == '?' || line->options_count == LINE_OPTIONS_MAX) {
            line->unknown = line->unknown != NULL ? line->unknown : argv[at];
        } else {
            line->options[line->options_count].name = name_of(table, key);
            line->options[line->options_count++].value = optarg;
        }
    }
    while (optind < argc) {
        line->argv[line->argc++] = argv[optind++];
    }
    line->argv[line->argc] = NULL;
    line->command = commands_find(line->argc, line->argv);
}

const char *line_value(const struct line *line, const char *name)
{
    for (int i = line->options_count; i-- > 0;) {
        if (strcmp(line->options[i].name, name) == 0) {
            return line->options[i].value != NULL ? line->options[i].value : "";
        }
    }
    return NULL;
}

const char *line_apply_connection(const struct line *line)
{
    for (int i = 0; i < line->options_count; i++) {
        credentials_set_option(line->options[i].name, line->options[i].value);
    }
    const char *given = line_value(line, "bootstrap");
    const char *preset = getenv("ROSTER_BOOTSTRAP");
    return given != NULL ? given : preset != NULL && preset[0] != '\0' ? preset : "localhost";
}
