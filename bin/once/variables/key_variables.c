/*
 * Records the variables of a key as hashes, and compares later calls with them.
 *
 * The value of holdfast/once-var/KEY has 16 bytes for each variable: once_run_hash of NAME, and
 * once_run_hash of NAME=VALUE or else SEVERAL_VALUES, both big-endian. The name is hashed because
 * what looks like $NAME may be part of a password. This format never changes.
 *
 * A variable without an entry was unset. Words such as $NF in an awk program therefore take no
 * space, and a record that has lost its hashes refuses a value instead of accepting every value.
 *
 * Four kinds of entry are optional, because older records lack them. They are compared only if
 * they exist:
 *
 * - A variable such as SECRET_NAME or MAX_TOKENS, which has an entry even if it is unset.
 * - The file on standard input, under the name "<".
 * - What the command has read from a pipe or here-document, under the name "|". A second entry,
 *   "|#", has a number instead of a hash: twice the size, plus 1 if the input ended there.
 * - The working directory of an item that is a relative path, under the name ".HOST".
 */
#include "bin/once/variables/key_variables.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/stdin_wait.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/relay/credentials.h"
#include "bin/once/variables/variables.h"

#include "base/banned.h"

enum {
	HASH_BYTES = 8,
	ENTRY_BYTES = 2 * HASH_BYTES,
	UNKNOWN_VALUE = 1, /* like SEVERAL_VALUES, this is never the hash of a value */
	INPUT_BYTES_MAX = 64 << 20,
	PIECE_BYTES = 1 << 16,
	INPUT_TEXT_BYTES = 64
};

#define INPUT_ENTRY_NAME "<"
#define STREAM_ENTRY_NAME "|"
#define STREAM_SIZE_ENTRY_NAME "|#"

/* The bits of a fingerprint into which 1.0.0-rc.8 has mixed the values of the variables. */
#define MIXED_BITS (UINT64_MAX >> 16)

struct stored_variable {
	bool has_entry;
	size_t offset; /* of that entry */
	uint64_t value; /* its second hash */
};

/* Look up a variable, given as NAME or NAME=VALUE, among the hashes in the key's record. */
static struct stored_variable find_stored(const struct once_run *run, struct span variable)
{
	struct span entries = buf_span(&run->record.variables);
	uint64_t name = once_run_hash(run, command_variable_name(variable));
	struct wire w = wire_reader(entries);

	for (size_t offset = 0; entries.len - offset >= ENTRY_BYTES; offset += ENTRY_BYTES) {
		uint64_t stored_name = wire_u64(&w);
		uint64_t value = wire_u64(&w);

		if (stored_name == name)
			return (struct stored_variable){ .offset = offset,
							 .has_entry = true,
							 .value = value };
	}
	return (struct stored_variable){ .has_entry = false };
}

static bool is_set(struct span variable)
{
	return command_variable_name(variable).len < variable.len;
}

static bool is_optional(struct span variable)
{
	return credential_kind_of(command_variable_name(variable)) == CREDENTIAL_LOOKALIKE;
}

static bool matches(const struct once_run *run, struct span variable, struct stored_variable stored)
{
	if (stored.has_entry)
		return stored.value == once_run_hash(run, variable);
	return !is_set(variable) || is_optional(variable);
}

bool key_variables_agree(const struct once_run *run, struct span variables,
			 struct variable_conflict *out)
{
	struct span variable;

	while (variables.len > 0 && span_cut(&variables, '\0', &variable)) {
		struct stored_variable stored = find_stored(run, variable);
		struct span name = command_variable_name(variable);

		if (matches(run, variable, stored) || once_run_exempts_variable(run, name))
			continue;
		out->name = name;
		out->has_several_values = stored.has_entry && stored.value == SEVERAL_VALUES;
		return false;
	}
	return true;
}

static void add_entry(struct once_run *run, struct span variable, uint64_t value)
{
	struct wire_writer w = wire_buf(&run->record.variables);

	wire_put_u64(&w, once_run_hash(run, command_variable_name(variable)));
	wire_put_u64(&w, value);
	(void)wire_end(&w); /* the buffer holds more than a store accepts */
}

static void mark_several_values(struct once_run *run, size_t entry_offset)
{
	struct wire_writer w =
		wire_writer(run->record.variables.data + entry_offset + HASH_BYTES, HASH_BYTES);

	wire_put_u64(&w, SEVERAL_VALUES);
}

void key_variables_bind(struct once_run *run, struct span variables)
{
	struct span variable;

	buf_reset(&run->record.variables);
	while (variables.len > 0 && span_cut(&variables, '\0', &variable))
		if (is_set(variable) || is_optional(variable))
			add_entry(run, variable, once_run_hash(run, variable));
}

