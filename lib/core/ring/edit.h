/*
 * Adds, removes and changes the node lines in the text of a ring file, for hashring. Everything
 * else is preserved, including comments and order.
 *
 * Each function appends the complete new text to the buffer `to`, and does not validate it. The
 * caller checks buf_error(to) and parses the result.
 *
 * A node is identified by its address, exactly as the file spells it. If several lines have that
 * address, all of them are changed.
 */
#ifndef CORE_RING_EDIT_H
#define CORE_RING_EDIT_H

#include "base/buf.h"
#include "base/span.h"
#include "core/ring/spec.h"

/*
 * Set the attribute key=value of a node, or remove the attribute if value is empty. Return 0, or
 * -ENOENT if there is no such node.
 */
[[nodiscard]] int ring_edit_set(struct span text, struct span node, struct span key,
				struct span value, struct buf *to);

/*
 * Turn each node that is up or down into the state that is_live gives for its index. spec must have
 * been parsed from text.
 */
void ring_edit_set_live(struct span text, const struct ring_spec *spec, const bool *is_live,
			struct buf *to);

/* Remove a node's line. Return 0, or -ENOENT if there is no such node. */
[[nodiscard]] int ring_edit_remove(struct span text, struct span node, struct buf *to);

/* Return the number of lines that define the node. */
uint32_t ring_edit_count(struct span text, struct span node);

/* Add a node at the end of the file. facts is a space-separated list of KEY=VALUE attributes. */
void ring_edit_add(struct span text, struct span node, struct span facts, struct buf *to);

/*
 * Write each node's implicit assignment as a slots= or tokens= attribute. spec must have been
 * parsed from text and have is_shared_out set.
 */
void ring_edit_write_shares(struct span text, const struct ring_spec *spec, struct buf *to);

#endif
