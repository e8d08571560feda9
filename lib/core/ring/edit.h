/*
 * Changes of one node in the text of a ring file. Everything else, comments and order included,
 * stays as its author wrote it.
 */
#ifndef CORE_RING_EDIT_H
#define CORE_RING_EDIT_H

#include "base/buf.h"
#include "base/span.h"
#include "core/ring/spec.h"

/*
 * Sets KEY=VALUE of a node; an empty value takes the key out. -ENOENT when the file has no such
 * node. `to` gets the whole new text.
 */
int ring_edit_set(struct span text, struct span node, struct span key, struct span value,
		  struct buf *to) __attribute__((warn_unused_result));

/* Takes the node's line out. -ENOENT when there is none. */
int ring_edit_remove(struct span text, struct span node, struct buf *to)
	__attribute__((warn_unused_result));

/* Adds a line at the end; `facts` are KEY=VALUE, separated by blanks. */
void ring_edit_add(struct span text, struct span node, struct span facts, struct buf *to);

/* Gives each node of a spec that is_shared_out the slots= or tokens= that it has now. */
void ring_edit_write_shares(struct span text, const struct ring_spec *spec, struct buf *to);

#endif
