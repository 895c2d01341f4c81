#include "server/ctl/work/work.h"

#include <unistd.h>

#include "server/ctl/work/entrypoint.h"
#include "server/ctl/work/environment.h"
#include "server/ctl/work/loop.h"
#include "server/ctl/work/options.h"
#include "server/ctl/work/signals.h"
#include "server/ctl/work/worker.h"
#include "server/system/log/log.h"

int work_run(int argc, char **argv)
{
    static struct worker worker;
    signals_block_early();
    /* The end of a container's first process would kill the watchdog too (entrypoint.h). */
    if (getpid() == 1) {
        entrypoint_fork();
    }
    environment_capture();
    switch (options_parse(&worker.options, argc, argv)) {
        case OPTIONS_HELP:
            return WORK_HELP;
        case OPTIONS_INVALID:
            return WORK_USAGE;
        case OPTIONS_RUN:
            break;
    }
    log_set_json(worker.options.logs_json);
    log_set_level(worker.options.is_quiet ? LOG_LEVEL_WARN : LOG_LEVEL_INFO);
    return loop_run(&worker);
}
