/*
 * Divides the files of an archive, by directory, into groups that each get one PAR2 recovery set.
 *
 * The items to group (files and existing sets) are sorted by name, so that those below each
 * directory are contiguous. One pass pushes them onto a stack. At the end of each directory, that
 * directory's items on the stack:
 *
 * - form new groups, if there are enough of them;
 * - otherwise join an existing set of that directory, if there is one;
 * - otherwise stay on the stack, to be grouped with those of the parent directory.
 *
 * So however the files are added over time, at most one undersized group remains for each top-level
 * prefix of the names (an "anchor": none, "/", "../" and so on).
 *
 * directory_size is the length of the part of a name that is its directory. A "load" is a number of
 * files and their total size.
 */
#include "bin/ckcheck/recovery/grouping.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

#include "base/banned.h"

struct load {
	uint64_t files, bytes;
};

struct grouping {
	struct group_item **pending; /* the items without a group, in order */
	size_t pending_count;
	uint32_t group_count;
};

static bool is_small(struct load load)
{
	return load.files < GROUP_FILES_MIN && load.bytes < GROUP_BYTES_MIN;
}

static struct load load_of(struct group_item *const *items, size_t count)
{
	struct load load = { 0 };

	for (size_t i = 0; i < count; i++) {
		load.files += items[i]->files;
		load.bytes += items[i]->bytes;
	}
	return load;
}

/* Return the length of the anchor: the prefix up to the last empty, "." or ".." component. */
static size_t anchor_size_of(const char *name)
{
	size_t anchor = 0;

	for (const char *at = name, *slash; (slash = strchr(at, '/')) != NULL; at = slash + 1)
		if (slash - at <= 2 && strspn(at, ".") == (size_t)(slash - at))
			anchor = (size_t)(slash + 1 - name);
	return anchor;
}

/* Return the length of the longest directory prefix, within `limit` bytes, of both names. */
static size_t common_directory(const char *a, const char *b, size_t limit)
{
	size_t size = 0;

	for (size_t i = 0; i < limit && a[i] != '\0' && a[i] == b[i]; i++)
		if (a[i] == '/')
			size = i + 1;
	return size;
}

static int compare_anchors(const struct group_item *a, const struct group_item *b)
{
	return span_compare(span_of(a->name, a->anchor_size), span_of(b->name, b->anchor_size));
}

static int compare_names(const void *left, const void *right)
{
	const struct group_item *a = left, *b = right;
	int order = a->anchor_size + b->anchor_size == 0 ? 0 : compare_anchors(a, b);

	return order != 0 ? order : strcmp(a->name, b->name);
}

/* Order items by directory, with a set before the files of its base directory. */
static int compare_places(const void *left, const void *right)
{
	const struct group_item *a = left, *b = right;
	int order = 0;

	if ((a->is_set || b->is_set) && compare_anchors(a, b) == 0)
		order = span_compare(
			span_of(a->name, a->is_set ? a->directory_size : strlen(a->name)),
			span_of(b->name, b->is_set ? b->directory_size : strlen(b->name)));
	return order != 0 ? order : compare_names(a, b);
}

static int compare_groups(const void *left, const void *right)
{
	const struct group_item *a = left, *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return compare_names(a, b);
}

/* Give the items a new group number. A set on its own needs no group: it is kept as it is. */
static void form_group(struct grouping *g, struct group_item *const *items, size_t count)
{
	if (count == 1 && items[0]->is_set)
		return;
	for (size_t i = 0; i < count; i++)
		items[i]->group = g->group_count;
	g->group_count++;
}

/* Return how many items at the start of `items` are in the same subdirectory, and at least 1. */
static size_t count_unit(struct group_item *const *items, size_t count, size_t directory_size)
{
	size_t end = 1;

	while (end < count && common_directory(items[0]->name, items[end]->name,
					       items[end]->directory_size) > directory_size)
		end++;
	return end;
}

/*
 * Divide the items of a directory into groups of similar size. A "unit" is what stays together: a
 * single item of the directory itself, or all items of one subdirectory.
 */
