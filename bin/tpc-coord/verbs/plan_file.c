/*
 * Reads the plan of a transaction, and the files that it names: lists of participants, and files of
 * work such as SQL. It also hashes the source files that the plan copies into directories.
 *
 * A named transaction is recorded with a hash of its plan, to detect a reuse of the name for
 * another plan. The lists and work files are read before the transaction begins, so that this hash
 * covers exactly what the participants receive. Entries that name the same file get the same bytes.
 */
#include "bin/tpc-coord/verbs/plan_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/standard_input.h"
#include "codec/hash/xxh.h"
#include "core/txn/file_changes.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/safe_path.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

struct loader {
	struct txn_plan *plan;
	struct arena *arena;
	struct buf contents; /* of the file that was read last */
	struct file_sources *files; /* those that were read so far */
	size_t bytes_left; /* for all further files */
	struct err err;
};

int plan_file_read(const char *path, struct buf *contents, struct err *err)
{
	static bool is_stdin_consumed;
	int fd, r;

	if (standard_input_is_consumed_by(path)) {
		if (is_stdin_consumed)
			return err_set(err, -EALREADY, "standard input can be read only once");
		is_stdin_consumed = true;
	}
	if (strcmp(path, "-") == 0)
		return file_read(path, contents, err);
	fd = safe_path_open(path, O_RDONLY | O_NOCTTY, 0, err);
	if (fd < 0)
		return fd;
	r = file_read_fd(fd, contents, NULL);
	fd_release(fd);
	return r < 0 ? err_set_errno(err, r) : 0;
}

/*
 * Refuse piped text whose last line has no newline. Its producer may have died within that line,
 * and the start of a statement can be valid by itself. Some shells and sshd use sockets as pipes.
 */
static int check_last_line(const char *path, struct span text, struct err *err)
{
	struct stat st;
	int r;

	if (text.len == 0 || span_ends(text, SPAN_LITERAL("\n")))
		return 0;
	if (span_find(text, '\0') < text.len)
		return 0; /* binary data, which only a hook accepts, has no lines */
	r = strcmp(path, "-") == 0 ? fstat(STDIN_FILENO, &st) : stat(path, &st);
	if (r < 0)
		return err_set_errno(err, -errno);
	if (!S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode))
		return 0;
	return err_set_hinted(
		err, -EBADMSG, "the piped input may be truncated",
		"check the command that produced it, and end the last line with a newline");
}

int plan_file_read_lines(const char *path, struct buf *contents, struct err *err)
{
	int r = plan_file_read(path, contents, err);

	return r < 0 ? r : check_last_line(path, buf_span(contents), err);
}

enum exit_code plan_file_exit_code(int error)
{
	return error == -EALREADY ? EXIT_USAGE : exit_from_errno(error);
}

static int read_file(struct loader *l, const char *path)
{
	int r;

	buf_reset(&l->contents);
	r = plan_file_read_lines(path, &l->contents, &l->err);
	if (r == -EMSGSIZE || (r == 0 && l->contents.size > l->bytes_left))
		return err_set(&l->err, -EMSGSIZE, "a plan and its files are limited to 16 MiB");
	if (r == 0)
		l->bytes_left -= l->contents.size;
	return r;
}

static int read_named_file(struct loader *l, uint64_t line, const char *path)
{
	int r = read_file(l, path);

	if (r == 0)
		r = file_sources_check(l->files, path, xxh3(buf_span(&l->contents), 0), &l->err);
	return r < 0 ? err_wrap(&l->err, r, "line %" PRIu64 ": cannot read %s", line, path) : 0;
}

static int load_list(struct loader *l, uint32_t index)
{
	const struct txn_plan_participant *part = &l->plan->parts[index];
	int r = read_named_file(l, part->line, part->list_file);

	if (r < 0)
		return r;
	r = text_decode(&l->contents, &l->err);
	if (r < 0)
		return err_wrap(&l->err, r, "line %" PRIu64 ": %s", part->line, part->list_file);
	return txn_plan_expand(l->plan, index, buf_span(&l->contents), l->arena, &l->err);
}

/* Give the contents of the work file to a participant, and to the other members of its list. */
static int load_work(struct loader *l, uint32_t index)
{
	struct txn_plan_participant *parts = l->plan->parts;
	struct span works[2] = {
		0
	}; /* the members share one copy for hooks, and one for the rest */
	int r = read_named_file(l, parts[index].line, parts[index].work_file);

	if (r < 0)
		return r;
	for (uint32_t i = index; i < l->plan->count && (i == index || parts[i].joins_previous);
	     i++) {
		struct span *shared = &works[participant_is_hook(parts[i].address)];
		struct span text = buf_span(&l->contents);

		if (shared->data == NULL) {
			r = participant_decode_work(parts[i].address, &text, l->arena, &l->err);
			if (r < 0)
				return err_wrap(&l->err, r, "line %" PRIu64 ": %s", parts[i].line,
						parts[i].work_file);
			txn_plan_set_work(&parts[i], text, l->arena);
			*shared = parts[i].work;
		}
		parts[i].work = *shared;
	}
	return 0;
}

