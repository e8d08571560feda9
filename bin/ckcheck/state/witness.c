/*
 * Decides whether missing files may be on an unmounted disk, from the files that remain under each
 * mount point.
 *
 * The first pass creates a group for each mount point, or other suspect directory, above a vanished
 * file. The second pass counts every file in the groups of the directories above it, but only up to
 * the file's own mount point. A file on a nested mount therefore cannot make the outer disk appear
 * present.
 */
#include "bin/ckcheck/state/witness.h"

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"

#include "base/banned.h"

struct group {
	uint64_t vanished, moved;
	bool has_witness;
};

struct search {
	const struct witness_facts *facts;
	struct map directories; /* path -> enum directory_presence */
	struct map names; /* directory -> index in `groups` */
	struct group *groups;
};

/* Visits the directories above a file, the deepest first. */
struct ascent {
	const struct witness_file *file;
	struct span path;
	unsigned level;
	bool is_last; /* `path` is the file's mount point, "." or "/" */
};

static struct ascent ascent_of(const struct witness_file *file)
{
	return (struct ascent){ .file = file,
				.path = path_strip_dot(file->name),
				.level = MOUNT_LEVEL_NONE };
}

static bool ascend(struct ascent *a)
{
	if (a->is_last)
		return false;
	a->is_last = ++a->level == a->file->mount_level;
	if (!path_cut_last(&a->path) || a->path.len == 0) {
		a->path = span_str(a->file->name[0] == '/' ? "/" : ".");
		a->is_last = true;
	}
	return true;
}

static enum directory_presence look_up(struct search *s, struct span path)
{
	if (map_add(&s->directories, path, 0)) {
		struct map_entry *entry = &s->directories.entries[s->directories.count - 1];

		entry->value = s->facts->directory(s->facts->context, entry->key.data);
	}
	return (enum directory_presence)(*map_find(&s->directories, path));
}

/* Create a group for each directory above a vanished file that may be an absent disk. */
static void add_groups(struct search *s, const struct witness_file *file)
{
	for (struct ascent a = ascent_of(file); ascend(&a);) {
		const enum directory_presence presence = look_up(s, a.path);

		/* If the mount point is unknown, the nearest existing directory stands for it. */
		a.is_last |=
			file->mount_level == MOUNT_LEVEL_UNKNOWN && presence != DIRECTORY_MISSING;
		if (a.is_last || presence == DIRECTORY_DANGLING ||
		    (presence == DIRECTORY_MISSING && span_equal(a.path, file->operand)))
			(void)map_add(&s->names, a.path, s->names.count); /* it may exist */
	}
}

/* Count a file in the group of each directory above it, up to its mount point. */
static void count_file(struct search *s, size_t index)
{
	const struct witness_file file = s->facts->file(s->facts->context, index);

	if (file.name == NULL)
		return;
	for (struct ascent a = ascent_of(&file); ascend(&a);) {
		const uint64_t *number = map_find(&s->names, a.path);
		struct group *g = number == NULL ? NULL : &s->groups[*number];

		if (g == NULL)
			continue; /* the directory is not suspect */
		if (g->has_witness)
			continue; /* another file has proved that the disk is present */
		g->vanished += file.presence == PRESENCE_VANISHED;
		g->moved += file.presence == PRESENCE_MOVED;
		/* The file is a witness if it still exists and has not been replaced. */
		g->has_witness = s->facts->is_original(s->facts->context, index);
	}
}

void witness_find_suspects(const struct witness_facts *facts, struct failure_sample *names)
{
	struct search s = { .facts = facts };

	/* Create the groups from the vanished files, and then count all files in them. */
	for (size_t i = 0; i < facts->count; i++) {
		const struct witness_file file = facts->file(facts->context, i);

		if (file.name != NULL && file.presence == PRESENCE_VANISHED)
			add_groups(&s, &file);
	}
	s.groups = mem_zalloc(s.names.count, sizeof(*s.groups));
	for (size_t i = 0; i < facts->count && s.names.count > 0; i++)
		count_file(&s, i);
	for (size_t i = 0; i < s.names.count; i++)
		if (!s.groups[i].has_witness && s.groups[i].vanished > s.groups[i].moved)
			failure_sample_add(names, s.names.entries[i].key.data);
	map_release(&s.directories);
	map_release(&s.names);
	mem_free(s.groups);
}
