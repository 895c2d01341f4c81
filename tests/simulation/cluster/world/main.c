/* The command line of the cluster simulation.
 *
 *   sim FIRST COUNT [OPTION...]    runs COUNT seeds, each in a child process
 *   sim --seed N [OPTION...]       runs one seed in this process
 *     --trace                      prints the trace
 *     --twice                      runs each seed twice; the hashes must be equal
 *     --workload NAME --nodes N --seconds S
 *
 * Options of the form key=value go to the workload. Exit status: 0 success, 1 a run failed, 64
 * usage error. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/times.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/simulation/cluster/world/workload.h"
#include "tests/simulation/cluster/world/workloads.h"
#include "tests/simulation/cluster/world/world.h"

enum { WORDS_MAX = 32, EXIT_USAGE = 64 };

struct command {
    const struct workload *workload;
    struct workload_config setting;
    const char *words[WORDS_MAX];
    uint64_t first, count; /* count 0: one seed, here */
    bool is_twice;
};

/* The result of a run that ran in a process of its own. */
struct outcome {
    uint64_t hash;
    uint64_t events;
    int64_t simulated_us;
    bool is_whole; /* it came to its end */
};

static const struct workload *find_workload(const char *name)
{
    for (size_t i = 0; i < workloads_count; i++) {
        if (strcmp(workloads[i]->name, name) == 0) {
            return workloads[i];
        }
    }
    return NULL;
}

static int usage(void)
{
    fputs(
        "sim FIRST COUNT | --seed N  [--trace] [--twice] [--workload NAME] [--nodes 3|5] "
        "[--seconds S] [key=value...]\nplays:\n",
        stderr);
    for (size_t i = 0; i < workloads_count; i++) {
        fprintf(stderr, "  %-8s %s\n", workloads[i]->name, workloads[i]->help);
    }
    return EXIT_USAGE;
}

static bool parse_number(const char *text, uint64_t *number)
{
    char *end;
    errno = 0;
    *number = strtoull(text, &end, 10);
    return text[0] >= '0' && text[0] <= '9' && *end == '\0' && errno == 0;
}

/* Reads a flag and its value, if it has one. Returns the number of words; 0: there is no such
 * flag. */
static int parse_flag(struct command *command, const char *flag, const char *value)
{
    uint64_t number = 0;
    bool has_number = value != NULL && parse_number(value, &number);
    struct workload_config *setting = &command->setting;
    if (strcmp(flag, "--trace") == 0) {
        setting->is_traced = true;
        return 1;
    }
    if (strcmp(flag, "--twice") == 0) {
        command->is_twice = true;
        return 1;
    }
    if (strcmp(flag, "--workload") == 0 && value != NULL) {
        command->workload = find_workload(value);
        return command->workload == NULL ? 0 : 2;
    }
    if (!has_number) {
        return 0;
    }
    if (strcmp(flag, "--seed") == 0) {
        command->first = number;
    } else if (strcmp(flag, "--nodes") == 0 && (number == 3 || number == 5)) {
        setting->nodes = (int)number;
    } else if (strcmp(flag, "--seconds") == 0) {
        setting->seconds = (int64_t)number;
    } else {
        return 0;
    }
    return 2;
}

static bool parse(struct command *command, int argc, char **argv)
{
    int numbers = 0;
    bool has_seed = false;
    for (int i = 1; i < argc;) {
        uint64_t number;
        const char *word = argv[i];
        if (word[0] == '-') {
            int used = parse_flag(command, word, i + 1 < argc ? argv[i + 1] : NULL);
            if (used == 0) {
                return false;
            }
            has_seed = has_seed || strcmp(word, "--seed") == 0;
            i += used;
            continue;
        }
        if (parse_number(word, &number) && numbers < 2) {
            *(numbers++ == 0 ? &command->first : &command->count) = number;
        } else if (strchr(word, '=') != NULL && command->setting.words_count < WORDS_MAX) {
            command->words[command->setting.words_count++] = word;
        } else {
            return false;
        }
        i++;
    }
    command->setting.words = command->words;
    return has_seed ? numbers == 0 : numbers == 2 && command->count > 0;
}

