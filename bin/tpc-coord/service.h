/*
 * Transactions that scripts begin, give work to and end, step by step, over a unix socket. They all
 * share the log and the connections of one process.
 *
 *	service = service_new(session, path, &err);
 *	...the loop runs...
 *	service_stop(service, on_end, me);      // aborts what is not decided
 */
#ifndef TPC_COORD_SERVICE_H
#define TPC_COORD_SERVICE_H

#include "coordinator/transaction/session.h"

struct service;

/* Listens at the path, for this user and root alone. NULL: err says why. */
struct service *service_new(struct session *session, const char *path, struct err *err);

/* A transaction that a dead process left behind has changed. */
void service_notify(struct service *s, const struct transaction *t);

/* Takes no requests any more; on_end is called when nothing is left, or nobody answers. */
void service_stop(struct service *s, loop_fn *on_end, void *arg);

/* Once the resources are gone. NULL is fine. */
void service_free(struct service *s);

#endif
