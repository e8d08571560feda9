/*
 * Defines what the health checks of PostgreSQL, MySQL and Redis have in common: the form of their
 * dialogs, and the parts of an application's connection URL.
 */
#ifndef HBMON_PROBE_PROBE_DATABASE_H
#define HBMON_PROBE_PROBE_DATABASE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/url.h"

enum probe_verdict : uint8_t {
	PROBE_VERDICT_INCOMPLETE, /* more input is needed */
	PROBE_VERDICT_READY,
	PROBE_VERDICT_REJECTING, /* the server is there, but would not serve the application */
	PROBE_VERDICT_FOREIGN /* the input is not of the expected protocol */
};

/*
 * Judge all the input that the server at url has sent so far, which is empty at first. Append to
 * output all that the client must have sent by now, from the start of the connection. Unless more
 * input is needed, describe the verdict in detail, without any secret.
 */
typedef enum probe_verdict probe_database_fn(const struct url *url, struct span input,
					     struct buf *output, struct err *detail);

/* Return the last value of a query parameter, still percent-encoded, or otherwise the fallback. */
struct span probe_database_parameter(const struct url *url, const char *name, struct span fallback);

/* Return how often the query has a parameter. */
size_t probe_database_count(const struct url *url, const char *name);

/*
 * Return NULL, or the reason why the text of url cannot be used: it has a control character, it
 * repeats host=, or a part of its password would be taken for the host or the database.
 */
const char *probe_database_check_url(struct span text, const struct url *url);

/* Set the host of a split URL from its authority. Return NULL, or the reason why it is invalid. */
const char *probe_database_set_host(struct url *url, uint16_t default_port);

/* Describe a refusal, with the printable start of the server's message. */
enum probe_verdict probe_database_reject(struct span message, struct err *detail);

#endif
