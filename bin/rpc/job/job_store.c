/*
 * Keeps the jobs of `rpc serve` durable in its state directory, recovers them at start-up, and
 * deletes them when their retention ends.
 *
 * The event loop writes the records of jobs to the database without waiting for the disk, and
 * another thread syncs them. All records that are written during one sync share the next sync
 * (group commit). Checkpoints of the database run on that thread too, and writes wait until a
 * checkpoint has finished.
 *
 * Writes of records are numbered: latest_write is the last one made, and durable_write the last one
 * that a sync has covered. A job's stored_bytes is the size of its record in the database, and is 0
 * until the first write. The "spool" is the directory with the jobs' input and output files.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/file_lock.h"
#include "os/fs/mount_point.h"
#include "os/fs/trust.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/job/job_spool.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES = 4096, /* files are accounted in these units */
	LAZY_SYNC_MS = 1000,
	RESERVE_BYTES = 32 << 10, /* of free space, which new jobs leave for accepted ones */
	SWEEP_JOBS_MAX = 256, /* deleted in one pass */
	SWEEP_MS_MAX = 600000,
	DEPTH_MAX = 64,
	CHECKSUM_BYTES = 4 /* at the start of a record */
};

static const char over_limit[] = "output deleted to stay within job-disk-max";

static uint64_t in_blocks(uint64_t size)
{
	return (size + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
}

void job_store_warn(struct job_table *t, const char *text, int error)
{
	struct err err;

	(void)err_set_errno(&err, error);
	if (!t->has_warned)
		DAEMON_LOG(t->config.log, ERROR, "job", text, "directory", t->dir, "reason",
			   err.text);
	t->has_warned = true;
}

/* --- Records. */

/* SQLite does not notice damage within a value, so a record begins with its CRC-32C. */
int job_store_decode(struct job_table *t, int r, const struct job_row *row, struct stored_job *out)
{
	struct span bytes = buf_span(&row->bytes);
	struct wire w = wire_reader(bytes);

	if (r == 0 && (bytes.len < CHECKSUM_BYTES ||
		       wire_u32(&w) != crc32c(0, span_from(bytes, CHECKSUM_BYTES))))
		r = -EBADMSG;
	if (r == 0)
		r = stored_job_decode(span_from(bytes, CHECKSUM_BYTES), out);
	if (r < 0 && r != -ENOENT)
		job_store_warn(t, "cannot read the database", r);
	return r;
}

int job_store_read(struct job_table *t, const char *id, struct job_row *row, struct stored_job *out)
{
	int r = job_db_run(t->db, row, "SELECT seq, record FROM jobs WHERE id = ?", "t", id);

	return job_store_decode(t, r, row, out);
}

/* Fill in the checksum at the start of an encoded record, and update or insert the job's row. */
static int write_record(struct live_job *j, struct buf *body)
{
	const struct job_info *info = &j->record.info;
	struct wire_writer sum = wire_writer(body->data, CHECKSUM_BYTES);
	/* The column is 0 for an unfinished job. Adding 1 keeps an ended job from having 0. */
	int64_t ended_ms = job_state_is_final(info->state) ? (int64_t)info->ended_ms + 1 : 0;

	wire_put_u32(&sum, crc32c(0, span_from(buf_span(body), CHECKSUM_BYTES)));
	if (j->stored_bytes > 0) /* the job has a row already */
		return job_db_run(j->table->db, NULL,
				  "UPDATE jobs SET ended_ms = ?, record = ? WHERE id = ?", "nbt",
				  ended_ms, buf_span(body), info->id);
	/* A new job must leave enough space for the accepted ones to end. */
	if (job_spool_space(j->table->spool_fd).available < RESERVE_BYTES)
		return -ENOSPC;
	return job_db_run(j->table->db, NULL, "INSERT INTO jobs VALUES (NULL, ?, ?, ?, ?, ?, ?)",
			  "ttttnb", info->id, info->method, info->owner, info->key, ended_ms,
			  buf_span(body));
}

/* This only writes the record, and schedules a sync that makes it durable within LAZY_SYNC_MS. */
int job_store_save(struct live_job *j)
{
	struct job_table *t = j->table;
	struct buf body = BUF_INIT(JOB_RECORD_BYTES_MAX);
	struct stored_job record = j->record, stored_record;
	struct job_row row = { 0 };
	int r = t->is_checkpointing ? -EAGAIN : 0;

	/* An unfinished job needs its arguments, which may by now be only in the database. */
	if (r == 0 && j->stored_bytes > 0 && !job_state_is_final(record.info.state)) {
		r = job_store_read(t, record.info.id, &row, &stored_record);
		if (r == 0)
			record.arguments = stored_record.arguments;
	}
	if (r == 0) {
		buf_add(&body, SPAN_LITERAL("\0\0\0\0")); /* room for the checksum */
		stored_job_encode(&record, &body);
		r = buf_error(&body);
	}
	if (r == 0)
		r = write_record(j, &body);
	if (r == 0) {
		if (j->stored_bytes == 0) /* the row is new */
			t->record_count++;
		t->record_bytes += body.size - j->stored_bytes;
		j->stored_bytes = body.size;
		j->is_dirty = false;
		j->write_number = ++t->latest_write;
		if (t->sync_at_ms == UINT64_MAX) /* no sync is scheduled yet */
			t->sync_at_ms = loop_now_ms(t->config.loop) + LAZY_SYNC_MS;
	}
	buf_release(&body);
	buf_release(&row.bytes);
	return r;
}

/* --- Retention. The temporary table "outputs" lists the ended jobs that still have output. */

/* Delete the output of a job, and log `text` unless it is NULL. */
static int evict(struct job_table *t, const char *id, const char *text)
{
	uint64_t size = in_blocks(job_spool_remove(t->spool_fd, id, JOB_FILE_OUTPUT));

	size += in_blocks(job_spool_remove(t->spool_fd, id, JOB_FILE_INPUT));
	if (size > 0 && text != NULL)
		DAEMON_LOG(t->config.log, WARNING, "job", text, "id", id);
	t->spool_bytes -= size < t->spool_bytes ? size : t->spool_bytes;
	t->output_bytes -= size < t->output_bytes ? size : t->output_bytes;
	return job_db_run(t->db, NULL, "DELETE FROM outputs WHERE id = ?", "t", id);
}

void job_store_discard_files(struct job_table *t, const char *id)
{
	(void)evict(t, id, NULL); /* a row without files is harmless */
}

static uint64_t add_output(struct job_table *t, const char *id)
{
	uint64_t size = in_blocks(job_spool_size(t->spool_fd, id, JOB_FILE_OUTPUT)) +
			in_blocks(job_spool_size(t->spool_fd, id, JOB_FILE_INPUT));

	if (job_db_run(t->db, NULL,
		       "INSERT INTO outputs SELECT seq, id, caller FROM jobs WHERE id = ?", "t",
		       id) < 0)
		return 0; /* the job is listed already */
	t->spool_bytes += size;
	t->output_bytes += size;
	return size;
}

/* Delete output until at most `goal` bytes remain. The caller's goes first, except for `newest`. */
static void evict_until(struct job_table *t, uint64_t goal, const char *caller, const char *newest,
			const char *text)
{
	const char *own = "SELECT seq, id FROM outputs WHERE caller = ? AND id != ? ORDER BY seq";
	struct job_row row = { 0 };

	while (t->output_bytes > goal &&
	       (job_db_run(t->db, &row, own, "tt", caller, newest) == 0 ||
		job_db_run(t->db, &row, "SELECT seq, id FROM outputs ORDER BY seq", "") == 0))
		if (evict(t, row.bytes.data, text) < 0)
			break;
	buf_release(&row.bytes);
}

uint64_t job_store_required_bytes(const struct job_table *t)
{
	return t->record_bytes +
	       (t->spool_bytes > t->output_bytes ? t->spool_bytes - t->output_bytes : 0);
}

/*
 * Delete output until `size` more bytes fit into total_max, in the order of evict_until. Return
 * false, and delete nothing, if they cannot fit.
 */
static bool evict_to_fit(struct job_table *t, uint64_t size, const char *caller, const char *newest)
{
	uint64_t max = t->config.limits.total_max, needed = job_store_required_bytes(t) + size;

	if (needed > max)
		return false;
	evict_until(t, max - needed, caller, newest, over_limit);
	return true;
}

uint64_t job_table_retention_ms(const struct job_table *t)
{
	return t->config.limits.retention_ms;
}

/* Sweep when the job expires, but not more often than a tenth of the retention time. */
static void plan_sweep(struct job_table *t, uint64_t ended_ms)
{
	uint64_t retention_ms = t->config.limits.retention_ms, wall_ms = clock_wall_ms();
	/* An end in the future counts as now, because the clock may be behind until it is set. */
	uint64_t at_ms = (ended_ms < wall_ms ? ended_ms : wall_ms) + 1 + retention_ms;
	uint64_t delay_ms = at_ms > wall_ms ? at_ms - wall_ms : 0;

	delay_ms += retention_ms / 10 < SWEEP_MS_MAX ? retention_ms / 10 : SWEEP_MS_MAX;
	if (loop_now_ms(t->config.loop) + delay_ms < t->sweep_at_ms)
		t->sweep_at_ms = loop_now_ms(t->config.loop) + delay_ms;
}

/* Return whether a file of a job is kept after the job has ended. */
static bool is_kept_after_end(const struct live_job *j, int file, bool keeps_input)
{
	if (file == JOB_FILE_INPUT)
		return keeps_input;
	return file == JOB_FILE_OUTPUT && j->record.info.output_bytes > 0;
}

void job_store_retire(const struct live_job *j, bool keeps_input)
{
	struct job_table *t = j->table;
	const char *id = j->record.info.id;
	uint64_t size;

	plan_sweep(t, j->record.info.ended_ms);
	if (j->record.is_direct)
		return; /* it has no files */
	/* Stop counting the job's input, without letting the total fall below 0. */
	t->spool_bytes -=
		j->record.input_bytes < t->spool_bytes ? j->record.input_bytes : t->spool_bytes;
	for (int file = 0; file < JOB_FILES; file++)
		if (!is_kept_after_end(j, file, keeps_input))
			(void)job_spool_remove(t->spool_fd, id, (enum job_file)file);
	if (j->record.info.output_bytes == 0 && !keeps_input)
		return; /* no file remains */
	/*
	 * The files that remain now count as output, which may be deleted to make room. If they
	 * would exceed the limit even without any other output, delete them. Otherwise delete the
	 * output of other jobs as necessary.
	 */
	size = add_output(t, id);
	if (job_store_required_bytes(t) + size > t->config.limits.total_max)
		(void)evict(t, id, over_limit);
	else
		(void)evict_to_fit(t, 0, j->record.info.caller, id);
}

/*
 * Two limits apply in turn: the configured total_max, and then the free space of the file system,
 * of which a part (space.reserve) should stay free.
 */
bool job_store_make_room(struct job_table *t, uint64_t size, const char *caller)
{
	struct job_space space;
	uint64_t wanted_free, possible_free;

	if (!evict_to_fit(t, size, caller, ""))
		return false;
	if (t->output_bytes == 0)
		return true; /* there is no output to delete */
	space = job_spool_space(t->spool_fd);
	/* Besides `size`, aim to free the reserve, and as much again for the next job's output. */
	wanted_free = size + 2 * space.reserve;
	possible_free = space.available + t->output_bytes; /* if all output were deleted */
	/* Delete nothing if even that would not make room for `size`. */
	if (space.available < wanted_free && possible_free >= size) {
		uint64_t output_to_keep =
			possible_free > wanted_free ? possible_free - wanted_free : 0;

		evict_until(t, output_to_keep, caller, "",
			    "output deleted because the file system is almost full");
	}
	return true;
}

static int forget(struct job_table *t, const char *id)
{
	struct job_row row = { 0 };
	int r = job_db_run(t->db, &row, "SELECT length(record), 0 FROM jobs WHERE id = ?", "t", id);

	(void)evict(t, id, NULL); /* first, because it may free the space for the next write */
	if (r == 0)
		r = job_db_run(t->db, NULL, "DELETE FROM jobs WHERE id = ?", "t", id);
	if (r == 0) {
		t->record_count--;
		t->record_bytes -= (uint64_t)row.number;
	}
	buf_release(&row.bytes);
	return r == -ENOENT ? -EBADMSG : r;
}

/* Forget the jobs whose retention time has passed, oldest first, and schedule the next sweep. */
static void sweep(struct job_table *t)
{
	const char *oldest = "SELECT ended_ms, id FROM jobs WHERE ended_ms > 0 ORDER BY ended_ms";
	struct job_row row = { 0 };
	int r = 0;

	t->sweep_at_ms = 0; /* continue at once if SWEEP_JOBS_MAX is not enough */
	for (int i = 0; r == 0 && i < SWEEP_JOBS_MAX; i++) {
		/* The row has the job's end as its number, and the job's ID as its bytes. */
		r = job_db_run(t->db, &row, oldest, "");
		if (r < 0 ||
		    (uint64_t)row.number + t->config.limits.retention_ms > clock_wall_ms()) {
			/* No expired job is left, or the query has failed. */
			t->sweep_at_ms = UINT64_MAX;
			if (r == 0)
				plan_sweep(t, (uint64_t)row.number);
			break;
		}
		if (job_find_live(t, row.bytes.data) != NULL)
			r = -EAGAIN; /* its end is still being stored */
		else
			r = forget(t, row.bytes.data);
	}
	if (r < 0 && r != -ENOENT) /* -ENOENT: no ended job is left */
		t->sweep_at_ms = loop_now_ms(t->config.loop) + JOB_RETRY_MS;
	buf_release(&row.bytes);
}

/* Account for the output of the jobs that have ended, and delete what a crash has left behind. */
static int scan_spool(struct job_table *t)
{
	int fd = fd_open_at(t->spool_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *file;
	struct job_row row = { 0 };
	int r = 0;

	if (dir == NULL) {
		fd_release(fd);
		return fd < 0 ? fd : -ENOMEM;
	}
	while ((r == 0 || r == -ENOENT) && (file = readdir(dir)) != NULL) {
		char id[JOB_ID_BYTES + 1];
		enum job_file kind;

		if (!job_spool_parse_name(file->d_name, id, &kind) || job_find_live(t, id) != NULL)
			continue;
		/* -ENOENT means that the job has no record, and does not end the scan. */
		r = job_db_run(t->db, &row, "SELECT seq, id FROM jobs WHERE id = ?", "t", id);
		if (r == 0 && kind <= JOB_FILE_OUTPUT) /* the input or output of an ended job */
			(void)add_output(t, id);
		else if (r == 0 || r == -ENOENT) /* its FIFO, or any file of an unknown job */
			(void)job_spool_remove(t->spool_fd, id, kind);
	}
	(void)closedir(dir);
	buf_release(&row.bytes);
	return r == -ENOENT ? 0 : r;
}

/* --- Syncs. */

bool job_store_is_deleted(const struct job_table *t)
{
	struct stat st;

	return (fd_stat(t->spool_fd, &st) == 0 && st.st_nlink == 0) || job_db_is_deleted(t->db);
}

static void run_sync(void *arg)
{
	struct job_table *t = arg;

	t->sync_error = job_db_sync(t->db);
	if (t->sync_error == 0 && !t->is_path_durable)
		t->sync_error = file_sync_ancestors(t->dir_fd);
	t->checkpoint_error =
		t->sync_error == 0 && t->is_checkpointing ? job_db_checkpoint(t->db) : 0;
}

/*
 * Act on the result of the other thread's sync and checkpoint. If the sync has failed, reject the
 * jobs that await acceptance, and plan a repair.
 */
static void on_synced(void *arg)
{
	struct job_table *t = arg;
	int error = t->sync_error;

	/* After an earlier failed sync, writes are durable only if the checkpoint has succeeded. */
	if (error == 0 && t->needs_repair)
		error = t->checkpoint_error;
	if (error == 0) {
		metrics_observe(&t->sync_time, clock_now_us() - t->sync_began_us);
		t->durable_write = t->syncing_write;
		t->is_path_durable = true;
	}
	if (error < 0 || t->checkpoint_error < 0) {
		job_store_warn(t, "cannot sync the database",
			       error < 0 ? error : t->checkpoint_error);
		t->repair_at_ms = loop_now_ms(t->config.loop) + JOB_RETRY_MS;
	}
	t->needs_repair = error < 0;
	t->is_syncing = t->is_checkpointing = false;
	for (struct live_job *j = t->jobs; j != NULL && error < 0; j = j->next)
		if (j->awaits_acceptance && j->phase == JOB_PHASE_ACCEPTING)
			job_reject(j, error);
	job_table_advance(t); /* at once, because a timer that this sets must not be delayed */
}

/* Return whether a job is waiting for a sync, or the delay for other writes has passed. */
static bool is_sync_due(const struct job_table *t, uint64_t now_ms)
{
	if (t->needs_repair)
		return false; /* after a failed sync, only a checkpoint helps */
	return t->awaited_write > t->durable_write || t->sync_at_ms <= now_ms;
}

/* At most one sync runs at a time, on another thread, and on_synced receives its result. */
void job_store_advance(struct job_table *t)
{
	uint64_t now_ms = loop_now_ms(t->config.loop);

	if (t->dir_fd < 0 || t->is_syncing)
		return;
	if (t->sweep_at_ms <= now_ms)
		sweep(t);
	/* Enforce the limit on space, for no particular caller. If that fails, jobs are refused. */
	(void)evict_to_fit(t, 0, "", "");
	/* A checkpoint also repairs a failed sync. After any failure it waits for repair_at_ms. */
	t->is_checkpointing =
		(t->needs_repair || job_db_wants_checkpoint(t->db)) && t->repair_at_ms <= now_ms;
	if (t->is_checkpointing || is_sync_due(t, now_ms)) {
		t->is_syncing = true;
		t->syncing_write = t->latest_write;
		t->sync_began_us = clock_now_us();
		t->sync_at_ms = UINT64_MAX;
		loop_work(t->config.loop, run_sync, on_synced, t);
		return;
	}
	/* Nothing is due now, so wake up for the next repair or sync, and for the next sweep. */
	job_table_wake(t, t->needs_repair ? t->repair_at_ms : t->sync_at_ms);
	job_table_wake(t, t->sweep_at_ms);
}

/* --- Opening and recovery. */

/* Count the records in the database, load the unfinished jobs, and then scan the spool. */
static int load_jobs(struct job_table *t)
{
	const char *next =
		"SELECT seq, record FROM jobs WHERE ended_ms = 0 AND seq > ? ORDER BY seq";
	struct job_row row = { 0 };
	struct stored_job record;
	int r = job_db_run(t->db, &row, "SELECT count(*), 0 FROM jobs", "");

	t->record_count = (uint64_t)row.number;
	if (r == 0)
		r = job_db_run(t->db, &row, "SELECT sum(length(record)), 0 FROM jobs", "");
	t->record_bytes = (uint64_t)row.number;
	row.number = 0; /* from here on, the seq of the previous row */
	while (r == 0) {
		struct live_job *j;

		r = job_db_run(t->db, &row, next, "n", row.number);
		if (r == 0)
			r = job_store_decode(t, 0, &row, &record);
		if (r != 0)
			break;
		j = job_new(t, &record);
		j->write_number = t->latest_write;
		j->stored_bytes = row.bytes.size;
	}
	buf_release(&row.bytes);
	return r == -ENOENT ? scan_spool(t) : r; /* -ENOENT: all rows have been read */
}

static int make_directories(char *path)
{
	for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		(void)mkdir(path, 0700); /* the last call reports any failure */
		*slash = '/';
	}
	return mkdir(path, 0700) < 0 && errno != EEXIST ? -errno : 0;
}

/* Check, lock and open the state directory, and open its spool, which is created if necessary. */
static int lock_directory(struct job_table *t, bool may_create, struct err *err)
{
	struct stat st;
	int r = may_create ? make_directories(t->dir) : 0;

	/* If a part of the path is not a directory, the state directory counts as missing. */
	if (r == 0 && stat(t->dir, &st) < 0)
		r = errno == ENOTDIR ? -ENOENT : -errno;
	if (r < 0)
		return err_set_errno(err, r);
	r = trust_check_state(t->dir, TRUST_REFUSE_LINKS, err);
	if (r < 0)
		return r;
	t->lock_fd = file_lock_directory(t->dir, O_RDWR | O_CREAT);
	if (t->lock_fd == -EBUSY)
		return err_set_hinted(err, -EBUSY, "another server is using it",
				      "give each server its own --state-dir");
	t->dir_fd = t->lock_fd < 0 ? t->lock_fd : fd_open(t->dir, O_RDONLY | O_DIRECTORY, 0);
	if (t->dir_fd < 0)
		return err_set_errno(err, t->dir_fd);
	if (mkdirat(t->dir_fd, "spool", 0700) < 0 && errno != EEXIST)
		return err_set_errno(err, -errno);
	t->spool_fd = fd_open_at(t->dir_fd, "spool", O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
	return t->spool_fd < 0 ? err_set_errno(err, t->spool_fd) : 0;
}

const char *job_table_state_id(const struct job_table *t)
{
	return t->keeps_state_id ? t->state_id : t->new_state_id;
}

static int write_state_id(const char *path, const char *id, struct err *err)
{
	struct file_replace file = FILE_REPLACE_INIT;
	int r = file_replace_open_private(&file, path, err);

	if (r == 0) {
		r = fd_write(file.fd, span_str(id));
		r = r < 0 ? err_set_errno(err, r) : file_replace_commit(&file, err);
	}
	file_replace_release(&file);
	return r;
}

/*
 * Read the ID of the state directory from its file "id". If the database is missing or that file is
 * damaged, give the directory a new ID, unless another server has the lock. The ID is not in the
 * database, because a server that waits for the lock must already announce it to clients.
 *
 * A database without that file is older than the IDs. It gets none, because unfinished steps of
 * `once` have stored the scopes of its keys.
 */
static int load_state_id(struct job_table *t, struct err *err)
{
	char *path = path_join(span_str(t->dir), SPAN_LITERAL("id"));
	char *db_path = path_join(span_str(t->dir), SPAN_LITERAL("jobs.db"));
	struct buf text = BUF_INIT(JOB_STATE_ID_BYTES + 1);
	bool has_db = access(db_path, F_OK) == 0;
	int read_result = file_read(path, &text, NULL), r = 0;
	bool has_id = read_result == 0 && text.size == JOB_STATE_ID_BYTES;

	t->keeps_state_id = has_db && (has_id || read_result == -ENOENT);
	(void)snprintf(t->state_id, sizeof(t->state_id), "%s", has_id ? text.data : "");
	if (!t->keeps_state_id && !t->is_locked_out)
		r = write_state_id(path, t->new_state_id, err);
	buf_release(&text);
	mem_free(db_path);
	mem_free(path);
	/*
	 * A new database must not inherit an old ID. An existing one works without a stored ID, as
	 * on a full disk; the next server then merely refuses the retries of this server's calls.
	 */
	return has_db ? 0 : r;
}

int job_store_open(struct job_table *t, bool may_create, struct err *err)
{
	int r;

	if (t->dir_fd >= 0)
		return 0; /* it is open already */
	/* Write number 1 stands for the records of earlier servers, which may not be durable. */
	t->latest_write = 1;
	r = lock_directory(t, may_create, err);
	t->is_locked_out = r == -EBUSY;
	/* A server that waits for the lock must already announce the directory's ID to clients. */
	if (t->is_locked_out)
		(void)load_state_id(t, NULL); /* it only reads */
	if (r == 0)
		r = load_state_id(t, err);
	if (r == 0)
		r = job_db_open(&t->db, t->dir, err);
	if (r == 0) {
		r = load_jobs(t);
		if (r < 0)
			(void)err_set_errno(err, r);
	}
	if (r == -EPROTO)
		r = err_set(err, -EBADMSG, "it was written by a newer version of rpc");
	else if (r == -EBADMSG && t->db != NULL)
		(void)err_set_hinted(err, r, "the database is corrupt",
				     "move the directory away to start without the earlier jobs; "
				     "a call that repeats one of their keys then runs again");
	if (r < 0) {
		job_store_close(t);
		return err_wrap(err, r, "cannot use the state directory %s", t->dir);
	}
	DAEMON_LOG(t->config.log, INFO, "job", "using the state directory", "directory", t->dir);
	for (struct live_job *j = t->jobs; j != NULL; j = j->next)
		job_run_recover(j);
	job_table_wake(t, JOB_WAKE_NOW);
	return 0;
}

void job_store_close(struct job_table *t)
{
	/* Write number 1 only stands for the records of earlier servers. */
	bool has_unsynced_writes = t->latest_write > 1 && t->durable_write < t->latest_write;
	int r = has_unsynced_writes ? job_db_sync(t->db) : 0;

	if (r < 0)
		job_store_warn(t, "cannot sync the database", r);
	while (t->jobs != NULL)
		job_free(t->jobs);
	job_db_close(t->db);
	fd_release(t->spool_fd);
	fd_release(t->dir_fd);
	fd_release(t->lock_fd);
	t->db = NULL;
	t->spool_fd = t->dir_fd = t->lock_fd = -1;
	t->record_count = t->record_bytes = t->spool_bytes = t->output_bytes = 0;
}

/* --- Checks. */

const char *job_table_why_not_ready(const struct job_table *t)
{
	if (t->dir_fd < 0)
		return t->config.is_required ? "the state directory is not available" : NULL;
	if (job_store_is_deleted(t))
		return "the state directory or its database has been deleted";
	if (t->needs_repair)
		return "the database of jobs cannot be synced";
	/* Old output counts as free space, because only the arrival of a job deletes it. */
	if (job_spool_space(t->spool_fd).available + t->output_bytes < RESERVE_BYTES)
		return "the disk of the state directory is full";
	return NULL;
}

static bool is_on_smb(const char *path)
{
	const int fd = fd_open(path, O_PATH | O_DIRECTORY, 0);
	const bool is_smb = fd >= 0 && mount_point_is_smb(fd);

	fd_release(fd);
	return is_smb;
}

int job_table_check_dir(const char *dir, struct err *err)
{
	char *copy = mem_copy(dir, strlen(dir)), *path = copy;
	struct stat st;
	int r = stat(path, &st) < 0 ? -errno : 0;

	/* If the directory does not exist, check the nearest ancestor that does. */
	for (int depth = 0; r == -ENOENT && depth < DEPTH_MAX; depth++) {
		path = dirname(path);
		r = stat(path, &st) < 0 ? -errno : 0;
	}
	if (r == 0 && !S_ISDIR(st.st_mode))
		r = -ENOTDIR;
	if (r == 0 && is_on_smb(path))
		r = -EREMOTE;
	if (r == 0 && access(path, W_OK | X_OK) < 0)
		r = -errno;
	mem_free(copy);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "cannot use the state directory %s",
				dir);
	return 0;
}
