/*
 * Connecting to a name: its addresses are tried one after the other, and what each of them came to
 * is kept for people. The next time begins with the one that was good.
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

struct dial {
	struct address_list list;
	uint32_t at; /* private: in the list */
	uint32_t left; /* addresses that have not failed yet, including the current one */
	struct err why; /* empty as long as nothing failed */
};

void dial_begin(struct dial *d, const struct address_list *list);

/* A descriptor that is connecting, as socket_connect has it; -ENOENT when all were tried. */
int dial_next(struct dial *d);

/* That of dial_next came to nothing; error is a negative errno. */
void dial_failed(struct dial *d, int error);

#endif
