/*
 * Resolves host names asynchronously, in the event loop's thread pool.
 *
 *	lookup_begin(loop, SPAN_LITERAL("http://db1:2380"), 7, on_found, me);
 *
 *	static void on_found(void *arg, const struct lookup *found)
 *	{
 *		...found->id, and either found->list or the error in found->err...
 */
#ifndef NET_LOOKUP_H
#define NET_LOOKUP_H

#include "net/address.h"
#include "net/loop.h"

struct lookup {
	uint64_t id; /* as passed to lookup_begin */
	int result; /* 0: list is set; a negative errno: err is set */
	struct address_list list;
	struct err err;
};

typedef void lookup_fn(void *arg, const struct lookup *found);

/*
 * Start resolving urls, which is copied and has the syntax of address_resolve_urls. on_found runs
 * once, on the loop, and its `found` is valid only during that call. A lookup cannot be cancelled.
 */
void lookup_begin(struct loop *loop, struct span urls, uint64_t id, lookup_fn *on_found, void *arg);

#endif
