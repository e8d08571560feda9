/*
 * Writes an archive's change log, STATE.log, which lists file changes, repairs, and the first time
 * that a file fails verification.
 *
 * The log is replaced atomically, like the state file, instead of being appended to. A crash
 * therefore leaves no partial line, and a snapshot that holds a hard link to the log does not
 * change.
 *
 * New failures are detected by comparing each file's condition with its condition at the previous
 * save. They cannot be taken from the printed output, because update and scrub print a failed file
 * again in every run, and print no failure for a file that they repair.
 */
#include "bin/ckcheck/status/change_log.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "cli/row.h"
#include "codec/tsv.h"
#include "collections/map.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/archive/backup.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

enum {
	KEPT_BYTES = 16 << 20, /* of the earlier lines */
	QUOTA_BYTES = 2 << 20, /* for each verdict in one run, so that an import erases little */
	FIXED_BYTES = 32 /* approximate size of a line without its paths */
};

enum log_kind {
	KIND_NEW,
	KIND_MOVED,
	KIND_CHANGED,
	KIND_ACCEPTED,
	KIND_REMOVED,
	KIND_REPAIRED,
	KIND_FAILED,
	KIND_UNREADABLE,
	KIND_COUNT
};

static const char *const verdicts[KIND_COUNT] = { "NEW",     "MOVED",    "CHANGED", "ACCEPTED",
						  "REMOVED", "REPAIRED", "FAILED",  "UNREADABLE" };

struct pending_rows {
	struct buf texts; /* the path and the detail of each row, both terminated by NUL */
	uint64_t quota_used, omitted;
};

struct change_log {
	const struct manifest_edit *lines;
	struct pending_rows rows[KIND_COUNT];
	struct map failed; /* the files that had failed at the last save */
	bool allows_edits, has_save_failed;
};

static void add_row(struct pending_rows *rows, const char *path, const char *detail)
{
	rows->quota_used += FIXED_BYTES + strlen(path) + strlen(detail);
	if (rows->quota_used > QUOTA_BYTES) {
		rows->omitted++;
		return;
	}
	buf_add(&rows->texts, span_of(path, strlen(path) + 1));
	buf_add(&rows->texts, span_of(detail, strlen(detail) + 1));
}

static void add_failure(struct change_log *log, const struct manifest_edit_line *line)
{
	char time[CLOCK_TEXT_BYTES] = "-";

	if (line->verified_s != 0) /* the Z replaces the milliseconds */
		memcpy(time + strcspn(clock_text(line->verified_s * 1000ull, time), "."), "Z", 2);
	add_row(&log->rows[line->condition == CONDITION_UNREADABLE ? KIND_UNREADABLE : KIND_FAILED],
		line->name, time);
}

/*
 * Replace log->failed with the names of the files that are failing now. If adds_rows is set,
 * collect a row for each one that was not in log->failed before.
 */
static void find_failures(struct change_log *log, bool adds_rows)
{
	const struct manifest_edit *edit = log->lines;
	struct map failed;

	map_init(&failed, 0);
	for (const struct manifest_edit_line *line = edit->items; line != edit->items + edit->count;
	     line++) {
		if (!line_verdict_is_failure(line->condition) ||
		    !manifest_edit_is_retained(edit, line))
			continue;
		if (!map_add(&failed, span_str(line->name), 0))
			continue; /* an earlier line has the same name */
		if (adds_rows && map_find(&log->failed, span_str(line->name)) == NULL)
			add_failure(log, line);
	}
	map_release(&log->failed);
	log->failed = failed;
}

struct change_log *change_log_new(const struct manifest_edit *lines)
{
	struct change_log *log = mem_zalloc(1, sizeof(*log));

	log->lines = lines;
	for (unsigned kind = 0; kind < KIND_COUNT; kind++)
		buf_init(&log->rows[kind].texts, QUOTA_BYTES);
	if (!lines->exists) /* the first update only logs the number of files */
		log->rows[KIND_NEW].quota_used = QUOTA_BYTES;
	map_init(&log->failed, 0);
	find_failures(log, /* adds_rows */ false);
	return log;
}

void change_log_free(struct change_log *log)
{
	if (log == NULL)
		return;
	for (unsigned kind = 0; kind < KIND_COUNT; kind++)
		buf_release(&log->rows[kind].texts);
	map_release(&log->failed);
	mem_free(log);
}

