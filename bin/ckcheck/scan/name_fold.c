/*
 * Folds file names: converts code page 1252, drops trailing blanks, and applies Unicode's canonical
 * caseless matching (The Unicode Standard, section 3.13).
 */
#include "bin/ckcheck/scan/name_fold.h"

#include <limits.h>

#include "base/invisible.h"
#include "base/utf8.h"
#include "bin/ckcheck/scan/unicode_names.h"
#include "bin/ckcheck/scan/unistring_library.h"

#include "base/banned.h"

enum {
	TABLE_FIRST = 0x80, /* the bytes from here to TABLE_END differ from Latin-1 */
	TABLE_END = 0xa0,
	CONTINUATION_MASK = 0xc0,
	CONTINUATION = 0x80,
	GROWTH_MAX = 12 /* more than folding and decomposition together can lengthen UTF-8 */
};

/* iconv(3) would need modules that a static executable or a small image does not have. */
static void add_from_code_page_1252(struct buf *out, struct span name)
{
	static const uint16_t table[TABLE_END - TABLE_FIRST] = {
		0x20ac, 0x0081, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021,
		0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0x008d, 0x017d, 0x008f,
		0x0090, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
		0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0x009d, 0x017e, 0x0178,
	};

	for (size_t i = 0; i < name.len; i++) {
		const uint8_t byte = (uint8_t)name.data[i];
		const bool is_special = byte >= TABLE_FIRST && byte < TABLE_END;
		char bytes[4];

		buf_add(out, span_of(bytes, utf8_put(is_special ? table[byte - TABLE_FIRST] : byte,
						     bytes)));
	}
}

/* Remove the blanks and invisible characters from the end of valid UTF-8. */
static struct span trim_end(struct span name)
{
	while (name.len > 0) {
		size_t last = name.len - 1;

		while (last > 0 && ((uint8_t)name.data[last] & CONTINUATION_MASK) == CONTINUATION)
			last--;
		if (name.data[last] != ' ' && name.data[last] != '\t' &&
		    invisible_name(span_from(name, last)) == NULL)
			break;
		name.len = last;
	}
	return name;
}

static void add_caseless(struct buf *out, struct span name)
{
	uint8_t folded[GROWTH_MAX * PATH_MAX];
	size_t size = sizeof(folded);

	if (unicode_names_is_ascii(name)) {
		const size_t start = out->size;

		buf_add(out, name);
		for (size_t i = start; i < out->size; i++)
			if (out->data[i] >= 'A' && out->data[i] <= 'Z')
				out->data[i] += 'a' - 'A';
		return;
	}
	/* The result of a possible path always fits, so the library allocates none. */
	if (name.len <= PATH_MAX &&
	    unistring()->u8_casefold((const uint8_t *)name.data, name.len, NULL,
				     unistring()->uninorm_nfd, folded, &size) == folded)
		name = span_of(folded, size);
	buf_add(out, name);
}

void name_fold_add(struct buf *out, struct span name)
{
	struct buf converted = BUF_INIT(SIZE_MAX);

	if (!unicode_names_is_ascii(name) && !utf8_is_valid(name)) {
		add_from_code_page_1252(&converted, name);
		name = buf_span(&converted);
	}
	add_caseless(out, trim_end(name));
	buf_release(&converted);
}

struct span name_fold(struct span name, struct buf *out)
{
	buf_reset(out);
	name_fold_add(out, name);
	return buf_span(out);
}
