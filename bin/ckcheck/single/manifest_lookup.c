/*
 * Searches a manifest for the entries whose name best matches that of one file.
 */
#include "bin/ckcheck/single/manifest_lookup.h"

#include <errno.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/manifest/manifest_file.h"
#include "bin/ckcheck/manifest/verify_count.h"
#include "bin/ckcheck/recovery/identity.h"
#include "bin/ckcheck/scan/failure_sample.h"
#include "bin/ckcheck/scan/name_fold.h"
#include "bin/ckcheck/scan/unicode_names.h"

#include "base/banned.h"

/* How well a manifest name matches the name to look up, from worst to best. */
enum name_match {
	MATCH_NONE,
	MATCH_OTHER_NAME, /* it is other_name, or ends with it */
	MATCH_FOLDED, /* in any spelling of name_fold.h, as a whole or at the end */
	MATCH_EQUIVALENT_END, /* "equivalent" names differ in Unicode normalization */
	MATCH_END,
	MATCH_EQUIVALENT,
	MATCH_EXACT,
	MATCH_PATH /* it has directories, and the file's path ends with it */
};

struct manifest_search {
	const char *manifest; /* its name in messages */
	struct manifest_reader reader;
	struct buf names;
	struct span name; /* the name to look up */
	struct span path, other_name; /* see struct manifest_lookup; empty if there is none */
	struct expected_digests *out;
	struct buf decoded; /* scratch space for a decoded BagIt name */
	bool is_bagit;
	struct buf found; /* manifest name of the entries in `out`; empty if none yet */
	enum name_match match; /* of `found` */
	bool is_ambiguous; /* another manifest name matches equally well */
	struct buf normal_name, folded_name; /* those forms of `name` */
	struct buf normal_entry; /* scratch space for match_name */
	bool has_mac;
	uint64_t line_count; /* apart from comments */
	struct failure_sample listed; /* the names of the entries, for a message */
	struct manifest_entry last; /* the last entry, if there is one; its name is invalid */
	bool is_last_named; /* that entry is neither a digest alone nor that of standard input */
	uint64_t junk_count; /* as in struct manifest_file_handler */
	struct err malformed; /* about the first such line, which may have been the wanted one */
	struct err unsupported; /* why an entry of `found` was skipped; empty if none was */
	bool has_cryptographic_hash; /* among the entries in `out` */
};

/* Return whether `name` ends with a slash, or the backslash of Windows, and `end`. */
static bool ends_with_name(struct span name, struct span end)
{
	char separator;

	if (name.len <= end.len || !span_ends(name, end))
		return false;
	separator = name.data[name.len - end.len - 1];
	return separator == '/' || separator == '\\';
}

/* Return whether a name cannot match in any spelling. This is quick, and true of most names. */
static bool is_unrelated(const struct manifest_search *s, struct span name)
{
	const char last = name.len == 0 ? ' ' : name.data[name.len - 1];

	if (last <= ' ' || last > '~' || !unicode_names_is_ascii(name))
		return false; /* folding may change more than its case */
	if (s->other_name.len > 0 && span_ends(name, s->other_name))
		return false;
	return !span_case_ends(name, buf_span(&s->folded_name));
}

/*
 * Return how well a name in the manifest matches the name to look up. It may be equal, or end with
 * that name after a slash, either exactly or after Unicode normalization.
 */
static enum name_match match_name(struct manifest_search *s, struct span name)
{
	bool is_end = ends_with_name(name, s->name);
	struct span wanted = buf_span(&s->normal_name), normal;

	if (span_equal(name, s->name))
		return MATCH_EXACT;
	if (is_end && ends_with_name(s->path, name))
		return MATCH_PATH;
	if (is_unrelated(s, name))
		return MATCH_NONE;
	normal = unicode_names_normalize(name, &s->normal_entry);
	if (span_equal(normal, wanted))
		return MATCH_EQUIVALENT;
	if (is_end)
		return MATCH_END;
	if (ends_with_name(normal, wanted))
		return MATCH_EQUIVALENT_END;
	wanted = buf_span(&s->folded_name);
	normal = name_fold(name, &s->normal_entry);
	if (span_equal(normal, wanted) || ends_with_name(normal, wanted))
		return MATCH_FOLDED;
	if (s->other_name.len > 0 &&
	    (span_equal(name, s->other_name) || ends_with_name(name, s->other_name)))
		return MATCH_OTHER_NAME;
	return MATCH_NONE;
}