/* An entry stays even if an edited function no longer names its variable. */
void key_variables_add_attempt(struct once_run *run, struct span variables)
{
	struct span variable;

	while (variables.len > 0 && span_cut(&variables, '\0', &variable)) {
		struct stored_variable stored = find_stored(run, variable);

		if (matches(run, variable, stored))
			continue;
		if (stored.has_entry)
			mark_several_values(run, stored.offset);
		else
			add_entry(run, variable, SEVERAL_VALUES);
	}
}

/* --- Records whose fingerprint includes the variables. */

/* Return the variables that such a fingerprint includes, without those of --diverge if asked. */
static struct buf mixed_variables(const struct once_run *run, struct span variables,
				  bool omits_exempt)
{
	struct buf list = BUF_INIT(SIZE_MAX / 2);
	struct span variable;

	while (variables.len > 0 && span_cut(&variables, '\0', &variable)) {
		if (!is_set(variable) || is_optional(variable))
			continue;
		if (omits_exempt && once_run_exempts_variable(run, command_variable_name(variable)))
			continue;
		buf_add(&list, span_of(variable.data, variable.len + 1));
	}
	return list;
}

/* If the record's fingerprint is print mixed with these variables, record them and return true. */
static bool unmix(struct once_run *run, uint64_t print, struct span variables, bool omits_exempt)
{
	struct buf list = mixed_variables(run, variables, omits_exempt);
	const bool is_match =
		(run->record.print ^ print) == (xxh3(buf_span(&list), 0) & MIXED_BITS);

	if (is_match)
		key_variables_bind(run, buf_span(&list));
	buf_release(&list);
	return is_match;
}

void key_variables_upgrade(struct once_run *run, uint64_t print, struct span variables)
{
	struct request_record *r = &run->record;
	struct span variable;

	if (r->print == print || (r->print ^ print) > MIXED_BITS)
		return; /* the command is the same without any mixing, or is another one */
	if (r->variables.size > 0 || variables.len == 0)
		return;
	/* If neither list matches, some variable differs, but the fingerprint cannot tell which. */
	if (!unmix(run, print, variables, /* omits_exempt */ false) &&
	    !unmix(run, print, variables, /* omits_exempt */ true))
		while (variables.len > 0 && span_cut(&variables, '\0', &variable))
			add_entry(run, variable, UNKNOWN_VALUE);
	r->print = print;
}

/* --- Standard input. */

enum input_kind : uint8_t {
	INPUT_NO_FILE, /* such as a terminal, /dev/null or a pipe */
	INPUT_UNKNOWN_FILE, /* a regular file that is unreadable, or whose offset is not 0 */
	INPUT_EMPTY_FILE,
	INPUT_FILE
};

struct input {
	enum input_kind kind;
	char text[INPUT_TEXT_BYTES]; /* like a variable; empty unless the contents are known */
};

/* Describe standard input. A file is known by its size and a hash of its start. */
static struct input describe_input(void)
{
	struct input input;
	uint64_t offset = 0;
	struct xxh *hash;
	struct stat st;
	char *piece;
	int64_t n;

	if (fd_stat(STDIN_FILENO, &st) < 0 || !S_ISREG(st.st_mode))
		return (struct input){ .kind = INPUT_NO_FILE };
	if (lseek(STDIN_FILENO, 0, SEEK_CUR) != 0)
		return (struct input){ .kind = INPUT_UNKNOWN_FILE };
	hash = xxh_new(XXH_3);
	piece = mem_alloc(PIECE_BYTES);
	while ((n = fd_read_at(STDIN_FILENO, piece, PIECE_BYTES, offset)) > 0 &&
	       offset < INPUT_BYTES_MAX) {
		xxh_add(hash, span_of(piece, (size_t)n));
		offset += (uint64_t)n;
	}
	input.kind = offset == 0 ? INPUT_EMPTY_FILE : INPUT_FILE;
	(void)snprintf(input.text, sizeof(input.text), INPUT_ENTRY_NAME "=%" PRIu64 " %" PRIx64,
		       (uint64_t)st.st_size, xxh_value(hash));
	mem_free(piece);
	xxh_free(hash);
	return n < 0 ? (struct input){ .kind = INPUT_UNKNOWN_FILE } : input;
}

bool key_variables_agree_on_input(const struct once_run *run, struct variable_conflict *out)
{
	const struct stored_variable stored = find_stored(run, SPAN_LITERAL(INPUT_ENTRY_NAME));
	const struct span name = SPAN_LITERAL("STDIN");
	/* An attempt that has left no result must not keep the user from adding the file. */
	const bool lacked_file = run->record.lacks_file && run->record.state == REQUEST_DONE &&
				 !find_stored(run, SPAN_LITERAL(STREAM_ENTRY_NAME)).has_entry;
	struct input input;

	if ((!stored.has_entry && !lacked_file) || once_run_exempts_variable(run, name))
		return true;
	input = describe_input();
	if (lacked_file && input.kind == INPUT_FILE) {
		*out = (struct variable_conflict){ .name = name,
						   .is_input = true,
						   .lacked_file = true };
		return false;
	}
	if (!stored.has_entry || input.text[0] == '\0' ||
	    matches(run, span_str(input.text), stored))
		return true;
	*out = (struct variable_conflict){ .name = name,
					   .has_several_values = stored.value == SEVERAL_VALUES,
					   .is_input = true };
	return false;
}

