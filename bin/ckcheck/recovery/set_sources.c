/*
 * Opens one PAR2 recovery set for a repair, and finds the files of the archive that supply its
 * intact data blocks.
 *
 * For each file of the set, the blocks are first checked at their original offsets in the one file
 * that should hold them. If blocks are still missing, one more file is searched for each: a
 * duplicate of a damaged file, or the current version of a file that was edited after the set was
 * written.
 *
 * The files of the set are its members. The rank of a listed file says how likely it is to be
 * intact. From worst to best, it is missing, changed, damaged or good.
 */
#include "bin/ckcheck/recovery/set_sources.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"

#include "base/banned.h"

#define NO_TWIN UINT64_MAX

/* How likely a file is to have the contents that its line describes. */
enum rank {
	RANK_MISSING,
	RANK_CHANGED,
	RANK_DAMAGED,
	RANK_GOOD
};

/* Store in s->files the index of the PAR2 file with each member's name and size, or SIZE_MAX. */
static void match_members(struct set_sources *s, const struct recovery_set *set)
{
	const struct par2_set *par2 = s->volumes.set;
	struct map names;

	map_init(&names, 0);
	for (size_t f = 0; f < par2->file_count; f++)
		(void)map_add(&names, span_str(par2->files[f].name), f); /* the first one wins */
	s->files = mem_zalloc(set->member_count, sizeof(*s->files));
	for (size_t m = 0; m < set->member_count; m++) {
		const struct recovery_member *member = &set->members[m];
		const uint64_t *f = map_find(&names, span_str(member->name));

		s->files[m] = f != NULL && par2->files[*f].size == member->size ? *f : SIZE_MAX;
	}
	map_release(&names);
}

/*
 * Return how likely the line's file is to be intact. The file is looked up, because the state may
 * be out of date: a snapshot may have been deleted or renamed since the last run.
 */
static enum rank rank_of(const struct recovery *r, const struct manifest_edit_line *line)
{
	struct stat st;

	if (line == NULL || subtree_stat_regular(&r->lines->tree, line->name, &st) < 0)
		return RANK_MISSING;
	if (stamp_of(&st).mtime_ns != line->stamp.mtime_ns || line->condition == CONDITION_EDITED)
		return RANK_CHANGED;
	return line->condition == CONDITION_GOOD ? RANK_GOOD : RANK_DAMAGED;
}

/* Return the line to which a value of the map of twins refers, or NULL. */
static const struct manifest_edit_line *twin_line(const struct manifest_edit *edit,
						  const uint64_t *twin)
{
	return *twin == NO_TWIN ? NULL : &edit->items[*twin];
}

/*
 * Find a "twin" for each member that may not be intact: the listed file with the same digest that
 * is most likely to be intact. `twins` then maps the digest to that line's index, or to NO_TWIN.
 */
static void find_twins(struct map *twins, const struct recovery *r, const struct recovery_set *set)
{
	const struct manifest_edit *edit = r->lines;

	/* Enter the digests that need a twin, and then find the best listed file for each. */
	for (size_t m = 0; m < set->member_count; m++)
		if (rank_of(r, recovery_line_of(r, &set->members[m])) != RANK_GOOD)
			(void)map_add(twins, recovery_digest_of(&set->members[m]), NO_TWIN);
	for (size_t i = 0; i < edit->count; i++) {
		const struct manifest_edit_line *line = &edit->items[i];
		uint64_t *twin = line->name == NULL ? NULL : map_find(twins, line->digest);

		if (twin == NULL || !manifest_edit_is_retained(edit, line))
			continue;
		if (rank_of(r, line) > rank_of(r, twin_line(edit, twin)))
			*twin = i;
	}
}

/*
 * Return the path at which a member's blocks are expected at their original offsets. Store in
 * *other_out a second path to search for them, or NULL. These are the member's own path and that of
 * its twin, another file with the same digest. The caller frees both.
 */
