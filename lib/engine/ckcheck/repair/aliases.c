/*
 * Finds the listed names that may be aliases of each other.
 *
 * A name is respelled if its file exists, although a directory on its path does not list that
 * component byte for byte. Most disks have no such name, and then listing the directories is
 * enough. Otherwise, all files are grouped by size and mtime. A respelled file name may be an alias
 * of any other name in its group. If only a directory is respelled, the file names must be equal
 * too.
 */
#include "engine/ckcheck/repair/aliases.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/file.h"
#include "os/random.h"

#include "base/banned.h"

struct listed_name {
	const char *name; /* NULL: there is none with this index */
	const char *other; /* a name that may lead to the same file, or NULL */
	bool is_missing, has_respelled_name, has_respelled_directory;
};

struct aliases {
	struct listed_name *items;
	size_t count;
};

struct alias_search {
	const struct subtree *tree;
	const char *base; /* empty, or with a final slash */
	struct buf path; /* base, followed by the current name */
	uint64_t seed;
	struct map entries; /* the paths that were listed, and "DIRECTORY/" -> whether it was */
};

enum listing {
	LISTING_HAS_ENTRY,
	LISTING_LACKS_ENTRY,
	LISTING_FAILED
};

static const char *set_path(struct alias_search *s, const char *name)
{
	buf_reset(&s->path);
	buf_add_str(&s->path, s->base);
	buf_add_str(&s->path, name);
	return s->path.data;
}

/* Record the entries of a directory, whose path is empty or ends with a slash. */
static void list_directory(struct alias_search *s, struct span directory)
{
	struct buf path = BUF_INIT(SIZE_MAX / 2);
	struct directory d;

	buf_addf(&path, "%.*s.", (int)directory.len, directory.data);
	for (d = subtree_list(s->tree, path.data); directory_next(&d);) {
		buf_reset(&path);
		buf_add(&path, directory);
		buf_add_str(&path, d.name);
		(void)map_add(&s->entries, buf_span(&path), 0); /* a listing may repeat an entry */
	}
	(void)map_add(&s->entries, directory, directory_close(&d) == 0); /* the key is new */
	buf_release(&path);
}

/* Look up a component of s->path in the listing of its directory. */
static enum listing look_up(struct alias_search *s, struct span component)
{
	const struct span directory =
		span_of(s->path.data, (size_t)(component.data - s->path.data));

	if (component.len == 0 || span_equal(component, SPAN_LITERAL(".")) ||
	    span_equal(component, SPAN_LITERAL("..")))
		return LISTING_HAS_ENTRY;
	if (map_find(&s->entries, directory) == NULL)
		list_directory(s, directory);
	if (map_find(&s->entries, span_of(directory.data, directory.len + component.len)) != NULL)
		return LISTING_HAS_ENTRY;
	return *map_find(&s->entries, directory) ? LISTING_LACKS_ENTRY : LISTING_FAILED;
}

/* Find out whether a name is missing or respelled. */
static void examine(struct alias_search *s, struct listed_name *item)
{
	const char *path = set_path(s, item->name);
	struct span rest = span_from(buf_span(&s->path), strlen(s->base)), component;
	enum listing last = LISTING_HAS_ENTRY;
	bool has_unlisted_directory = false;
	struct stat st;

	while (span_cut(&rest, '/', &component)) {
		has_unlisted_directory |= last == LISTING_LACKS_ENTRY;
		last = look_up(s, component);
	}
	item->is_missing =
		last != LISTING_HAS_ENTRY && file_is_absent(subtree_lstat(s->tree, path, &st));
	item->has_respelled_name = !item->is_missing && last == LISTING_LACKS_ENTRY;
	item->has_respelled_directory = !item->is_missing && has_unlisted_directory;
}

/*
 * Group the files by size and mtime and, if by_file_name is set, by their file names. Give each
 * member of a group that has a respelled name another member as its alias.
 */
static void pair_up(struct alias_search *s, struct aliases *a, bool by_file_name)
{
	struct buf key = BUF_INIT(SIZE_MAX / 2);
	/* For each name, the first of its group; and for each first name, the group's suspect. */
	size_t *firsts = mem_zalloc(a->count, sizeof(*firsts));
	const char **suspects = mem_zalloc(a->count, sizeof(*suspects));
	struct map groups;

	map_init(&groups, s->seed);
	for (size_t i = 0; i < a->count; i++) {
		const struct listed_name *item = &a->items[i], *first;
		struct stat st;

		firsts[i] = i;
		if (item->name == NULL ||
		    subtree_stat_regular(s->tree, set_path(s, item->name), &st) < 0)
			continue;
		buf_reset(&key);
		buf_add(&key, span_of(&st.st_size, sizeof(st.st_size)));
		buf_add(&key, span_of(&st.st_mtim, sizeof(st.st_mtim)));
		buf_add_str(&key, by_file_name ? path_name(item->name) : "");
		if (map_add(&groups, buf_span(&key), i))
			continue;
		firsts[i] = *map_find(&groups, buf_span(&key));
		first = &a->items[firsts[i]];
		if (by_file_name ? item->has_respelled_directory || first->has_respelled_directory
				 : item->has_respelled_name || first->has_respelled_name)
			suspects[firsts[i]] = item->name;
	}
	for (size_t i = 0; i < a->count; i++)
		if (suspects[firsts[i]] != NULL)
			a->items[i].other = a->items[i].name == suspects[firsts[i]]
						    ? a->items[firsts[i]].name
						    : suspects[firsts[i]];
	map_release(&groups);
	buf_release(&key);
	mem_free(suspects);
	mem_free(firsts);
}

struct aliases *aliases_find(const struct subtree *tree, const char *base, aliases_name_fn *name_at,
			     const void *list, size_t count)
{
	char *prefix = path_join(span_str(base), SPAN_LITERAL(""));
	struct alias_search s = { .tree = tree, .base = prefix, .path = BUF_INIT(SIZE_MAX / 2) };
	struct aliases *a = mem_alloc(sizeof(*a));
	bool has_respelled_name = false, has_respelled_directory = false;

	*a = (struct aliases){ .items = mem_zalloc(count, sizeof(*a->items)), .count = count };
	random_fill(&s.seed, sizeof(s.seed));
	map_init(&s.entries, s.seed);
	for (size_t i = 0; i < count; i++) {
		struct listed_name *item = &a->items[i];

		item->name = name_at(list, i);
		if (item->name != NULL)
			examine(&s, item);
		has_respelled_name |= item->has_respelled_name;
		has_respelled_directory |= item->has_respelled_directory;
	}
	if (has_respelled_name)
		pair_up(&s, a, false);
	if (has_respelled_directory)
		pair_up(&s, a, true);
	map_release(&s.entries);
	buf_release(&s.path);
	mem_free(prefix);
	return a;
}

void aliases_free(struct aliases *a)
{
	if (a != NULL)
		mem_free(a->items);
	mem_free(a);
}

int aliases_check(const struct aliases *a, size_t index, struct err *err)
{
	const struct listed_name *item = index < a->count ? &a->items[index] : NULL;

	if (item == NULL || (item->other == NULL && !item->is_missing))
		return 0;
	if (item->other == NULL)
		return err_set_hinted(
			err, -ENOTUNIQ,
			"it has appeared during this run, perhaps under another listed name",
			"run the repair again");
	return err_set_hinted(
		err, -ENOTUNIQ,
		ERR_TEXT("this disk may take it for the same file as %s", item->other),
		"keep these files on a disk that distinguishes their names, such as ext4");
}