void change_log_add(struct change_log *log, const char *verdict, const char *path, const char *from)
{
	for (unsigned kind = 0; kind < KIND_FAILED; kind++)
		if (strcmp(verdict, verdicts[kind]) == 0)
			add_row(&log->rows[kind], path, from == NULL ? "" : from);
}

void change_log_allow_edits(struct change_log *log)
{
	log->allows_edits = true;
}

void change_log_discard_changes(struct change_log *log)
{
	for (unsigned kind = 0; kind < KIND_FAILED; kind++) {
		buf_reset(&log->rows[kind].texts);
		log->rows[kind].omitted = 0;
	}
}

static bool is_due(const struct change_log *log, unsigned kind)
{
	const bool is_edit = kind == KIND_CHANGED || kind == KIND_ACCEPTED;

	if (log->rows[kind].texts.size == 0 && log->rows[kind].omitted == 0)
		return false; /* there are no rows of this kind */
	return log->allows_edits || !is_edit;
}

static void begin_row(struct row *row, struct out *out, uint64_t now_s, const char *verdict)
{
	row_open(row, out, ROW_TSV);
	row_time(row, "time", now_s);
	row_text(row, "verdict", span_str(verdict));
}

/*
 * Write and then clear the collected rows of one verdict. If some exceeded the quota, end with a
 * row that counts those.
 */
static void write_rows(struct pending_rows *rows, const char *verdict, uint64_t now_s,
		       struct out *out)
{
	struct span rest = buf_span(&rows->texts), path, detail;
	struct row row;

	/* Each row is stored as a path and a detail, both terminated by NUL. */
	while (rest.len > 0 && span_cut(&rest, '\0', &path) && span_cut(&rest, '\0', &detail)) {
		begin_row(&row, out, now_s, verdict);
		row_text(&row, "path", path);
		if (detail.len > 0)
			row_text(&row, "detail", detail);
		row_close(&row);
	}
	if (rows->omitted > 0) {
		begin_row(&row, out, now_s, "OMITTED");
		row_text(&row, "omitted", span_str(verdict));
		row_number(&row, "count", rows->omitted);
		row_close(&row);
	}
	buf_reset(&rows->texts);
	rows->omitted = 0;
}

/* Copy the whole lines among the last KEPT_BYTES of the old log, which has `size` bytes. */
static int copy_old_lines(int fd, uint64_t size, struct out *out)
{
	const size_t wanted = size < KEPT_BYTES ? (size_t)size : KEPT_BYTES;
	char *data = mem_alloc(wanted + 1);
	const int64_t n = fd_read_at(fd, data, wanted, size - wanted);
	struct span text = span_of(data, n < 0 ? 0 : (size_t)n), partial;

	if (size > wanted)
		(void)span_cut(&text, '\n', &partial); /* without a newline, nothing remains */
	out_add(out, text);
	if (text.len > 0 && text.data[text.len - 1] != '\n')
		out_char(out, '\n');
	mem_free(data);
	return n < 0 ? (int)n : 0;
}

/*
 * Replace the log at `path`, in dir_fd, with its most recent old lines followed by the rows that
 * are due. The old log need not exist. No symbolic link is followed.
 */
