/*
 * Decides which of an archive's PAR2 recovery sets are kept when the sets are brought up to date,
 * and which groups of files get new sets.
 *
 * A set is kept if it is complete, has the requested redundancy, and all its files are intact and
 * still in the manifest with the same digests. A changed, missing or damaged file uses up some of
 * the set's redundancy, so the intact files of such a set are put into new groups.
 *
 * After an interrupted run, two sets may cover the same file. The set with more files is then
 * preferred.
 *
 * The files of a set are its members. An item is a file or a kept set that is passed to
 * grouping_assign (grouping.h), which may merge a kept set with other items into a new group.
 */
#include "bin/ckcheck/recovery/renew_plan.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "bin/ckcheck/recovery/grouping.h"
#include "bin/ckcheck/recovery/set_links.h"

#include "base/banned.h"

struct planner {
	struct renew_plan *plan;
	const struct recovery *r;
	struct group_item *items;
	size_t count, cap;
};

/* Mark a set as kept or not, and its live members as covered or not. */
static void keep_set(struct planner *p, size_t index, bool is_kept)
{
	const struct recovery_set *set = &p->r->sets[index];

	p->plan->is_kept[index] = is_kept;
	for (size_t i = 0; i < set->member_count; i++)
		if (set->members[i].line != RECOVERY_NO_LINE)
			p->plan->is_covered[p->r->leaders[set->members[i].line]] = is_kept;
}

static bool needs_set(const struct planner *p, const struct recovery_member *m)
{
	return recovery_is_intact(recovery_line_of(p->r, m)) &&
	       !p->plan->is_covered[p->r->leaders[m->line]];
}

static bool is_current(const struct planner *p, const struct recovery_set *set, uint32_t redundancy)
{
	for (size_t i = 0; i < set->member_count; i++)
		if (!needs_set(p, &set->members[i]))
			return false;
	return !set->is_damaged && !set->is_removed && set->redundancy == redundancy;
}

static int compare_sets(const void *left, const void *right)
{
	const struct recovery_set *a = *(const struct recovery_set *const *)left;
	const struct recovery_set *b = *(const struct recovery_set *const *)right;

	if (a->member_count != b->member_count)
		return a->member_count > b->member_count ? -1 : 1;
	return (a > b) - (a < b);
}

static void keep_current_sets(struct planner *p, uint32_t redundancy)
{
	const struct recovery *r = p->r;
	const struct recovery_set **sets = mem_zalloc(r->set_count, sizeof(struct recovery_set *));

	for (size_t i = 0; i < r->set_count; i++)
		sets[i] = &r->sets[i];
	qsort(sets, r->set_count, sizeof(struct recovery_set *), compare_sets);
	for (size_t i = 0; i < r->set_count; i++)
		if (is_current(p, sets[i], redundancy))
			keep_set(p, (size_t)(sets[i] - r->sets), true);
	mem_free(sets);
}

static void add_item(struct planner *p, struct group_item item)
{
	p->items = mem_room(p->items, p->count, &p->cap, sizeof(*p->items));
	p->items[p->count++] = item;
}

static void add_file(struct planner *p, uint32_t line, uint64_t size)
{
	const char *name = path_strip_dot(p->r->lines->items[line].name).data;

	add_item(p, (struct group_item){ .name = name,
					 .directory_size = (uint32_t)(path_name(name) - name),
					 .bytes = size,
					 .files = 1,
					 .id = line });
}

/*
 * Add an item for each intact, nonempty file that no kept set covers. Of several hard links to a
 * file, which share a leader, add only the first intact name.
 */
static void add_uncovered_files(struct planner *p)
{
	bool *is_added = mem_zalloc(p->r->line_count, sizeof(*is_added));

	for (uint32_t i = 0; i < p->r->line_count; i++) {
		const struct manifest_edit_line *line = &p->r->lines->items[i];
		const uint32_t leader = p->r->leaders[i];
		uint64_t size;

		if (p->plan->is_covered[leader] || is_added[leader])
			continue;
		if (!set_links_is_file(p->r, i) || !recovery_is_intact(line))
			continue;
		is_added[leader] = true;
		size = recovery_size_of(p->r->lines, line);
		if (size > 0)
			add_file(p, i, size);
	}
	mem_free(is_added);
}

/* Add an item for each kept set, so that the grouping can merge it with new files nearby. */
static void add_kept_sets(struct planner *p)
{
	for (uint32_t s = 0; s < p->r->set_count; s++) {
		const struct recovery_set *set = &p->r->sets[s];
		struct group_item item = { .files = (uint32_t)set->member_count,
					   .id = s,
					   .is_set = true };

		if (!p->plan->is_kept[s])
			continue;
		/* A set is sorted by its first member. What precedes that name is its base. */
		item.name = path_strip_dot(recovery_line_of(p->r, &set->members[0])->name).data;
		item.directory_size = (uint32_t)(strlen(item.name) - strlen(set->members[0].name));
		for (size_t i = 0; i < set->member_count; i++)
			item.bytes += set->members[i].size;
		add_item(p, item);
	}
}

