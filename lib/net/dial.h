/*
 * Connects to a host that has several addresses by trying them in turn, and collects their errors
 * into one message. If the same struct dial is used to connect again, it starts with the address
 * that last succeeded.
 *
 *	dial_begin(&dial, &list);
 *	while ((fd = dial_next(&dial)) >= 0)
 *		...wait until it is connected, and use it; or
 *		dial_failed(&dial, socket_error(fd));
 *	...dial.why.text: "[::1]:2380: connection refused, 127.0.0.1:2380: connection refused"...
 */
#ifndef NET_DIAL_H
#define NET_DIAL_H

#include "net/address.h"

enum {
	DIAL_ADDRESS_MS = 2000 /* for an address that is not the last, if there is no deadline */
};

struct dial {
	struct address_list list;
	uint32_t at; /* index of the current address; may be set before dial_begin */
	uint32_t left; /* addresses that have not failed yet, including the current one */
	struct err why; /* empty until an address fails */
	int error; /* of the last address that failed */
};

/* Start a round over a copy of list. d must be zeroed before its first use. */
void dial_begin(struct dial *d, const struct address_list *list);

/*
 * Start connecting to the current address. Return a descriptor as socket_connect does, which the
 * caller must close, or -ENOENT if all addresses have failed.
 */
int dial_next(struct dial *d);

/* Return the current address, to which dial_next has started to connect. */
const struct address *dial_address(const struct dial *d);

/* Record that the current address failed with this negative errno, and advance to the next. */
void dial_failed(struct dial *d, int error);

/*
 * Return when to give up on the first of `left` addresses, which share the time until deadline_ms
 * equally. Times are by clock_now_ms, and UINT64_MAX means never. That is the result for the last
 * address and after deadline_ms, which the caller enforces itself.
 */
uint64_t dial_deadline_ms(uint64_t deadline_ms, size_t left);

#endif
