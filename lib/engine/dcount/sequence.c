/*
 * Issues unique numbers for `dcount next`. Each number comes either directly from a counter in the
 * store, or from a block of numbers that was reserved earlier and is kept in a local file.
 *
 * The file is locked while a number is issued, so several processes can share it.
 */
#include "engine/dcount/sequence.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limit.h"
#include "base/num.h"
#include "cli/announced_lock.h"
#include "codec/crc/crc.h"
#include "engine/dcount/counter.h"
#include "engine/dcount/rule.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	NUMBERS_BYTES = 41, /* two 20-character numbers and a space */
	LINE_BYTES = NUMBERS_BYTES + 10, /* fixed, so that a line overwrites the previous one */
	FILE_BYTES = LINE_BYTES + LIMIT_NAME_BYTES
};

/* The unissued numbers of a block, from next to last inclusive. */
struct state {
	int64_t next, last;
};

/* Reserve size numbers. The counter holds the last number reserved by any caller. */
static enum exit_code reserve_block(const struct sequence_options *options, const char *name,
				    uint64_t size, struct state *out)
{
	struct counter_rule rule = { .is_sum = true,
				     .is_sequence = true,
				     .amount = (int64_t)size,
				     .call = options->call,
				     .kept_s = options->kept_s,
				     .timeout_ms = options->store->timeout_ms };
	struct counter_change change = { 0 };
	struct store *s = NULL;
	enum exit_code code = counter_open_store(options->store, name, &s);

	/* Add size to the counter. The block ends at the counter's new value. */
	if (code == EXIT_YES)
		code = rule_apply(s, name, &rule, &change);
	if (code == EXIT_YES && store_recovery_ms(s) > 0)
		log_warning_hint(
			LOG_TEXT(
				"%s: the store is recovering from a failover or restart; if it has "
				"lost writes, as an asynchronous standby can, numbers may repeat",
				name),
			"check that the counter is past the last number used (see dcount(1))");
	/*
	 * Use change.after only: change.before is unreliable if the result was recovered or
	 * replayed.
	 */
	out->last = change.after;
	out->next = change.after - (int64_t)size + 1;
	store_free(s);
	return code;
}

/* Serialize the state: a line with the two numbers and a checksum, then the counter's name. */
static void write_state(struct buf *b, const struct state *state, struct span name)
{
	uint32_t sum;

	buf_reset(b);
	buf_addf(b, "%020" PRId64 " %020" PRId64, state->next, state->last);
	sum = crc32c(crc32c(0, buf_span(b)), name);
	buf_addf(b, " %08" PRIx32 "\n", sum);
	buf_add(b, name);
}

/* Parse a block file. Return the counter's name, or NULL if the file is malformed. */
static const char *read_state(const struct buf *file, struct state *out)
{
	struct span rest = buf_span(file), next, last;
	struct buf expected = BUF_INIT(FILE_BYTES);
	bool is_valid = file->size > LINE_BYTES && span_word(&rest, &next) &&
			span_word(&rest, &last) && num_parse_signed(next, &out->next) == 0 &&
			num_parse_signed(last, &out->last) == 0;

	/* Verify the checksum and the layout by serializing the state again. */
	if (is_valid) {
		write_state(&expected, out, span_from(buf_span(file), LINE_BYTES));
		is_valid = span_equal(buf_span(&expected), buf_span(file));
	}
	buf_release(&expected);
	return is_valid ? file->data + LINE_BYTES : NULL;
}

/*
 * Sync the state before a number is issued, so that a power failure can leave a gap but never a
 * duplicate.
 */
static int save(int fd, struct buf *file, const struct state *state, const char *name)
{
	int r;

	write_state(file, state, span_str(name));
	if (lseek(fd, 0, SEEK_SET) < 0)
		return -errno;
	r = fd_write(fd, buf_span(file));
	return r < 0 ? r : fd_sync(fd);
}

static enum exit_code report_file(const char *path, int error)
{
	struct err err;

	err_set_errno(&err, error);
	log_error_cause(&err, "%s", path);
	return exit_not_written(error);
}

/* Load the state from the file's contents. An empty file leaves *out unchanged. */
static enum exit_code load(const char *path, const struct buf *file, const char *name,
			   struct state *out)
{
	const char *owner = file->size == 0 ? name : read_state(file, out);

	if (owner == NULL) {
		log_error("%s: corrupt, or not a dcount block file", path);
		return EXIT_MALFORMED;
	}
	if (strcmp(owner, name) == 0)
		return EXIT_YES;
	log_error("%s: block file belongs to another counter, %s", path, owner);
	return EXIT_MALFORMED;
}

/*
 * Issue the next number of the block in options->file, and reserve a new block if that one is used
 * up. The file stays locked until the new state is on disk.
 */
static enum exit_code next_of_file(const struct sequence_options *options, const char *name,
				   int64_t *out)
{
	int fd = announced_lock_path(options->file, O_RDWR | O_CREAT, 0666), r;
	struct state state = { .next = 1, .last = 0 }; /* an empty block, for a new file */
	struct buf file = BUF_INIT(FILE_BYTES);
	enum exit_code code;
	int64_t size;

	if (fd < 0)
		return report_file(options->file, fd);
	size = fd_read_full(fd, buf_room(&file, FILE_BYTES), FILE_BYTES);
	buf_commit(&file, size < 0 ? 0 : (size_t)size);
	code = size < 0 ? report_file(options->file, (int)size)
			: load(options->file, &file, name, &state);
	if (code == EXIT_YES && state.next > state.last)
		code = reserve_block(options, name, options->block, &state);
	if (code == EXIT_YES) {
		*out = state.next;
		if (state.next < INT64_MAX)
			state.next++;
		else
			state.last--; /* next would overflow; this also empties the block */
		r = save(fd, &file, &state, name);
		if (r < 0)
			code = report_file(options->file, r);
	}
	fd_release(fd); /* already synced, or an error was reported */
	buf_release(&file);
	return code;
}

enum exit_code sequence_next(const struct sequence_options *options, const char *name, int64_t *out)
{
	struct state state = { 0 };
	enum exit_code code;

	if (options->file != NULL)
		return next_of_file(options, name, out);
	code = reserve_block(options, name, 1, &state);
	if (code == EXIT_YES)
		*out = state.next;
	return code;
}
