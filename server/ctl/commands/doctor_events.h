/* The doctor's lists of rejected clients and repeated warnings. [view] is that of cluster.h. */
#ifndef SERVER_CTL_COMMANDS_DOCTOR_EVENTS_H
#define SERVER_CTL_COMMANDS_DOCTOR_EVENTS_H

#include <jansson.h>

/* Removes the rejections and the warnings that name another group. */
void doctor_events_select(json_t *view, const char *group);
void doctor_events_print(const json_t *view);

#endif
