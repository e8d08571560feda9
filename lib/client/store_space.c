/*
 * Passes requests about disk space to the backends that implement them.
 */
#include "client/store_space.h"

#include "client/backend.h"

#include "base/banned.h"

bool store_make_room(struct store *s)
{
	return s->backend->make_room != NULL && s->backend->make_room(s);
}

enum store_result store_shrink(struct store *s, struct err *err)
{
	return s->backend->shrink == NULL ? STORE_DONE : s->backend->shrink(s, err);
}
