/*
 * Manages the disk space of a store for a caller that deletes many keys. Only a local: store needs
 * this, because a server manages its own space. For any other store, these functions do nothing.
 *
 * A deleted key stays in the store's history, so a deletion takes space before it frees any. Both
 * functions may discard that history, as store_compact does.
 */
#ifndef CLIENT_STORE_SPACE_H
#define CLIENT_STORE_SPACE_H

#include "client/store.h"

/*
 * Call this before each deletion. It pauses now and then, so that other processes can write.
 * Return true if the disk is almost full; the history is then discarded, and the deletion must be
 * small.
 */
bool store_make_room(struct store *s);

/*
 * Give unused space back to the disk, in short transactions. If this handle has added much to the
 * history, discard the history first, after a pause in which watches can read it.
 */
enum store_result store_shrink(struct store *s, struct err *err);

#endif
