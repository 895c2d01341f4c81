/* The handlers specific to the workers' port, in the order of routes.def. */
#ifndef SERVER_WORKERS_HANDLERS_H
#define SERVER_WORKERS_HANDLERS_H

#include "server/admin/handlers.h"

begin_handler heartbeat_begin;
begin_handler leave_begin;
begin_handler leave_expire_begin;
show_handler leave_respond;
show_handler watch_respond;
show_handler workers_leaderz_respond;
show_handler workers_openapi_respond;

#endif
