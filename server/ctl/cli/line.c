#include "server/ctl/cli/line.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/ctl/client/credentials.h"

enum { NAMES_MAX = 128, FIRST_KEY = 256 /* of the options without a letter */ };

/* With "-:" in front of the short options, getopt_long() prints nothing, and returns these. */
#define SHORT_OPTIONS "-:b:f:o:hw"
enum { KEY_WORD = 1, KEY_WITHOUT_VALUE = ':', KEY_UNKNOWN = '?' };

static void add_names(struct option *table, const struct command_option *option)
{
    for (; option->name != NULL; option++) {
        int i = 0;
        while (table[i].name != NULL && strcmp(table[i].name, option->name) != 0) {
            i++;
        }
        int has_arg = option->value[0] != '\0' ? required_argument : no_argument;
        int key = option->letter != '\0' ? option->letter : FIRST_KEY + i;
        ensure(i < NAMES_MAX);
        /* Commands that share an option's name must agree on whether it takes a value. */
        ensure(table[i].name == NULL || table[i].has_arg == has_arg);
        table[i] = (struct option){option->name, has_arg, NULL, key};
    }
}

static const char *name_of(const struct option *table, int key)
{
    while (table->name != NULL && table->val != key) {
        table++;
    }
    return table->name;
}

static void add_word(struct line *line, char *word)
{
    line->argv[line->argc++] = word;
    if (line->options_count > 0) {
        line->options[line->options_count - 1].words_after++;
    }
}

void line_parse(struct line *line, int argc, char **argv)
{
    /* Options may precede the command's name, so the table has those of all commands. */
    struct option table[NAMES_MAX + 1] = {{"version", no_argument, NULL, FIRST_KEY}};
    add_names(table, commands_global_options);
    for (const struct command *command = commands_all; command->words != NULL; command++) {
        add_names(table, commands_options(command));
    }

    /* The words are collected in the part of [argv] that has been read. */
    *line = (struct line){.argv = argv + 1};
    int at = 1; /* the argument that is being read */
    int key;
    while ((key = getopt_long(argc, argv, SHORT_OPTIONS, table, NULL)) != -1) {
        if (key == KEY_WORD) {
            add_word(line, optarg);
        } else if (key == KEY_WITHOUT_VALUE) {
            line->unfinished = name_of(table, optopt);
        } else if (key == KEY_UNKNOWN) {
            if (line->unknown == NULL) {
                line->unknown = argv[at];
            }
        } else if (line->options_count == LINE_OPTIONS_MAX) {
            line->has_too_many_options = true;
        } else {
            line->options[line->options_count].name = name_of(table, key);
            line->options[line->options_count++].value = optarg;
        }
        at = optind;
    }

    /* Everything after "--" is a word. */
    while (optind < argc) {
        add_word(line, argv[optind++]);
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
    if (given != NULL) {
        return given;
    }
    const char *preset = getenv("ROSTER_BOOTSTRAP");
    bool has_preset = preset != NULL && preset[0] != '\0';
    return has_preset ? preset : "localhost";
}
