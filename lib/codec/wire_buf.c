/*
 * Lets the binary encoder of codec/wire append its output to a growable buffer.
 *
 * This is a separate module because it allocates memory. The consensus code uses codec/wire, and
 * must not link any encoder that allocates.
 */
#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	ROOM_BYTES = 128 /* minimum reservation, shared by consecutive small fields */
};

/* Commit the bytes written so far, and reserve the next output area in the buffer. */
static bool grow(struct wire_writer *w, size_t size)
{
	struct buf *b = w->sink;
	size_t wanted = size;

	if (w->room_used > 0)
		buf_commit(b, w->room_used);
	w->room_used = w->room_size = 0;
	if (buf_error(b) < 0)
		return false;
	/*
	 * Let consecutive small fields share one reservation, if the buffer's limit allows it. A
	 * size of 0 comes from wire_end, which only commits.
	 */
	if (size > 0 && size < ROOM_BYTES && buf_left(b) >= ROOM_BYTES)
		wanted = ROOM_BYTES;
	w->room = (uint8_t *)buf_room(b, wanted);
	w->room_size = w->room == NULL ? 0 : wanted;
	return w->room != NULL;
}

struct wire_writer wire_buf(struct buf *b)
{
	return (struct wire_writer){ .grow = grow, .sink = b };
}
