/*
 * Adds newly found damage to an archive's existing state file: the records of files that failed
 * verification, and the header flags that stop later updates from recording changes.
 *
 * The record of a failed file replaces the existing record for the same manifest line, or is
 * appended if there is none.
 *
 * The state file is normally replaced atomically. If that fails, as on a full disk, the records are
 * overwritten in place, which needs no free space on most file systems. This is only the fallback,
 * because a crash can leave a record half written, and the record then fails its checksum.
 */
#include "bin/ckcheck/state/state_damage.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

struct merge {
	const struct state_damage *damage;
	bool *is_merged; /* for each failure */
	struct state_record *records;
	size_t count, cap;
	bool is_changed;
};

struct overwrite {
	const struct state_damage *damage;
	int fd;
	struct map recorded; /* the keys of the failures that the file now has */
};

static struct span key_of(const struct state_record *record)
{
	return span_of(&record->key, sizeof(record->key));
}

void state_damage_add(struct state_damage *d, const struct state_record *failure)
{
	const size_t index = d->keys.count;

	if (!map_add(&d->keys, key_of(failure), index))
		return;
	d->failures = mem_room(d->failures, index, &d->cap, sizeof(*failure));
	d->failures[index] = *failure;
}

bool state_damage_is_empty(const struct state_damage *d)
{
	return d->stops == 0 && d->keys.count == 0;
}

void state_damage_release(struct state_damage *d)
{
	map_release(&d->keys);
	mem_free(d->failures);
}

/* Return whether a record has this failure, and not just one from before the file last matched. */
static bool has_failure(const struct state_record *record, const struct state_record *failure)
{
	return record->stamp.has_failed && record->verified_s >= failure->verified_s;
}

static void merge_record(void *context, const struct state_record *record)
{
	struct merge *m = context;
	const uint64_t *index = map_find(&m->damage->keys, key_of(record));

	if (index != NULL) {
		m->is_merged[*index] = true;
		m->is_changed |= !has_failure(record, &m->damage->failures[*index]);
		record = &m->damage->failures[*index];
	}
	m->records = mem_room(m->records, m->count, &m->cap, sizeof(*record));
	m->records[m->count++] = *record;
}

/* Atomically replace the state file with the merged records, and add the stops to its header. */
static int write_merged(const struct merge *m, struct state_header header, const char *path,
			struct err *err)
{
	struct file_replace file;
	struct out out;
	int r = file_replace_open(&file, path, err);

	header.record_count = m->count;
	header.history.stops |= m->damage->stops;
	if (r == 0) {
		out_open(&out, file.fd);
		state_file_write_header(&out, &header);
		for (size_t i = 0; i < m->count; i++)
			state_file_write_record(&out, &m->records[i]);
		r = out_finish(&out);
		r = r < 0 ? err_set_errno(err, r) : file_replace_commit(&file, err);
	}
	file_replace_release(&file);
	return r;
}

/*
 * If the damage has a failure for this record, write the failure over the record, unless the record
 * already has it. On success, add the key to o->recorded, which the caller counts to detect errors.
 */
static void overwrite_record(void *context, const struct state_record *record)
{
	struct overwrite *o = context;
	const uint64_t *index = map_find(&o->damage->keys, key_of(record));
	struct out out;

	if (index == NULL)
		return;
	if (!has_failure(record, &o->damage->failures[*index])) {
		if (lseek(o->fd, (off_t)record->offset, SEEK_SET) < 0)
			return;
		out_open(&out, o->fd);
		state_file_write_record(&out, &o->damage->failures[*index]);
		if (out_finish(&out) < 0)
			return;
	}
	(void)map_add(&o->recorded, key_of(record), 0); /* identical lines share a key */
}

/* Add stops to the header in place, and return whether it then has them. */
static bool overwrite_stops(int fd, struct state_header header, uint32_t stops)
{
	struct out out;

	if ((stops & ~header.history.stops) == 0)
		return true;
	if (lseek(fd, 0, SEEK_SET) < 0)
		return false;
	header.history.stops |= stops;
	out_open(&out, fd);
	state_file_write_header(&out, &header);
	return out_finish(&out) == 0 && fd_sync(fd) == 0;
}

/* Write the failures over their records, and return whether the state then has all the damage. */
static bool overwrite_failures(const struct state_damage *d, const struct state_source *source,
			       const char *state)
{
	char *path = sidecars_path(state, source->is_pending ? SIDECAR_PENDING : "");
	const int fd = subtree_open(&subtree_own, path, O_RDWR | O_NONBLOCK | O_NOCTTY);
	struct overwrite o = { .damage = d, .fd = fd };
	uint32_t stops = d->stops;
	bool is_done = false;
	struct stat st;

	/* Another link may belong to a snapshot, which must not change. */
	if (fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1) {
		(void)state_file_read_records(fd, overwrite_record, &o); /* only failures count */
		/*
		 * A failure is not recorded if its write failed, or the file has no record for it.
		 */
		is_done = fd_sync(fd) == 0 && o.recorded.count == d->keys.count;
		/*
		 * Flag the unrecorded failures in the header. Only an update clears that flag, so
		 * do not set it for a copy of the tree on which no update has ever run.
		 */
		if (!is_done && source->header.history.updated_s != 0)
			stops |= STOP_UNRECORDED;
		is_done &= overwrite_stops(fd, source->header, stops);
	}
	fd_release(fd);
	map_release(&o.recorded);
	mem_free(path);
	return is_done;
}

int state_damage_save(const struct state_damage *d, struct state_source *source, const char *path,
		      struct err *err)
{
	struct merge merge = { .damage = d,
			       .is_merged = mem_zalloc(d->keys.count, sizeof(bool)),
			       .is_changed = (d->stops & ~source->header.history.stops) != 0 };
	int r = 0;

	state_source_read(source, merge_record, &merge);
	/* Append the failures for which the file has no record. */
	for (size_t i = 0; i < d->keys.count; i++)
		if (!merge.is_merged[i]) {
			merge_record(&merge, &d->failures[i]);
			merge.is_changed = true;
		}
	if (merge.is_changed || !source->has_header || source->is_damaged)
		r = write_merged(&merge, source->header, path, err);
	/* The replacement has failed, as on a full disk, so try to write in place. */
	if (r < 0 && source->has_header && overwrite_failures(d, source, path)) {
		if (r == -EIO) /* the damage is saved, but the disk may be failing */
			log_warning_cause(err, "cannot replace %s", path);
		r = 0;
	}
	mem_free(merge.is_merged);
	mem_free(merge.records);
	return r;
}
