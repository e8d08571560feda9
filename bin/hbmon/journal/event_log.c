/*
 * Appends lines to a rotated log on a background thread, and reads them back after a restart.
 *
 * When the current file grows too large, it is replaced by a new file that starts with a checkpoint
 * of the complete state. The new file is synced before it is renamed, so a readable file always
 * exists.
 *
 * After a write error the current file is not trusted. Once the disk works again, the log starts a
 * new file in the same way. It does so at once if the current file has been renamed, removed or
 * truncated, or if the directory has been replaced.
 *
 * Disk space is reserved so that the log can continue on a full disk. These spare blocks are
 * allocated to the current file itself, so the process that fills the disk cannot take them.
 */
#include "bin/hbmon/journal/event_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "net/writer.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/fs/file_lock.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "storage/prealloc.h"
#include "storage/unlink_check.h"

#include "base/banned.h"

/* The format also covers the contents of the lines: events, history and shared records. */
#define FORMAT_LINE "format 2"

/*
 * A checkpoint is as large as the state in memory, and a file that is written without a pause is
 * not rotated. Any limit on either would make the log refuse its own data.
 */
#define UNLIMITED_BYTES (SIZE_MAX / 2)

enum {
	BACKLOG_BYTES_MAX = 64 << 20, /* of the unwritten lines, besides a checkpoint */
	CRC_DIGITS = 8,
	NAME_BYTES = 32
};

struct event_log {
	struct event_log_config config;
	int directory_fd, lock_fd;
	struct writer *writer;
	struct loop_timer
		*timer; /* detects a stall, or retries after a failure or on a full disk */
	uint64_t writer_base; /* total bytes queued to previous writers */
	uint64_t checkpoint_bytes;
	struct buf *checkpoint; /* collects appended lines during a rotation, otherwise NULL */
	bool is_stalled;
	bool has_failed; /* lines are discarded until a new file is started */
	bool is_reopening; /* the timer is about to start that file */
	bool has_moved; /* a new file is needed only because the old one is not in place */
	bool is_recovering; /* that new file is not durable yet */
	_Atomic uint64_t sync_us; /* duration of a sync that is not in config.syncs yet, or 0 */
	_Atomic bool is_disk_full; /* the spare blocks could not be replenished */
	/* The writer thread owns these fields while it is busy. */
	int fd; /* negative if the next write starts a new file */
	uint64_t file_bytes;
	uint64_t last_number; /* highest number of a rotated file */
};

/* --- Files. */

static char *path_of(const char *directory, const char *name)
{
	return path_join(span_str(directory), span_str(name));
}

/* Return N for a file named events.N, otherwise 0. */
static uint64_t rotated_file_number(const char *name)
{
	struct span rest = span_str(name);
	uint64_t number;

	if (!span_starts(rest, SPAN_LITERAL("events.")) ||
	    num_parse(span_from(rest, sizeof("events.") - 1), 1, UINT64_MAX - 1, &number) < 0)
		return 0;
	return number;
}

/* The numbers of the rotated files. A copy such as events.20270105 leaves a huge gap in them. */
struct rotated_files {
	uint64_t *numbers; /* ascending; the caller frees them, also after an error */
	size_t count;
};

static int compare_numbers(const void *left, const void *right)
{
	const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

	return (a > b) - (a < b);
}

static int find_files(const char *directory, struct rotated_files *files)
{
	struct directory d = directory_open(AT_FDCWD, directory);
	size_t cap = 0;

	*files = (struct rotated_files){};
	while (directory_next(&d)) {
		uint64_t number = rotated_file_number(d.name);

		if (number == 0)
			continue;
		files->numbers = mem_room(files->numbers, files->count, &cap, sizeof(number));
		files->numbers[files->count++] = number;
	}
	if (files->count > 1)
		qsort(files->numbers, files->count, sizeof(files->numbers[0]), compare_numbers);
	return directory_close(&d);
}

static int find_last_number(struct event_log *l)
{
	struct rotated_files files;
	const int r = find_files(l->config.directory, &files);

	l->last_number = files.count == 0 ? 0 : files.numbers[files.count - 1];
	mem_free(files.numbers);
	return r;
}

static void encode_line(struct span line, struct buf *out)
{
	buf_addf(out, "%08x", crc32c(0, line));
	buf_add(out, line);
	buf_add_char(out, '\n');
}

