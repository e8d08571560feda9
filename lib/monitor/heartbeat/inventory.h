/*
 * Parses the --peers file, which lists the expected senders and monitors and their locations:
 *
 *	web1  zone=east  group=web
 *	mon1  zone=west
 *
 * Each line is one entry of whitespace-separated words, and a word that begins with # starts a
 * comment; see hbmon-peers(5).
 */
#ifndef MONITOR_HEARTBEAT_INVENTORY_H
#define MONITOR_HEARTBEAT_INVENTORY_H

#include <stddef.h>

#include "base/err.h"
#include "base/span.h"

struct inventory;

struct inventory_entry {
	const char *name;
	const char *zone, *group; /* NULL if not specified */
	size_t zone_index; /* identifies the zone, starting at 1; 0 if there is none */
};

/* Read a file. Return 0 or a negative errno; for -EBADMSG, err gives the invalid line's number. */
int inventory_open(struct inventory **out, const char *path, struct err *err)
	__attribute__((warn_unused_result));

/* Like inventory_open, but parse text, which is copied. */
int inventory_read(struct inventory **out, struct span text, struct err *err)
	__attribute__((warn_unused_result));

/* Free the inventory, which may be NULL. */
void inventory_free(struct inventory *p);

/* Return the entry with this name, or NULL if there is none or p is NULL. */
const struct inventory_entry *inventory_find(const struct inventory *p, struct span name);

/* Return the number of distinct zones, or 0 if p is NULL. */
size_t inventory_zone_count(const struct inventory *p);

/* Return the number of entries, or 0 if p is NULL. */
size_t inventory_count(const struct inventory *p);

/* Return an entry by its position in the file. index must be less than inventory_count. */
const struct inventory_entry *inventory_at(const struct inventory *p, size_t index);

#endif
