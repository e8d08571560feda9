/*
 * A codec/wire writer that appends to a growable struct buf.
 *
 *	struct wire_writer w = wire_buf(&b);
 *	encode(&w, message);
 *	r = wire_end(&w);                            // -EMSGSIZE if the limit of b was exceeded
 */
#ifndef CODEC_WIRE_BUF_H
#define CODEC_WIRE_BUF_H

#include "base/buf.h"
#include "codec/wire.h"

/*
 * Return a writer that appends to b. The caller must not use b until wire_end, which commits the
 * written bytes. An overflow also sets the buffer's own error, which lasts until buf_reset.
 */
struct wire_writer wire_buf(struct buf *b);

#endif
