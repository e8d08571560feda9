/*
 * The sample is a reservoir (Vitter's algorithm R). A line's key serves as the random number, so
 * the same manifest always yields the same sample.
 */
#include "integrity/manifest/edit_detect.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "integrity/scan/sidecars.h"
#include "integrity/scan/subtree.h"
#include "os/fd.h"

#include "base/banned.h"

static bool describe(const char *manifest, struct manifest_identity *identity)
{
	int fd = subtree_open(&subtree_own, manifest, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	bool is_read = fd >= 0 && manifest_identity_of(fd, identity) == 0;

	(void)fd_close(fd); /* read-only descriptor */
	return is_read;
}

bool edit_detect_open(struct edit_detect *d, const char *manifest, const struct subtree *tree)
{
	char *state = sidecars_path(manifest, SIDECAR_STATE);
	char *recovery = sidecars_path(manifest, SIDECAR_RECOVERY);
	const struct state_paths paths = { .state = state, .recovery = recovery };
	struct manifest_identity identity = { .size = 0 };
	bool is_intact = true;

	*d = (struct edit_detect){ .tree = tree };
	if ((subtree_has(&subtree_own, state) || subtree_has(&subtree_own, recovery)) &&
	    describe(manifest, &identity)) {
		d->has_state =
			state_source_open(&d->source, &paths, &identity) == 0 && d->source.exists;
		d->manifest_mtime_ns = identity.mtime_ns;
		if (d->has_state)
			is_intact = state_source_check_manifest(&d->source, &paths, &identity,
								manifest);
		else
			state_source_close(&d->source);
	}
	mem_free(state);
	mem_free(recovery);
	return is_intact;
}

void edit_detect_release(struct edit_detect *d)
{
	if (d->has_state)
		state_source_close(&d->source);
	for (size_t i = 0; i < EDIT_DETECT_SAMPLES; i++)
		mem_free(d->samples[i].path);
	key_table_release(&d->table);
	mem_free(d->records);
	*d = (struct edit_detect){ .has_state = false };
}

void edit_detect_add_match(struct edit_detect *d, const char *path, uint64_t key)
{
	uint64_t slot;

	if (!d->has_state)
		return;
	d->match_count++;
	slot = d->match_count <= EDIT_DETECT_SAMPLES ? d->match_count - 1 : key % d->match_count;
	if (slot >= EDIT_DETECT_SAMPLES)
		return;
	mem_free(d->samples[slot].path);
	d->samples[slot] = (struct edit_sample){ .path = mem_copy(path, strlen(path)), .key = key };
}

static struct span key_at(const void *records, size_t place)
{
	return span_of(&((const struct state_record *)records)[place].key, sizeof(uint64_t));
}

static void add_record(void *context, const struct state_record *record)
{
	struct edit_detect *d = context;

	d->records = mem_room(d->records, d->table.count, &d->record_cap, sizeof(*record));
	if (key_table_add(&d->table, key_at, d->records, key_at(record, 0)))
		d->records[d->table.count - 1] = *record;
}

/* Return the recorded stamp of a line. Without one, files are compared with the manifest. */
static struct stamp recorded_stamp(struct edit_detect *d, uint64_t key)
{
	struct stamp none = { .mtime_ns = d->manifest_mtime_ns };
	size_t place;

	if (!d->is_loaded)
		state_source_read(&d->source, add_record, d);
	d->is_loaded = true;
	place = key_table_find(&d->table, key_at, d->records, span_of(&key, sizeof(key)));
	return place == KEY_TABLE_NONE ? none : d->records[place].stamp;
}

/* Judge a file by its metadata alone. */
static enum edit_verdict judge_stamp(const struct edit_detect *d, const char *path,
				     const struct stamp *then)
{
	struct stamp now;
	struct stat st;

	if (subtree_stat(d->tree, path, &st) < 0)
		return EDIT_NO;
	now = stamp_of(&st);
	if (change_classify(&now, then) != CHANGE_EDIT)
		return EDIT_NO;
	return now.inode == then->inode ? EDIT_YES : EDIT_UNLESS_COPIED;
}

enum edit_verdict edit_detect_judge(struct edit_detect *d, const char *path, uint64_t key)
{
	struct stamp then;

	if (!d->has_state)
		return EDIT_NO;
	then = recorded_stamp(d, key);
	return judge_stamp(d, path, &then);
}

bool edit_detect_is_copy(struct edit_detect *d)
{
	size_t count = 0, copied = 0;

	for (; count < EDIT_DETECT_SAMPLES && d->samples[count].path != NULL; count++) {
		struct stamp then = recorded_stamp(d, d->samples[count].key);

		copied += judge_stamp(d, d->samples[count].path, &then) == EDIT_UNLESS_COPIED;
	}
	return 2 * copied > count;
}
