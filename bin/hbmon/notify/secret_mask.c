/*
 * Masks the secrets of an HTTP request wherever the server's response repeats them, so that the
 * response can be quoted in an error message.
 *
 * Three versions of the response are searched: the original, one with JSON escapes decoded, and one
 * with percent escapes decoded as well. Each version records the original position of its bytes, so
 * that a match can be masked in the original.
 */
#include "bin/hbmon/notify/secret_mask.h"

#include <string.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "codec/base64.h"
#include "codec/hex.h"

#include "base/banned.h"

enum {
	VIEWS = 3,
	SECRET_BYTES_MIN = 6, /* shorter words are not hidden */
	PREFIX_BYTES_MIN = 8 /* nor are shorter starts of words */
};

struct view {
	char *bytes;
	size_t *origins; /* the offset in the text of each byte, and of the end */
	size_t size;
};

struct secret_mask {
	struct span shown;
	bool *is_hidden; /* for each byte of shown */
	struct view views[VIEWS];
};

/* Append the decoding of the escape that starts text, and return its length; 0 if there is none. */
typedef size_t unescape_fn(struct span text, struct view *out);

static size_t unescape_percent(struct span text, struct view *out)
{
	uint64_t byte;

	if (text.len < 3 || text.data[0] != '%' || hex_number(span_of(text.data + 1, 2), &byte) < 0)
		return 0;
	out->bytes[out->size++] = (char)byte;
	return 3;
}

static void add_utf8(struct view *out, uint64_t code)
{
	out->size += utf8_put((uint32_t)code, out->bytes + out->size);
}

static bool read_code_unit(struct span text, uint64_t *out)
{
	return text.len >= 6 && span_starts(text, SPAN_LITERAL("\\u")) &&
	       hex_number(span_of(text.data + 2, 4), out) == 0;
}

/*
 * Decode the JSON escape at the start of text into out. Return its length, or 0 if there is none.
 */
static size_t unescape_json(struct span text, struct view *out)
{
	uint64_t code, low;

	/* An escaped quote, backslash or slash. */
	if (text.len >= 2 && text.data[0] == '\\' && memchr("\"\\/", text.data[1], 3) != NULL) {
		out->bytes[out->size++] = text.data[1];
		return 2;
	}
	/* \uXXXX, which has 6 bytes. */
	if (!read_code_unit(text, &code))
		return 0;
	/*
	 * A high surrogate (0xd800 to 0xdbff) and the next \uXXXX each carry 10 bits of one code.
	 */
	if (code >> 10 == 0xd800 >> 10 && read_code_unit(span_from(text, 6), &low)) {
		add_utf8(out, 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff)));
		return 12;
	}
	add_utf8(out, code);
	return 6;
}

/*
 * Return a copy of text with its escapes decoded, and for each byte of the copy its offset in the
 * original response. unescape may be NULL, to decode nothing. If text is itself a decoded copy,
 * origins holds its offsets; if it is the original, origins is NULL. The caller releases the
 * result.
 */
static struct view decode(struct span text, const size_t *origins, unescape_fn *unescape)
{
	struct view view = { .bytes = mem_alloc(text.len + 1),
			     .origins = mem_zalloc(text.len + 1, sizeof(size_t)) };

	for (size_t i = 0; i < text.len;) {
		size_t unmapped = view.size;
		size_t escape_len = unescape == NULL ? 0 : unescape(span_from(text, i), &view);

		/* No escape starts here, so copy the byte. */
		if (escape_len == 0)
			view.bytes[view.size++] = text.data[i];
		/* All bytes that this step has appended come from the same offset. */
		while (unmapped < view.size)
			view.origins[unmapped++] = origins == NULL ? i : origins[i];
		i += escape_len == 0 ? 1 : escape_len;
	}
	view.origins[view.size] = origins == NULL ? text.len : origins[text.len];
	return view;
}

static struct span view_span(const struct view *v)
{
	return span_of(v->bytes, v->size);
}

static void release_view(struct view *v)
{
	mem_free(v->bytes);
	mem_free(v->origins);
}

