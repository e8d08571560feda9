/*
 * Input: a URL. Joining its parts must restore it, and a valid host contains no delimiter.
 */
#include "base/url.h"

#include "fuzz/fuzz.h"

static void add_optional(struct buf *out, char separator, struct span part)
{
	if (part.data != NULL)
		buf_add_char(out, separator);
	buf_add(out, part);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span text = span_of(data, size);
	struct url url = url_split(text);
	struct buf out = BUF_INIT(size + 1);

	buf_add(&out, url.user);
	add_optional(&out, ':', url.password);
	if (url.user.data != NULL)
		buf_add_char(&out, '@');
	buf_add(&out, url.authority);
	buf_add(&out, url.path);
	add_optional(&out, '?', url.query);
	add_optional(&out, '#', url.fragment);
	fuzz_require(span_equal(buf_span(&out), url_after_scheme(text)));
	if (url_parse(text, &url) == NULL)
		for (const char *c = "/?#@[],\\ "; *c != '\0'; c++)
			fuzz_require(span_find(url.host.name, *c) == url.host.name.len);
	buf_reset(&out);
	(void)url_decode_form(text, &out); /* malformed text must not grow either */
	fuzz_require(out.size <= size);
	buf_release(&out);
	return 0;
}
