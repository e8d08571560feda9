/*
 * Validates a file of bbolt, etcd's B+tree database, in memory, and iterates over its buckets
 * (named maps) and their keys.
 *
 * Walks the tree depth first with an explicit stack. The keys in branch pages only guide searches,
 * so they are not read. Only the keys in leaf pages are checked for ascending order.
 */
#include "codec/bolt/bolt_read.h"

#include <errno.h>

#include "base/mem.h"
#include "codec/bolt/bolt_format.h"
#include "codec/little_endian.h"

#include "base/banned.h"

enum {
	PAGE_BYTES_MIN = 512,
	PAGE_BYTES_MAX = 1 << 20
};

bool bolt_has_signature(struct span start)
{
	return start.len >= BOLT_SIGNATURE_BYTES &&
	       little_endian_read(start.data + BOLT_HEADER_BYTES, 4) == BOLT_MAGIC;
}

/* Return the fields of the meta page at this offset, or NULL if it is invalid. */
static const char *meta_at(struct span bytes, size_t offset, size_t page_size)
{
	struct span page = span_from(bytes, offset);
	const char *fields;

	if (page.len < page_size || !bolt_has_signature(page))
		return NULL;
	fields = page.data + BOLT_HEADER_BYTES;
	if (little_endian_read(fields + 4, 4) != BOLT_VERSION ||
	    little_endian_read(fields + 8, 4) != page_size ||
	    little_endian_read(fields + BOLT_META_BYTES, 8) != bolt_meta_hash(fields))
		return NULL;
	return fields;
}

/* A crash may have torn either meta page, so the page size is found by trial. */
static const char *find_meta(struct span bytes)
{
	for (size_t size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) {
		const char *first = meta_at(bytes, 0, size), *second = meta_at(bytes, size, size);

		if (first != NULL && second != NULL)
			return little_endian_read(second + 48, 8) >
					       little_endian_read(first + 48, 8)
				       ? second
				       : first;
		if (first != NULL || second != NULL)
			return first != NULL ? first : second;
	}
	return NULL;
}

int bolt_open(struct bolt *file, struct span bytes, struct err *err)
{
	const char *meta = find_meta(bytes);
	uint64_t page_count;
	size_t page_size;

	if (meta == NULL)
		return err_set(err, -EBADMSG, "the database has no valid meta page");
	page_size = (size_t)little_endian_read(meta + 8, 4);
	page_count = little_endian_read(meta + 40, 8);
	if (page_count > bytes.len / page_size)
		return err_set(err, -EBADMSG, "the database is truncated: it has %zu of %llu pages",
			       bytes.len / page_size, (unsigned long long)page_count);
	*file = (struct bolt){ .bytes = bytes,
			       .page_size = page_size,
			       .page_count = page_count,
			       .root = little_endian_read(meta + 16, 8),
			       .is_read = mem_zalloc((size_t)page_count + 1, sizeof(bool)) };
	return 0;
}

void bolt_release(struct bolt *file)
{
	mem_free(file->is_read);
	file->is_read = NULL;
}

void bolt_cursor_init(struct bolt_cursor *c, struct bolt *file, const struct bolt_item *bucket)
{
	*c = (struct bolt_cursor){ .file = file };
	if (bucket != NULL)
		c->bucket = *bucket;
}

/* The following functions return a description of the corruption, or NULL. */

static const char *push(struct bolt_cursor *c, struct span page)
{
	uint64_t type;
	size_t count;

	if (c->depth == LIMIT_BOLT_DEPTH)
		return "a tree is too deep";
	if (page.len < BOLT_HEADER_BYTES)
		return "a page is truncated";
	type = little_endian_read(page.data + 8, 2);
	count = (size_t)little_endian_read(page.data + 10, 2);
	if (type != BOLT_PAGE_LEAF && (type != BOLT_PAGE_BRANCH || count == 0))
		return "a page is neither a leaf nor a branch";
	if (count > (page.len - BOLT_HEADER_BYTES) / BOLT_ELEMENT_BYTES)
		return "a page has too many elements";
	c->path[c->depth++] =
		(struct bolt_level){ .page = page,
				     .is_leaf = type == BOLT_PAGE_LEAF,
				     .count = count,
				     .used = BOLT_HEADER_BYTES + count * BOLT_ELEMENT_BYTES };
	return NULL;
}

static const char *push_page(struct bolt_cursor *c, uint64_t id)
{
	struct bolt *file = c->file;
	const char *page;
	uint64_t count;

	if (id < BOLT_META_PAGES || id >= file->page_count)
		return "a page number is out of range";
	page = file->bytes.data + id * file->page_size;
	count = 1 + little_endian_read(page + 12, 4);
	if (little_endian_read(page, 8) != id)
		return "a page has the wrong number";
	if (count > file->page_count - id)
		return "a page extends past the end";
	for (uint64_t i = id; i < id + count; i++) {
		if (file->is_read[i])
			return "a page is referenced twice";
		file->is_read[i] = true;
	}
	return push(c, span_of(page, (size_t)count * file->page_size));
}

static const char *push_root(struct bolt_cursor *c)
{
	struct span value = c->bucket.value;
	uint64_t root;

	if (c->bucket.key.len == 0)
		return push_page(c, c->file->root);
	if (!c->bucket.is_bucket || value.len < BOLT_BUCKET_BYTES)
		return "a bucket has no header";
	root = little_endian_read(value.data, 8);
	return root != 0 ? push_page(c, root) : push(c, span_from(value, BOLT_BUCKET_BYTES));
}

static const char *read_item(struct bolt_cursor *c, size_t offset, struct bolt_item *item)
{
	struct bolt_level *leaf = &c->path[c->depth - 1];
	const char *element = leaf->page.data + offset;
	uint64_t start = offset + little_endian_read(element + 4, 4);
	uint64_t key_size = little_endian_read(element + 8, 4);
	uint64_t value_size = little_endian_read(element + 12, 4);

	if (start < leaf->used || start + key_size + value_size > leaf->page.len)
		return "an item overlaps another or exceeds its page";
	leaf->used = (size_t)(start + key_size + value_size);
	item->key = span_of(leaf->page.data + start, (size_t)key_size);
	item->value = span_of(leaf->page.data + start + key_size, (size_t)value_size);
	item->is_bucket = (little_endian_read(element, 4) & BOLT_ELEMENT_BUCKET) != 0;
	if (span_compare(item->key, c->last_key) <= 0)
		return "keys are out of order";
	c->last_key = item->key;
	return NULL;
}

int bolt_next(struct bolt_cursor *c, struct bolt_item *item_out, struct err *err)
{
	const char *broken = c->is_started ? NULL : push_root(c);

	c->is_started = true;
	while (broken == NULL && c->depth > 0) {
		struct bolt_level *level = &c->path[c->depth - 1];
		size_t offset = BOLT_HEADER_BYTES + level->index * BOLT_ELEMENT_BYTES;

		if (level->index++ == level->count)
			c->depth--;
		else if (!level->is_leaf)
			broken = push_page(c, little_endian_read(level->page.data + offset + 8, 8));
		else if ((broken = read_item(c, offset, item_out)) == NULL)
			return 1;
	}
	return broken == NULL ? 0 : err_set(err, -EBADMSG, "the database is corrupt: %s", broken);
}
