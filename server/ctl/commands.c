#include "server/ctl/commands.h"

#include <string.h>

const struct command commands_all[] = {
#define COMMAND(words, operands, least, most, options, summary, run) \
    {words, operands, least, most, options, summary, run},
#include "server/ctl/commands.def"
#undef COMMAND
    {0},
};

int commands_count_words(const struct command *command, int argc, char **argv)
{
    const char *blank = strchr(command->words, ' ');
    if (blank == NULL) {
        return argc > 0 && strcmp(argv[0], command->words) == 0;
    }
    size_t len = (size_t)(blank - command->words);
    bool is_it = argc > 1 && strlen(argv[0]) == len && strncmp(argv[0], command->words, len) == 0 &&
                 strcmp(argv[1], blank + 1) == 0;
    return is_it ? 2 : 0;
}

bool commands_has_option(const struct command *command, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = command->options; (at = strstr(at, name)) != NULL; at += len) {
        if ((at == command->options || at[-1] == ',') && (at[len] == ',' || at[len] == '\0')) {
            return true;
        }
    }
    return false;
}
