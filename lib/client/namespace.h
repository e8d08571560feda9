/*
 * Namespaces let several groups of clients share a store. The URL of any kind of store selects one
 * with the parameter namespace=NAME. client/store then puts "holdfast-ns/NAME/" before each key of
 * a request, and removes it from each key of a reply, so neither backends nor tools see the
 * difference. A client without a namespace sees all keys as they are stored.
 *
 * Revisions, leases and the recovery period belong to the whole store.
 */
#ifndef CLIENT_NAMESPACE_H
#define CLIENT_NAMESPACE_H

#include <stddef.h>

#include "base/arena.h"
#include "base/span.h"
#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"

#define NAMESPACE_ROOT "holdfast-ns/"

enum {
	NAMESPACE_NAME_BYTES = 64,
	NAMESPACE_PREFIX_BYTES = sizeof(NAMESPACE_ROOT "/") + NAMESPACE_NAME_BYTES /* with a NUL */
};

/* --- URLs. */

/* Return the first namespace in url, without validating it. Its data is NULL if there is none. */
struct span namespace_of_url(struct span url);

/* Return NULL if url has one valid namespace or none, and otherwise a static error message. */
const char *namespace_validate_url(const char *url);

/* Return a copy of url without its namespace, for the backend. The caller frees it. */
char *namespace_remove_from_url(const char *url);

/* --- Keys. A prefix is "holdfast-ns/NAME/". */

/* Return the prefix with which a stored key starts, or an empty span if it is in no namespace. */
struct span namespace_prefix_of_key(struct span key);

/* Return a range as it is stored. The result points into `a`. */
struct kv_keys namespace_add_to_keys(struct span prefix, struct kv_keys keys, struct arena *a);

/* Return a program with its keys as they are stored. It points into `a` and into p's values. */
struct kv_program namespace_add_to_program(struct span prefix, const struct kv_program *p,
					   struct arena *a);

/* Remove the prefix from the key of an item that the store has returned. */
void namespace_remove_from_item(struct span prefix, struct kv_item *item);

#endif
