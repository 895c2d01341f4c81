#include <criterion/criterion.h>
#include <semaphore.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/system/threads.h"

static uv_loop_t loop;
static struct threads threads;
static struct threads_job blocker, jobs[26];
static sem_t has_begun, may_end;
static char order[27];
static int niceness;

static void block(struct threads_job *job)
{
    (void)job;
    niceness = getpriority(PRIO_PROCESS, (id_t)gettid());
    sem_post(&has_begun);
    sem_wait(&may_end);
}

static void idle(struct threads_job *job)
{
    (void)job;
}

static void note(struct threads_job *job)
{
    order[strlen(order)] = (char)((job->is_sequel ? 'A' : 'a') + (job - jobs));
}

/* Small letters are new jobs, and capitals are sequels. An x or X is of a crowd. They wait behind
 * one that blocks. */
static void submit(const char *letters)
{
    cr_assert(uv_loop_init(&loop) == 0);
    sem_init(&has_begun, 0, 0);
    sem_init(&may_end, 0, 0);
    threads_init(&threads, &loop, 1);
    blocker = (struct threads_job){.run = block, .done = idle};
    threads_submit(&threads, &blocker);
    sem_wait(&has_begun);
    for (int i = 0; letters[i] != '\0'; i++) {
        jobs[i] = (struct threads_job){.run = idle,
                                       .done = note,
                                       .is_sequel = letters[i] < 'a',
                                       .is_of_crowd = letters[i] == 'x' || letters[i] == 'X'};
        threads_submit(&threads, &jobs[i]);
        jobs[i].submitted_ms += 3600000; /* so that no stall makes it old */
    }
}

static const char *finish(void)
{
    sem_post(&may_end);
    threads_close(&threads);
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert(uv_loop_close(&loop) == 0);
    return order;
}

Test(threads, sequels_come_first_but_leave_room)
{
    submit("abcDEFGHIJ");
    cr_assert_str_eq(finish(), "DEFaGHIbJc");
    cr_assert(niceness > getpriority(PRIO_PROCESS, 0) || niceness == 19);
}

Test(threads, a_crowd_waits_behind_others_but_not_for_ever)
{
    submit("xxcdefg");
    cr_assert_str_eq(finish(), "cdeafgb");
}

Test(threads, the_sequels_of_a_crowd_come_first_only_in_the_crowd)
{
    submit("xXXdE");
    cr_assert_str_eq(finish(), "EdBCa");
}

Test(threads, the_newest_comes_first_when_the_queue_is_old)
{
    submit("abcd");
    jobs[0].submitted_ms -= 3600000 + THREADS_OLD_MS;
    cr_assert_str_eq(finish(), "dcba");
}

Test(threads, only_a_job_that_waits_can_be_taken_back)
{
    submit("abC");
    cr_assert(threads_cancel(&threads, &jobs[0]) && threads_cancel(&threads, &jobs[2]));
    cr_assert_not(threads_cancel(&threads, &blocker));
    cr_assert_str_eq(finish(), "b");
}
