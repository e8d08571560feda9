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

/* The offsets of fields in the structures that bolt_format.h describes. */
enum {
	PAGE_TYPE_AT = 8,
	PAGE_ELEMENT_COUNT_AT = 10,
	PAGE_OVERFLOW_COUNT_AT = 12,
	META_VERSION_AT = 4,
	META_PAGE_SIZE_AT = 8,
	META_ROOT_AT = 16,
	META_PAGE_COUNT_AT = 40,
	META_TRANSACTION_AT = 48,
	LEAF_POSITION_AT = 4,
	LEAF_KEY_SIZE_AT = 8,
	LEAF_VALUE_SIZE_AT = 12,
	BRANCH_CHILD_AT = 8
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
	if (little_endian_read(fields + META_VERSION_AT, 4) != BOLT_VERSION ||
	    little_endian_read(fields + META_PAGE_SIZE_AT, 4) != page_size ||
	    little_endian_read(fields + BOLT_META_BYTES, 8) != bolt_meta_hash(fields))
		return NULL;
	return fields;
}

/*
 * Return the fields of the newest valid meta page, or NULL. A crash may have torn either meta page,
 * so the page size is found by trial.
 */
static const char *find_meta(struct span bytes)
{
	for (size_t size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) {
		const char *first = meta_at(bytes, 0, size), *second = meta_at(bytes, size, size);

		if (first != NULL && second != NULL) {
			bool is_second_newer = little_endian_read(second + META_TRANSACTION_AT, 8) >
					       little_endian_read(first + META_TRANSACTION_AT, 8);

			return is_second_newer ? second : first;
		}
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
	page_size = (size_t)little_endian_read(meta + META_PAGE_SIZE_AT, 4);
	page_count = little_endian_read(meta + META_PAGE_COUNT_AT, 8);
	if (page_count > bytes.len / page_size)
		return err_set(err, -EBADMSG, "the database is truncated: it has %zu of %llu pages",
			       bytes.len / page_size, (unsigned long long)page_count);
	*file = (struct bolt){ .bytes = bytes,
			       .page_size = page_size,
			       .page_count = page_count,
			       .root = little_endian_read(meta + META_ROOT_AT, 8),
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

/*
 * Check a page's header, and make the page the deepest level of the cursor's path. Return NULL, or
 * a description of the corruption.
 */
static const char *push(struct bolt_cursor *c, struct span page)
{
	uint64_t type;
	size_t count;
	bool is_branch;

	if (c->depth == LIMIT_BOLT_DEPTH)
		return "a tree is too deep";
	if (page.len < BOLT_HEADER_BYTES)
		return "a page is truncated";
	type = little_endian_read(page.data + PAGE_TYPE_AT, 2);
	count = (size_t)little_endian_read(page.data + PAGE_ELEMENT_COUNT_AT, 2);
	is_branch = type == BOLT_PAGE_BRANCH && count > 0; /* only a leaf may be empty */
	if (type != BOLT_PAGE_LEAF && !is_branch)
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

/*
 * Descend into the page with this number, which overflow pages may extend, and mark them all as
 * visited. Return NULL, or a description of the corruption.
 */
static const char *push_page(struct bolt_cursor *c, uint64_t id)
{
	struct bolt *file = c->file;
	const char *page;
	uint64_t count;

	if (id < BOLT_META_PAGES || id >= file->page_count)
		return "a page number is out of range";
	page = file->bytes.data + id * file->page_size;
	count = 1 + little_endian_read(page + PAGE_OVERFLOW_COUNT_AT, 4);
	/* A page starts with its own number. */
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

/*
 * Descend into the root page of the cursor's bucket, or of the whole file. Return NULL, or a
 * description of the corruption.
 */
static const char *push_root(struct bolt_cursor *c)
{
	struct span value = c->bucket.value;
	uint64_t root;

	if (c->bucket.key.len == 0)
		return push_page(c, c->file->root);
	if (!c->bucket.is_bucket || value.len < BOLT_BUCKET_BYTES)
		return "a bucket has no header";
	root = little_endian_read(value.data, 8);
	/* Root 0 means that the only page of the bucket follows its header inline. */
	return root != 0 ? push_page(c, root) : push(c, span_from(value, BOLT_BUCKET_BYTES));
}

/*
 * Decode the element at this offset of the current leaf page. Return NULL, or a description of the
 * corruption.
 */
static const char *read_item(struct bolt_cursor *c, size_t offset, struct bolt_item *item)
{
	struct bolt_level *leaf = &c->path[c->depth - 1];
	const char *element = leaf->page.data + offset;
	uint64_t key_at = offset + little_endian_read(element + LEAF_POSITION_AT, 4);
	uint64_t key_size = little_endian_read(element + LEAF_KEY_SIZE_AT, 4);
	uint64_t value_size = little_endian_read(element + LEAF_VALUE_SIZE_AT, 4);

	/* leaf->used is where the previous item's data ends. */
	if (key_at < leaf->used || key_at + key_size + value_size > leaf->page.len)
		return "an item overlaps another or exceeds its page";
	leaf->used = (size_t)(key_at + key_size + value_size);
	item->key = span_of(leaf->page.data + key_at, (size_t)key_size);
	item->value = span_of(leaf->page.data + key_at + key_size, (size_t)value_size);
	item->is_bucket = (little_endian_read(element, 4) & BOLT_ELEMENT_BUCKET) != 0;
	if (span_compare(item->key, c->last_key) <= 0)
		return "keys are out of order";
	c->last_key = item->key;
	return NULL;
}

int bolt_next(struct bolt_cursor *c, struct bolt_item *item_out, struct err *err)
{
	const char *corruption = c->is_started ? NULL : push_root(c);

	c->is_started = true;
	while (corruption == NULL && c->depth > 0) {
		struct bolt_level *level = &c->path[c->depth - 1];
		size_t offset = BOLT_HEADER_BYTES + level->index * BOLT_ELEMENT_BYTES;

		if (level->index++ == level->count) {
			c->depth--; /* the page is exhausted, so return to its parent */
		} else if (!level->is_leaf) {
			const char *element = level->page.data + offset;

			corruption = push_page(c, little_endian_read(element + BRANCH_CHILD_AT, 8));
		} else {
			corruption = read_item(c, offset, item_out);
			if (corruption == NULL)
				return 1;
		}
	}
	return corruption == NULL
		       ? 0
		       : err_set(err, -EBADMSG, "the database is corrupt: %s", corruption);
}
