/*
 * Indexes the versions that repairs have saved (recovery/damaged_copy.h) by size and mtime. The
 * index is built at the first lookup, and a version is read only if both match.
 */
#include "bin/ckcheck/update/replaced.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/scan/walk.h"

#include "base/banned.h"

enum {
	VERSIONS_MAX = 32,
	NS_PER_S = 1000000000
};

/* A key of u->replaced.index. The saved versions may be on a disk with coarser timestamps. */
struct version_key {
	uint64_t size, mtime_s;
	uint64_t number; /* counts the versions with this size and mtime, from 0 */
};

static struct version_key first_key(const struct stamp *s)
{
	return (struct version_key){ .size = s->size, .mtime_s = s->mtime_ns / NS_PER_S };
}

/*
 * Index the saved version at `path`, whose status is `st`, as a version of the listed file `name`.
 * Return false if that name is not listed with the mtime of this version.
 */
static bool add_version(struct update *u, const struct subtree *tree, const char *path,
			const struct stat *st, struct span name)
{
	const struct manifest_edit_line *l = manifest_edit_find(&u->lines, name);
	const struct stamp stamp = stamp_of(st);
	struct version_key key = first_key(&stamp);

	if (l == NULL || l->first >= u->lines.loaded_count)
		return false;
	if (stamp_is_none(&l->stamp) || stamp_age(&stamp, &l->stamp) != STAMP_SAME)
		return false;
	/* Find the first unused number for this size and mtime. */
	while (key.number < VERSIONS_MAX &&
	       map_find(&u->replaced.index, span_of(&key, sizeof(key))) != NULL)
		key.number++;
	if (key.number == VERSIONS_MAX)
		return true; /* the name is right, but there are too many such versions */
	(void)map_add(&u->replaced.index, span_of(&key, sizeof(key)), u->replaced.count);
	u->replaced.items = mem_room(u->replaced.items, u->replaced.count, &u->replaced.cap,
				     sizeof(u->replaced.items[0]));
	u->replaced.items[u->replaced.count++] = (struct replaced_version){
		.tree = tree, .path = arena_copy(&u->lines.arena, span_str(path)), .line = l->first
	};
	return true;
}

struct saved_directory {
	struct update *update;
	char *path;
};

/*
 * Index a saved version under the listed name that it was saved for. Its path below the directory
 * is that name without a leading slash, with "__" for "..", and perhaps with a suffix such as ".2".
 */
static bool on_saved_file(void *context, const char *path, const struct stat *st)
{
	const struct saved_directory *directory = context;
	const char *below = path + strlen(directory->path);
	char *absolute = mem_copy(below, strlen(below));
	char *suffix = strrchr(absolute, '.');

	for (char *at = absolute; strncmp(at, "/__/", 4) == 0; at += 3)
		at[1] = at[2] = '.';
	/* Try the name as relative and as absolute, and then once more without the suffix. */
	while (!add_version(directory->update, &subtree_own, path, st, span_str(absolute + 1)) &&
	       !add_version(directory->update, &subtree_own, path, st, span_str(absolute)) &&
	       suffix != NULL) {
		*suffix = '\0';
		suffix = NULL;
	}
	mem_free(absolute);
	return true;
}

/* Index the files below `path`, which need not exist, and free `path`. */
static void index_directory(struct update *u, char *path)
{
	struct saved_directory directory = { .update = u, .path = path };
	struct walk_config config = {
		.tree = &subtree_own, .fn = on_saved_file, .context = &directory, .is_silent = true
	};

	walk(path, &config);
	mem_free(path);
}

static void index_versions(struct update *u)
{
	index_directory(u, path_join(span_str(u->lines.recovery), SPAN_LITERAL("damaged")));
	index_directory(u, sidecars_path(u->lines.path, SIDECAR_DAMAGED));
	/* `ckcheck repair` leaves NAME.damaged in the tree. */
	for (size_t at = 0; at < u->unlisted.size; at += strlen(u->unlisted.data + at) + 1) {
		const char *path = u->unlisted.data + at;
		bool is_cut;
		const size_t size = restore_original_size(path, &is_cut);
		struct stat st;

		if (size > 0 && !update_is_accepted(u, path) &&
		    subtree_stat_regular(&u->lines.tree, path, &st) == 0)
			(void)add_version(u, &u->lines.tree, path, &st, span_of(path, size));
	}
	u->replaced.is_indexed = true;
}

static bool has_contents_of(const struct difference *d, const struct replaced_version *version)
{
	const enum digest_id id = (enum digest_id)__builtin_ctz(d->algs);
	struct hash_job job = { .path = mem_copy(version->path, strlen(version->path)),
				.source = HASH_CONFINED,
				.tree = version->tree,
				.algs = (uint32_t)1 << id };

	hash_one(&job, NULL);
	mem_free(job.path);
	return job.verdict == HASH_DONE &&
	       memcmp(job.digests[id], d->digests, digest_alg(id)->size) == 0;
}

uint32_t replaced_find_record(struct update *u, const struct difference *d)
{
	if (!u->lines.exists || d->algs == 0)
		return ARCHIVE_NONE;
	if (!u->replaced.is_indexed)
		index_versions(u);
	/* Try each saved version that has the size and mtime of the file. */
	for (struct version_key key = first_key(&d->stamp);; key.number++) {
		const uint64_t *index = map_find(&u->replaced.index, span_of(&key, sizeof(key)));
		const struct replaced_version *version;

		if (index == NULL)
			return ARCHIVE_NONE;
		version = &u->replaced.items[*index];
		if (difference_has_digest(d, u->lines.items[version->line].digest))
			continue; /* the file has the listed contents, not the replaced ones */
		if (stamp_owners_differ(&d->stamp, &u->lines.items[version->line].stamp))
			continue;
		if (judgement_has_recorded(&u->judgement, d))
			return ARCHIVE_NONE; /* they have been accepted under another name */
		if (has_contents_of(d, version))
			return judgement_add_record(&u->judgement, version->line);
	}
}
