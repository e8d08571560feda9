/*
 * Finds the new base directory of a PAR2 recovery set after the directory that holds the set's
 * files has been renamed.
 *
 * The manifest's files that no set protects are sorted by digest and file name, and a few files of
 * the set are looked up among them. If the path of a match ends with the name that the set stores,
 * the start of that path is a candidate for the base directory. Files that have been assigned to a
 * set are skipped afterwards, so that several identical directories each get their own set.
 *
 * The files of a set are called its members. `best` holds the base directory that matches the most
 * members so far, and counts the directories that have been tried.
 */
#include "bin/ckcheck/recovery/base_search.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "bin/ckcheck/recovery/member_packet.h"
#include "bin/ckcheck/recovery/set_links.h"

#include "base/banned.h"

enum {
	PROPOSALS_PER_MEMBER = 2,
	PROPOSALS_MAX = 32, /* per set */
	MATCHES_MAX = 4096 /* examined per member */
};

struct search {
	struct recovery *r;
	const struct manifest_edit_line **files;
	size_t count;
	struct buf path;
};

struct proposal {
	struct span base;
	size_t match_count; /* of the best base */
	unsigned tried_count;
};

static int compare_keys(const struct manifest_edit_line *line, struct span digest, const char *name)
{
	int order = span_compare(line->digest, digest);

	return order != 0 ? order : strcmp(path_name(line->name), path_name(name));
}

static int compare_files(const void *left, const void *right)
{
	const struct manifest_edit_line *a = *(const struct manifest_edit_line *const *)left;
	const struct manifest_edit_line *b = *(const struct manifest_edit_line *const *)right;
	int order = compare_keys(a, b->digest, b->name);

	return order != 0 ? order : (a > b) - (a < b);
}

/* List the files that no set protects in s->files, sorted by digest and file name. */
static void list_files(struct search *s)
{
	const struct recovery *r = s->r;

	s->files = mem_zalloc(r->line_count, sizeof(struct manifest_edit_line *));
	for (size_t i = 0; i < r->line_count; i++)
		if (set_links_first(r, i) == NULL && set_links_is_file(r, i))
			s->files[s->count++] = &r->lines->items[i];
	qsort(s->files, s->count, sizeof(struct manifest_edit_line *), compare_files);
}

static uint32_t find_line(struct search *s, struct span base, const struct recovery_member *m)
{
	buf_reset(&s->path);
	buf_add(&s->path, base);
	buf_add_str(&s->path, m->name);
	return set_links_find_line(s->r, buf_span(&s->path), recovery_digest_of(m),
				   RECOVERY_NO_LINE);
}

/*
 * Count the members of the set that would match unprotected files of the manifest if `base` were
 * the set's base directory. Keep that base in `best` if it matches more than any earlier one.
 */
static void try_base(struct search *s, const struct recovery_set *set, struct span base,
		     struct proposal *best)
{
	size_t count = 0;

	for (size_t i = 0; i < set->member_count; i++) {
		uint32_t line = find_line(s, base, &set->members[i]);

		if (line != RECOVERY_NO_LINE && set_links_first(s->r, line) == NULL)
			count++; /* the file is listed, and in no set yet */
	}
	best->tried_count++;
	if (count > best->match_count) {
		best->base = base;
		best->match_count = count;
	}
}

/* Return the index of the first file that does not sort before the member. */
static size_t find_first(const struct search *s, const struct recovery_member *m)
{
	size_t low = 0, high = s->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_keys(s->files[middle], recovery_digest_of(m), m->name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/*
 * Try a few base directories that one member suggests. Each unprotected file with the member's
 * digest, and with a path that ends in the member's name, suggests the start of that path.
 */
static void try_member(struct search *s, const struct recovery_set *set,
		       const struct recovery_member *member, struct proposal *best)
{
	size_t first = find_first(s, member);
	unsigned tried_max = best->tried_count + PROPOSALS_PER_MEMBER;
	struct span name = span_str(member->name);

	/* Visit the files that have the member's digest and file name, which are adjacent. */
	for (size_t i = first;
	     i < s->count && i < first + MATCHES_MAX && best->tried_count < tried_max &&
	     compare_keys(s->files[i], recovery_digest_of(member), member->name) == 0;
	     i++) {
		struct span base = path_strip_dot(s->files[i]->name);

		if (set_links_first(s->r, s->files[i]->first) != NULL)
			continue; /* an earlier set has claimed this file meanwhile */
		if (!span_ends(base, name))
			continue;
		base.len -= name.len;
		if (!member_packet_is_base(base))
			continue; /* it is too long, or ends in the middle of a component */
		if (best->match_count > 0 && span_equal(base, best->base))
			continue; /* it is the best base already */
		try_base(s, set, base, best);
	}
}

/* Give the set the base directory under which the manifest lists most of its members, if any. */
static void search_set(struct search *s, struct recovery_set *set)
{
	struct proposal best = { .match_count = 0 };

	for (size_t i = 0; i < set->member_count && best.match_count < set->member_count &&
			   best.tried_count < PROPOSALS_MAX;
	     i++)
		try_member(s, set, &set->members[i], &best);
	if (best.match_count == 0)
		return;
	set->base = arena_copy(&s->r->arena, best.base);
	for (size_t i = 0; i < set->member_count; i++)
		set->members[i].line = find_line(s, best.base, &set->members[i]);
	set_links_add_live(s->r, set);
}

static bool has_live_member(const struct recovery_set *set)
{
	for (size_t i = 0; i < set->member_count; i++)
		if (set->members[i].line != RECOVERY_NO_LINE)
			return true;
	return false;
}

void base_search(struct recovery *r)
{
	struct search s = { .r = r, .path = BUF_INIT(2 * LIMIT_SET_NAME_BYTES) };

	for (size_t i = 0; i < r->set_count; i++) {
		if (r->sets[i].member_count == 0 || has_live_member(&r->sets[i]))
			continue;
		if (s.files == NULL)
			list_files(&s);
		search_set(&s, &r->sets[i]);
	}
	mem_free(s.files);
	buf_release(&s.path);
}