static void form_groups(struct grouping *g, struct group_item *const *items, size_t count,
			size_t directory_size)
{
	struct load remaining = load_of(items, count), group = { 0 };
	/* Share the files evenly among the fewest groups that can hold them. */
	uint64_t groups_needed = (remaining.files + GROUP_FILES - 1) / GROUP_FILES;
	uint64_t files_max = remaining.files / groups_needed + 1;
	size_t start = 0;

	for (size_t i = 0, unit_count; i < count; i += unit_count) {
		struct load unit;
		bool would_overflow;

		unit_count = count_unit(items + i, count - i, directory_size);
		unit = load_of(items + i, unit_count);
		would_overflow = group.files + unit.files > files_max ||
				 group.bytes + unit.bytes > GROUP_BYTES;
		/* Start a new group here, unless this one or the rest would be too small. */
		if (!is_small(group) && !is_small(remaining) && would_overflow) {
			form_group(g, items + start, i - start);
			start = i;
			group = (struct load){ 0 };
		}
		group.files += unit.files;
		group.bytes += unit.bytes;
		remaining.files -= unit.files;
		remaining.bytes -= unit.bytes;
	}
	form_group(g, items + start, count - start);
}

static bool is_full_set(struct group_item *item)
{
	return item->is_set && !is_small(load_of(&item, 1));
}

/*
 * Group the items of a finished directory, which are on the stack from index `start` on, or leave
 * them there for the parent directory. is_top says that there is no parent.
 */
static void group_directory(struct grouping *g, size_t start, size_t directory_size, bool is_top)
{
	struct group_item **items = g->pending + start, *neighbor = NULL;
	size_t total = g->pending_count - start, ungrouped_count = 0;

	/*
	 * Sets that are large enough leave the stack. Remember one as a neighbor for the remaining
	 * items, preferably the closest one whose name sorts before the last item.
	 */
	for (size_t i = 0; i < total; i++) {
		struct group_item *item = items[i];

		/* Move the files and the undersized sets to the front. */
		if (!is_full_set(item))
			items[ungrouped_count++] = item;
		else if (neighbor == NULL || strcmp(item->name, items[total - 1]->name) < 0)
			neighbor = item;
	}
	g->pending_count = start; /* pop the items off the stack */
	if (ungrouped_count == 0)
		return; /* nothing is left to group */
	if (!is_small(load_of(items, ungrouped_count))) {
		form_groups(g, items, ungrouped_count, directory_size);
	} else if (neighbor != NULL) {
		items[ungrouped_count++] =
			neighbor; /* too few for a group, so they join that set */
		form_group(g, items, ungrouped_count);
	} else if (is_top) {
		form_group(g, items, ungrouped_count); /* the one undersized group */
	} else {
		g->pending_count =
			start + ungrouped_count; /* leave them for the parent directory */
	}
}

/*
 * Call group_directory for each directory in the name of `last`, innermost first, except for those
 * within the first `kept_size` bytes of that name.
 */
static void finish_directories(struct grouping *g, const struct group_item *last, size_t kept_size)
{
	for (size_t size = last->directory_size; size > kept_size; size--) {
		size_t start = g->pending_count;

		if (last->name[size - 1] != '/')
			continue;
		/* Find the items on top of the stack that are in or below this directory. */
		while (start > 0 && g->pending[start - 1]->directory_size >= size &&
		       memcmp(g->pending[start - 1]->name, last->name, size) == 0)
			start--;
		group_directory(g, start, size, false);
	}
}

void grouping_assign(struct group_item *items, size_t count)
{
	struct grouping g = { .pending = mem_zalloc(count, sizeof(struct group_item *)) };

	for (size_t i = 0; i < count; i++) {
		items[i].anchor_size = (uint32_t)anchor_size_of(items[i].name);
		items[i].group = GROUP_NONE;
	}
	if (count > 0)
		qsort(items, count, sizeof(*items), compare_places);
	for (size_t i = 0; i < count; i++) {
		struct group_item *item = &items[i];

		/* A very large file forms a group of its own; all else goes onto the stack. */
		if (item->bytes > GROUP_BYTES && item->files == 1)
			form_group(&g, &item, 1);
		else
			g.pending[g.pending_count++] = item;
		if (i + 1 < count && compare_anchors(item, item + 1) == 0) {
			/* Finish the directories that the next item is not in. */
			finish_directories(
				&g, item,
				common_directory(item->name, item[1].name, item[1].directory_size));
		} else {
			/* This is the last item of its anchor, so finish all, up to the top. */
			finish_directories(&g, item, item->anchor_size);
			group_directory(&g, 0, item->anchor_size, true);
		}
	}
	if (count > 0)
		qsort(items, count, sizeof(*items), compare_groups);
	mem_free(g.pending);
}

struct span grouping_base(const char *first, const char *last)
{
	return span_of(first, common_directory(first, last, SIZE_MAX));
}