static int check_format(struct span line, struct err *err)
{
	if (span_equal(line, SPAN_LITERAL(FORMAT_LINE)))
		return 0;
	return err_set_hinted(err, -EBADMSG,
			      ERR_TEXT("unsupported %.*s (this program reads " FORMAT_LINE ")",
				       (int)line.len, line.data),
			      "use the version of hbmon that wrote it; only if the monitor may "
			      "forget its history and the states of senders and jobs, give it an "
			      "empty state directory");
}

struct reader {
	event_log_fn *each;
	void *arg;
	uint64_t size; /* of the last file, without a partial last line */
	bool is_damaged;
};

/*
 * Pass on every line with a valid checksum. fd is the result of opening path. Return 0 or a
 * negative errno.
 *
 * Each line is a checksum of CRC_DIGITS hexadecimal digits, followed by its content. Set
 * reader->size to the length of the complete lines.
 */
static int read_lines(struct reader *reader, int fd, const char *path, struct err *err)
{
	struct buf text = BUF_INIT(UNLIMITED_BYTES);
	int r = fd < 0 ? err_set_errno(err, fd) : file_read_fd(fd, &text, err);
	struct span rest = buf_span(&text);
	size_t line_len, bad_count = 0, first_bad_line = 1;

	reader->size = 0;
	while (r == 0 && (line_len = span_find(rest, '\n')) < rest.len) {
		struct span line = span_of(rest.data, line_len);
		bool has_content = line_len > CRC_DIGITS;
		uint32_t crc = has_content ? crc32c(0, span_from(line, CRC_DIGITS)) : 0;
		char digits[CRC_DIGITS + 1];
		bool is_intact;

		(void)snprintf(digits, sizeof(digits), "%08x", crc);
		is_intact = has_content && span_starts(line, span_str(digits));
		if (!is_intact)
			bad_count += line_len > 0 ? 1 : 0; /* an empty line is not corrupt */
		else if (span_starts(span_from(line, CRC_DIGITS), SPAN_LITERAL("format ")))
			r = check_format(span_from(line, CRC_DIGITS), err);
		else if (reader->size == 0) /* the first line names no format, so it is format 1 */
			r = check_format(SPAN_LITERAL("format 1"), err);
		else
			reader->each(reader->arg, span_from(line, CRC_DIGITS));
		if (bad_count == 0) /* count the lines until the first corrupt one */
			first_bad_line++;
		rest = span_from(rest, line_len + 1);
		reader->size += line_len + 1;
	}
	if (bad_count > 0)
		log_warning("%s: skipped %zu corrupt line%s, beginning with line %zu", path,
			    bad_count, num_plural(bad_count), first_bad_line);
	buf_release(&text);
	reader->is_damaged |= bad_count > 0;
	return r;
}

