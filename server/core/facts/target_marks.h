/* Behind the runs of a long target stand marks: the sums of the prints of its first 32 runs, its
 * first 64, and so on. With them, a stretch of any length is compared with the pages of what the
 * member holds (held_runs.h) without reading either. [target] is always a whole target. */
#ifndef SERVER_CORE_FACTS_TARGET_MARKS_H
#define SERVER_CORE_FACTS_TARGET_MARKS_H

#include "server/core/facts/held_runs.h"

/* Two lists within one topic have the same partitions if the sums of this over their runs are
 * equal, however they divide them into runs. It depends on the secret of the process (store/key.h),
 * so nobody can search for other lists with the same sum. Only a leader's decisions may use it. */
uint64_t target_marks_print(struct run run);

/* The bytes of so many runs with their marks. */
size_t target_marks_size(int32_t runs);
/* Adds runs behind the [count] ones of a target, which has room for them. */
void target_marks_append(struct run *runs, int32_t count, struct runs more);

/* Drops the whole pages with which [held] begins, as long as they have the very partitions that the
 * target has from run [at] on. Returns the run of the target that follows them. All of these
 * partitions are of the topic of run [at], and lie before [end]. O(log pages) searches. */
int32_t target_marks_pass(struct runs target, int32_t at, int32_t end, struct held_runs *held);

/* Aborts if a mark is wrong. */
void target_marks_check(struct runs target);

#endif
