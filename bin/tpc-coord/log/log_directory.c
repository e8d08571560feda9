/*
 * Finds and opens the decision logs, in which tpc-coord records whether each transaction commits.
 * The --log directory holds several numbered logs, one for each concurrent process. This module
 * also locks transaction names, so that only one process uses each name at a time.
 *
 * A participant, such as a database, labels each prepared transaction with the ID of the log that
 * decides it. Part of that ID is a hash of the log's location: the host, the directory's path and
 * the log's number. If a log is lost and a new log is created at the same location, that part stays
 * the same, so recovery can still recognize the prepared transactions of the lost log.
 */
#include "bin/tpc-coord/log/log_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/trust.h"
#include "os/fs/user_path.h"
#include "os/log.h"
#include "storage/data_directory.h"
#include "storage/shared_file.h"

#include "base/banned.h"

enum {
	MACHINE_BYTES = 4096,
	POLL_MS = 20, /* interval between attempts to find a free log */
	NEXT_BYTE = 0 /* the byte of DIR/names that a recovery service locks */
};

static int choose_path(struct log_directory *d, const char *dir, bool should_create,
		       struct err *err)
{
	int r = 0;

	*d = (struct log_directory){ .names.fd = -1 };
	d->dir = dir == NULL ? user_path_state("tpc") : mem_copy(dir, strlen(dir));
	if (should_create && dir == NULL)
		r = shared_file_make_parents(d->dir, err);
	if (r < 0)
		return err_wrap(err, r,
				"cannot create the default log directory (choose "
				"another with --log DIR)");
	return 0;
}

int log_directory_check(const char *dir, struct err *err)
{
	return trust_check_state(dir, TRUST_REFUSE_LINKS, err);
}

static int check_or_create(const char *dir, struct err *err)
{
	int r = log_directory_check(dir, err);

	if (r != -ENOENT)
		return r;
	if (mkdir(dir, 0700) < 0 && errno != EEXIST)
		return err_set_errno(err, -errno);
	return log_directory_check(dir, err); /* another user may have created it first */
}

static int open_names(struct log_directory *d, int flags, struct err *err)
{
	char *path = path_join(span_str(d->dir), SPAN_LITERAL("names"));
	int fd = fd_open(path, flags | O_NOFOLLOW, 0600);

	mem_free(path);
	if (fd < 0)
		return err_set_errno(err, fd);
	liveness_lock_init(&d->names, fd);
	return 0;
}

int log_directory_init(struct log_directory *d, const char *dir, struct err *err)
{
	int r = choose_path(d, dir, true, err);

	if (r == 0)
		r = check_or_create(d->dir, err);
	if (r == 0)
		r = open_names(d, O_RDWR | O_CREAT, err);
	return r < 0 ? err_wrap(err, r, "cannot use the log directory %s", d->dir) : 0;
}

int log_directory_init_existing(struct log_directory *d, const char *dir, struct err *err)
{
	int r = choose_path(d, dir, false, err);

	if (r == 0)
		r = log_directory_check(d->dir, err);
	if (r == 0)
		r = open_names(d, O_RDONLY, err);
	return r < 0 ? err_wrap(err, r, "cannot read the log in %s", d->dir) : 0;
}

int log_directory_init_untrusted(struct log_directory *d, const char *dir, struct err *err)
{
	int r = choose_path(d, dir, false, err);

	if (r == 0)
		r = open_names(d, O_RDONLY, err);
	return r < 0 ? err_wrap(err, r, "cannot read the log in %s", d->dir) : 0;
}

char *log_directory_socket_path(const char *dir)
{
	char *own = dir == NULL ? user_path_state("tpc") : NULL;
	char *path = path_join(span_str(dir == NULL ? own : dir), SPAN_LITERAL("socket"));

	mem_free(own);
	return path;
}

enum exit_code log_directory_exit_code(int error)
{
	return error == -EBUSY ? EXIT_RETRY : exit_from_errno(error);
}

enum exit_code log_directory_fail(int error, const struct err *err)
{
	log_failure(err);
	return log_directory_exit_code(error);
}

void log_directory_release(struct log_directory *d)
{
	if (d->dir == NULL)
		return;
	liveness_lock_release(&d->names);
	mem_free(d->dir);
	d->dir = NULL;
}

static uint64_t lock_offset(const char *gid)
{
	return xxh64(span_str(gid), 0) >> 1;
}

int log_directory_lock_gid(const struct log_directory *d, const char *gid, uint64_t timeout_ms)
{
	return liveness_lock_hold_within(&d->names, lock_offset(gid), timeout_ms);
}

void log_directory_unlock_gid(const struct log_directory *d, const char *gid)
{
	liveness_lock_drop(&d->names, lock_offset(gid));
}

char *log_directory_path(const struct log_directory *d, unsigned number)
{
	struct buf path = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	buf_addf(&path, "%s/%u", d->dir, number);
	return buf_detach(&path, NULL);
}

int log_directory_peek(const struct log_directory *d, unsigned number, struct decision_log **out,
		       struct err *err)
{
	char *path = log_directory_path(d, number);
	int r = file_exists(path, err); /* cheaper than an attempt to read an unused number */

	if (r >= 0)
		r = r == 0 ? -ENOENT : decision_log_peek(out, path, NULL, NULL, err);
	mem_free(path);
	return r;
}

int log_directory_has_log(const struct log_directory *d, unsigned number, struct err *err)
{
	char *path = log_directory_path(d, number);
	int r = file_exists(path, err);

	mem_free(path);
	return r;
}

/*
 * DIR/next holds the time in decimal, and the lock shows that its writer is alive. The value is
 * only informational, so errors are ignored.
 */
