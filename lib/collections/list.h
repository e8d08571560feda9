/*
 * Intrusive doubly linked lists with constant-time insertion and removal.
 *
 * A list is a pointer to its first item, or NULL if it is empty. An item has two members: next, and
 * prev_next, which holds the address of the pointer that points to the item. An item can therefore
 * be removed without knowing which list it is in. This is the layout of LIST in BSD's queue(3).
 *
 *	struct job {
 *		struct job *next, **prev_next;
 *	};
 *
 *	LIST_PUSH(&server->jobs, job);
 *	for (struct job *j = server->jobs; j != NULL; j = j->next)
 *		...
 *	LIST_UNLINK(job);
 *
 * Neither the list pointer nor an item may move in memory while the item is linked. These are
 * macros so that they work with any item type. They evaluate their arguments more than once, so an
 * item must be passed as a plain variable, not as an expression that reads the list.
 */
#ifndef COLLECTIONS_LIST_H
#define COLLECTIONS_LIST_H

#include <stddef.h>

/* Insert item, which must not be in a list, at the front. head is the address of the list. */
#define LIST_PUSH(head, item) \
	do { \
		(item)->next = *(head); \
		(item)->prev_next = (head); \
		if ((item)->next != NULL) \
			(item)->next->prev_next = &(item)->next; \
		*(head) = (item); \
	} while (0)

/* Remove item from the list that it is in. The item's own members are left unchanged. */
#define LIST_UNLINK(item) \
	do { \
		if ((item)->next != NULL) \
			(item)->next->prev_next = (item)->prev_next; \
		*(item)->prev_next = (item)->next; \
	} while (0)

#endif
