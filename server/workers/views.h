/* The views that only the workers' port has, in the order of routes.def. */
#ifndef SERVER_WORKERS_VIEWS_H
#define SERVER_WORKERS_VIEWS_H

#include "server/admin/views.h"

view leader_show;

#endif
