/*
 * The links take 12 bytes per file. New links are prepended, so a line's live links come first.
 */
#include "integrity/recovery/set_links.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/path.h"

#include "base/banned.h"

struct dead_member {
	struct span digest;
	size_t set;
};

const struct recovery_link *set_links_first(const struct recovery *r, size_t line)
{
	if (line >= r->line_count || r->first_links[line] == 0)
		return NULL;
	return &r->links[r->first_links[line] - 1];
}

const struct recovery_link *set_links_next(const struct recovery *r,
					   const struct recovery_link *link)
{
	return link->next == 0 ? NULL : &r->links[link->next - 1];
}

bool set_links_is_file(const struct recovery *r, size_t line)
{
	const struct manifest_edit_line *l = &r->lines->items[line];

	return l->name != NULL && l->first == line && l->state != LINE_REMOVED;
}

uint32_t set_links_find_line(const struct recovery *r, struct span path, struct span digest,
			     uint32_t guess)
{
	const struct manifest_edit_line *items = r->lines->items, *line;

	if (guess < r->line_count && set_links_is_file(r, guess) &&
	    span_equal(path_strip_dot(items[guess].name), path))
		line = &items[guess];
	else
		line = manifest_edit_find(r->lines, path);
	if (line == NULL || !span_equal(line->digest, digest))
		return RECOVERY_NO_LINE;
	return (uint32_t)line->first;
}

static void add_link(struct recovery *r, size_t line, size_t set, bool is_live)
{
	r->links = mem_room(r->links, r->link_count, &r->link_cap, sizeof(*r->links));
	r->links[r->link_count++] = (struct recovery_link){ .set = set & INT32_MAX,
							    .is_live = is_live,
							    .next = r->first_links[line] };
	r->first_links[line] = (uint32_t)r->link_count;
}

void set_links_add_live(struct recovery *r, const struct recovery_set *set)
{
	for (size_t i = 0; i < set->member_count; i++)
		if (set->members[i].line != RECOVERY_NO_LINE)
			add_link(r, set->members[i].line, (size_t)(set - r->sets), true);
}

static int compare_dead(const void *left, const void *right)
{
	const struct dead_member *a = left, *b = right;
	int order = span_compare(a->digest, b->digest);

	return order != 0 ? order : (a->set > b->set) - (a->set < b->set);
}

/* Return the dead members, sorted by digest, with each digest at most once per set. */
static struct dead_member *list_dead(const struct recovery *r, size_t *count_out)
{
	struct dead_member *dead = NULL;
	size_t count = 0, cap = 0, kept = 0;

	for (size_t s = 0; s < r->set_count; s++) {
		for (size_t i = 0; i < r->sets[s].member_count; i++) {
			const struct recovery_member *m = &r->sets[s].members[i];

			if (m->line != RECOVERY_NO_LINE)
				continue;
			dead = mem_room(dead, count, &cap, sizeof(*dead));
			dead[count++] = (struct dead_member){ recovery_digest_of(m), s };
		}
	}
	if (count > 0)
		qsort(dead, count, sizeof(*dead), compare_dead);
	for (size_t i = 0; i < count; i++)
		if (kept == 0 || compare_dead(&dead[kept - 1], &dead[i]) != 0)
			dead[kept++] = dead[i];
	*count_out = kept;
	return dead;
}

void set_links_add_moved(struct recovery *r)
{
	size_t count;
	struct dead_member *dead = list_dead(r, &count);

	for (size_t line = 0; line < r->line_count && count > 0; line++) {
		struct span digest = r->lines->items[line].digest;
		size_t low = 0, high = count;

		if (r->first_links[line] != 0 || !set_links_is_file(r, line))
			continue;
		while (low < high) {
			size_t middle = low + (high - low) / 2;

			if (span_compare(dead[middle].digest, digest) < 0)
				low = middle + 1;
			else
				high = middle;
		}
		for (size_t i = low; i < count && i < low + RECOVERY_SETS_OF_MAX &&
				     span_equal(dead[i].digest, digest);
		     i++)
			add_link(r, line, dead[i].set, false);
	}
	mem_free(dead);
}
