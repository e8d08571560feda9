/*
 * Fuzzes namespaces, with the input as a URL and as a key. The backend must get a valid URL without
 * its namespace and with everything else, and a key must stay within its namespace.
 */
#include <string.h>

#include "base/mem.h"
#include "client/namespace.h"

#include "fuzz/fuzz.h"

static void check_url(const char *url)
{
	struct span name = namespace_of_url(span_str(url));
	char *location = namespace_remove_from_url(url);

	if (name.data == NULL) {
		fuzz_require(namespace_validate_url(url) == NULL && strcmp(location, url) == 0);
	} else if (namespace_validate_url(url) == NULL) {
		fuzz_require(name.len > 0 && name.len <= NAMESPACE_NAME_BYTES);
		fuzz_require(span_find(name, '/') == name.len);
		fuzz_require(namespace_of_url(span_str(location)).data == NULL);
		fuzz_require(strlen(location) + strlen("?namespace=") + name.len == strlen(url));
	}
	mem_free(location);
}

static void check_key(struct span key)
{
	const struct span prefix = SPAN_LITERAL(NAMESPACE_ROOT "a/");
	struct arena arena = ARENA_INIT;
	struct kv_keys rest =
		namespace_add_to_keys(prefix, (struct kv_keys){ key, SPAN_LITERAL("\0") }, &arena);
	struct kv_item item = { .key = rest.key };

	fuzz_require(namespace_prefix_of_key(key).len < NAMESPACE_PREFIX_BYTES);
	fuzz_require(span_equal(namespace_prefix_of_key(rest.key), prefix));
	fuzz_require(kv_keys_contain(&rest, rest.key));
	fuzz_require(!kv_keys_contain(&rest, SPAN_LITERAL(NAMESPACE_ROOT "a0/key")));
	namespace_remove_from_item(prefix, &item);
	fuzz_require(span_equal(item.key, key));
	arena_release(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *url = mem_copy(data, size);

	check_url(url);
	mem_free(url);
	if (size > 0)
		check_key(span_of(data, size));
	return 0;
}
