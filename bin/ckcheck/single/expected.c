/*
 * Parses a digest that the user gives on the command line, with an optional algorithm prefix such
 * as "sha256:".
 *
 * The text after the prefix is parsed like a manifest line that has no file name.
 */
#include "bin/ckcheck/single/expected.h"

#include <string.h>

#include "codec/manifest/manifest_digest.h"
#include "net/http/download.h"
#include "os/log.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

/* Return the algorithm with this name or tag, ignoring case, or DIGEST_COUNT. */
static int find_algorithm(struct span name)
{
	const uint32_t tagged = manifest_alg_of_tag(name);
	int id = 0;

	if (tagged != 0)
		return __builtin_ctz(tagged);
	if (span_equal(name, SPAN_LITERAL("blake2b512"))) /* as in OpenSSL */
		return DIGEST_BLAKE2B;
	while (id < DIGEST_COUNT && !span_case_equal(name, span_str(digest_names[id])))
		id++;
	return id;
}

/*
 * Parse the operand as a list of integrity strings, and keep those with the strongest algorithm
 * (W3C Subresource Integrity, section 3.3). Return false if there is none.
 */
static bool read_integrity(const char *text, int alg, struct expected_digests *out)
{
	struct span rest = span_str(text), word;
	size_t count = 0;

	while (span_word(&rest, &word)) {
		struct manifest_entry e = { .style = MANIFEST_ALONE };

		word.len = span_find(word, '?'); /* options are reserved and ignored */
		if (!manifest_digest_parse(word, &e) || e.encoding != MANIFEST_INTEGRITY) {
			int id = find_algorithm(span_of(word.data, span_find(word, '-')));

			/*
			 * The word is not a valid integrity string. If its prefix names one of
			 * their algorithms, it is damaged, so fail instead of falling back to a
			 * weaker one. Skip any other word.
			 */
			if ((MANIFEST_INTEGRITY_ALGS >> id & 1) != 0)
				return false;
			continue;
		}
		if (alg >= 0 && e.algs != 1u << alg)
			continue; /* -a asks for another algorithm */
		/* Keep only the longest digests, which are the strongest. */
		if (count > 0 && e.digest_size > out->lines[0].digest_size)
			count = 0; /* discard the shorter ones so far */
		if (count < EXPECTED_MAX &&
		    (count == 0 || e.digest_size == out->lines[0].digest_size))
			out->lines[count++] = e;
	}
	out->count = count;
	out->is_choice = count > 0;
	return count > 0;
}

/*
 * Return whether the operand has the form "NAME:DIGEST" or "NAME-DIGEST", where NAME is one word
 * that is not a known algorithm, and DIGEST has at least four bytes. If so, *name is NAME.
 */
static bool has_unknown_prefix(const char *text, struct span *name)
{
	const char *end = strrchr(text, strchr(text, ':') != NULL ? ':' : '-');
	struct manifest_entry e;

	if (end == NULL || end == text)
		return false;
	*name = span_of(text, (size_t)(end - text));
	return find_algorithm(*name) == DIGEST_COUNT && span_find(*name, ' ') == name->len &&
	       manifest_digest_parse(span_str(end + 1), &e) && e.digest_size >= 4;
}

enum exit_code expected_parse(const char *text, int alg, struct expected_digests *out)
{
	struct manifest_reader reader = { .subject = SPAN_LITERAL("-") };
	struct buf names = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span digits = span_str(text), name = span_of(text, span_find(digits, ':'));
	enum manifest_kind kind = MANIFEST_MALFORMED;
	const struct manifest_entry *e = out->lines;
	const char *why;

	if (expected_refuse_url(text))
		return EXIT_USAGE;
	if (read_integrity(text, alg, out))
		return EXIT_YES;
	/* Split off a prefix, "ALG:" or "md5-". Without one, `name` is the whole text. */
	if (span_starts(digits, SPAN_LITERAL("md5-")))
		name = SPAN_LITERAL("md5");
	if (name.len < digits.len) { /* there is a prefix */
		int id = find_algorithm(name);

		if (alg >= 0 && alg != id) {
			log_error("invalid digest %s: its prefix conflicts with -a %s", text,
				  digest_names[alg]);
			return EXIT_USAGE;
		}
		alg = id;
		digits = span_from(digits, name.len + 1);
	}
	if (alg >= 0)
		reader.algs_only = 1u << alg;
	/* Parse the digits, unless the prefix is an unknown algorithm (DIGEST_COUNT). */
	if (alg < DIGEST_COUNT)
		kind = manifest_read(&reader, digits, &names, out->lines, &why);
	buf_release(&names);
	/*
	 * Accept a digest with a known algorithm. An integrity string is refused here, because
	 * read_integrity has rejected it as part of a list with a damaged member.
	 */
	if (kind == MANIFEST_ENTRY && e->algs != 0 && e->encoding != MANIFEST_INTEGRITY) {
		out->count = 1;
		if (alg < 0)
			out->algs_guess = manifest_guess_algs(e->style, e->digest_size);
		return EXIT_YES;
	}
	if (has_unknown_prefix(text, &name)) {
		log_error("cannot verify the input: %.*s is not supported", (int)name.len,
			  name.data);
		return EXIT_UNAVAILABLE;
	}
	log_error("invalid digest %s: expected HEX, BASE64, ALG:HEX or ALG-BASE64", text);
	return EXIT_USAGE;
}

bool expected_refuse_url(const char *text)
{
	if (!download_is_url(text))
		return false;
	log_error_hint("DIGEST must be the checksum itself, not a URL",
		       "to download and verify a file: ckcheck fetch --expect SUMS_URL FILE_URL");
	return true;
}

bool expected_is_digest(const char *text)
{
	const struct span word = span_of(text, strcspn(text, " "));
	const size_t end = span_find(word, strchr(text, ':') != NULL ? ':' : '-');
	struct manifest_entry e;

	/*
	 * The word starts with "ALG:" or "ALG-", and `end` is at that separator. A file may be
	 * named "md5-abc", so the second form needs a digest of at least 16 bytes.
	 */
	if (end < word.len && find_algorithm(span_of(text, end)) < DIGEST_COUNT)
		return manifest_digest_parse(span_from(word, end + 1), &e) &&
		       (text[end] == ':' || e.digest_size >= 16);
	/* Without a prefix, require at least 16 bytes, in hexadecimal or in padded Base64. */
	return manifest_digest_parse(word, &e) && e.digest_size >= 16 &&
	       (e.encoding == MANIFEST_HEX || strchr(text, '=') != NULL);
}

bool expected_names_file(const char *text)
{
	struct manifest_entry e;
	const bool is_bare_digest = manifest_digest_parse(span_str(text), &e) && e.algs != 0;

	return !is_bare_digest && !expected_is_digest(text) && subtree_has(&subtree_named, text);
}
