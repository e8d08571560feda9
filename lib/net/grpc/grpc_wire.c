/*
 * Encodes gRPC's message prefixes and status texts, and decompresses its messages.
 *
 * Decompression uses zlib, and stops at the limit of the output buffer.
 */
#include "net/grpc/grpc_wire.h"

#include <errno.h>
#include <zlib.h>

#include "base/assert.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	GZIP_WINDOW_BITS = 16 + MAX_WBITS, /* adding 16 selects the gzip format */
	ESCAPE_BYTES = 3, /* %XX */
	ENCODED_CHARACTER_BYTES_MAX = 4 * ESCAPE_BYTES /* UTF-8 has up to four bytes */
};

void grpc_wire_put_prefix(char prefix[GRPC_PREFIX_BYTES], uint32_t size)
{
	struct wire_writer w = wire_writer(prefix, GRPC_PREFIX_BYTES);

	wire_put_u8(&w, 0);
	wire_put_u32(&w, size);
}

uint32_t grpc_wire_size(const char prefix[GRPC_PREFIX_BYTES])
{
	struct wire w = wire_reader(span_of(prefix + 1, GRPC_PREFIX_BYTES - 1));

	return wire_u32(&w);
}

struct span grpc_wire_encode_text(const char *text, char room[GRPC_TEXT_BYTES])
{
	size_t size = 0;

	for (const char *at = text; *at != '\0' && size + ESCAPE_BYTES <= GRPC_TEXT_BYTES; at++) {
		unsigned char c = (unsigned char)*at;
		bool starts_character = (c & 0xc0) != 0x80; /* not a UTF-8 continuation byte */
		bool is_plain = c > ' ' && c <= '~' && c != '%';
		bool may_be_cut_after = size + 1 + ENCODED_CHARACTER_BYTES_MAX > GRPC_TEXT_BYTES;
		/* A header value must not start or end with a space (RFC 9113, 8.2.1). */
		bool is_edge = at == text || at[1] == '\0' || may_be_cut_after;

		if (starts_character && size + ENCODED_CHARACTER_BYTES_MAX > GRPC_TEXT_BYTES)
			break; /* the whole character might not fit */
		if (is_plain || (c == ' ' && !is_edge)) {
			room[size++] = *at;
			continue;
		}
		room[size++] = '%';
		room[size++] = "0123456789ABCDEF"[c >> 4];
		room[size++] = "0123456789ABCDEF"[c & 15];
	}
	return span_of(room, size);
}

int grpc_wire_gunzip(struct span packed, struct buf *out)
{
	z_stream z = { .next_in = (Bytef *)(uintptr_t)packed.data, .avail_in = (uInt)packed.len };
	Bytef piece[16 << 10];
	int r = inflateInit2(&z, GZIP_WINDOW_BITS);

	assert(r == Z_OK); /* fails only if out of memory */
	while (r == Z_OK && buf_error(out) == 0) {
		z.next_out = piece;
		z.avail_out = sizeof(piece);
		r = inflate(&z, Z_NO_FLUSH);
		buf_add(out, span_of(piece, sizeof(piece) - z.avail_out));
	}
	(void)inflateEnd(&z); /* only frees memory */
	if (buf_error(out) < 0)
		return -EMSGSIZE;
	return r == Z_STREAM_END && z.avail_in == 0 ? 0 : -EBADMSG;
}
