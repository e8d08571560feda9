/*
 * Judges a history by the revisions that the store gave with its answers, without a search: when
 * each answer says at which revision it was true, the order of the operations is known, and what is
 * left is to see whether it holds (O(n log n), however many ran at once).
 *
 *	switch (history_check_revisions(h, &fault)) ...
 *
 * The laws: an answer is not older than any that had returned before its call; a change has a
 * revision of its own; a read gives the value of the last change before its revision, and says when
 * that was; a swap replaces the value that it expected. A change of unknown outcome happened where
 * a read saw it.
 *
 * For histories of the model kv, whose keys do not exist at the start.
 */
#ifndef CORE_HISTORY_REVISIONS_H
#define CORE_HISTORY_REVISIONS_H

#include "core/history/history.h"

enum history_revisions_result {
	HISTORY_HOLDS,
	HISTORY_FAILS,
	HISTORY_NO_REVISIONS /* an answer has no revision: there is nothing to check */
};

struct history_violation {
	const char *what; /* a sentence about op, and other where there is one */
	const struct history_op *op, *other; /* other may be NULL */
};

/* Of a history that has ended. The fault is filled where it does not hold. */
enum history_revisions_result history_check_revisions(const struct history *h,
						      struct history_violation *out);

#endif
