/*
 * Matches the names in a manifest or set with files on disk whose names differ only in Unicode
 * normalization.
 *
 * Two names are equivalent if they have the same canonical decomposition (NFD, Unicode Standard
 * Annex 15). A name may mix composed and decomposed characters, so trying both forms is not enough.
 * Instead, each directory is read once, and its entries are compared with the name.
 */
#include "bin/ckcheck/scan/unicode_names.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "codec/hash/xxh.h"
#include "collections/compare.h"
#include "os/fs/directory.h"
#include "os/log.h"
#include "bin/ckcheck/scan/name_fold.h"
#include "bin/ckcheck/scan/unistring_library.h"

#include "base/banned.h"

enum {
	NFD_GROWTH_MAX = 3, /* the factor by which decomposition can lengthen UTF-8 */
	COMPONENT_BYTES_MAX = NFD_GROWTH_MAX * NAME_MAX
};

/* A value in `variants`: several directory entries are equivalent, so none of them is chosen. */
#define AMBIGUOUS UINT64_MAX

/* The result of following a listed name through the file system. */
struct name_lookup {
	struct buf path; /* starts with the base directory */
	size_t base_size;
	size_t respelled_size; /* size of path after the last respelled component; 0 if none is */
	bool exists;
};

bool unicode_names_is_ascii(struct span text)
{
	unsigned bits = 0;

	for (size_t i = 0; i < text.len; i++)
		bits |= (unsigned char)text.data[i];
	return bits < 0x80;
}

static struct span strip_dot(struct span name)
{
	while (span_starts(name, SPAN_LITERAL("./")))
		name = span_from(name, 2);
	return name;
}

static uint64_t hash_of(struct span name)
{
	return xxh3(strip_dot(name), 0);
}

/* Append the decomposition of a path component. Return false if it is not valid UTF-8. */
static bool add_normalized(struct buf *to, struct span component)
{
	const uint8_t *bytes = (const uint8_t *)component.data;
	uint8_t result[NFD_GROWTH_MAX * COMPONENT_BYTES_MAX + 1];
	size_t size = sizeof(result);

	/* u8_normalize would map all invalid bytes to the same character. */
	if (component.len > COMPONENT_BYTES_MAX || !utf8_is_valid(component))
		return false;
	/* The result always fits, so the library allocates none. */
	if (unistring()->u8_normalize(unistring()->uninorm_nfd, bytes, component.len, result,
				      &size) != result)
		return false;
	buf_add(to, span_of(result, size));
	return buf_error(to) == 0;
}

/* Return whether a name or a component has no other spelling. */
static bool is_unique(const struct unicode_names *u, struct span name)
{
	return !u->folds && unicode_names_is_ascii(name);
}

/* Set `key` to the key in `variants` for an entry of a directory. Return false if there is none. */
static bool make_key(const struct unicode_names *u, struct buf *key, struct span directory,
		     struct span entry)
{
	buf_reset(key);
	buf_add(key, directory);
	if (!u->folds)
		return !is_unique(u, entry) && add_normalized(key, entry);
	name_fold_add(key, entry);
	return buf_error(key) == 0;
}

/* Record the entries of a directory, whose path is empty or ends with a slash. */
static void read_directory(struct unicode_names *u, const struct buf *directory, struct buf *key)
{
	struct directory dir = subtree_list(u->tree, directory->size == 0 ? "." : directory->data);

	while (directory_next(&dir)) {
		struct span name = span_str(dir.name);

		if (!make_key(u, key, buf_span(directory), name))
			continue; /* the name is ASCII, or cannot be normalized */
		(void)map_add(&u->spellings, name, u->spellings.count); /* it may be known */
		/*
		 * `variants` maps the normalized name (key) to the index of its real spelling in
		 * `spellings`. If two entries have the same normalized name, neither is chosen.
		 */
		if (!map_add(&u->variants, buf_span(key), *map_find(&u->spellings, name)))
			*map_find(&u->variants, buf_span(key)) = AMBIGUOUS;
	}
	(void)directory_close(&dir); /* the caller reports the listed file as missing */
}

