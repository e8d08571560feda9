/*
 * Finds the namespace in a store URL, adds its prefix to the keys of requests, and removes it from
 * those of replies.
 *
 * A name cannot contain a slash, so no namespace's prefix starts with that of another. The prefix
 * keeps the order of keys, so a range in a namespace is a single range in the store.
 */
#include "client/namespace.h"

#include <string.h>

#include "base/mem.h"
#include "base/url.h"

#include "base/banned.h"

#define PARAMETER "namespace="
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* --- URLs. */

/* Return the value of the first "?namespace=" or "&namespace=" in text; data is NULL if none. */
static struct span find_value(struct span text)
{
	for (size_t i = 0; i < text.len; i++) {
		struct span rest = span_from(text, i + 1);

		if ((text.data[i] == '?' || text.data[i] == '&') &&
		    span_starts(rest, SPAN_LITERAL(PARAMETER))) {
			rest = span_from(rest, strlen(PARAMETER));
			return span_of(rest.data, span_find(rest, '&'));
		}
	}
	return (struct span){ .data = NULL };
}

/* url_split does not apply: a path or a password may contain any of its delimiters. */
struct span namespace_of_url(struct span url)
{
	return find_value(span_from(url, span_find(url, '?')));
}

const char *namespace_validate_url(const char *url)
{
	struct span name = namespace_of_url(span_str(url));

	if (name.data == NULL)
		return NULL;
	if (name.len == 0 || name.len > NAMESPACE_NAME_BYTES ||
	    strspn(name.data, NAME_CHARACTERS) < name.len)
		return "the namespace must have 1 to 64 letters, digits or any of \"._-\"";
	if (find_value(span_str(name.data + name.len)).data != NULL)
		return "the namespace is specified twice";
	return NULL;
}

char *namespace_remove_from_url(const char *url)
{
	char *copy = mem_copy(url, strlen(url));

	(void)url_remove_parameter(copy, PARAMETER);
	return copy;
}

/* --- Keys. */

struct span namespace_prefix_of_key(struct span key)
{
	const struct span root = SPAN_LITERAL(NAMESPACE_ROOT);
	size_t size;

	if (!span_starts(key, root))
		return span_of(key.data, 0);
	size = root.len + span_find(span_from(key, root.len), '/') + 1; /* through the slash */
	if (size > key.len || size >= NAMESPACE_PREFIX_BYTES)
		return span_of(key.data, 0); /* there is no slash, or the name is too long */
	return span_of(key.data, size);
}

/* An empty key stays empty: the store refuses it, and as the end of a range it means "one key". */
static struct span add_to_key(struct span prefix, struct span key, struct arena *a)
{
	char *joined;

	if (key.len == 0)
		return key;
	joined = arena_alloc(a, prefix.len + key.len, 1);
	memcpy(joined, prefix.data, prefix.len);
	memcpy(joined + prefix.len, key.data, key.len);
	return span_of(joined, prefix.len + key.len);
}

struct kv_keys namespace_add_to_keys(struct span prefix, struct kv_keys keys, struct arena *a)
{
	struct kv_keys stored = { add_to_key(prefix, keys.key, a),
				  add_to_key(prefix, keys.end, a) };

	/* A range without an upper bound ends where the namespace does. */
	if (span_equal(keys.end, SPAN_LITERAL("\0"))) {
		char *end = arena_copy(a, prefix);

		end[prefix.len - 1]++;
		stored.end = span_of(end, prefix.len);
	}
	return stored;
}

static struct kv_op add_to_op(struct span prefix, struct kv_op op, struct arena *a)
{
	switch (op.type) {
	case KV_OP_RANGE:
		op.range.keys = namespace_add_to_keys(prefix, op.range.keys, a);
		break;
	case KV_OP_PUT:
		op.put.key = add_to_key(prefix, op.put.key, a);
		break;
	case KV_OP_DELETE:
		op.del.keys = namespace_add_to_keys(prefix, op.del.keys, a);
		break;
	case KV_OP_TXN:
	case KV_OP_NONE:
		break;
	}
	return op;
}

struct kv_program namespace_add_to_program(struct span prefix, const struct kv_program *p,
					   struct arena *a)
{
	struct kv_program stored = { .op_count = p->op_count, .compare_count = p->compare_count };

	stored.ops = arena_alloc(a, p->op_count, sizeof(p->ops[0]));
	for (size_t i = 0; i < p->op_count; i++)
		stored.ops[i] = add_to_op(prefix, p->ops[i], a);
	stored.compares = arena_alloc(a, p->compare_count, sizeof(p->compares[0]));
	for (size_t i = 0; i < p->compare_count; i++) {
		stored.compares[i] = p->compares[i];
		stored.compares[i].keys = namespace_add_to_keys(prefix, p->compares[i].keys, a);
	}
	return stored;
}

void namespace_remove_from_item(struct span prefix, struct kv_item *item)
{
	if (span_starts(item->key, prefix))
		item->key = span_from(item->key, prefix.len);
}