/*
 * Add a manifest entry to search->out if its name matches the name to look up, and no earlier name
 * has matched better. "x.tar" also matches "dist/x.tar". `unsupported` is NULL, or explains that
 * the entry's algorithm is unknown; such an entry competes for the name, but is not added.
 */
static void compare_name(struct manifest_search *search, const struct manifest_entry *entry,
			 const char *unsupported)
{
	struct span name = entry_name_strip_dot(
		search->is_bagit ? entry_name_decode_bagit(entry->name, &search->decoded)
				 : entry->name);
	enum name_match match;

	/* An entry named "-" stands for the file after which the manifest is named. */
	if (!span_equal(name, search->name))
		name = entry_name_resolve_stdin(name, search->manifest);
	match = match_name(search, name);
	if (match == MATCH_NONE || match < search->match)
		return; /* no match, or a worse one than the best so far */
	if (!span_equal(name, buf_span(&search->found))) {
		/* This is another name than before. Its entries replace those collected so far. */
		search->is_ambiguous = match == search->match; /* two names match equally well */
		search->match = match;
		search->out->count = 0;
		search->unsupported.text[0] = '\0';
		search->has_cryptographic_hash = false;
		buf_reset(&search->found);
		buf_add(&search->found, name); /* cannot overflow: the name came from a record */
	}
	if (unsupported != NULL) {
		(void)err_set(&search->unsupported, -ENOTSUP, "%s", unsupported);
		return;
	}
	search->has_cryptographic_hash |= identity_algs_are_cryptographic(entry->algs);
	/* Count the entry even if it does not fit, so that the caller can report that. */
	if (search->out->count++ < EXPECTED_MAX)
		search->out->lines[search->out->count - 1] = *entry;
}

static void note_entry(struct manifest_search *s, const struct manifest_entry *entry)
{
	char *name = mem_copy(entry->name.data, entry->name.len);

	failure_sample_add(&s->listed, name);
	mem_free(name);
	s->last = *entry;
	/* A digest alone points to the subject. An equal name that the line spells out does not. */
	s->is_last_named = entry->name.data != s->reader.subject.data &&
			   !span_equal(entry->name, SPAN_LITERAL("-")) &&
			   !span_equal(entry->name, SPAN_LITERAL("stdin")); /* from OpenSSL */
}

static bool on_record(void *context, struct span record, uint64_t number)
{
	struct manifest_search *s = context;
	struct manifest_entry entry;
	enum manifest_kind kind;
	const char *why;

	s->has_mac |= span_starts(record, SPAN_LITERAL(MAC_LINE));
	kind = manifest_read(&s->reader, record, &s->names, &entry, &why);
	if (kind == MANIFEST_MALFORMED && !entry.is_unsupported)
		s->junk_count++;
	else if (kind != MANIFEST_NOTHING)
		s->junk_count = 0;
	if (kind != MANIFEST_NOTHING)
		s->line_count++;
	if (kind == MANIFEST_ENTRY)
		note_entry(s, &entry);
	if (kind == MANIFEST_ENTRY)
		compare_name(s, &entry, NULL);
	else if (entry.is_unsupported)
		compare_name(s, &entry, why);
	else if (kind == MANIFEST_MALFORMED && s->malformed.text[0] == '\0')
		(void)err_set(&s->malformed, 0, "line %llu was skipped: %s",
			      (unsigned long long)number, why);
	return true;
}

/* Authenticate the manifest if there is a key, and scan all of it. Log any error. */
static enum exit_code search_manifest(struct manifest_search *s, const struct manifest_lookup *c)
{
	const struct manifest_file_handler reading = { .record = on_record,
						       .context = s,
						       .is_zero = &s->reader.is_zero,
						       .junk_count = &s->junk_count,
						       .joins_lines = true,
						       .refuses_signed = true };
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	enum exit_code code = mac_read_key(c->hmac, &key);
	struct err err;
	int fd, r;

	if (code == EXIT_YES) {
		fd = manifest_file_open(&subtree_anywhere, c->manifest, buf_span(&key), c->tls,
					&err);
		r = fd;
		if (fd >= 0) {
			r = manifest_file_read(fd, &reading, &err);
			manifest_file_close(fd);
		}
		if (r < 0) {
			log_error_cause(&err, "%s", s->manifest);
			/* -EKEYREJECTED means that the manifest does not match its HMAC. */
			code = r == -EKEYREJECTED ? EXIT_NO : exit_from_errno(r);
		}
	}
	buf_release(&key);
	return code;
}

