/* The table of rosterctl's commands, whose rows are in commands.def. */
#ifndef SERVER_CTL_COMMANDS_H
#define SERVER_CTL_COMMANDS_H

#include "server/ctl/ctl.h"
#include "server/system/tier.h"

/* Lists of options end with a row that has no name. */
struct command_option {
    const char *name;
    const char *value; /* a placeholder, choices such as "on|off", or "" for a flag */
    const char *help;
    size_t field; /* offset in struct ctl of its text, or of a flag's bool; 0: none */
    char letter;  /* of the short form, or 0 */
};

struct command {
    const char *words; /* one, or a noun and a verb */
    const char *operands;
    int min, max;     /* operands */
    ctl_command *run; /* NULL: it parses its own command line, and has no global options */
    const char *summary;
    const char *example; /* what follows the words */
    const char *details; /* plain text, with a line for each paragraph */
    const struct command_option *options;
    enum tier tier;
};

extern const struct command commands_all[]; /* The last row has no words. */
extern const struct command_option commands_global_options[];

/* Returns the command with which these words begin, or NULL. */
const struct command *commands_find(int argc, char **argv);
int commands_count_words(const struct command *command);
bool commands_has_noun(const struct command *command, const char *noun);
bool commands_is_noun(const char *word);

/* The command's own options. */
const struct command_option *commands_options(const struct command *command);
/* Returns a global option, one of [command] unless that is NULL, or NULL. */
const struct command_option *commands_find_option(const struct command *command, const char *name);

/* Roster shows a shard as TOPIC/NAME. If the command takes a topic and then shards, this turns the
 * operands "bots/a bots/b" and "bots bots/a bots/b" into "bots a b". The topic may take the place
 * of the command's last word, which stands before [*argv]. False: the operands are wrong, and the
 * reason is printed. */
bool commands_split_shards(const struct command *command, int *argc, char ***argv);

#endif
