/*
 * Decodes the secret keys of Standard Webhooks.
 */
#include "codec/protocol/webhook_key.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "codec/base64.h"

#include "base/banned.h"

#define PREFIX SPAN_LITERAL("whsec_")

bool webhook_key_is_encoded(struct span text)
{
	return span_starts(text, PREFIX);
}

int webhook_key_prepare(struct span text, size_t size_min, struct hmac_key *out, struct err *err)
{
	uint8_t *key;
	size_t size = 0;
	int r = 0;

	if (!webhook_key_is_encoded(text)) {
		hmac_prepare(text, out);
		return 0;
	}
	key = mem_zalloc(text.len, 1);
	if (base64_decode(span_from(text, PREFIX.len), key, &size, NULL) < 0 || size == 0)
		r = err_set(err, -EINVAL, "the text after whsec_ is not a key in base64");
	else if (size < size_min)
		r = err_set(err, -EINVAL,
			    "the key after whsec_ has %zu bytes, but needs at least %zu", size,
			    size_min);
	else
		hmac_prepare(span_of(key, size), out);
	explicit_bzero(key, text.len);
	mem_free(key);
	return r;
}