static int replace_log(struct change_log *log, int dir_fd, const char *path, struct err *err)
{
	int old_fd = fd_open_at(dir_fd, path_name(path),
				O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
	const uint64_t now_s = clock_wall_ms() / 1000;
	struct file_replace file = FILE_REPLACE_INIT;
	struct stat old = { .st_nlink = 0 };
	struct out out;
	int r = 0;

	if (old_fd != -ENOENT)
		r = old_fd < 0 ? old_fd : fd_stat(old_fd, &old);
	/* -ELOOP means that it is a symbolic link. */
	if (r == -ELOOP || (r == 0 && old_fd >= 0 && !S_ISREG(old.st_mode)))
		r = err_set(err, -EINVAL, "not a regular file");
	else if (r < 0)
		r = err_set_errno(err, r);
	else
		r = file_replace_open_at(&file, dir_fd, path, err);
	/* The log names files, so it must not be more readable than the manifest. */
	if (r == 0)
		r = backup_limit_access(&file, old_fd < 0 ? NULL : &old, log->lines->path, err);
	/* Copy the old lines, append the collected rows of each verdict, and commit. */
	if (r == 0) {
		out_open(&out, file.fd);
		r = old_fd < 0 ? 0 : copy_old_lines(old_fd, (uint64_t)old.st_size, &out);
		fd_release(old_fd); /* SMB, perhaps behind FUSE, cannot replace an open file */
		old_fd = -1;
		for (unsigned kind = 0; kind < KIND_COUNT; kind++)
			if (is_due(log, kind))
				write_rows(&log->rows[kind], verdicts[kind], now_s, &out);
		r = r < 0 ? r : out_flush(&out);
		out_release(&out);
		r = r < 0 ? err_set_errno(err, r) : file_replace_commit(&file, err);
	}
	file_replace_release(&file);
	fd_release(old_fd);
	return r;
}

enum exit_code change_log_save(struct change_log *log)
{
	bool has_rows = false;
	struct err err;
	char *path;
	int dir_fd, r;

	find_failures(log, true); /* collect a row for each new failure */
	for (unsigned kind = 0; kind < KIND_COUNT; kind++)
		has_rows |= is_due(log, kind);
	if (!has_rows || log->has_save_failed)
		return EXIT_YES;
	path = sidecars_path(log->lines->state, SIDECAR_LOG);
	dir_fd = subtree_open_parent(&subtree_own, path);
	r = dir_fd < 0 ? err_set_errno(&err, dir_fd) : replace_log(log, dir_fd, path, &err);
	log->has_save_failed = r < 0;
	if (r < 0)
		log_error_hint(
			LOG_TEXT("cannot write %s: %s; the changes are recorded, but not logged",
				 path, err.text),
			"%s", err.hint);
	fd_release(dir_fd);
	mem_free(path);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}

static enum log_kind kind_of(struct span verdict)
{
	unsigned kind = 0;

	while (kind < KIND_COUNT && !span_equal(verdict, span_str(verdicts[kind])))
		kind++;
	return (enum log_kind)kind;
}

bool change_log_ends_with_change(struct span rest, struct span path,
				 char time[static CLOCK_TEXT_BYTES])
{
	struct span line, when, verdict, name;
	bool is_change = false;

	while (span_cut(&rest, '\n', &line)) {
		enum log_kind kind;

		if (!span_cut(&line, '\t', &when) || !span_cut(&line, '\t', &verdict) ||
		    !span_cut(&line, '\t', &name) || when.len >= CLOCK_TEXT_BYTES)
			continue; /* malformed */
		if (!span_equal(entry_name_strip_dot(name), path))
			continue;
		kind = kind_of(verdict);
		if (kind == KIND_NEW || kind == KIND_COUNT)
			continue; /* KIND_COUNT: an unknown verdict */
		/* The last row decides. The changes are MOVED, CHANGED, ACCEPTED and REMOVED. */
		is_change = kind <= KIND_REMOVED;
		memcpy(time, when.data, when.len);
		time[when.len] = '\0';
	}
	return is_change;
}

int change_log_find_change(const struct change_log *log, const char *name,
			   char time[static CLOCK_TEXT_BYTES], struct err *err)
{
	char *path = sidecars_path(log->lines->state, SIDECAR_LOG);
	struct buf text = BUF_INIT(4 * KEPT_BYTES); /* a run adds less than twice KEPT_BYTES */
	struct stat st;
	const int fd = subtree_open_regular(&subtree_own, path, &st);
	int r = fd < 0 ? subtree_explain(err, fd) : file_read_fd(fd, &text, err);
	struct out escaped;

	/* Escape the name as in a row of the log, in a buffer that has no descriptor. */
	out_open(&escaped, -1);
	out_hold(&escaped, true);
	tsv_field(&escaped, path_strip_dot(name));
	if (r == 0)
		r = change_log_ends_with_change(buf_span(&text), out_drain(&escaped), time);
	else if (fd == -ENOENT)
		r = 0; /* there is no log */
	else
		r = err_wrap(err, r, "%s", path);
	out_release(&escaped);
	buf_release(&text);
	fd_release(fd);
	mem_free(path);
	return r;
}
