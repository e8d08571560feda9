/*
 * The loop writes records to the page cache, and another thread syncs them. All records that arrive
 * during one sync share the next. Compaction runs on such a thread too, and holds back appends.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/crc/crc.h"
#include "codec/hash/sha256.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/file_lock.h"
#include "os/trust.h"
#include "rpc/job/job_private.h"
#include "rpc/job/job_spool.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES = 4096, /* files are accounted in these units */
	LAZY_SYNC_MS = 1000,
	GARBAGE_BYTES_MIN = 64 << 10, /* less is not worth a compaction */
	SWEEP_FILES_MAX = 256, /* deleted in one pass */
	SWEEP_MS_MAX = 600000,
	REPAIR_MS = 10000, /* after a failed compaction */
	DEPTH_MAX = 64
};

struct job_disk_work {
	struct job_table *table;
	struct job_journal journal; /* a copy; a compaction replaces it */
	uint64_t mark, began_us;
	bool syncs_path, is_replaced;
	struct job_place *places; /* NULL for a sync */
	size_t count;
	int error;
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

uint32_t job_store_key_hash(const struct job_info *info)
{
	const char *const parts[] = { info->method, info->caller, info->key };
	struct sha256 hash = sha256_start(sha256_kernel());
	uint8_t sum[SHA256_BYTES];
	uint32_t value;

	if (info->key[0] == '\0')
		return 0;
	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
		sha256_add(&hash, span_of(parts[i], strlen(parts[i]) + 1));
	sha256_end(&hash, sum);
	memcpy(&value, sum, sizeof(value));
	return value == 0 ? 1 : value;
}

uint32_t job_store_caller_hash(const char *name)
{
	return crc32c(0, span_str(name));
}

static void move_entry(struct job_table *t, struct job_index_entry *e, struct job_place place)
{
	t->live_bytes = t->live_bytes - e->place.size + place.size;
	e->place = place;
}

static uint32_t ended_s_of(const struct job_info *info)
{
	uint64_t seconds = info->ended_ms / 1000 + 1;

	return seconds > UINT32_MAX ? UINT32_MAX : (uint32_t)seconds;
}

int job_store_read(struct job_table *t, const struct job_index_entry *e, struct buf *room,
		   struct stored_job *out)
{
	struct span body;
	int r = job_journal_read(&t->journal, e->place, room, &body);

