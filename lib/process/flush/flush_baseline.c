/*
 * Notes the state of each local file system before a command starts, without any disk access.
 */
#include "process/flush/flush_baseline.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "process/flush/flush_errors.h"
#include "process/flush/flush_table.h"

#include "base/banned.h"

/* XFS shows no option after a shutdown, but then refuses even to describe its root. */
static bool is_xfs_shut_down(const struct flush_table *t, const struct mountinfo *m)
{
	struct buf path = BUF_INIT(PATH_MAX);
	struct stat st;
	bool is_shut_down;

	if (!span_equal(m->type, SPAN_LITERAL("xfs")) || !flush_table_has_local_path(t, m))
		return false;
	mountinfo_add_path(m, &path);
	is_shut_down = buf_error(&path) == 0 && lstat(path.data, &st) < 0 && errno == EIO;
	buf_release(&path);
	return is_shut_down;
}

static enum flush_disk_state state_of(const struct flush_table *t, const struct mountinfo *m)
{
	if (m->is_shut_down || is_xfs_shut_down(t, m))
		return FLUSH_DISK_DEAD;
	if (m->is_read_only)
		return FLUSH_DISK_READ_ONLY;
	return flush_errors_is_dead(flush_table_device(m)) ? FLUSH_DISK_RECORDED_DEAD
							   : FLUSH_DISK_WRITABLE;
}

void flush_baseline_refresh(struct flush_baseline *b)
{
	struct flush_table table;
	const bool has_table = flush_table_read(&table) == 0;
	struct flush_baseline_mount entry = {};
	size_t cap = 0;

	flush_baseline_release(b);
	for (size_t i = 0; has_table && i < table.count; i++) {
		const struct mountinfo *m = &table.mounts[i];

		if (!flush_table_is_local(m))
			continue;
		if (b->count == 0 || entry.device != flush_table_device(m)) {
			entry.device = flush_table_device(m);
			entry.error_count = flush_errors_count(entry.device);
			entry.state = state_of(&table, m);
		}
		entry.id = m->id;
		entry.is_mount_read_only = m->is_mount_read_only;
		b->mounts = mem_room(b->mounts, b->count, &cap, sizeof(entry));
		b->mounts[b->count++] = entry;
	}
	flush_table_release(&table);
}

void flush_baseline_release(struct flush_baseline *b)
{
	mem_free(b->mounts);
	*b = (struct flush_baseline){};
}

static bool is_same_mount(const struct flush_baseline_mount *a,
			  const struct flush_baseline_mount *b)
{
	return a->id == b->id && a->device == b->device && a->error_count == b->error_count &&
	       a->state == b->state && a->is_mount_read_only == b->is_mount_read_only;
}

bool flush_baseline_equal(const struct flush_baseline *a, const struct flush_baseline *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++)
		if (!is_same_mount(&a->mounts[i], &b->mounts[i]))
			return false;
	return true;
}

const struct flush_baseline_mount *flush_baseline_find(const struct flush_baseline *b,
						       uint64_t device)
{
	for (size_t i = 0; i < b->count; i++)
		if (b->mounts[i].device == device)
			return &b->mounts[i];
	return NULL;
}

bool flush_baseline_has_read_only_mount(const struct flush_baseline *b, uint64_t device,
					uint64_t id)
{
	for (size_t i = 0; i < b->count; i++)
		if (b->mounts[i].device == device && b->mounts[i].id == id)
			return b->mounts[i].is_mount_read_only;
	return false;
}