static struct outcome run_seed(const struct command *command, uint64_t seed)
{
    struct workload_config setting = command->setting;
    setting.seed = seed;
    struct world_config world = {
        .seed = seed, .nodes = command->workload->nodes(&setting), .is_traced = setting.is_traced};
    world_open(&world);
    command->workload->run(&setting);
    struct outcome outcome = {.hash = world_hash(),
                              .events = world_events(),
                              .simulated_us = world_now_us(),
                              .is_whole = true};
    if (command->workload->stats != NULL && setting.is_traced) {
        command->workload->stats(stdout);
    }
    world_close();
    return outcome;
}

/* Runs in a child, which writes to the same output. */
static struct outcome run_in_child(const struct command *command, uint64_t seed)
{
    struct outcome outcome = {.is_whole = false};
    int ends[2];
    int status = 0;
    fflush(stdout);
    if (pipe(ends) != 0) {
        perror("pipe");
        exit(EXIT_FAILURE);
    }
    pid_t child = fork();
    if (child == 0) {
        FILE *to = fdopen(ends[1], "w");
        struct outcome own = run_seed(command, seed);
        fflush(stdout);
        bool is_reported = to != NULL && fwrite(&own, sizeof own, 1, to) == 1 && fflush(to) == 0;
        _exit(is_reported ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    FILE *from = fdopen(ends[0], "r");
    fclose(fdopen(ends[1], "w"));
    if (child < 0 || from == NULL || waitpid(child, &status, 0) != child) {
        perror("fork");
        exit(EXIT_FAILURE);
    }
    if (fread(&outcome, sizeof outcome, 1, from) != 1) {
        outcome.is_whole = false;
    }
    fclose(from);
    if (WIFSIGNALED(status)) {
        printf("FAILED seed=%llu: signal %d\n", (unsigned long long)seed, WTERMSIG(status));
    }
    outcome.is_whole = outcome.is_whole && WIFEXITED(status) && WEXITSTATUS(status) == 0;
    return outcome;
}

static void print_outcome(uint64_t seed, const struct outcome *outcome)
{
    printf("seed=%llu hash=%016llx simulated_s=%.1f events=%llu\n", (unsigned long long)seed,
           (unsigned long long)outcome->hash, (double)outcome->simulated_us / WORLD_SECOND,
           (unsigned long long)outcome->events);
}

static bool is_repeatable(const struct command *command, uint64_t seed, uint64_t hash)
{
    struct outcome second = run_in_child(command, seed);
    if (second.is_whole && second.hash == hash) {
        return true;
    }
    printf("FAILED seed=%llu: a second run differs, hash=%016llx\n", (unsigned long long)seed,
           (unsigned long long)second.hash);
    return false;
}

static double cpu_seconds(void)
{
    struct tms used;
    times(&used);
    return (double)(used.tms_utime + used.tms_cutime + used.tms_stime + used.tms_cstime) /
           (double)sysconf(_SC_CLK_TCK);
}

static int run_many(const struct command *command)
{
    uint64_t failed = 0;
    double simulated_s = 0;
    for (uint64_t i = 0; i < command->count; i++) {
        uint64_t seed = command->first + i;
        struct outcome outcome = run_in_child(command, seed);
        bool is_good =
            outcome.is_whole && (!command->is_twice || is_repeatable(command, seed, outcome.hash));
        failed += !is_good;
        simulated_s += (double)outcome.simulated_us / WORLD_SECOND;
        if (is_good) {
            print_outcome(seed, &outcome);
        } else {
            printf("seed=%llu failed\n", (unsigned long long)seed);
        }
    }
    double used_s = cpu_seconds();
    printf("runs=%llu failed=%llu simulated_s=%.0f cpu_s=%.1f simulated_per_cpu_s=%.0f\n",
           (unsigned long long)command->count, (unsigned long long)failed, simulated_s, used_s,
           used_s > 0 ? simulated_s / used_s : 0.0);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run_one(const struct command *command)
{
    uint64_t seed = command->first;
    if (command->is_twice) {
        struct outcome first = run_in_child(command, seed);
        if (!first.is_whole || !is_repeatable(command, seed, first.hash)) {
            return EXIT_FAILURE;
        }
        print_outcome(seed, &first);
        return EXIT_SUCCESS;
    }
    struct outcome outcome = run_seed(command, seed);
    print_outcome(seed, &outcome);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct command command = {.workload = workloads[0]};
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!parse(&command, argc, argv)) {
        return usage();
    }
    return command.count > 0 ? run_many(&command) : run_one(&command);
}
