/*
 * Writes events about the selected store and its requests to the diagnostic trace that
 * HOLDFAST_TRACE enables (cli/trace.h).
 */
#ifndef CLIENT_STORE_TRACE_H
#define CLIENT_STORE_TRACE_H

#include "client/store.h"

/*
 * Trace the scheme, hosts, database and namespace of a URL, which may be malformed. source says
 * where it was specified, or is NULL for the default store.
 */
void store_trace_url(const char *url, const char *source);

/* Return the start time of a request. The clock is read only if the trace is on. */
uint64_t store_trace_start(void);

/* Trace a finished request, and return its result. key may be empty. */
enum store_result store_trace_request(const char *type, struct span key, uint64_t start_ms,
				      enum store_result result);

/* Return the first key that a program compares or accesses, or an empty span. */
struct span store_trace_first_key(const struct kv_program *program);

/*
 * Trace why an attempt has failed, unless reason is NULL. Pass a constant: the text of a struct err
 * may quote a server or library, which may in turn quote a value.
 */
void store_trace_failure(const char *reason);

#endif