void log_directory_set_next_recovery(const struct log_directory *d, uint64_t at_ms)
{
	char *path = path_join(span_str(d->dir), SPAN_LITERAL("next")), digits[NUM_TEXT_BYTES];
	int fd = -1;

	if (liveness_lock_hold(&d->names, NEXT_BYTE) == 0) /* else another service owns the file */
		fd = fd_open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
	mem_free(path);
	if (fd >= 0)
		(void)fd_write(fd, span_of(digits, num_put(at_ms, digits)));
	fd_release(fd);
}

uint64_t log_directory_next_recovery(const struct log_directory *d)
{
	char *path = path_join(span_str(d->dir), SPAN_LITERAL("next"));
	struct buf b = BUF_INIT(NUM_TEXT_BYTES);
	uint64_t at_ms = 0;

	if (liveness_lock_is_free(&d->names, d->names.file, NEXT_BYTE) ||
	    file_read(path, &b, NULL) < 0 || num_parse(buf_span(&b), 0, UINT64_MAX, &at_ms) < 0)
		at_ms = 0;
	mem_free(path);
	buf_release(&b);
	return at_ms;
}

int log_directory_find(const struct log_directory *d, const char *gid, unsigned excluded,
		       struct log_match *out, struct err *err)
{
	uint64_t best_rank = 0;
	bool is_name_held = false, has_damage = false;
	int first_error = 0;

	*out = (struct log_match){ .number = LOG_DIRECTORY_ANY };
	/*
	 * Several logs may have an attempt with this name, and the one with the highest rank
	 * answers for it. An attempt that keeps the name for good (TXN_RANK_FINAL) ends the search.
	 */
	for (unsigned i = 0; i < LOG_DIRECTORY_LOGS_MAX && best_rank != TXN_RANK_FINAL; i++) {
		struct decision_log *log = NULL;
		struct err *log_err = first_error < 0 ? NULL : err; /* keep the first message */
		int r = i == excluded ? -ENOENT : log_directory_peek(d, i, &log, log_err);
		struct decision_log_health health = { 0 };
		const struct txn_entry *attempt = NULL;

		if (r == 0) {
			decision_log_health(log, &health);
			r = decision_log_find(log, span_str(gid), &attempt, log_err);
		}
		if (r == 0)
			r = decision_log_check_complete(log, log_err);
		has_damage = has_damage || health.damaged > 0;
		if (attempt != NULL && txn_entry_rank(attempt) > best_rank) {
			best_rank = txn_entry_rank(attempt);
			is_name_held = !attempt->is_released;
			decision_log_close(out->log);
			*out = (struct log_match){ .number = i, .log = log, .entry = attempt };
			log = NULL; /* *out owns the log now */
		}
		if (r < 0 && r != -ENOENT && first_error == 0)
			first_error = err_wrap(err, r, "%s: cannot search log %u", gid, i);
		decision_log_close(log);
	}
	/* Damage and errors matter only if the name seems free, since they may hide its holder. */
	if (has_damage && !is_name_held)
		log_warning_hint(LOG_TEXT("%s: %s", gid, LOG_DIRECTORY_DAMAGE_WARNING),
				 DECISION_LOG_DAMAGE_HINT);
	return is_name_held ? 0 : first_error;
}

/* The log need not exist, but the directory must, so that its path can be resolved. */
uint32_t log_directory_location_id(const struct log_directory *d, unsigned number)
{
	struct buf location =
		BUF_INIT(MACHINE_BYTES + LIMIT_NAME_BYTES + PATH_MAX + NUM_TEXT_BYTES);
	char host_name[LIMIT_NAME_BYTES + 1] = "", path[PATH_MAX];
	uint32_t id;

	/* Cloned containers and virtual machines may share a machine ID, so add the host name. */
	if (file_read("/etc/machine-id", &location, NULL) < 0)
		buf_reset(&location);
	(void)gethostname(host_name, sizeof(host_name) - 1); /* the name stays empty on failure */
	buf_addf(&location, "%s%s/%u", host_name, realpath(d->dir, path) == NULL ? d->dir : path,
		 number);
	id = (uint32_t)xxh64(buf_span(&location), 0) | 1; /* the ID must not be 0 */
	buf_release(&location);
	return id;
}

bool log_directory_is_used(const struct log_directory *d, unsigned number)
{
	char *path = log_directory_path(d, number);
	struct data_directory directory;
	int r = data_directory_inspect(&directory, path, NULL);

	mem_free(path);
	data_directory_release(&directory);
	return r == -EBUSY;
}

static int open_one(const struct log_directory *d, unsigned number, const struct log_choice *choice,
		    struct decision_log **out, struct err *err)
{
	char *path = log_directory_path(d, number);
	int r = decision_log_open(out, choice->loop, path, log_directory_location_id(d, number),
				  err);

	mem_free(path);
	return r;
}

int log_directory_open(const struct log_directory *d, struct log_choice *choice,
		       struct decision_log **out, struct err *err)
{
	bool is_any = choice->number == LOG_DIRECTORY_ANY;
	unsigned first = is_any ? 0 : choice->number;
	unsigned end = is_any ? LOG_DIRECTORY_LOGS_MAX : first + 1;
	uint64_t end_ms = clock_now_ms() + choice->timeout_ms;

	while (true) {
		for (unsigned i = first; i < end; i++) {
			int r = open_one(d, i, choice, out, err);

			if (r == 0)
				choice->number = i;
			if (r != -EBUSY)
				return r;
		}
		if (clock_now_ms() >= end_ms)
			return -EBUSY;
		clock_pause(POLL_MS);
	}
}
