/*
 * Makes the decisions of `ckcheck fetch` that need no I/O, such as which file names are acceptable
 * and which source (mirror or directory) to try next.
 */
#ifndef CKCHECK_FETCH_RULES_H
#define CKCHECK_FETCH_RULES_H

#include <stdint.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/span.h"
#include "net/http/mirror.h"

enum rules_name {
	RULES_NAME_PLAIN,
	RULES_NAME_HIDDEN, /* a component starts with a dot */
	RULES_NAME_RESERVED, /* a component could name one of fetch's own files */
	RULES_NAME_OUTSIDE /* absolute, with "..", or not the name of a file */
};

/* Classify a listed name, and store it in `normal` without empty and "." components. */
enum rules_name rules_classify_name(struct span name, struct buf *normal);

/*
 * Return whether a symbolic link with this normalized name and this target certainly leads to a
 * place inside the destination: the target is relative, and has ".." only at its start, no more
 * often than the name has directories.
 */
bool rules_link_stays_inside(const char *name, struct span target);

/*
 * Store the decoded last component of a URL's path in `name`, which must be empty. Return false if
 * it is empty or hidden, or contains a slash or a control character.
 */
bool rules_name_of_url(struct span url, struct buf *name);

/* What the search for one file knows about a source. */
struct rules_candidate {
	struct mirror_health health;
	bool has_failed; /* temporarily, for this file */
	bool is_postponed; /* it could not continue the partial file */
	bool is_exhausted; /* the source has no intact copy */
};

/* Return the index of the source to try next, or `count` if none may be asked now. */
size_t rules_next_source(const struct rules_candidate *candidates, size_t count, uint64_t now_ms);

/* Return whether every source but the one at `index` is of no use or has failed for this file. */
bool rules_is_last_source(const struct rules_candidate *candidates, size_t count, size_t index);

/* Return the earliest time at which a source may be asked, or UINT64_MAX if it is of no use. */
uint64_t rules_due_ms(const struct rules_candidate *candidate);

/* Return a number that changes when a file is written or replaced. */
uint64_t rules_fingerprint(const struct stat *st);

#endif
