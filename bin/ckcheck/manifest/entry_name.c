/*
 * Converts the names in a manifest to paths on disk, and matches them with the user's selection.
 *
 * The literal spelling of a name normally takes precedence, because a real file name may contain
 * backslashes and percent signs.
 */
#include "bin/ckcheck/manifest/entry_name.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/redact.h"
#include "codec/manifest/manifest.h"
#include "os/log.h"

#include "base/banned.h"

/* Return whether a name may contain separators of Windows or escapes of BagIt. */
static bool may_be_encoded(struct span name)
{
	return memchr(name.data, '\\', name.len) != NULL ||
	       memchr(name.data, '%', name.len) != NULL;
}

/*
 * Append `name` to `out`, replacing each `separator` with a slash and decoding the BagIt escapes.
 */
static void add_decoded_name(struct buf *out, struct span name, char separator)
{
	static const struct {
		const char *code;
		char byte;
	} codes[] = { { "%0A", '\n' }, { "%0D", '\r' }, { "%25", '%' } };

	while (name.len > 0) {
		char byte = name.data[0] == separator ? '/' : name.data[0];
		size_t length = 1;

		for (size_t i = 0; i < ARRAY_COUNT(codes) && name.len >= 3; i++)
			if (strncasecmp(name.data, codes[i].code, 3) == 0) {
				byte = codes[i].byte;
				length = 3;
			}
		buf_add_char(out, byte);
		name = span_from(name, length);
	}
}

int entry_name_probe_bagit(const char *manifest)
{
	char *directory, *declaration;
	struct stat st;
	int r;

	if (fnmatch("?(tag)manifest-*.txt", path_name(manifest), FNM_EXTMATCH) != 0)
		return 0;
	directory = path_dir(manifest);
	declaration = path_join(span_str(directory), SPAN_LITERAL("bagit.txt"));
	r = subtree_lstat(&subtree_own, declaration, &st);
	mem_free(declaration);
	mem_free(directory);
	return subtree_is_unknown(r) ? r : r == 0;
}

bool entry_name_is_bagit_manifest(const char *manifest)
{
	return entry_name_probe_bagit(manifest) > 0;
}

struct span entry_name_decode_bagit(struct span name, struct buf *other)
{
	buf_reset(other);
	add_decoded_name(other, name, '/');
	return buf_span(other);
}

struct span entry_name_alternative(struct span name, struct buf *other)
{
	buf_reset(other);
	add_decoded_name(other, name, '\\');
	return buf_error(other) == 0 && path_is_inside(entry_name_strip_dot(buf_span(other)))
		       ? buf_span(other)
		       : name;
}

static bool exists(const struct subtree *tree, struct span name)
{
	char *path = mem_copy(name.data, name.len);
	bool has_path = subtree_has(tree, path);

	mem_free(path);
	return has_path;
}

struct span entry_name_on_disk(const struct subtree *tree, struct span name, bool is_bagit,
			       struct buf *other)
{
	struct span converted;

	if (!may_be_encoded(name))
		return name;
	if (is_bagit && exists(tree, entry_name_decode_bagit(name, other)))
		return buf_span(other);
	if (exists(tree, name))
		return name;
	converted = entry_name_alternative(name, other);
	return exists(tree, converted) ? converted : name;
}

struct span entry_name_strip_dot(struct span name)
{
	while (span_starts(name, SPAN_LITERAL("./")))
		name = span_from(name, 2);
	return name;
}

static bool is_within(struct span whole, const char *start)
{
	struct span prefix = path_strip_dot(start);

	if (start[0] == '\0')
		return false;
	if (prefix.len == 0 || span_equal(prefix, SPAN_LITERAL(".")))
		return true;
	while (span_ends(prefix, SPAN_LITERAL("/")))
		prefix.len--;
	return span_starts(whole, prefix) &&
	       (whole.len == prefix.len || whole.data[prefix.len] == '/');
}

bool entry_name_is_within(const char *name, const char *start)
{
	return is_within(path_strip_dot(name), start);
}