	if (r == 0)
		r = stored_job_decode(body, out);
	if (r < 0)
		job_store_warn(t, "cannot read the journal", r);
	return r;
}

int job_store_save(struct live_job *j)
{
	struct job_table *t = j->table;
	struct job_index_entry *e = job_entry_of(j);
	struct buf room = BUF_INIT(0), body = BUF_INIT(JOB_RECORD_BYTES_MAX);
	struct stored_job record = j->record, earlier;
	struct job_place place;
	int r = t->is_compacting ? -EAGAIN : 0;

	if (r == 0 && e->place.size > 0 && !job_state_is_final(record.info.state)) {
		r = job_store_read(t, e, &room, &earlier);
		if (r == 0)
			record.arguments = earlier.arguments;
	}
	if (r == 0) {
		stored_job_encode(&record, &body);
		r = buf_error(&body);
	}
	if (r == 0)
		r = job_journal_append(&t->journal, buf_span(&body), e->place.size > 0, &place);
	if (r == 0) {
		move_entry(t, e, place);
		j->is_dirty = false;
		j->mark = ++t->appended;
		if (t->sync_at_ms == UINT64_MAX)
			t->sync_at_ms = loop_now_ms(t->config.loop) + LAZY_SYNC_MS;
	}
	buf_release(&body);
	buf_release(&room);
	return r;
}

/* --- Retention. */

static void remove_output(struct job_table *t, struct job_index_entry *e)
{
	char id[JOB_ID_BYTES + 1];
	uint64_t size;

	if (!e->has_output)
		return;
	size = in_blocks(job_spool_remove(t->spool_fd, job_entry_id(e, id), JOB_FILE_OUTPUT));
	size += in_blocks(job_spool_remove(t->spool_fd, id, JOB_FILE_INPUT));
	t->spool_bytes -= size < t->spool_bytes ? size : t->spool_bytes;
	t->output_bytes -= size < t->output_bytes ? size : t->output_bytes;
	e->has_output = false;
}

static uint64_t add_output(struct job_table *t, struct job_index_entry *e, const char *id)
{
	uint64_t size = in_blocks(job_spool_size(t->spool_fd, id, JOB_FILE_OUTPUT)) +
			in_blocks(job_spool_size(t->spool_fd, id, JOB_FILE_INPUT));

	e->has_output = true;
	t->spool_bytes += size;
	t->output_bytes += size;
	return size;
}

static void evict(struct job_table *t, struct job_index_entry *e, const char *text)
{
	char id[JOB_ID_BYTES + 1];

	if (e->has_output)
		DAEMON_LOG(t->config.log, WARNING, "job", text, "id", job_entry_id(e, id));
	remove_output(t, e);
}

/* Delete output until at most `goal` bytes remain. The caller's goes first, except for `newest`. */
static void evict_until(struct job_table *t, uint64_t goal, const char *caller,
			const struct job_index_entry *newest, const char *text)
{
	uint32_t hash = job_store_caller_hash(caller);

	for (size_t i = t->evicted; i < t->index.count && t->output_bytes > goal; i++)
		if (t->index.entries[i].caller_hash == hash && &t->index.entries[i] != newest)
			evict(t, &t->index.entries[i], text);
	for (; t->evicted < t->index.count && t->output_bytes > goal; t->evicted++)
		evict(t, &t->index.entries[t->evicted], text);
}

/* Return the size of what counts toward total_max and cannot be deleted. */
static uint64_t fixed_bytes(const struct job_table *t)
{
	return t->live_bytes +
	       (t->spool_bytes > t->output_bytes ? t->spool_bytes - t->output_bytes : 0);
}

static bool fit_limit(struct job_table *t, uint64_t size, const char *caller,
		      const struct job_index_entry *newest)
{
	uint64_t max = t->config.limits.total_max, needed = fixed_bytes(t) + size;

	if (needed > max)
		return false;
	evict_until(t, max - needed, caller, newest, over_limit);
	return true;
}

/* Sweep when the job expires, but not more often than a tenth of the retention time. */
static void plan_sweep(struct job_table *t, uint32_t ended_s)
{
	uint64_t retention_ms = t->config.limits.retention_ms, wall_ms = clock_wall_ms();
	uint64_t at_ms = ended_s * UINT64_C(1000) + retention_ms;
	uint64_t delay_ms = at_ms > wall_ms ? at_ms - wall_ms : 0;

	delay_ms += retention_ms / 10 < SWEEP_MS_MAX ? retention_ms / 10 : SWEEP_MS_MAX;
	if (loop_now_ms(t->config.loop) + delay_ms < t->sweep_at_ms)
		t->sweep_at_ms = loop_now_ms(t->config.loop) + delay_ms;
}

void job_store_retire(const struct live_job *j, bool keeps_input)
{
	struct job_table *t = j->table;
	struct job_index_entry *e = job_entry_of(j);
	const char *id = j->record.info.id;
	size_t index = (size_t)(e - t->index.entries);
	uint64_t size;

	e->ended_s = ended_s_of(&j->record.info);
	e->is_removed = e->place.size == 0;
	plan_sweep(t, e->ended_s);
	if (j->record.is_direct)
		return;
	t->spool_bytes -=
		j->record.input_bytes < t->spool_bytes ? j->record.input_bytes : t->spool_bytes;
	for (int file = 0; file < JOB_FILES; file++)
		if (file == JOB_FILE_INPUT
			    ? !keeps_input
			    : file != JOB_FILE_OUTPUT || j->record.info.output_bytes == 0)
			(void)job_spool_remove(t->spool_fd, id, (enum job_file)file);
	if (j->record.info.output_bytes == 0 && !keeps_input)
		return;
	size = add_output(t, e, id);
	t->evicted = index < t->evicted ? index : t->evicted;
	if (fixed_bytes(t) + size > t->config.limits.total_max)
		evict(t, e, over_limit); /* deleting other output would not help */
	else
		(void)fit_limit(t, 0, j->record.info.caller, e);
}

bool job_store_make_room(struct job_table *t, uint64_t size, const char *caller)
{
	struct job_space space;
	uint64_t wanted, possible;

	if (!fit_limit(t, size, caller, NULL))
		return false;
	if (t->output_bytes == 0)
		return true;
	space = job_spool_space(t->spool_fd);
	wanted = size + 2 * space.reserve; /* the second half is for the next job's output */
	possible = space.available + t->output_bytes;
	if (space.available < wanted && possible >= size)
		evict_until(t, possible > wanted ? possible - wanted : 0, caller, NULL,
			    "output deleted because the file system is almost full");
	return true;
}

/* Forget the jobs whose retention time has passed. */
static void sweep(struct job_table *t)
{
	uint64_t wall_ms = clock_wall_ms(), files = 0;
	uint32_t oldest_s = UINT32_MAX;

	t->sweep_at_ms = UINT64_MAX;
	for (size_t i = 0; i < t->index.count; i++) {
		struct job_index_entry *e = &t->index.entries[i];

		if (e->ended_s == 0)
			continue;
		if (e->ended_s * UINT64_C(1000) + t->config.limits.retention_ms > wall_ms) {
			oldest_s = e->ended_s < oldest_s ? e->ended_s : oldest_s;
		} else if (e->has_output && ++files > SWEEP_FILES_MAX) {
			t->sweep_at_ms = 0;
			break;
		} else {
			remove_output(t, e);
			move_entry(t, e, (struct job_place){ 0, 0 });
			e->is_removed = true;
		}
	}
	job_index_squeeze(&t->index);
	t->evicted = 0;
	if (oldest_s != UINT32_MAX)
		plan_sweep(t, oldest_s);
}

/* --- Syncs and compaction. */

/* Sync the state directory and its ancestors, any of which may just have been created. */
static int sync_path(int dir_fd)
{
	int r = fd_sync(dir_fd), fd = fd_open_at(dir_fd, "..", O_RDONLY | O_DIRECTORY, 0);
	struct stat first, st;
	ino_t previous = 0;

	if (r == 0)
		r = fd_stat(dir_fd, &first);
	for (int depth = 0; r == 0 && fd >= 0 && depth < DEPTH_MAX; depth++) {
		int parent;

		if (fd_stat(fd, &st) < 0 || st.st_dev != first.st_dev || st.st_ino == previous)
			break;
		previous = st.st_ino;
		r = fd_sync(fd);
		parent = fd_open_at(fd, "..", O_RDONLY | O_DIRECTORY, 0);
		(void)fd_close(fd); /* it was only read */
		fd = parent;
	}
	(void)fd_close(fd);
	return r;
}

static bool is_unlinked(int fd)
{
	struct stat st;

	return fd_stat(fd, &st) == 0 && st.st_nlink == 0;
}

bool job_store_is_deleted(const struct job_table *t)
{
	return is_unlinked(t->spool_fd);
}

static void run_work(void *arg)
{
	struct job_disk_work *w = arg;
	struct job_journal fresh = { .fd = -1 };

	if (w->places == NULL) {
		w->error = fd_sync_data(w->journal.fd);
		if (w->error == 0 && is_unlinked(w->journal.fd))
			w->error = -ENOENT; /* the rewrite that follows restores the file */
	} else {
		w->error = job_journal_rewrite(&w->journal, w->places, w->count, &fresh);
		w->is_replaced = w->error == 0;
	}
	if (w->is_replaced)
		w->journal = fresh;
	if (w->error == 0 && (w->syncs_path || w->is_replaced))
		w->error = sync_path(w->journal.dir_fd);
}

static void install_compaction(struct job_table *t, const struct job_disk_work *w)
{
	size_t used = 0;

	(void)fd_close(t->journal.fd); /* it has been replaced */
	t->journal = w->journal;
	for (size_t i = 0; used < w->count; i++)
		if (t->index.entries[i].place.size > 0)
			t->index.entries[i].place = w->places[used++];
}

static void on_work_done(void *arg)
{
	struct job_disk_work *w = arg;
	struct job_table *t = w->table;

	if (w->is_replaced)
		install_compaction(t, w);
	if (w->error == 0) {
		metrics_observe(&t->sync_time, clock_now_us() - w->began_us);
		t->synced = w->mark;
		t->journal.synced = w->journal.size;
		t->is_path_durable = true;
		t->needs_rewrite = false;
	} else if (t->is_compacting && !w->is_replaced) {
		job_store_warn(t, "cannot compact the journal", w->error);
		t->repair_at_ms = loop_now_ms(t->config.loop) + REPAIR_MS;
	} else {
		job_store_warn(t, "cannot sync the journal", w->error);
		t->needs_rewrite = true;
		t->repair_at_ms = loop_now_ms(t->config.loop) + JOB_RETRY_MS;
	}
	t->is_compacting = false;
	t->work = NULL;
	for (struct live_job *j = t->jobs; j != NULL && t->needs_rewrite; j = j->next)
		if (j->is_new && j->phase == JOB_PHASE_ACCEPTING)
			job_reject(j, w->error);
	mem_free(w->places);
	mem_free(w);
	job_table_advance(t); /* at once, because a timer that this sets must not be delayed */
}

static void start_work(struct job_table *t, bool compacts)
{
	struct job_disk_work *w = mem_alloc(sizeof(*w));

	*w = (struct job_disk_work){ .table = t,
				     .journal = t->journal,
				     .mark = t->appended,
				     .began_us = clock_now_us(),
				     .syncs_path = !t->is_path_durable };
	if (compacts)
		w->places = mem_zalloc(t->index.count + 1, sizeof(w->places[0]));
	for (size_t i = 0; compacts && i < t->index.count; i++)
		if (t->index.entries[i].place.size > 0)
			w->places[w->count++] = t->index.entries[i].place;
	t->work = w;
	t->is_compacting = compacts;
	t->sync_at_ms = UINT64_MAX;
	loop_work(t->config.loop, run_work, on_work_done, w);
}

void job_store_advance(struct job_table *t)
{
	uint64_t now_ms = loop_now_ms(t->config.loop), garbage;
	bool wants_compaction;

	if (t->dir_fd < 0 || t->work != NULL)
		return;
	if (t->sweep_at_ms <= now_ms)
		sweep(t);
	(void)fit_limit(t, 0, "", NULL); /* if that fails, submissions are refused */
	garbage = t->journal.size - t->live_bytes;
	wants_compaction = t->needs_rewrite || (garbage > 0 && t->live_bytes == 0) ||
			   garbage > t->live_bytes + GARBAGE_BYTES_MIN;
	if (wants_compaction && t->repair_at_ms <= now_ms)
		start_work(t, true);
	else if (!t->needs_rewrite && (t->urgent > t->synced || t->sync_at_ms <= now_ms))
		start_work(t, false);
	else if (wants_compaction)
		job_table_wake(t, t->repair_at_ms);
	if (!t->needs_rewrite)
		job_table_wake(t, t->sync_at_ms);
	job_table_wake(t, t->sweep_at_ms);
}

/* --- Opening and recovery. */

static int replay(void *arg, struct span body, struct job_place place)
{
	struct job_table *t = arg;
	struct stored_job record;
	struct job_index_entry *e;
	int r = stored_job_decode(body, &record);

	if (r < 0)
		return r;
	e = job_index_find(&t->index, span_str(record.info.id));
	if (e == NULL)
		e = job_index_add(&t->index, record.info.id, job_store_key_hash(&record.info));
	move_entry(t, e, place);
	e->caller_hash = job_store_caller_hash(record.info.caller);
	e->ended_s = job_state_is_final(record.info.state) ? ended_s_of(&record.info) : 0;
	return 0;
}

/* Account for the output of the jobs that have ended, and delete what a crash has left behind. */
static int scan_spool(struct job_table *t)
{
	int fd = fd_open_at(t->spool_fd, ".", O_RDONLY | O_DIRECTORY, 0);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *file;

	if (dir == NULL) {
		(void)fd_close(fd); /* it was only read */
		return fd < 0 ? fd : -ENOMEM;
	}
	while ((file = readdir(dir)) != NULL) {
		char id[JOB_ID_BYTES + 1];
		enum job_file kind;
		struct job_index_entry *e;

		if (!job_spool_parse_name(file->d_name, id, &kind))
			continue;
		e = job_index_find(&t->index, span_str(id));
		if (e != NULL && e->ended_s == 0)
			continue;
		if (e == NULL || kind > JOB_FILE_OUTPUT)
			(void)job_spool_remove(t->spool_fd, id, kind);
		else if (!e->has_output)
			(void)add_output(t, e, id);
	}
	(void)closedir(dir);
	return 0;
}

static int load_jobs(struct job_table *t)
{
	struct buf room = BUF_INIT(0);
	struct stored_job record;
	int r = scan_spool(t);

	for (size_t i = 0; r == 0 && i < t->index.count; i++) {
		if (t->index.entries[i].ended_s != 0)
			continue;
		r = job_store_read(t, &t->index.entries[i], &room, &record);
		if (r == 0)
			job_new(t, &record)->mark = t->appended;
	}
	buf_release(&room);
	return r;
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

static int lock_directory(struct job_table *t, bool may_create, struct err *err)
{
	struct stat st;
	int r = may_create ? make_directories(t->dir) : 0;

	if (r == 0 && stat(t->dir, &st) < 0)
		r = -ENOENT;
	if (r < 0)
		return err_set_errno(err, r);
	r = trust_check_state(t->dir, TRUST_REFUSE_LINKS, err);
	if (r < 0)
		return r;
	t->lock_fd = file_lock_directory(t->dir, O_RDWR | O_CREAT);
	if (t->lock_fd == -EBUSY)
		return err_set(err, -EBUSY,
			       "another server is using it; hint: give each server its own "
			       "--state-dir");
	t->dir_fd = t->lock_fd < 0 ? t->lock_fd : fd_open(t->dir, O_RDONLY | O_DIRECTORY, 0);
	if (t->dir_fd < 0)
		return err_set_errno(err, t->dir_fd);
	if (mkdirat(t->dir_fd, "spool", 0700) < 0 && errno != EEXIST)
		return err_set_errno(err, -errno);
	t->spool_fd = fd_open_at(t->dir_fd, "spool", O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
	return t->spool_fd < 0 ? err_set_errno(err, t->spool_fd) : 0;
}

static void warn_of_tail(const struct job_table *t)
{
	char bytes[NUM_TEXT_BYTES] = "";

	(void)num_put(t->journal.discarded, bytes);
	DAEMON_LOG(t->config.log, WARNING, "job", "discarded the damaged end of the journal",
		   "directory", t->dir, "bytes", bytes);
}

int job_store_open(struct job_table *t, bool may_create, struct err *err)
{
	int r;

	if (t->dir_fd >= 0)
		return 0;
	t->appended = 1; /* stands for the records of earlier servers */
	r = lock_directory(t, may_create, err);
	t->is_locked_out = r == -EBUSY;
	if (r == 0)
		r = job_journal_open(&t->journal, t->dir_fd, replay, t, err);
	if (r == 0 && t->journal.discarded > 0)
		warn_of_tail(t);
	if (r == 0 && (r = load_jobs(t)) < 0)
		(void)err_set_errno(err, r);
	if (r < 0) {
		job_store_close(t);
		return err_wrap(err, r, "cannot use the state directory %s", t->dir);
	}
	DAEMON_LOG(t->config.log, INFO, "job", "using the state directory", "directory", t->dir);
	for (struct live_job *j = t->jobs; j != NULL; j = j->next)
		job_run_recover(j);
	job_table_wake(t, 0);
	return 0;
}

void job_store_close(struct job_table *t)
{
	int r = t->appended > 1 && t->synced < t->appended ? fd_sync_data(t->journal.fd) : 0;

	if (r < 0)
		job_store_warn(t, "cannot sync the journal", r);
	while (t->jobs != NULL)
		job_free(t->jobs);
	(void)fd_close(t->journal.fd);
	(void)fd_close(t->spool_fd);
	(void)fd_close(t->dir_fd);
	(void)fd_close(t->lock_fd);
	t->journal = (struct job_journal){ .fd = -1 };
	t->spool_fd = t->dir_fd = t->lock_fd = -1;
	t->live_bytes = t->spool_bytes = t->output_bytes = 0;
	job_index_release(&t->index);
}

/* --- Checks. */

const char *job_table_why_not_ready(struct job_table *t)
{
	struct statvfs disk;

	if (t->dir_fd < 0)
		return t->config.is_required ? "the state directory is not available" : NULL;
	if (job_store_is_deleted(t))
		return "the state directory has been deleted";
	if (t->work == NULL && is_unlinked(t->journal.fd)) {
		job_store_warn(t, "the journal has been deleted", -ENOENT);
		t->needs_rewrite = true;
		job_table_wake(t, 0);
	}
	if (t->needs_rewrite)
		return "the journal of jobs cannot be synced";
	if (fstatvfs(t->dir_fd, &disk) == 0 && disk.f_blocks > 0 &&
	    (geteuid() == 0 ? disk.f_bfree : disk.f_bavail) == 0)
		return "the disk of the state directory is full";
	return NULL;
}

/* Return the directory that contains path. The caller frees it. */
static char *parent_of(const char *path)
{
	const char *slash = strrchr(path, '/');

	if (slash == NULL)
		return mem_copy(".", 1);
	return mem_copy(path, slash == path ? 1 : (size_t)(slash - path));
}

int job_table_check_dir(const char *dir, struct err *err)
{
	char *path = mem_copy(dir, strlen(dir));
	struct stat st;
	int r = stat(path, &st) < 0 ? -errno : 0;

	for (int depth = 0; r == -ENOENT && depth < DEPTH_MAX; depth++) {
		char *parent = parent_of(path);

		mem_free(path);
		path = parent;
		r = stat(path, &st) < 0 ? -errno : 0;
	}
	if (r == 0 && !S_ISDIR(st.st_mode))
		r = -ENOTDIR;
	if (r == 0 && access(path, W_OK | X_OK) < 0)
		r = -errno;
	mem_free(path);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "cannot use the state directory %s",
				dir);
	return 0;
}

static bool has_abandoned_jobs(int parent_fd, const char *name)
{
	int fd = fd_open_at(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
	int lock_fd = fd < 0 ? fd : file_lock_at(fd, FILE_LOCK_NAME, O_RDWR | O_NONBLOCK);
	struct job_table other = { .dir_fd = fd };
	bool is_found = false;

	(void)fd_close(lock_fd); /* at once, so that a server can start there */
	if (lock_fd >= 0 && job_journal_inspect(fd, replay, &other) == 0)
		for (size_t i = 0; i < other.index.count; i++)
			is_found = is_found || other.index.entries[i].ended_s == 0;
	job_index_release(&other.index);
	(void)fd_close(fd); /* it was only read */
	return is_found;
}

void job_table_warn_of_siblings(const struct job_table *t)
{
	char *parent = parent_of(t->dir);
	DIR *dir = opendir(parent);
	const struct dirent *file;

	while (dir != NULL && (file = readdir(dir)) != NULL)
		if (span_starts(span_str(file->d_name), SPAN_LITERAL("rpc-")) &&
		    has_abandoned_jobs(dirfd(dir), file->d_name))
			DAEMON_LOG(t->config.log, WARNING, "job",
				   "another state directory has unfinished jobs and no server",
				   "parent", parent, "name", file->d_name, "hint",
				   "give its path to --state-dir to run them");
	if (dir != NULL)
		(void)closedir(dir);
	mem_free(parent);
}
