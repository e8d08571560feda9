/*
 * Encodes and decodes the bundle in which a remote-file: participant of tpc-coord sends file
 * changes, with the contents of the new files, to another host.
 *
 * A broken connection can look like the end of the input. The checksum at the end therefore also
 * proves that the bundle is complete.
 */
#include "core/txn/file_bundle.h"

#include <errno.h>

#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

#define MAGIC SPAN_LITERAL("holdfast-files 1\n")

enum {
	CHECKSUM_BYTES = 8
};

static void write_change(struct wire_writer *w, const struct file_change *c)
{
	wire_put_u8(w, (uint8_t)c->kind);
	wire_put_bytes(w, span_str(c->name));
	wire_put_bool(w, c->has_mode);
	wire_put_u32(w, c->mode);
	wire_put_bytes(w, span_str(c->owner == NULL ? "" : c->owner));
	if (c->kind == FILE_PUT) {
		wire_put_u32(w, c->source_mode);
		wire_put_bytes(w, c->contents);
	}
	if (c->kind == FILE_LINK)
		wire_put_bytes(w, span_str(c->source));
	if (c->kind == FILE_DELETE)
		wire_put_bool(w, c->is_missing_ok);
}

int file_bundle_write(const struct file_bundle *bundle, struct buf *out)
{
	struct wire_writer w = wire_buf(out);
	uint64_t sum;
	int r;

	wire_put_raw(&w, MAGIC);
	wire_put_u64(&w, bundle->timeout_ms);
	wire_put_u32(&w, (uint32_t)bundle->changes.count);
	for (size_t i = 0; i < bundle->changes.count; i++)
		write_change(&w, &bundle->changes.items[i]);
	r = wire_end(&w);
	if (r < 0)
		return r;
	sum = xxh64(buf_span(out), 0);
	w = wire_buf(out);
	wire_put_u64(&w, sum);
	return wire_end(&w);
}

static const char *read_text(struct wire *w, size_t max, struct arena *arena)
{
	struct span text = wire_bytes(w, max);

	if (span_find(text, '\0') < text.len)
		wire_fail(w);
	return arena_copy(arena, text);
}

static void read_change(struct wire *w, struct arena *arena, struct file_change *c)
{
	uint8_t kind = wire_u8(w);

	if (kind < FILE_PUT || kind > FILE_MKDIR) {
		wire_fail(w);
		return;
	}
	c->kind = (enum file_change_kind)kind;
	c->name = read_text(w, FILE_NAME_BYTES, arena);
	c->has_mode = wire_bool(w);
	c->mode = wire_u32(w);
	c->owner = read_text(w, FILE_OWNER_BYTES, arena);
	if (c->owner[0] == '\0')
		c->owner = NULL;
	if (c->kind == FILE_PUT) {
		c->source_mode = wire_u32(w);
		c->contents = wire_bytes(w, FILE_BUNDLE_BYTES);
	}
	if (c->kind == FILE_LINK)
		c->source = read_text(w, FILE_NAME_BYTES, arena);
	if (c->kind == FILE_DELETE)
		c->is_missing_ok = wire_bool(w);
	if (c->source_mode > 0777)
		wire_fail(w);
}

static bool has_valid_checksum(struct span bytes)
{
	struct wire sum;

	if (bytes.len < MAGIC.len + CHECKSUM_BYTES || bytes.len > FILE_BUNDLE_BYTES)
		return false;
	sum = wire_reader(span_from(bytes, bytes.len - CHECKSUM_BYTES));
	return wire_u64(&sum) == xxh64(span_of(bytes.data, bytes.len - CHECKSUM_BYTES), 0);
}

int file_bundle_read(struct file_bundle *out, struct span bytes, struct arena *arena,
		     struct err *err)
{
	struct file_bundle b = { .timeout_ms = 0 };
	struct wire w;

	/* Input that ends inside MAGIC is reported below as truncated. */
	if (bytes.len > 0 && !span_starts(bytes, MAGIC) && !span_starts(MAGIC, bytes))
		return err_set_hinted(err, -EBADMSG, "the input is not a bundle of files",
				      "use an address of the form remote-file:COMMAND");
	if (!has_valid_checksum(bytes))
		return err_set(err, -EBADMSG, "the input is truncated or corrupt");
	w = wire_reader(span_of(bytes.data + MAGIC.len, bytes.len - MAGIC.len - CHECKSUM_BYTES));
	b.timeout_ms = wire_u64(&w);
	b.changes.count = wire_u32(&w);
	if (b.changes.count > FILE_CHANGES_MAX)
		return err_set(err, -EBADMSG, "too many changes (at most %d)", FILE_CHANGES_MAX);
	b.changes.items = arena_zalloc(arena, b.changes.count, sizeof(b.changes.items[0]));
	for (size_t i = 0; i < b.changes.count; i++) {
		struct file_change *c = &b.changes.items[i];
		const char *fault;

		read_change(&w, arena, c);
		if (wire_error(&w) < 0)
			break; /* reported below as malformed */
		fault = file_change_check(c);
		if (fault != NULL)
			return err_set(err, -EBADMSG, "%.100s: %s", c->name, fault);
	}
	if (wire_done(&w) < 0)
		return err_set(err, -EBADMSG, "the input is malformed");
	*out = b;
	return 0;
}
