/*
 * Collects the sections of an imported configuration, and writes the selected one as a ring file.
 * Internal to core/ring/import.
 *
 * A section's contents are buffered until it ends, because only then is it known whether it is
 * selected. A section is selected if it places keys by hash and matches the requested name, if any.
 */
#ifndef CORE_RING_IMPORT_SECTIONS_H
#define CORE_RING_IMPORT_SECTIONS_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/span.h"
#include "core/ring/balance.h"

/* The reason why a section cannot be imported. */
struct sections_error {
	const char *at; /* points into the offending line; NULL if there is no error */
	const char *why; /* static message */
};

/* For each line of generated text, the number of the input line that it comes from, or 0. */
struct sections_lines {
	uint32_t *numbers;
	size_t count, cap;
};

struct sections {
	struct span text; /* the whole input */
	size_t counted_bytes; /* the prefix of text whose newlines have been counted */
	uint32_t counted_lines;
	struct span wanted; /* requested section name; empty for any */
	struct span section; /* current section name; data is NULL outside a section */
	struct span layout, hash, tag; /* settings of the current section; empty if unspecified */
	bool is_avalanched; /* write the hash as HASH+avalanche */
	struct balance balance;
	struct span key; /* the expression whose value the peer hashes; empty: none */
	struct sections_error fault; /* first error in the current section */
	struct buf nodes; /* node lines of the current section */
	struct buf *to; /* receives the ring file */
	struct sections_lines node_lines, ring_lines; /* the sources of nodes and of to */
	struct sections_error refused; /* first error in the selected section */
	struct span taken, taken_key; /* name and key expression of the selected section */
	struct balance taken_balance; /* balance method of the selected section */
	const char *warning; /* static warning about the keys, or NULL */
	unsigned found, count; /* numbers of matching sections and of all sections */
	int error; /* -EMSGSIZE if the selected section's nodes overflowed, else 0 */
};

/* Free the buffers of m. */
void sections_release(struct sections *m);

/* Return the number of the input line that contains `at`, or 0 if `at` is not in m->text. */
uint32_t sections_line_of(struct sections *m, const char *at);

/* Start a section and reset the per-section state. name is retained as a view. */
void sections_begin(struct sections *m, struct span name);

/*
 * Record an error at the position `from` in the text. Only a section's first error is kept, and it
 * is reported only if that section is selected. why must be a static string.
 */
void sections_refuse(struct sections *m, struct span from, const char *why);

/*
 * Record an error for an unsupported line at `from` that may define nodes, so that no node is
 * silently omitted.
 */
void sections_add_unread(struct sections *m, struct span from);

/*
 * End the current section, and write it to m->to if it is the first that matches. A section counts
 * as placing keys by hash only if the caller has set m->layout.
 */
void sections_end(struct sections *m);

/* Append the attribute key=value to the current node line. */
void sections_add_fact(struct sections *m, const char *key, struct span value);

/*
 * Start a node line in m->nodes. The caller appends the newline. Errors in this node will cite the
 * input line that contains address.
 */
void sections_begin_node(struct sections *m, struct span address);

#endif
