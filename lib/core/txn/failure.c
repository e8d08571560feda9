/*
 * Encodes and decodes a participant's report of the failure that aborted a transaction.
 *
 * The encoding is simply the fields of struct txn_failure, one after another.
 */
#include "core/txn/failure.h"

#include "base/banned.h"

struct span txn_failure_copy_text(struct arena *arena, const char *text)
{
	struct span s = span_str(text == NULL ? "" : text);

	if (s.len > TXN_FAILURE_TEXT_BYTES) {
		s.len = TXN_FAILURE_TEXT_BYTES;
		while (s.len > 0 && ((uint8_t)s.data[s.len] & 0xc0) == 0x80)
			s.len--;
	}
	return span_of(arena_copy(arena, s), s.len);
}

void txn_failure_write(struct wire_writer *w, const struct txn_failure *f)
{
	wire_put_bytes(w, f->participant);
	wire_put_bytes(w, f->file);
	wire_put_u64(w, f->line);
	wire_put_bytes(w, f->message);
	wire_put_bytes(w, f->sqlstate);
	wire_put_bytes(w, f->detail);
	wire_put_bytes(w, f->hint);
}

struct txn_failure txn_failure_read(struct wire *w)
{
	struct txn_failure f = { .participant = wire_bytes(w, TXN_FAILURE_TEXT_BYTES) };

	f.file = wire_bytes(w, TXN_FAILURE_TEXT_BYTES);
	f.line = wire_u64(w);
	f.message = wire_bytes(w, TXN_FAILURE_TEXT_BYTES);
	f.sqlstate = wire_bytes(w, TXN_FAILURE_TEXT_BYTES);
	f.detail = wire_bytes(w, TXN_FAILURE_TEXT_BYTES);
	f.hint = wire_bytes(w, TXN_FAILURE_TEXT_BYTES);
	return f;
}
