/*
 * Finds the names in a manifest or set that the file system may treat as the same file ("aliases"),
 * such as IMG.JPG and img.jpg on exFAT, so that repairing one does not overwrite the other.
 *
 * A path is "respelled" if its file exists, although one of its components does not appear byte for
 * byte in the listing of the parent directory. Most disks have no such path, and then listing the
 * directories is all the work.
 *
 * Otherwise, all files are grouped by size and mtime. A path whose last component is respelled may
 * be an alias of any other path in its group. If only a directory in the path is respelled, the
 * last components of the two paths must also be equal.
 */
#include "bin/ckcheck/repair/aliases.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/fs/file.h"
#include "os/random.h"

#include "base/banned.h"

struct listed_name {
	const char *name;
	const char *other; /* a name that may lead to the same file, or NULL */
	uint64_t checksum; /* a hash of it */
	struct {
		int64_t size, seconds, nanoseconds;
	} stamp; /* valid if is_regular */
	bool is_missing, is_regular, has_respelled_name, has_respelled_directory;
};

struct aliases {
	struct map indexes; /* by name */
	struct listed_name *items;
	size_t count, cap;
	uint64_t seed;
};

/* Files with the same size and mtime. */
struct alias_group {
	const struct listed_name *first, *different; /* NULL, or the first with another checksum */
	bool has_respelled;
};

struct alias_search {
	const struct subtree *tree;
	const char *base; /* empty, or with a final slash */
	struct buf path; /* base, followed by the current name */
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
	/* The directory's own key says whether its listing is complete. */
	return *map_find(&s->entries, directory) ? LISTING_LACKS_ENTRY : LISTING_FAILED;
}

/*
 * Find out whether a listed file is missing, or else whether its name or one of its directories is
 * "respelled": the file exists, but the parent's listing lacks that exact spelling.
 */
static void examine(struct alias_search *s, struct listed_name *item)
{
	const char *path = set_path(s, item->name);
	struct span rest = span_from(buf_span(&s->path), strlen(s->base)), component;
	enum listing last_listing = LISTING_HAS_ENTRY;
	bool has_unlisted_directory = false;
	struct stat st;

	/* Look up each component. When another follows, the previous one was a directory. */
	while (span_cut(&rest, '/', &component)) {
		has_unlisted_directory |= last_listing == LISTING_LACKS_ENTRY;
		last_listing = look_up(s, component);
	}
	/* Ask the file system only if the listing does not show the name. */
	item->is_missing = last_listing != LISTING_HAS_ENTRY &&
			   file_is_absent(subtree_lstat(s->tree, path, &st));
	item->has_respelled_name = !item->is_missing && last_listing == LISTING_LACKS_ENTRY;
	item->has_respelled_directory = !item->is_missing && has_unlisted_directory;
}

static void read_stamp(struct alias_search *s, struct listed_name *item)
{
	struct stat st;

	item->is_regular = !item->is_missing &&
			   subtree_stat_regular(s->tree, set_path(s, item->name), &st) == 0;
	if (!item->is_regular)
		return;
	item->stamp.size = st.st_size;
	item->stamp.seconds = st.st_mtim.tv_sec;
	item->stamp.nanoseconds = st.st_mtim.tv_nsec;
}

/*
 * Find possible aliases. Group the files by size and mtime (their stamp) and, if by_file_name is
 * set, also by their last component. In a group with a respelled path, any two members may be one
 * file. That matters only if they are listed with different contents, so set `other` in each member
 * to the name of one that differs from it.
 */
