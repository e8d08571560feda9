/*
 * Joins the output of a command across a client's attempts to receive it.
 */
#include "bin/rpc/client/resumed_output.h"

#include <unistd.h>

#include "codec/crc/crc.h"

#include "base/banned.h"

static void count_piece(struct output_count *count, int stream, struct span piece)
{
	count->bytes[stream] += piece.len;
	if (stream == STDOUT_FILENO)
		count->checksum = crc32c(count->checksum, piece);
}

void resumed_output_rewind(struct resumed_output *o)
{
	crc_load(); /* before the first attempt has run the command */
	o->received = (struct output_count){ .checksum = 0 };
}

struct span resumed_output_add(struct resumed_output *o, int stream, struct span piece)
{
	uint64_t repeated = o->passed.bytes[stream] - o->received.bytes[stream];

	count_piece(&o->received, stream, piece);
	piece = span_from(piece, repeated < piece.len ? (size_t)repeated : piece.len);
	count_piece(&o->passed, stream, piece);
	return piece;
}

bool resumed_output_is_mixed(const struct resumed_output *o)
{
	return o->received.bytes[STDOUT_FILENO] != o->passed.bytes[STDOUT_FILENO] ||
	       o->received.checksum != o->passed.checksum;
}