/* Record an entry that is compared only if it exists. */
static void add_optional(struct once_run *run, struct span variable)
{
	const struct stored_variable stored = find_stored(run, variable);

	if (!stored.has_entry)
		add_entry(run, variable, once_run_hash(run, variable));
	else if (!matches(run, variable, stored))
		mark_several_values(run, stored.offset);
}

void key_variables_add_input(struct once_run *run)
{
	const struct input input = describe_input();

	run->record.lacks_file = input.kind == INPUT_NO_FILE;
	if (input.text[0] != '\0')
		add_optional(run, span_str(input.text));
}

/* --- Piped input. */

static uint64_t stream_value(const struct once_run *run, uint64_t hash)
{
	char text[INPUT_TEXT_BYTES];

	(void)snprintf(text, sizeof(text), STREAM_ENTRY_NAME "=%" PRIx64, hash);
	return once_run_hash(run, span_str(text));
}

void key_variables_add_stream(struct once_run *run, struct input_digest digest)
{
	if (digest.size == 0)
		return;
	add_entry(run, SPAN_LITERAL(STREAM_ENTRY_NAME), stream_value(run, digest.hash));
	add_entry(run, SPAN_LITERAL(STREAM_SIZE_ENTRY_NAME),
		  2 * digest.size + (digest.has_ended ? 1 : 0));
}

/* Consume and hash at most max bytes of standard input. Return 0 or a negative errno. */
static int digest_input(const char *key, uint64_t max, bool may_warn, struct input_digest *out)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
	struct xxh *hash = xxh_new(XXH_3);
	char piece[PIECE_BYTES];
	uint64_t size = 0;
	int64_t n = 0;

	for (; size < max; size += (uint64_t)n) {
		if (may_warn && poll(&input, 1, STDIN_WAIT_MS) == 0) {
			log_warning_hint(
				LOG_TEXT("%s: already done; waiting for standard input, to "
					 "compare it",
					 key),
				"if this call has no input, add </dev/null");
			may_warn = false;
		}
		n = fd_read(STDIN_FILENO, piece, num_min(max - size, sizeof(piece)));
		if (n <= 0)
			break;
		xxh_add(hash, span_of(piece, (size_t)n));
	}
	*out = (struct input_digest){ .size = size, .hash = xxh_value(hash) };
	xxh_free(hash);
	return n < 0 && n != -EBADF ? (int)n : 0; /* nohup makes a terminal unreadable */
}

int key_variables_compare_stream(const struct once_run *run, bool may_warn, bool *is_same)
{
	const struct stored_variable value = find_stored(run, SPAN_LITERAL(STREAM_ENTRY_NAME));
	const uint64_t extent = find_stored(run, SPAN_LITERAL(STREAM_SIZE_ENTRY_NAME)).value;
	const uint64_t size = extent / 2;
	const bool has_ended = extent % 2 != 0;
	struct input_digest digest = {};
	int error = 0;

	/* If the first input has ended, one more byte shows that it was only a prefix. */
	if (value.has_entry && !isatty(STDIN_FILENO) &&
	    !once_run_exempts_variable(run, SPAN_LITERAL("STDIN")))
		error = digest_input(run->key, has_ended ? size + 1 : size, may_warn, &digest);
	*is_same = digest.size == 0 ||
		   (digest.size == size && stream_value(run, digest.hash) == value.value);
	return error;
}

/* --- The working directory. */

const char *key_variables_describe_directory(struct arena *arena)
{
	char name[HOST_NAME_MAX + 2] = ".", directory[PATH_MAX];

	(void)gethostname(name + 1, HOST_NAME_MAX + 1); /* the name stays empty on failure */
	/* A deleted directory has no name, and the empty name is recorded like any other. */
	return arena_join(arena, name, "=",
			  getcwd(directory, sizeof(directory)) == NULL ? "" : directory);
}

void key_variables_add_directory(struct once_run *run, const char *directory)
{
	add_optional(run, span_str(directory));
}

bool key_variables_agree_on_directory(const struct once_run *run, const char *directory)
{
	const struct stored_variable stored = find_stored(run, span_str(directory));

	return !stored.has_entry || matches(run, span_str(directory), stored) ||
	       once_run_exempts_variable(run, SPAN_LITERAL("PWD"));
}