struct secret_mask *secret_mask_new(struct span text, size_t shown_bytes)
{
	struct secret_mask *m = mem_zalloc(1, sizeof(*m));

	m->shown = span_of(text.data, shown_bytes < text.len ? shown_bytes : text.len);
	m->is_hidden = mem_zalloc(m->shown.len + 1, sizeof(bool));
	m->views[0] = decode(text, NULL, NULL);
	m->views[1] = decode(text, NULL, unescape_json);
	m->views[2] = decode(view_span(&m->views[1]), m->views[1].origins, unescape_percent);
	return m;
}

void secret_mask_free(struct secret_mask *m)
{
	for (size_t i = 0; i < VIEWS; i++)
		release_view(&m->views[i]);
	mem_free(m->is_hidden);
	mem_free(m);
}

/* Hide each occurrence of a secret, or of a long enough start of it, in any version of the text. */
static void mark(struct secret_mask *m, struct span secret)
{
	if (secret.len < SECRET_BYTES_MIN)
		return;
	for (const struct view *view = m->views; view < m->views + VIEWS; view++) {
		for (size_t i = 0; i < view->size && view->origins[i] < m->shown.len; i++) {
			/* Count how many bytes of the secret match at offset i. */
			size_t matched = 0;

			while (matched < secret.len && i + matched < view->size &&
			       view->bytes[i + matched] == secret.data[matched])
				matched++;
			if (matched < secret.len && matched < PREFIX_BYTES_MIN)
				continue;
			/* Hide the bytes of the original from which the match was decoded. */
			for (size_t k = view->origins[i];
			     k < view->origins[i + matched] && k < m->shown.len; k++)
				m->is_hidden[k] = true;
		}
	}
}

/* Inside a longer base64 text, a secret may start at any of three positions in a group. */
static void mark_encodings(struct secret_mask *m, struct span secret)
{
	char *text = mem_alloc(base64_size(secret.len) + 1);

	mark(m, secret);
	for (size_t skipped = 0; skipped < 3 && skipped < secret.len; skipped++) {
		base64_encode(span_from(secret, skipped), text);
		mark(m, span_of(text, base64_size(secret.len - skipped)));
	}
	mem_free(text);
}

/* Split a secret at the separators, and hide each word, both as written and percent-decoded. */
static void mark_words(struct secret_mask *m, struct span secret, const char *separators)
{
	for (size_t start = 0, end = 0; end <= secret.len; end++) {
		struct view decoded;
		struct span word;

		if (end < secret.len && strchr(separators, secret.data[end]) == NULL)
			continue; /* the word goes on */
		word = span_of(secret.data + start, end - start);
		decoded = decode(word, NULL, unescape_percent);
		mark_encodings(m, word);
		mark_encodings(m, view_span(&decoded));
		release_view(&decoded);
		start = end + 1;
	}
}

void secret_mask_add_words(struct secret_mask *m, struct span secret)
{
	mark_words(m, secret, " /?&=:@#");
	/* Outside a path, a slash may be part of a token. */
	if (span_starts(secret, SPAN_LITERAL("/")) && span_find(secret, '?') == secret.len)
		return;
	if (span_starts(secret, SPAN_LITERAL("/")))
		secret = span_from(secret, span_find(secret, '?'));
	mark_words(m, secret, " ?&=");
}

void secret_mask_add_user(struct secret_mask *m, struct span user)
{
	struct view credentials = decode(user, NULL, unescape_percent);

	if (span_find(user, ':') == user.len)
		credentials.bytes[credentials.size++] = ':'; /* the password is empty */
	mark_encodings(m, view_span(&credentials));
	release_view(&credentials);
	mark_words(m, user, ":");
	mark_words(m, user, "&=:@");
}

void secret_mask_write(const struct secret_mask *m, struct buf *out)
{
	const char *text = m->shown.data;

	for (size_t i = 0; i < m->shown.len; i++)
		if (!m->is_hidden[i])
			buf_add_char(out, (unsigned char)text[i] < ' ' ? ' ' : text[i]);
		else if (i == 0 || !m->is_hidden[i - 1])
			buf_add_str(out, "***");
}