static char *locate_member(const struct recovery *r, const struct recovery_set *set,
			   const struct recovery_member *member, const struct map *twins,
			   char **other_out)
{
	const struct manifest_edit_line *line = recovery_line_of(r, member);
	const uint64_t *twin = map_find(twins, recovery_digest_of(member));
	char *own = line != NULL ? mem_copy(line->name, strlen(line->name))
				 : path_join(span_str(set->base), span_str(member->name));
	const enum rank rank = rank_of(r, line);
	const char *twin_name;

	*other_out = NULL;
	if (rank == RANK_GOOD)
		return own;
	if (twin == NULL || *twin == NO_TWIN || &r->lines->items[*twin] == line)
		return own; /* no other file is a better source */
	twin_name = r->lines->items[*twin].name;
	if (rank != RANK_MISSING) { /* it is damaged or changed, so also search the twin */
		*other_out = mem_copy(twin_name, strlen(twin_name));
		return own;
	}
	/* The member is missing or no longer listed, so the twin takes its place. */
	*other_out = own;
	return mem_copy(twin_name, strlen(twin_name));
}

/* Choose the files that should hold the set's data blocks, and locate the blocks in them. */
static void find_blocks(struct set_sources *s, const struct recovery *r,
			const struct recovery_set *set, uint64_t jobs)
{
	const struct par2_set *par2 = s->volumes.set;
	char **paths = mem_zalloc(par2->file_count, sizeof(*paths));
	char **others = mem_zalloc(set->member_count, sizeof(*others));
	struct opt_operands searched = { .items = (void *)others };
	struct map twins;

	map_init(&twins, 0);
	find_twins(&twins, r, set);
	for (size_t m = 0; m < set->member_count; m++) {
		if (s->files[m] == SIZE_MAX)
			continue; /* the member is not among the PAR2 files */
		if (paths[s->files[m]] != NULL)
			continue;
		/* Choose the member's path, and possibly a second file to search for its blocks. */
		paths[s->files[m]] =
			locate_member(r, set, &set->members[m], &twins, &others[searched.count]);
		searched.count += others[searched.count] != NULL ? 1 : 0;
	}
	/* A PAR2 file that matches no member is expected under its own name. */
	for (size_t f = 0; f < par2->file_count; f++)
		if (paths[f] == NULL)
			paths[f] = volumes_path(&s->volumes, par2->files[f].name);
	blocks_find(&s->blocks, &s->volumes, paths, searched, jobs);
	for (size_t f = 0; f < par2->file_count; f++)
		mem_free(paths[f]);
	for (size_t i = 0; i < searched.count; i++)
		mem_free(others[i]);
	mem_free(paths);
	mem_free(others);
	map_release(&twins);
}

/*
 * Return whether a file is listed, and has not been written or renamed since it matched its
 * checksum. If such a file is a copy of a member, find_twins finds it without reading it.
 */
static bool is_listed_unchanged(const void *lines, const char *path, const struct stat *st)
{
	const struct manifest_edit_line *line = manifest_edit_find(lines, span_str(path));
	const struct stamp now = stamp_of(st);

	return line != NULL && !line->stamp.has_failed && stamp_equal(&now, &line->stamp);
}

bool set_sources_open(struct set_sources *s, const struct recovery *r,
		      const struct recovery_set *set, uint64_t jobs, struct progress *progress)
{
	const struct volumes_config config = { .tree = &r->lines->tree,
					       .volume_tree = &subtree_own,
					       .directory = set->base[0] == '\0' ? "." : set->base,
					       .progress = progress,
					       .is_in_archive = true };

	*s = (struct set_sources){ .files = NULL };
	if (volumes_open(&s->volumes, set->path, &config) != EXIT_YES)
		return false;

	s->volumes.known = (struct known_files){ is_listed_unchanged, r->lines };
	match_members(s, set);
	find_blocks(s, r, set, jobs);
	return true;
}

void set_sources_release(struct set_sources *s)
{
	blocks_release(&s->blocks);
	volumes_release(&s->volumes);
	mem_free(s->files);
	s->files = NULL;
}

void set_sources_redirect(struct set_sources *s, const char *path, const char *copy)
{
	for (size_t i = 0; i < s->blocks.source_count; i++) {
		if (strcmp(s->blocks.sources[i], path) != 0)
			continue;
		mem_free(s->blocks.sources[i]);
		s->blocks.sources[i] = mem_copy(copy, strlen(copy));
	}
}