/* Return 1 if both descriptors refer to the same file, 0 if not, or a negative errno. */
static int is_same_file(int a_fd, int b_fd, struct err *err)
{
	struct stat a, b;
	int r = fd_stat(a_fd, &a);

	if (r == 0)
		r = fd_stat(b_fd, &b);
	if (r != 0)
		return err_set_errno(err, r);
	return a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/*
 * Read the rotated files, oldest first. Stop at the file that is open as current_fd, because the
 * monitor may have rotated that file since the caller opened it.
 */
static int read_rotated(struct reader *reader, const char *directory, int current_fd,
			struct err *err)
{
	struct rotated_files files;
	int r = find_files(directory, &files);

	if (r < 0)
		(void)err_wrap(err, err_set_errno(err, r), "%s", directory);
	for (size_t i = 0; r == 0 && i < files.count; i++) {
		char name[NAME_BYTES], *path;
		int fd;

		(void)snprintf(name, sizeof(name), "events.%llu",
			       (unsigned long long)files.numbers[i]);
		path = path_of(directory, name);
		fd = fd_open(path, O_RDONLY, 0);
		/* A result of 1 ends the loop: the caller reads the current file itself. */
		if (fd >= 0 && current_fd >= 0)
			r = is_same_file(fd, current_fd, err);
		if (r == 0 && !file_is_absent(fd)) /* the monitor may have just removed it */
			r = read_lines(reader, fd, path, err);
		if (r < 0)
			(void)err_wrap(err, r, "%s", path);
		fd_release(fd);
		mem_free(path);
	}
	mem_free(files.numbers);
	return r < 0 ? r : 0;
}

int event_log_read(const char *directory, event_log_fn *each, void *arg, struct err *err)
{
	struct reader reader = { .each = each, .arg = arg };
	char *path = path_of(directory, "events");
	/* Open the current file before listing the others, so that a rotation cannot hide it. */
	int fd = fd_open(path, O_RDONLY, 0);
	int r = read_rotated(&reader, directory, fd, err);

	if (r == 0) {
		r = read_lines(&reader, fd, path, err);
		if (r < 0)
			(void)err_wrap(err, r, "%s", path);
	}
	fd_release(fd);
	mem_free(path);
	return r == 0 && reader.is_damaged ? EVENT_LOG_DAMAGED : r;
}

/* --- The writer thread. */

/* Keep the newest rotated file, and as many older ones as fit in the limit on their total size. */
static int remove_oldest(const struct event_log *l)
{
	struct rotated_files files;
	uint64_t total_bytes = 0;
	int r = find_files(l->config.directory, &files);

	for (size_t i = files.count; r == 0 && i-- > 0;) {
		char name[NAME_BYTES];
		struct stat st;

		(void)snprintf(name, sizeof(name), "events.%llu",
			       (unsigned long long)files.numbers[i]);
		if (fstatat(l->directory_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0) {
			r = file_is_absent(-errno) ? 0 : -errno;
			continue;
		}
		total_bytes += (uint64_t)st.st_size;
		if (i + 1 < files.count && total_bytes / EVENT_LOG_FILES_MAX > l->config.file_bytes)
			r = unlinkat(l->directory_fd, name, 0) < 0 ? -errno : 0;
	}
	mem_free(files.numbers);
	return r;
}

/* Return 0 if path still names the open file, -ESTALE if it does not, or another negative errno. */
static int check_name(int fd, const char *path)
{
	const int r = fd_is_at(fd, path);

	if (r == 0)
		return -ESTALE;
	return r < 0 ? r : 0;
}

/* Return 0 if a restart would find all that was written to the current file, as check_name does. */
static int check_current(const struct event_log *l)
{
	char *path = path_of(l->config.directory, "events");
	struct stat st;
	int r = check_name(l->fd, path);

	mem_free(path);
	if (r == 0)
		r = fd_stat(l->fd, &st);
	if (r < 0 || (uint64_t)st.st_size >= l->file_bytes)
		return r;
	/* Another program has emptied it. Without a format line, it would spoil the history. */
	return ftruncate(l->fd, 0) < 0 ? -errno : -ESTALE;
}

/* Open and lock the directory again if it has been replaced or emptied. */
static int follow_directory(struct event_log *l)
{
	const char *path = l->config.directory;
	int r = check_name(l->directory_fd, path), fd, lock_fd;

	if (r == 0)
		r = fd_check_name(l->lock_fd);
	if (r != -ESTALE)
		return r;
	if (l->config.is_subdirectory && mkdir(path, 0700) < 0 && errno != EEXIST)
		return -errno;
	r = trust_check_state(path, TRUST_REFUSE_LINKS, NULL);
	if (r < 0)
		return r;
	fd = fd_open(path, O_RDONLY | O_DIRECTORY, 0);
	r = fd < 0 ? fd : file_sync_ancestors(fd);
	lock_fd = r < 0 ? r : file_lock_directory(path, O_RDWR | O_CREAT);
	if (lock_fd < 0) {
		fd_release(fd);
		return lock_fd;
	}
	fd_release(l->directory_fd);
	fd_release(l->lock_fd);
	l->directory_fd = fd;
	l->lock_fd = lock_fd;
	return 0;
}

/* Open the file that is to become the current one. Return its descriptor or a negative errno. */
static int create_file(struct event_log *l)
{
	char *path;
	int r = follow_directory(l);

	if (r == 0) /* another program may have added or removed rotated files */
		r = find_last_number(l);
	if (r < 0)
		return r;
	path = path_of(l->config.directory, "events.new");
	r = fd_open(path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_NOFOLLOW, 0600);
	mem_free(path);
	return r;
}

/*
 * Give the current file this name. A link ensures that "events" always exists. If the file system
 * has no hard links, rename the file; open_file then repairs a crash before the next rename.
 */
static int keep_current_as(const struct event_log *l, const char *name)
{
	if (linkat(l->directory_fd, "events", l->directory_fd, name, 0) == 0)
		return 0;
	if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS)
		return -errno;
	return renameat(l->directory_fd, "events", l->directory_fd, name) < 0 ? -errno : 0;
}

/* Rotate the files. */
static int replace_file(struct event_log *l)
{
	char name[NAME_BYTES];

	(void)snprintf(name, sizeof(name), "events.%llu", (unsigned long long)l->last_number + 1);
	if (!l->config.has_no_history) {
		int r = keep_current_as(l, name);

		if (r == 0)
			l->last_number++;
		else if (r != -ENOENT)
			return r;
	}
	if (renameat(l->directory_fd, "events.new", l->directory_fd, "events") < 0)
		return -errno;
	return remove_oldest(l);
}

static int sync_file(struct event_log *l, bool is_new)
{
	uint64_t start_us = clock_now_us();
	int r = is_new ? fd_sync(l->fd) : fd_sync_data(l->fd);

	atomic_store(&l->sync_us, clock_now_us() - start_us + 1);
	return r;
}

static void reserve_space(struct event_log *l)
{
	char *path = path_of(l->config.directory, "events");

	atomic_store(&l->is_disk_full, prealloc_reserve(path, 0, NULL) < 0);
	mem_free(path);
}

static int write_format(struct event_log *l)
{
	struct buf text = BUF_INIT(CRC_DIGITS + sizeof(FORMAT_LINE));
	int r;

	encode_line(SPAN_LITERAL(FORMAT_LINE), &text);
	r = fd_write(l->fd, buf_span(&text));
	l->file_bytes += text.size;
	buf_release(&text);
	return r;
}

/*
 * Append lines to the current file and sync it, on the writer thread. If no file is open, write
 * them to a new file, and make that the current one. Return 0 or a negative errno.
 */
static int write_lines(void *arg, struct span lines)
{
	struct event_log *log = arg;
	bool is_new = log->fd < 0;
	int r;

	if (is_new) {
		log->fd = create_file(log);
		log->file_bytes = 0;
	}
	r = log->fd < 0 ? log->fd : 0;
	if (r == 0 && log->file_bytes == 0)
		r = write_format(log);
	if (r == 0)
		r = fd_write(log->fd, lines);
	log->file_bytes += lines.len;
	if (r == 0)
		r = sync_file(log, is_new);
	/* Move a new file into place. An existing file must still be in place. */
	if (r == 0)
		r = is_new ? replace_file(log) : check_current(log);
	if (r == 0 && is_new) /* make the rename durable */
		r = fd_sync(log->directory_fd);
	if (r == 0)
		reserve_space(log);
	return r;
}

/* --- The event loop's thread. */

static void on_written(void *arg);

static void start_writer(struct event_log *l)
{
	l->writer_base += l->writer == NULL ? 0 : writer_added(l->writer);
	writer_free(l->writer);
	l->writer = writer_new(&(struct writer_config){ .loop = l->config.loop,
							.write_out = write_lines,
							.bytes_max = UNLIMITED_BYTES,
							.on_done = on_written,
							.arg = l });
}

/* Every write needs this, or a disk that hangs would hold back all later events. */
static void watch_for_stall(struct event_log *l)
{
	loop_timer_set(l->timer, loop_now_ms(l->config.loop) + EVENT_LOG_STALL_MS);
}

/* Start a new file with a checkpoint. The writer must be idle. */
static void rotate(struct event_log *l)
{
	struct buf checkpoint = BUF_INIT(UNLIMITED_BYTES);

	fd_release(l->fd); /* every write was synced or has failed */
	l->fd = -1;
	l->checkpoint = &checkpoint;
	l->config.write_checkpoint(l->config.arg);
	l->checkpoint = NULL;
	l->checkpoint_bytes = checkpoint.size;
	watch_for_stall(l);
	if (buf_error(&checkpoint) < 0 || !writer_add(l->writer, buf_span(&checkpoint)))
		l->has_failed = true;
	buf_release(&checkpoint);
}

/*
 * Handle the completion of a write on the event loop's thread: note a failure, set the timer for
 * what must happen next, and rotate the file if it has grown too large.
 */
static void on_written(void *arg)
{
	struct event_log *log = arg;
	uint64_t now_ms = loop_now_ms(log->config.loop);
	int error = writer_error(log->writer);
	bool is_idle = error < 0 || writer_written(log->writer) == writer_added(log->writer);
	uint64_t sync_us = atomic_exchange(&log->sync_us, 0);
	struct err err;

	/* Record the duration of the writer thread's latest sync, if there is a new one. */
	if (sync_us > 0 && log->config.syncs != NULL)
		metrics_observe(log->config.syncs, sync_us);
	if (error == -ESTALE && !log->is_recovering) {
		log_warning("--state %s: the file events was moved or removed; writing a new one",
			    log->config.directory);
		log->has_failed = log->is_reopening = log->has_moved = true;
	} else if (error < 0) {
		err_set_errno(&err, error);
		log_error("--state %s: cannot write events: %s; a restart loses new events "
			  "until writing succeeds again",
			  log->config.directory, err.text);
		log->has_failed = true;
		log->has_moved = false;
	} else if (is_idle) {
		log->has_moved = false;
	}
	if (!is_idle) { /* the next write has begun */
		watch_for_stall(log);
	} else if (log->has_failed) { /* try a new file */
		loop_timer_set(log->timer, now_ms + (log->is_reopening ? 0 : log->config.retry_ms));
	} else if (event_log_is_disk_full(log)) {
		/* A new file would not fit, so do not rotate. Check for room again later. */
		log->is_stalled = log->is_recovering = false;
		loop_timer_set(log->timer, now_ms + log->config.retry_ms);
	} else {
		log->is_stalled = log->is_recovering = false;
		loop_timer_set(log->timer, UINT64_MAX); /* all is written, so stop the timer */
		/*
		 * Rotate if the file exceeds its limit, and has grown by half the limit since its
		 * checkpoint. A large checkpoint alone must not cause another rotation.
		 */
		if (log->file_bytes > log->config.file_bytes &&
		    log->file_bytes > log->checkpoint_bytes + log->config.file_bytes / 2)
			rotate(log);
	}
	log->config.on_progress(log->config.arg);
}

/*
 * Handle the timer, which has three purposes: to check whether a full disk has room again, to retry
 * after a failure, and to detect a write that takes too long.
 */
static void on_timer(void *arg)
{
	struct event_log *l = arg;

	l->is_reopening = false;
	if (event_log_is_idle(l) && !l->has_failed && writer_error(l->writer) == 0) {
		/*
		 * Nothing is being written, and nothing has failed, so the timer was set for a full
		 * disk. A write checks whether it is still full.
		 */
		event_log_verify(l);
		return;
	}
	if (event_log_is_idle(l)) { /* writing has failed, so try a new file */
		l->has_failed = false;
		l->is_recovering = true;
		start_writer(l);
		rotate(l);
		return;
	}
	/* A write is still in progress. */
	if (!l->is_stalled)
		log_warning("--state %s: the disk is slow; running hooks without waiting for it",
			    l->config.directory);
	l->is_stalled = true;
	l->config.on_progress(l->config.arg);
}

void event_log_verify(struct event_log *l)
{
	if (!event_log_is_idle(l))
		return; /* the write in progress checks it */
	if (l->has_failed || writer_error(l->writer) < 0) {
		l->is_reopening = true;
		loop_timer_set(l->timer, loop_now_ms(l->config.loop));
		return;
	}
	if (l->fd < 0)
		return; /* nothing has been written yet */
	watch_for_stall(l);
	l->has_failed = !writer_add(l->writer, SPAN_LITERAL("\n")); /* readers skip an empty line */
}

bool event_log_is_idle(const struct event_log *l)
{
	if (l->is_reopening)
		return false;
	return writer_error(l->writer) < 0 || writer_written(l->writer) == writer_added(l->writer);
}

static bool is_backlog_full(const struct event_log *l)
{
	return writer_added(l->writer) - writer_written(l->writer) >
	       BACKLOG_BYTES_MAX + l->checkpoint_bytes;
}

uint64_t event_log_append(struct event_log *l, struct span line)
{
	struct buf text = BUF_INIT(line.len + CRC_DIGITS + 1);

	encode_line(line, &text);
	if (l->checkpoint != NULL) { /* rotate() is collecting a checkpoint */
		buf_add(l->checkpoint, buf_span(&text));
	} else if (!l->has_failed) {
		if (event_log_is_idle(l)) /* a write begins */
			watch_for_stall(l);
		/* A full write queue counts as a disk failure. */
		l->has_failed = is_backlog_full(l) || !writer_add(l->writer, buf_span(&text));
	}
	buf_release(&text);
	return l->writer_base + writer_added(l->writer);
}

bool event_log_is_durable(const struct event_log *l, uint64_t position)
{
	return !l->has_failed && !l->is_recovering &&
	       l->writer_base + writer_written(l->writer) >= position;
}

bool event_log_is_stalled(const struct event_log *l)
{
	return l->is_stalled || event_log_has_failed(l);
}

bool event_log_has_failed(const struct event_log *l)
{
	return (l->has_failed || l->is_recovering) && !l->has_moved;
}

bool event_log_has_moved(const struct event_log *l)
{
	return l->has_moved;
}

bool event_log_is_disk_full(const struct event_log *l)
{
	return atomic_load(&l->is_disk_full);
}

/* Lock the directory. Retry briefly, because a killed monitor may still be exiting. */
static int lock_directory(struct event_log *l)
{
	uint64_t deadline_ms = clock_now_ms() + EVENT_LOG_STALL_MS;

	while ((l->lock_fd = file_lock_directory(l->config.directory, O_RDWR | O_CREAT)) ==
		       -EBUSY &&
	       clock_now_ms() < deadline_ms)
		clock_pause(10);
	return l->lock_fd < 0 ? l->lock_fd : 0;
}

/*
 * Load the current file and open it for appending. If there is none yet, only check that it can be
 * created. Return 0 or a negative errno.
 */
static int open_file(struct event_log *log, struct err *err)
{
	char *path = path_of(log->config.directory, "events");
	int r = find_last_number(log);

	if (r == 0) {
		struct reader reader = { .each = log->config.load, .arg = log->config.arg };

		log->fd = fd_open(path, O_RDWR | O_APPEND, 0);
		/* Complete a rotation that has renamed the old file, but not yet the new one. */
		if (log->fd == -ENOENT && log->last_number > 0 &&
		    renameat(log->directory_fd, "events.new", log->directory_fd, "events") == 0)
			log->fd = fd_open(path, O_RDWR | O_APPEND, 0);
		r = read_lines(&reader, log->fd, path, err);
		log->file_bytes = reader.size;
	}
	if (r == 0) {
		/*
		 * Cut off a partial last line, but only if there is one. Even a truncation to the
		 * same size would release the spare blocks.
		 */
		if (lseek(log->fd, 0, SEEK_END) != (off_t)log->file_bytes &&
		    ftruncate(log->fd, (off_t)log->file_bytes) < 0)
			r = -errno;
		if (r == 0)
			reserve_space(log);
		if (event_log_is_disk_full(log)) /* check for room again later */
			loop_timer_set(log->timer,
				       loop_now_ms(log->config.loop) + log->config.retry_ms);
	} else if (r == -ENOENT) {
		r = faccessat(log->directory_fd, ".", W_OK, 0) < 0 ? -errno : 0;
		/* Warn, because an empty directory may be a disk that is not mounted. */
		if (!log->config.may_be_new) {
			log_warning("--state %s: no saved events; starting with an empty state",
				    log->config.directory);
			unlink_check_warn_temporary(path);
		}
	}
	mem_free(path);
	return r;
}

int event_log_open(struct event_log **out, const struct event_log_config *config, struct err *err)
{
	struct event_log *l = mem_zalloc(1, sizeof(*l));
	int r;

	l->config = *config;
	if (config->file_bytes == 0)
		l->config.file_bytes = EVENT_LOG_FILE_BYTES;
	if (config->retry_ms == 0)
		l->config.retry_ms = EVENT_LOG_RETRY_MS;
	l->fd = l->lock_fd = -1;
	l->timer = loop_timer_new(config->loop, on_timer, l);
	l->directory_fd = fd_open(config->directory, O_RDONLY | O_DIRECTORY, 0);
	r = l->directory_fd < 0 ? l->directory_fd : 0;
	if (r == 0)
		r = lock_directory(l);
	if (r == 0)
		r = open_file(l, err);
	start_writer(l);
	if (r == 0) {
		*out = l;
		return 0;
	}
	if (r == -EBUSY)
		(void)err_set(err, r, "the directory is in use by another monitor");
	else if (r != -EBADMSG) /* err already explains an unsupported format */
		(void)err_set_errno(err, r);
	event_log_free(l);
	return err_wrap(err, r, "--state %s", config->directory);
}

void event_log_free(struct event_log *l)
{
	if (l == NULL)
		return;
	loop_timer_free(l->timer);
	writer_free(l->writer);
	fd_release(l->fd); /* every write was synced */
	fd_release(l->directory_fd);
	fd_release(l->lock_fd);
	mem_free(l);
}
