/* Executes one command of a transcript. README.md lists the commands. */
#ifndef TESTS_SCENARIOS_RUNNER_COMMANDS_H
#define TESTS_SCENARIOS_RUNNER_COMMANDS_H

#include "tests/scenarios/runner/world.h"

/* The output is in w->out. If the line is wrong, w->error says why. */
void commands_run(struct world *w, const char *line);

#endif
