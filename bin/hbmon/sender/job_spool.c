/*
 * Reads and writes the spool file of a job.
 *
 * An entry consists of two unsigned frames of codec/protocol/heartbeat. The first has the type
 * HEARTBEAT_JOB_BEGIN, and its output is the XXH3 of each monitor's address as a u64. The second is
 * the end report. An entry without the first frame is meant for any monitor.
 */
#include "bin/hbmon/sender/job_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "cli/announced_lock.h"
#include "codec/hash/xxh.h"
#include "codec/wire.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/user_path.h"
#include "os/log.h"
#include "storage/shared_file.h"
#include "bin/hbmon/sender/job_report.h"

#include "base/banned.h"

/* The default directory is not in /var/tmp, where another user could take its name first. */
void job_spool_init(struct job_spool *s, const char *directory, struct span name)
{
	char *own = directory == NULL ? user_path_state("hbmon-spool") : NULL;

	s->name = name;
	s->path = path_join(span_str(own == NULL ? directory : own), name);
	mem_free(own);
}

void job_spool_release(struct job_spool *s)
{
	mem_free(s->path);
}

void job_spool_warn(const struct job_spool *s, int error)
{
	struct err err;

	(void)err_set_errno(&err, error);
	log_warning_cause(&err, "--spool: %s", s->path);
}

/* --- Entries. */

void job_spool_encode(const struct local_sender *sender, struct span report, struct buf *out)
{
	uint8_t hashes[TARGETS_MAX * sizeof(uint64_t)], frame[HEARTBEAT_BYTES_MAX];
	struct wire_writer w = wire_writer(hashes, sizeof(hashes));
	struct heartbeat head = { .type = HEARTBEAT_JOB_BEGIN,
				  .incarnation = sender->incarnation,
				  .name = sender->name };

	for (size_t i = 0; i < sender->monitor_count; i++)
		wire_put_u64(&w, xxh3(sender->monitors[i], 0));
	head.output = span_of(hashes, w.used);
	buf_add(out, span_of(frame, heartbeat_sign(&head, NULL, frame)));
	buf_add(out, report);
}

bool job_spool_next(struct span *entries, struct span name, struct job_spool_entry *out)
{
	struct job_spool_entry entry = { .report = *entries };
	struct span rest = *entries;
	struct heartbeat h;

	if (!job_report_next(&rest, &h))
		return false;
	if (h.type == HEARTBEAT_JOB_BEGIN) {
		entry = (struct job_spool_entry){ .report = rest, .monitors = h.output };
		if (!job_report_next(&rest, &h))
			return false;
	}
	if (h.type != HEARTBEAT_JOB_END || !span_equal(h.name, name))
		return false;
	entry.run = h.incarnation;
	entry.report.len -= rest.len;
	*entries = rest;
	*out = entry;
	return true;
}

bool job_spool_is_meant_for(const struct job_spool_entry *entry, struct span monitor)
{
	struct wire w = wire_reader(entry->monitors);

	for (size_t i = 0; i < entry->monitors.len / sizeof(uint64_t); i++)
		if (wire_u64(&w) == xxh3(monitor, 0))
			return true;
	return entry->monitors.len == 0;
}

/* --- The file. */

/*
 * Lock the file, and append its entries to out, up to the first that is malformed or belongs to
 * another job. Return the locked descriptor or a negative errno.
 */
static int read_locked(const struct job_spool *s, int flags, struct buf *out)
{
	int r = shared_file_make_parents(s->path, NULL);
	int fd = r < 0 ? r : announced_lock_path(s->path, O_RDWR | O_CREAT | flags, 0600);
	char *bytes = mem_alloc(JOB_SPOOL_READ_BYTES);
	int64_t size = fd < 0 ? fd : fd_read_full(fd, bytes, JOB_SPOOL_READ_BYTES);
	struct span rest = span_of(bytes, size < 0 ? 0 : (size_t)size);
	struct job_spool_entry entry;

	while (job_spool_next(&rest, s->name, &entry))
		continue;
	buf_add(out, span_of(bytes, (size_t)(rest.data - bytes)));
	mem_free(bytes);
	if (size >= 0)
		return fd;
	fd_release(fd);
	return (int)size;
}

void job_spool_read(const struct job_spool *s, bool may_wait, struct buf *out)
{
	fd_release(read_locked(s, may_wait ? 0 : O_NONBLOCK, out));
}

static void copy_undelivered(const struct job_spool *s, struct span entries,
			     const struct map *delivered, struct buf *out)
{
	struct job_spool_entry e;

	for (struct span rest = entries; job_spool_next(&rest, s->name, &e); entries = rest)
		if (map_find(delivered, span_of(&e.run, sizeof(e.run))) == NULL)
			buf_add(out, span_of(entries.data, entries.len - rest.len));
}

/* Return the newest entries that fit in the file. They determine the job's state. */
static struct span drop_oldest(const struct job_spool *s, struct span entries)
{
	struct job_spool_entry entry;
	size_t count = 0;

	while (entries.len > JOB_SPOOL_BYTES && job_spool_next(&entries, s->name, &entry))
		count++;
	if (count > 0)
		log_warning("--spool: %s is full; dropping the %zu oldest report%s", s->path, count,
			    num_plural(count));
	return entries;
}

static int write_entries(int fd, struct span entries)
{
	int error = entries.len == 0 ? 0 : fd_write_at(fd, entries, 0);

	if (error == 0 && ftruncate(fd, (off_t)entries.len) < 0)
		error = -errno;
	return error == 0 && entries.len > 0 ? fd_sync(fd) : error;
}

/* A failure is only a warning, because the reports can still be kept and sent again. */
static void sync_path(const struct job_spool *s)
{
	char *dir = path_dir(s->path);
	int error = file_sync_ancestors_of(dir);

	if (error < 0)
		job_spool_warn(s, error);
	mem_free(dir);
}

int job_spool_update(const struct job_spool *s, struct span added, const struct map *delivered)
{
	struct buf stored = BUF_INIT(JOB_SPOOL_READ_BYTES);
	struct buf kept = BUF_INIT(JOB_SPOOL_READ_BYTES + added.len);
	int fd = read_locked(s, 0, &stored), error;
	off_t size;

	if (fd < 0) {
		buf_release(&stored);
		return fd;
	}
	size = lseek(fd, 0, SEEK_END);
	if (size > (off_t)stored.size)
		log_warning("--spool: %s: ignoring %zu bytes of malformed or foreign reports",
			    s->path, (size_t)size - stored.size);
	copy_undelivered(s, buf_span(&stored), delivered, &kept);
	copy_undelivered(s, added, delivered, &kept);
	if (stored.size == 0 && kept.size > 0)
		sync_path(s); /* make the path durable before the first report is stored */
	error = write_entries(fd, drop_oldest(s, buf_span(&kept)));
	fd_release(fd); /* all writes have been synced */
	buf_release(&stored);
	buf_release(&kept);
	return error;
}
