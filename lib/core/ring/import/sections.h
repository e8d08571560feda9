/*
 * The sections of a peer's configuration, of which one becomes a ring file. What is found of a
 * section is kept until its end says whether it is the one that is meant. For
 * core/ring/import/import and its readers.
 */
#ifndef CORE_RING_IMPORT_SECTIONS_H
#define CORE_RING_IMPORT_SECTIONS_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/span.h"
#include "core/ring/balance.h"

/* Why a section gives no ring. */
struct sections_error {
	const char *at; /* a place in the line to show; NULL: there is no fault */
	const char *why; /* stands before that line */
};

struct sections {
	struct span wanted; /* the section's name; empty: any */
	struct span section; /* where we are; data NULL: in none */
	struct span layout, hash, tag; /* of the section; empty: not said */
	bool is_avalanched;
	struct balance balance;
	struct span key; /* the expression whose value the peer hashes; empty: none */
	struct sections_error fault; /* the first of the section */
	struct buf nodes; /* of the section */
	struct buf *to;
	struct sections_error refused; /* that of the section that is meant */
	struct span taken, taken_key; /* its name and its key expression */
	struct balance taken_balance; /* its balance method */
	const char *warning; /* static text about its keys, or NULL */
	unsigned found, count; /* sections that are meant, and all */
	int error; /* of its nodes: 0, or -EMSGSIZE */
};

void sections_begin(struct sections *m, struct span name);

/* Refuses the section, if it is meant, for what stands at `from` in the text. */
void sections_refuse(struct sections *m, struct span from, const char *why);

/* Nodes are never left out in silence. `from` is where the text begins that may name some. */
void sections_add_unread(struct sections *m, struct span from);

/* Writes the section out, if it is meant and places keys by a hash. */
void sections_end(struct sections *m);

/* KEY=VALUE of the node that was begun last. */
void sections_add_fact(struct sections *m, const char *key, struct span value);

/* Begins the line of a node in m->nodes; the caller ends it. */
void sections_begin_node(struct sections *m, struct span address);

#endif