bool entry_name_select(struct entry_selection *s, struct span name)
{
	bool is_selected = s->paths->count == 0;

	for (size_t i = 0; i < s->paths->count; i++)
		if (is_within(entry_name_strip_dot(name), s->paths->items[i]))
			is_selected = s->is_listed[i] = true;
	return is_selected;
}

bool entry_name_select_missing(struct entry_selection *s, const struct subtree *tree,
			       struct span name)
{
	struct buf other = BUF_INIT(SIZE_MAX);
	struct span converted;
	bool is_selected;

	if (s->paths->count == 0 || !may_be_encoded(name))
		return false;
	converted = entry_name_alternative(name, &other);
	is_selected = !span_equal(converted, name) && !exists(tree, name) &&
		      entry_name_select(s, converted);
	buf_release(&other);
	return is_selected;
}

bool entry_name_check_selection(const struct entry_selection *s, const char *verb)
{
	bool is_complete = true;

	for (size_t i = 0; i < s->paths->count; i++) {
		if (s->is_listed[i])
			continue;
		log_error_hint(LOG_TEXT("cannot %s %s: the manifest does not list it", verb,
					s->paths->items[i]),
			       "spell the path as in the manifest; to verify a file by its own "
			       "path: ckcheck check --manifest MANIFEST FILE");
		is_complete = false;
	}
	return is_complete;
}

struct span entry_name_basename(struct span name)
{
	if (span_ends(name, SPAN_LITERAL("/-")))
		return SPAN_LITERAL("./-"); /* a plain "-" would mean standard input */
	return path_last(name);
}

struct span entry_name_from_manifest(const char *manifest)
{
	struct span name = span_str(path_name(manifest));
	const char *dot = memrchr(name.data, '.', name.len);

	return span_of(name.data, dot == NULL ? 0 : (size_t)(dot - name.data));
}

struct span entry_name_resolve_stdin(struct span name, const char *manifest)
{
	struct span subject, extension;

	if (!span_equal(name, SPAN_LITERAL("-")))
		return name;
	subject = entry_name_from_manifest(manifest);
	extension = span_from(span_str(path_name(manifest)), subject.len);
	return subject.len > 0 && manifest_algs_of_name(extension) != 0 ? subject : name;
}

bool entry_name_warn_misnamed(const char *manifest, uint32_t algs, enum digest_id id)
{
	if (algs == 0 || (algs >> id & 1) != 0)
		return false;
	log_warning_hint(LOG_TEXT("%s: its name indicates %s, but a file was verified only with %s",
				  manifest,
				  (algs & ~(uint32_t)DIGEST_SHA3_ALGS) == 0
					  ? "SHA-3"
					  : digest_names[__builtin_ctz(algs)],
				  id == DIGEST_COUNT ? "cksum" : digest_names[id]),
			 "use -a ALG to require one algorithm");
	return true;
}

char *entry_name_redacted(const char *url)
{
	char *copy = mem_copy(url, strlen(url));

	redact_valid_url(copy);
	return copy;
}

static struct span strip_base(const char *base, struct span name)
{
	struct span directory = span_str(base == NULL ? "" : base);

	while (span_ends(directory, SPAN_LITERAL("/")))
		directory.len--;
	if (directory.len == 0 || !span_starts(name, directory) || name.len == directory.len ||
	    name.data[directory.len] != '/')
		return name;
	return span_from(name, directory.len + 1);
}

struct span entry_name_relative_to(const char *base, struct span name)
{
	struct span below = strip_base(base, name);
	char *redacted;

	if (below.len < name.len || base == NULL || strchr(base, '@') == NULL)
		return below;
	redacted = entry_name_redacted(base); /* sum hides the password in the names it writes */
	below = strip_base(redacted, name);
	mem_free(redacted);
	return below;
}

bool entry_name_hides_path(struct span address)
{
	for (size_t at = 0; at + 3 <= address.len; at++)
		if (strncasecmp(address.data + at, "%2e", 3) == 0 ||
		    strncasecmp(address.data + at, "%2f", 3) == 0)
			return true;
	return false;
}
