/*
 * Resolves host names without blocking the event loop, and passes the result to a callback. This is
 * a simpler interface to net/resolver, for callers that never cancel a lookup.
 *
 *	lookup_begin(loop, SPAN_LITERAL("http://db1:2380"), 7, on_found, me);
 *
 *	static void on_found(void *arg, const struct lookup *found)
 *	{
 *		...found->id, and either found->list or the error in found->err...
 */
#ifndef NET_LOOKUP_H
#define NET_LOOKUP_H

#include "net/resolver.h"

/*
 * Start resolving urls, which is copied and has the syntax of address_resolve_urls. on_found runs
 * once, on the loop, and its `found` is valid only during that call. A lookup cannot be cancelled.
 *
 * Until then, the lookup occupies a thread and counts for loop_has_background, so wait for its
 * result before repeating it.
 */
void lookup_begin(struct loop *loop, struct span urls, uint64_t id, lookup_fn *on_found, void *arg);

#endif
