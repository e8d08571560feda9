/*
 * Applies a list of the nodes that are alive, such as the output of `hbmon live`, to a ring file.
 */
#ifndef HASHRING_VERBS_CHANGE_LIVE_LIST_H
#define HASHRING_VERBS_CHANGE_LIVE_LIST_H

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/ring/spec.h"

/*
 * Append the ring file `text`, from which spec was parsed, to `to`, with the listed nodes up and
 * the others down. A drained or backup node keeps its state.
 *
 * Return 0, or -EBADMSG if the list is empty or has a name that the ring lacks. Either suggests
 * that its producer has failed, or was asked about other nodes.
 */
[[nodiscard]] int live_list_apply(struct span list, struct span text, const struct ring_spec *spec,
				  struct buf *to, struct err *err);

#endif