/* Like search_manifest, but also apply config->accepts_lone_entry. */
static enum exit_code find_entries(struct manifest_search *s, const struct manifest_lookup *config)
{
	enum exit_code code;

	/* Without a subject, the parser would take a digest alone for a malformed line. */
	if (config->accepts_lone_entry && s->reader.subject.len == 0)
		s->reader.subject = SPAN_LITERAL("-");
	(void)unicode_names_normalize(s->name, &s->normal_name);
	(void)name_fold(s->name, &s->folded_name);
	code = search_manifest(s, config);
	if (config->accepts_lone_entry && s->found.size == 0 && s->line_count == 1 &&
	    s->listed.count == 1) {
		s->out->has_other_name = s->is_last_named;
		s->last.name = s->name;
		compare_name(s, &s->last, NULL);
	}
	return code;
}

static enum exit_code report_no_entry(const struct manifest_search *s, const char *name)
{
	const bool has_hint = s->malformed.text[0] != '\0' || s->listed.count == 0;

	log_error_hint(LOG_TEXT("%s: no entry for %s", s->manifest, name), "%s",
		       has_hint ? s->malformed.text
				: LOG_TEXT("it lists%s", failure_sample_text(&s->listed)));
	return EXIT_NO_INPUT;
}

enum exit_code manifest_lookup_run(const struct manifest_lookup *config,
				   struct expected_digests *out)
{
	const char *label = config->label, *name = config->name;
	const struct verify_config options = { .alg = config->alg };
	struct manifest_search search = {
		.reader = verify_manifest_reader(&options, label),
		.manifest = label,
		.names = BUF_INIT(LIMIT_RECORD_BYTES),
		.found = BUF_INIT(LIMIT_RECORD_BYTES),
		.decoded = BUF_INIT(LIMIT_RECORD_BYTES),
		.normal_name = BUF_INIT(LIMIT_RECORD_BYTES),
		.folded_name = BUF_INIT(LIMIT_RECORD_BYTES),
		.normal_entry = BUF_INIT(LIMIT_RECORD_BYTES),
		.is_bagit = entry_name_is_bagit_manifest(label),
		.name = path_strip_dot(name),
		.path = span_str(config->path != NULL ? config->path : ""),
		.other_name = span_str(config->other_name != NULL ? config->other_name : ""),
		.out = out
	};
	enum exit_code code = find_entries(&search, config);
	bool is_found = search.found.size > 0;

	buf_release(&search.names);
	buf_release(&search.found);
	buf_release(&search.decoded);
	buf_release(&search.normal_name);
	buf_release(&search.folded_name);
	buf_release(&search.normal_entry);
	if (code != EXIT_YES)
		return code;
	if (search.has_mac && config->hmac == NULL)
		mac_log_unchecked(label);
	if (!is_found)
		return report_no_entry(&search, name);
	if (search.is_ambiguous) {
		log_error_hint(LOG_TEXT("%s: more than one file is named %s", label, name), "%s",
			       config->path == NULL ? "include the directory in the name"
						    : "use --expect DIGEST");
		return EXIT_USAGE;
	}
	/* Only a cryptographic hash can stand in for an entry with an unsupported algorithm. */
	if (search.unsupported.text[0] != '\0' && !search.has_cryptographic_hash) {
		log_error_cause(&search.unsupported, "cannot verify %s", name);
		return EXIT_UNAVAILABLE;
	}
	/*
	 * Without -a (config->alg < 0), the algorithm must be inferred. algs_hint has those that
	 * the manifest's file name suggests, as SHA256SUMS does. If the file's only entry fits none
	 * of them, also try the rarer algorithms of its digest size.
	 */
	if (config->alg < 0 && out->count == 1 &&
	    (out->lines[0].algs & search.reader.algs_hint) == 0)
		out->algs_guess =
			manifest_guess_algs(out->lines[0].style, out->lines[0].digest_size);
	out->manifest = label;
	out->algs_named = config->alg < 0 ? search.reader.algs_hint : 0;
	/* The file name may also indicate an unsupported algorithm, which explains a mismatch. */
	if (config->alg < 0 && manifest_is_untagged(out->lines))
		out->unsupported =
			manifest_unsupported(span_str(path_name(label)), out->lines[0].digest_size);
	if (out->count <= EXPECTED_MAX)
		return EXIT_YES;
	log_error("%s: more than %d entries for %s", label, EXPECTED_MAX, name);
	return EXIT_MALFORMED;
}
