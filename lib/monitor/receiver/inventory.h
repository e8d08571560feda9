/*
 * The file with the senders and monitors that there should be, and where they are:
 *
 *	web1  zone=east  group=web
 *	mon1  zone=west
 *
 * A line each, blanks between the words; # begins a comment.
 */
#ifndef MONITOR_RECEIVER_INVENTORY_H
#define MONITOR_RECEIVER_INVENTORY_H

#include <stddef.h>

#include "base/err.h"
#include "base/span.h"

struct inventory;

struct inventory_entry {
	const char *name;
	const char *zone, *group; /* NULL: none */
	size_t zone_index; /* the same for all of a zone, from 1; 0: none */
};

/* 0 or a negative errno; -EBADMSG with the number of the line that is wrong. */
int inventory_open(struct inventory **out, const char *path, struct err *err)
	__attribute__((warn_unused_result));

/* The same for a text. */
int inventory_read(struct inventory **out, struct span text, struct err *err)
	__attribute__((warn_unused_result));

/* NULL is fine. */
void inventory_free(struct inventory *p);

/* NULL where it is not in the file, or there is no file. */
const struct inventory_entry *inventory_find(const struct inventory *p, struct span name);

size_t inventory_zone_count(const struct inventory *p);

/* All of them, in the order of the file. */
size_t inventory_count(const struct inventory *p);
const struct inventory_entry *inventory_at(const struct inventory *p, size_t index);

#endif
