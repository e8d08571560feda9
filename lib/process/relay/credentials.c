/*
 * Recognizes the environment variables that hold credentials, and masks their values in output.
 *
 * Masked standard output cannot be replayed as data, so a value is masked only if it is unlikely to
 * occur in ordinary output. The password "postgres" and the path in TOKEN_FILE are left alone.
 */
#include "process/relay/credentials.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "base/redact.h"

#include "base/banned.h"

enum {
	SECRET_BYTES_MIN = 8,
	WORD_BYTES_MAX = 11, /* a value of lowercase letters up to this size may be a word */
	PART_BYTES_MIN = 4 /* of a truncated value; a shorter match is probably a coincidence */
};

/* Each list of texts in names is separated by spaces. */
#define SECRET_ENDINGS "PASS PASSWORD PASSWD PASSPHRASE SECRET TOKEN _PWD"
#define KEY_ENDINGS "API_KEY ACCESS_KEY PRIVATE_KEY AUTH"
#define POINTER_ENDINGS "_NAME FILE DIR PATH"

enum name_place : uint8_t {
	ANYWHERE,
	AT_WORD_END,
	AT_NAME_END
};

static bool name_has(struct span name, const char *list, enum name_place place)
{
	struct span rest = span_str(list), text;

	while (span_cut(&rest, ' ', &text))
		for (size_t end = text.len; end <= name.len; end++) {
			const bool is_place =
				end == name.len || place == ANYWHERE ||
				(place == AT_WORD_END && !isalpha((uint8_t)name.data[end]));

			if (is_place && span_case_ends(span_of(name.data, end), text))
				return true;
		}
	return false;
}

enum credential_kind credential_kind_of(struct span name)
{
	if (name_has(name, SECRET_ENDINGS, AT_WORD_END) &&
	    !name_has(name, POINTER_ENDINGS, AT_NAME_END))
		return CREDENTIAL_SECRET;
	return name_has(name, SECRET_ENDINGS, ANYWHERE) ? CREDENTIAL_LOOKALIKE : CREDENTIAL_NONE;
}

/*
 * Return whether the variable with this name and value must be masked. The value has no final line
 * end, because commands often drop that.
 */
static bool is_secret(struct span name, struct span value, bool is_log)
{
	if (value.len <= WORD_BYTES_MAX &&
	    strspn(value.data, "abcdefghijklmnopqrstuvwxyz") == value.len)
		return false;
	if (name_has(name, POINTER_ENDINGS " ASKPASS", AT_NAME_END))
		return false;
	return name_has(name, SECRET_ENDINGS, is_log ? ANYWHERE : AT_WORD_END) ||
	       (is_log && name_has(name, KEY_ENDINGS, AT_WORD_END));
}

/* Return the size of the longest end of `first` with which `second` starts, or 0 if it is short. */
static size_t overlap_of(struct span first, struct span second)
{
	for (size_t size = (size_t)num_min(first.len, second.len); size >= PART_BYTES_MIN; size--)
		if (memcmp(first.data + first.len - size, second.data, size) == 0)
			return size;
	return 0;
}

/* Overwrite each occurrence of secret in text at the same position in copy. */
static void mask_whole(struct span text, struct span secret, char *copy)
{
	const char *const end = text.data + text.len;
	const char *found = memmem(text.data, text.len, secret.data, secret.len);

	while (found != NULL) {
		memset(copy + (found - text.data), '*', secret.len);
		found = memmem(found + 1, (size_t)(end - found - 1), secret.data, secret.len);
	}
}

/* Return whether the trace of a shell, as under set -x, may print this byte as an escape. */
static bool may_be_escaped(char byte)
{
	return byte == '\'' || byte == '\\' || (uint8_t)byte < ' ' || (uint8_t)byte > '~';
}

/* Return the size of the byte at the start of text, in any spelling of a trace, or else 0. */
static size_t spelling_size(struct span text, char byte)
{
	static const char named[] = "\a\b\033\f\n\r\t\v'\\", letters[] = "abEfnrtv'\\";
	const char *const name = strchr(named, byte);
	char escape[sizeof("\\377")];

	if (byte == '\'' && span_starts(text, SPAN_LITERAL("'\\''")))
		return strlen("'\\''");
	if (may_be_escaped(byte)) {
		if (name != NULL)
			(void)snprintf(escape, sizeof(escape), "\\%c", letters[name - named]);
		else
			(void)snprintf(escape, sizeof(escape), "\\%03o", (uint8_t)byte);
		if (span_starts(text, span_str(escape)))
			return strlen(escape);
	}
	return text.len > 0 && text.data[0] == byte ? 1 : 0;
}

/* Return the size of the secret at the start of text, as a trace may quote it, or else 0. */
static size_t quoted_size(struct span text, struct span secret)
{
	size_t total = 0;

	for (size_t i = 0; i < secret.len; i++) {
		const size_t size = spelling_size(span_from(text, total), secret.data[i]);

		if (size == 0)
			return 0;
		total += size;
	}
	return total;
}

/* Like mask_whole, for the occurrences in which a trace has escaped some bytes. */
static void mask_quoted(struct span text, struct span secret, char *copy)
{
	bool has_escapes = false;

	for (size_t i = 0; i < secret.len; i++)
		has_escapes = has_escapes || may_be_escaped(secret.data[i]);
	for (size_t i = 0; has_escapes && i < text.len; i++)
		if (text.data[i] == secret.data[0] || text.data[i] == '\\')
			memset(copy + i, '*', quoted_size(span_from(text, i), secret));
}

/* The search uses the original, because one secret may contain another. */
bool credentials_mask(const struct output_capture *capture, enum capture_kind kind, struct buf *out)
{
	const struct span text = buf_span(&capture->kept);
	const bool is_cut = output_capture_is_cut(capture), is_log = kind != CAPTURE_DATA;
	const bool lacks_start = is_cut && capture->keeps_end;
	const bool lacks_end = kind == CAPTURE_GROWING_LOG || (is_cut && !capture->keeps_end);

	buf_reset(out);
	buf_add(out, text);
	if (out->size == 0)
		return false;
	for (char **entry = environ; *entry != NULL; entry++) {
		const struct span name = span_of(*entry, strcspn(*entry, "="));
		struct span value = span_str(*entry + name.len + ((*entry)[name.len] == '='));
		size_t tail_size;

		while (value.len > SECRET_BYTES_MIN &&
		       strchr("\r\n", value.data[value.len - 1]) != nullptr)
			value.len--;
		if (value.len < SECRET_BYTES_MIN)
			continue;
		if (is_secret(name, value, is_log)) {
			mask_whole(text, value, out->data);
			mask_quoted(text, value, out->data);
		} else if (!is_log || !redact_has_password(value.data)) {
			continue; /* otherwise, redact_log would miss a part of this URL */
		}
		if (lacks_start)
			memset(out->data, '*', overlap_of(value, text));
		tail_size = lacks_end ? overlap_of(text, value) : 0;
		memset(out->data + text.len - tail_size, '*', tail_size);
	}
	if (is_log)
		redact_log(out);
	return !span_equal(buf_span(out), text);
}

void credentials_mask_log(struct output_capture *log)
{
	struct buf masked = BUF_INIT(log->kept.size + buf_left(&log->kept));

	if (credentials_mask(log, CAPTURE_LOG, &masked)) {
		log->total -= log->kept.size - masked.size; /* a password may have become shorter */
		buf_move(&log->kept, &masked);
	}
	buf_release(&masked);
}