/* Return the only entry of a directory that is equivalent to `component`, or an empty span. */
static struct span find_variant(struct unicode_names *u, const struct buf *directory,
				struct span component)
{
	struct buf key = BUF_INIT(LIMIT_RECORD_BYTES);
	const uint64_t *index = NULL;

	if (map_add(&u->directories, buf_span(directory), 0))
		read_directory(u, directory, &key);
	if (make_key(u, &key, buf_span(directory), component))
		index = map_find(&u->variants, buf_span(&key));
	buf_release(&key);
	return index == NULL || *index == AMBIGUOUS ? SPAN_LITERAL("")
						    : u->spellings.entries[*index].key;
}

/* Return whether directory + name is known not to exist. Its NFD form may be too long to exist. */
static bool is_absent(const struct subtree *tree, const struct buf *directory, struct span name)
{
	char path[PATH_MAX];
	struct stat st;
	int r;

	if (buf_error(directory) < 0 || directory->size + name.len >= sizeof(path))
		return false;
	memcpy(path, buf_span(directory).data, directory->size);
	memcpy(path + directory->size, name.data, name.len);
	path[directory->size + name.len] = '\0';
	r = subtree_lstat(tree, path, &st);
	return r == -ENOENT || r == -ENAMETOOLONG;
}

/*
 * Return true if the lookups so far show, without a system call, that `name` has no other spelling.
 * This makes a long list of missing files cheap.
 */
static bool is_known_to_lack_variant(struct unicode_names *u, struct span base, struct span name)
{
	const char *slash = memrchr(name.data, '/', name.len);
	const size_t size = slash == NULL ? 0 : (size_t)(slash - name.data) + 1;
	struct buf directory = BUF_INIT(SIZE_MAX);
	bool lacks_variant;

	if (u->lost.size > 0 && span_starts(name, buf_span(&u->lost)))
		return true;
	buf_add(&directory, base);
	buf_add(&directory, span_of(name.data, size));
	lacks_variant = map_find(&u->directories, buf_span(&directory)) != NULL &&
			find_variant(u, &directory, span_from(name, size)).len == 0;
	buf_release(&directory);
	return lacks_variant;
}

/*
 * Follow `name` through the file system, and build its path on disk in lookup->path, which the
 * caller releases. Replace each missing component with the directory entry that differs from it
 * only in normalization. If lookup->respelled_size stays 0, the name must be used as it is.
 */
static void look_up(struct unicode_names *u, struct span name, struct name_lookup *lookup)
{
	*lookup = (struct name_lookup){ .path = BUF_INIT(LIMIT_RECORD_BYTES), .exists = true };
	if (is_unique(u, name))
		return;
	if (u->base != NULL && name.data[0] != '/')
		buf_addf(&lookup->path, "%s/", u->base);
	lookup->base_size = lookup->path.size;
	if (is_known_to_lack_variant(u, buf_span(&lookup->path), name))
		return;
	if (!is_absent(u->tree, &lookup->path, name))
		return; /* the exact spelling wins */
	while (name.len > 0 && lookup->exists) {
		const char *slash = memchr(name.data, '/', name.len);
		size_t size = slash == NULL ? name.len : (size_t)(slash - name.data);
		struct span component = span_of(name.data, size);

		if (size > 0 && is_absent(u->tree, &lookup->path, component)) {
			/* Look for another spelling. Empty means none. */
			component = is_unique(u, component)
					    ? SPAN_LITERAL("")
					    : find_variant(u, &lookup->path, component);
			lookup->exists = component.len > 0;
			if (!lookup->exists)
				break; /* the component is missing in every spelling */
			/* Remember where the last replaced component ends. */
			lookup->respelled_size = lookup->path.size + component.len;
		}
		buf_add(&lookup->path, component);
		if (slash != NULL)
			buf_add_char(&lookup->path, '/');
		name = span_from(name, size + (slash != NULL));
	}
	if (!lookup->exists && lookup->respelled_size == 0 && span_find(name, '/') < name.len) {
		buf_reset(&u->lost);
		buf_add(&u->lost, span_from(buf_span(&lookup->path), lookup->base_size));
		buf_add(&u->lost, span_of(name.data, span_find(name, '/') + 1));
	}
	/* After a missing component, the rest of the name is kept as it is. */
	buf_add(&lookup->path, name);
	if (buf_error(&lookup->path) < 0)
		lookup->respelled_size = 0;
}