/* Return whether an item is an existing set that the grouping has merged into a new group. */
static bool is_merged_set(const struct group_item *item)
{
	return item->is_set && item->group != GROUP_NONE;
}

/* Replace the sets that were assigned to groups with their files. Return whether there were any. */
static bool dissolve_sets(struct planner *p)
{
	size_t count = p->count;

	for (size_t i = 0; i < count; i++) {
		const struct recovery_set *set;

		if (!is_merged_set(&p->items[i]))
			continue;
		set = &p->r->sets[p->items[i].id];
		keep_set(p, p->items[i].id, false);
		for (size_t n = 0; n < set->member_count; n++)
			add_file(p, set->members[n].line, set->members[n].size);
	}
	if (p->count == count)
		return false; /* no file was added */
	/* Remove the items of the dissolved sets. */
	count = p->count;
	p->count = 0;
	for (size_t i = 0; i < count; i++)
		if (!is_merged_set(&p->items[i]))
			p->items[p->count++] = p->items[i];
	return true;
}

static void begin_group(struct renew_plan *plan, uint32_t redundancy)
{
	plan->groups =
		mem_room(plan->groups, plan->group_count, &plan->group_cap, sizeof(*plan->groups));
	plan->groups[plan->group_count++] =
		(struct renew_group){ .first = plan->line_count, .redundancy = redundancy };
}

static void add_to_group(struct renew_plan *plan, uint32_t line, uint64_t size)
{
	plan->lines = mem_room(plan->lines, plan->line_count, &plan->line_cap, sizeof(line));
	plan->lines[plan->line_count++] = line;
	plan->groups[plan->group_count - 1].count++;
	plan->bytes += size;
}

/* Keep the sets that are up to date, and plan new sets for all other intact files. */
static void plan_all_files(struct planner *p, uint32_t redundancy)
{
	keep_current_sets(p, redundancy);
	add_uncovered_files(p);
	if (p->count == 0)
		return;
	add_kept_sets(p);
	/* A set that is merged into a group turns into its files, which are then regrouped. */
	do
		grouping_assign(p->items, p->count);
	while (dissolve_sets(p));
	/* The items are now sorted by group. The kept sets, with GROUP_NONE, come last. */
	for (size_t i = 0; i < p->count && p->items[i].group != GROUP_NONE; i++) {
		if (i == 0 || p->items[i].group != p->items[i - 1].group)
			begin_group(p->plan, redundancy);
		add_to_group(p->plan, p->items[i].id, p->items[i].bytes);
	}
}

static bool are_all_members_intact(const struct recovery *r, const struct recovery_set *set)
{
	for (size_t i = 0; i < set->member_count; i++)
		if (!recovery_is_intact(recovery_line_of(r, &set->members[i])))
			return false;
	return true;
}

/*
 * Plan to rewrite only the damaged sets, each with its own redundancy and those of its members that
 * are intact and not covered by another set.
 */
static void plan_damaged_sets(struct planner *p)
{
	const struct recovery *r = p->r;

	/* Keep the undamaged sets, and those whose list of members is unreadable. */
	for (size_t s = 0; s < r->set_count; s++) {
		const struct recovery_set *set = &r->sets[s];

		if (set->is_removed || (set->is_damaged && set->member_count > 0))
			continue;
		/* A set that has lost a member may lack redundancy, so its files stay uncovered. */
		if (are_all_members_intact(r, set))
			keep_set(p, s, true);
		else
			p->plan->is_kept[s] = true;
	}
	/* Plan a group for each of the other sets. */
	for (size_t s = 0; s < r->set_count; s++) {
		const struct recovery_set *set = &r->sets[s];
		size_t first_line = p->plan->line_count;

		if (set->is_removed || p->plan->is_kept[s])
			continue;
		for (size_t i = 0; i < set->member_count; i++) {
			if (!needs_set(p, &set->members[i]))
				continue;
			if (p->plan->line_count == first_line) /* the first such member */
				begin_group(p->plan, set->redundancy);
			add_to_group(p->plan, set->members[i].line, set->members[i].size);
		}
	}
}

void renew_plan_make(struct renew_plan *plan, const struct recovery *r, uint32_t redundancy)
{
	struct planner p = { .plan = plan, .r = r };

	*plan = (struct renew_plan){ .is_kept = mem_zalloc(r->set_count, sizeof(bool)),
				     .is_covered = mem_zalloc(r->line_count, sizeof(bool)) };
	if (redundancy > 0)
		plan_all_files(&p, redundancy);
	else
		plan_damaged_sets(&p);
	mem_free(p.items);
}

void renew_plan_release(struct renew_plan *plan)
{
	mem_free(plan->is_kept);
	mem_free(plan->is_covered);
	mem_free(plan->lines);
	mem_free(plan->groups);
}