/* Expand the list of a plan's entry, and read its work file, if it has either. */
static int load_entry(struct loader *l, uint32_t index)
{
	const struct txn_plan_participant *part = &l->plan->parts[index];
	int r = part->list_file == NULL ? 0 : load_list(l, index);

	return r < 0 || part->work_file == NULL ? r : load_work(l, index);
}

/* Only a hook may have an empty work file. */
static int check_work_file(const struct txn_plan_participant *part, struct err *err)
{
	if (part->work_file == NULL || participant_is_hook(part->address) ||
	    !participant_work_is_blank(span_from(part->work, txn_plan_inline_work(part).len)))
		return 0;
	return err_set(err, -EBADMSG, "line %" PRIu64 ": %s: the file is empty", part->line,
		       part->work_file);
}

enum exit_code plan_file_load(const char *path, struct arena *arena, struct txn_plan *plan_out)
{
	struct loader loader = { .plan = plan_out,
				 .arena = arena,
				 .contents = BUF_INIT(TXN_PLAN_BYTES),
				 .files = file_sources_new(),
				 .bytes_left = TXN_PLAN_BYTES };
	int r;

	if (strcmp(path, "-") == 0)
		log_if_stdin_is_terminal();
	r = read_file(&loader, path);
	if (r == 0)
		r = text_decode(&loader.contents, &loader.err);
	if (r == 0)
		r = txn_plan_read(loader.plan, buf_span(&loader.contents), arena, &loader.err);
	/*
	 * load_entry expands a list in place. The participants that it adds after the first are
	 * marked joins_previous, and need no loading.
	 */
	for (uint32_t i = 0; r == 0 && i < loader.plan->count; i++)
		if (!loader.plan->parts[i].joins_previous)
			r = load_entry(&loader, i);
	if (r == 0)
		r = participant_validate_plan(loader.plan, &loader.err);
	for (uint32_t i = 0; r == 0 && i < loader.plan->count; i++)
		r = check_work_file(&loader.plan->parts[i], &loader.err);
	file_sources_free(loader.files);
	buf_release(&loader.contents);
	if (r < 0) {
		log_error_cause(&loader.err, "%s", path);
		return plan_file_exit_code(r);
	}
	loader.plan->path = path;
	return EXIT_YES;
}

/* --- Sources. */

/*
 * Mix the path and the contents of a source file into *sum. Return 0 or a negative errno.
 *
 * A file that is missing, forbidden, not regular or changing is no error here, because the
 * participant reports it. Any other error says nothing about the file, and is returned, so that it
 * is not mistaken for a change of the plan.
 */
static int hash_source(struct file_sources *sources, const char *path, uint64_t *sum,
		       struct err *err)
{
	struct file_source source = { .path = path };
	int r = file_sources_read(sources, &source, err);

	if (r < 0 && !file_is_absent(r) && r != -EACCES && r != -EINVAL && r != -ESTALE)
		return r;
	/*
	 * The sum does not cover an unreadable file. Record the hash 0 for it, so that the
	 * participants refuse the file if it becomes readable later.
	 */
	if (r < 0)
		(void)file_sources_check(sources, path, 0, NULL);
	*sum = xxh64(span_str(path), *sum) ^ (r < 0 ? 0 : source.hash);
	return 0;
}

int plan_file_hash_sources(const struct txn_plan *plan, struct file_sources *sources,
			   uint64_t *hash, struct err *err)
{
	struct arena arena = ARENA_INIT;
	uint64_t sum = 0;
	int r = 0;
	bool is_work_hashed = false;

	for (uint32_t i = 0; i < plan->count; i++) {
		const struct txn_plan_participant *part = &plan->parts[i];
		const char *rest;
		const struct participant_type *type = participant_type_find(part->address, &rest);
		struct file_changes changes;
		struct err ignored;

		/*
		 * A participant with joins_previous comes from the same list as the previous one
		 * and has the same work, so hash that work only once.
		 */
		is_work_hashed = is_work_hashed && part->joins_previous;
		if (type != &participant_file && type != &participant_remote_file)
			continue; /* only these types have put lines */
		if (is_work_hashed)
			continue;
		if (file_changes_read(&changes, part->work, &arena, &ignored) < 0)
			continue; /* the participant reports malformed work */
		is_work_hashed = true;
		for (size_t k = 0; k < changes.count && r == 0; k++)
			if (changes.items[k].kind == FILE_PUT)
				r = hash_source(sources, changes.items[k].source, &sum, err);
	}
	arena_release(&arena);
	if (r == 0)
		*hash ^= sum;
	return r;
}