static void find_possible_aliases(struct aliases *a, bool by_file_name)
{
	struct alias_group *groups = mem_zalloc(a->count, sizeof(*groups)); /* by first member */
	size_t *first_index = mem_zalloc(a->count, sizeof(*first_index));
	struct buf key = BUF_INIT(SIZE_MAX / 2);
	struct map keys;

	map_init(&keys, a->seed);
	/* Form the groups. */
	for (size_t i = 0; i < a->count; i++) {
		const struct listed_name *item = &a->items[i];
		struct alias_group *group;
		bool starts_group;

		buf_reset(&key);
		buf_add(&key, span_of(&item->stamp, sizeof(item->stamp)));
		buf_add_str(&key, by_file_name ? path_name(item->name) : "");
		/* An item starts a group if its key is new, or if it is no regular file. */
		starts_group = !item->is_regular || map_add(&keys, buf_span(&key), i);
		first_index[i] = starts_group ? i : *map_find(&keys, buf_span(&key));
		group = &groups[first_index[i]];
		group->first = &a->items[first_index[i]];
		/* Remember one member whose contents differ from those of the first. */
		if (group->different == NULL && item->checksum != group->first->checksum)
			group->different = item;
		group->has_respelled |=
			by_file_name ? item->has_respelled_directory : item->has_respelled_name;
	}
	/* Give each member of a suspect group a partner with other contents. */
	for (size_t i = 0; i < a->count; i++) {
		const struct alias_group *group = &groups[first_index[i]];
		struct listed_name *item = &a->items[i];

		if (!group->has_respelled || group->different == NULL)
			continue;
		if (item->checksum == group->first->checksum)
			item->other = group->different->name;
		else
			item->other = group->first->name;
	}
	map_release(&keys);
	buf_release(&key);
	mem_free(first_index);
	mem_free(groups);
}

struct aliases *aliases_new(void)
{
	struct aliases *a = mem_zalloc(1, sizeof(*a));

	random_fill(&a->seed, sizeof(a->seed));
	map_init(&a->indexes, a->seed);
	return a;
}

void aliases_free(struct aliases *a)
{
	if (a == NULL)
		return;
	map_release(&a->indexes);
	mem_free(a->items);
	mem_free(a);
}

void aliases_add(struct aliases *a, const char *name, struct span checksum)
{
	if (!map_add(&a->indexes, span_str(name), a->count))
		return;
	a->items = mem_room(a->items, a->count, &a->cap, sizeof(a->items[0]));
	a->items[a->count++] = (struct listed_name){ .checksum = xxh3(checksum, a->seed) };
}

void aliases_search(struct aliases *a, const struct subtree *tree, const char *base)
{
	char *prefix = path_join(span_str(base), SPAN_LITERAL(""));
	struct alias_search s = { .tree = tree, .base = prefix, .path = BUF_INIT(SIZE_MAX / 2) };
	bool has_respelled = false;

	map_init(&s.entries, a->seed);
	for (size_t i = 0; i < a->count; i++) {
		a->items[i].name = a->indexes.entries[i].key.data; /* the map owns the names */
		examine(&s, &a->items[i]);
		has_respelled |=
			a->items[i].has_respelled_name || a->items[i].has_respelled_directory;
	}
	map_release(&s.entries);
	if (has_respelled) {
		for (size_t i = 0; i < a->count; i++)
			read_stamp(&s, &a->items[i]);
		find_possible_aliases(a, false); /* for respelled file names */
		find_possible_aliases(a,
				      true); /* for respelled directories, with equal file names */
	}
	buf_release(&s.path);
	mem_free(prefix);
}

int aliases_check(const struct aliases *a, const char *name, struct err *err)
{
	const uint64_t *index = map_find(&a->indexes, span_str(name));
	const struct listed_name *item = index == NULL ? NULL : &a->items[*index];

	if (item == NULL)
		return 0; /* the name is not listed */
	if (item->other == NULL && !item->is_missing)
		return 0; /* it existed during the search, and has no possible alias */
	if (item->other == NULL) /* it was missing during the search */
		return err_set_hinted(
			err, -ENOTUNIQ,
			"it has appeared during this run, perhaps under another listed name",
			"run the repair again");
	return err_set_hinted(
		err, -ENOTUNIQ,
		ERR_TEXT("this disk may take it for the same file as %s", item->other),
		"keep these files on a disk that distinguishes their names, such as ext4");
}