/* Return whether a path is a listed name, or a directory in one. */
static bool is_listed(struct unicode_names *u, struct span path)
{
	uint64_t hash = hash_of(path);

	if (u->listed_count == 0)
		return false;
	if (!u->is_sorted)
		qsort(u->listed, u->listed_count, sizeof(hash), compare_u64);
	u->is_sorted = true;
	return bsearch(&hash, u->listed, u->listed_count, sizeof(hash), compare_u64) != NULL;
}

/* Reserve the path that was found for a listed name. Return false if it belongs to another. */
static bool claim(struct unicode_names *u, const struct name_lookup *l, struct span name)
{
	struct span path = span_from(buf_span(&l->path), l->base_size);

	if (is_listed(u, path))
		return false;
	/* If the list has both spellings of a directory, one of the two directories was lost. */
	if (!l->exists && is_listed(u, span_of(path.data, l->respelled_size - l->base_size)))
		return false;
	return map_add(&u->claims, strip_dot(path), hash_of(name)) ||
	       *map_find(&u->claims, strip_dot(path)) == hash_of(name);
}

void unicode_names_init(struct unicode_names *u, const struct subtree *tree, const char *base)
{
	*u = (struct unicode_names){ .tree = tree, .base = base, .lost = BUF_INIT(SIZE_MAX) };
	map_init(&u->directories, 0);
	map_init(&u->variants, 0);
	map_init(&u->spellings, 0);
	map_init(&u->claims, 0);
}

void unicode_names_init_folding(struct unicode_names *u, const struct subtree *tree)
{
	unicode_names_init(u, tree, NULL);
	u->folds = true;
}

void unicode_names_release(struct unicode_names *u)
{
	mem_free(u->listed);
	buf_release(&u->lost);
	map_release(&u->directories);
	map_release(&u->variants);
	map_release(&u->spellings);
	map_release(&u->claims);
	unicode_names_init(u, u->tree, u->base);
}

void unicode_names_add(struct unicode_names *u, struct span name)
{
	bool is_component_ascii = true;

	if (is_unique(u, name))
		return;
	/*
	 * Record the hash of the whole name, and of each directory in it whose last component is
	 * not ASCII.
	 */
	for (size_t end = 0; end <= name.len; end++) {
		bool is_boundary = end == name.len || name.data[end] == '/';

		if (!is_boundary) {
			is_component_ascii &= (unsigned char)name.data[end] < 0x80;
			continue;
		}
		if (is_component_ascii && end < name.len)
			continue; /* an ASCII component is never respelled */
		u->listed =
			mem_room(u->listed, u->listed_count, &u->listed_cap, sizeof(*u->listed));
		u->listed[u->listed_count++] = hash_of(span_of(name.data, end));
		is_component_ascii = true;
	}
	u->is_sorted = false;
}

bool unicode_names_has_variant(struct unicode_names *u, struct span name)
{
	struct name_lookup l;

	look_up(u, name, &l);
	buf_release(&l.path);
	return l.respelled_size > 0;
}

char *unicode_names_match(struct unicode_names *u, struct span name)
{
	char *result = NULL;
	struct name_lookup l;

	look_up(u, name, &l);
	if (l.respelled_size > 0 && claim(u, &l, name))
		result = mem_copy(l.path.data + l.base_size, l.path.size - l.base_size);
	buf_release(&l.path);
	return result;
}

void unicode_names_replace(struct unicode_names *u, char **name)
{
	char *match = unicode_names_match(u, span_str(*name));

	if (match == NULL)
		return;
	mem_free(*name);
	*name = match;
}

struct span unicode_names_normalize(struct span name, struct buf *to)
{
	buf_reset(to);
	while (name.len > 0) {
		size_t size = span_find(name, '/');
		struct span component = span_of(name.data, size < name.len ? size + 1 : size);

		if (unicode_names_is_ascii(component) || !add_normalized(to, component))
			buf_add(to, component);
		name = span_from(name, component.len);
	}
	return buf_error(to) < 0 ? SPAN_LITERAL("") : buf_span(to);
}
