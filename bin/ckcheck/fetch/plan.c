/*
 * Reads a manifest into the in-memory list of files that `ckcheck fetch` works on, and verifies
 * files against the checksums in that list.
 */
#include "bin/ckcheck/fetch/plan.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/hex.h"
#include "collections/key_table.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify_edits.h"
#include "bin/ckcheck/fetch/rules.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/manifest/manifest_file.h"
#include "bin/ckcheck/manifest/verify_count.h"
#include "bin/ckcheck/recovery/identity.h"

#include "base/banned.h"

struct loader {
	struct plan *plan;
	const struct verify_config *config;
	char *label; /* the manifest's name in messages */
	struct manifest_reader reader;
	struct entry_selection only;
	struct key_table index, link_index;
	struct buf names, decoded, normal; /* scratch space */
	uint64_t number; /* of the current line */
	uint64_t entries;
	uint32_t algs;
	bool is_bagit, has_mac;
	enum exit_code code;
};

static struct span name_of(const void *files, size_t index)
{
	return span_str(((const struct plan_file *)files)[index].name);
}

static struct plan_file *file_named(struct loader *l, struct span name)
{
	struct plan *p = l->plan;
	const size_t index = key_table_find_or_add(&l->index, name_of, p->files, name, p->count);

	if (index == p->count) {
		p->files = mem_room(p->files, p->count, &p->cap, sizeof(p->files[0]));
		p->files[p->count++] = (struct plan_file){ .name = arena_copy(&p->arena, name) };
	}
	return &p->files[index];
}

/*
 * Add the checksum of a manifest entry to a file of the plan, and note whether the file now has a
 * cryptographic hash. A simple checksum, which is kept in entry->checksum, is never one.
 */
static void add_line(struct loader *loader, struct plan_file *file,
		     const struct manifest_entry *entry, uint32_t algs_guess)
{
	struct arena *arena = &loader->plan->arena;
	struct plan_line *line = arena_alloc(arena, 1, sizeof(*line) + entry->digest_size);

	*line = (struct plan_line){ .next = file->lines,
				    .size = entry->size,
				    .part_count = entry->part_count,
				    .algs = entry->algs,
				    .algs_fallback = entry->algs_fallback,
				    .algs_guess = algs_guess,
				    .has_size = entry->has_size,
				    .digest_size = (uint8_t)entry->digest_size };
	memcpy(line->digest, entry->digest, entry->digest_size);
	if (entry->checksum.kind != CHECKSUM_NONE)
		line->checksum = memcpy(arena_alloc(arena, 1, sizeof(entry->checksum)),
					&entry->checksum, sizeof(entry->checksum));
	else if (identity_algs_are_cryptographic(line->algs | line->algs_fallback |
						 line->algs_guess))
		file->has_cryptographic_hash = true;
	file->lines = line;
	loader->algs |= entry->algs;
}

static void refuse_line(struct loader *l, const char *why, const char *hint)
{
	log_error_hint(LOG_TEXT("%s: line %llu: %s", l->label, (unsigned long long)l->number, why),
		       "%s", hint);
	l->code = EXIT_MALFORMED;
}

static struct span link_name_of(const void *links, size_t index)
{
	return span_str(((const struct plan_link *)links)[index].name);
}

/* Add a symbolic link with the name l->normal, unless the manifest has listed it before. */
static void add_link(struct loader *l, struct span target, bool is_refused_hidden)
{
	struct plan *p = l->plan;
	const struct span name = buf_span(&l->normal);
	const size_t index =
		key_table_find_or_add(&l->link_index, link_name_of, p->links, name, p->link_count);

	if (index == p->link_count) {
		p->links = mem_room(p->links, p->link_count, &p->link_cap, sizeof(p->links[0]));
		p->links[p->link_count++] =
			(struct plan_link){ .name = arena_copy(&p->arena, name),
					    .target = arena_copy(&p->arena, target),
					    .is_refused_hidden = is_refused_hidden };
	}
	/* The comparison also fails if the target contains a NUL. */
	if (!span_equal(target, span_str(p->links[index].target)))
		refuse_line(l, LOG_TEXT("the link %s does not have one valid target", name.data),
			    "");
}

/*
 * Add a manifest entry to the plan, skip it, or refuse the manifest because of it. `unsupported` is
 * NULL, or explains that the entry's algorithm is unknown.
 */
static void add_entry(struct loader *loader, const struct manifest_entry *entry,
		      const char *unsupported)
{
	struct span name = entry_name_resolve_stdin(entry->name, loader->label);
	enum rules_name kind;
	bool is_refused_hidden;

	if (loader->config->is_basename)
		name = entry_name_basename(name);
	if (loader->is_bagit)
		name = entry_name_decode_bagit(name, &loader->decoded);
	kind = rules_classify_name(name, &loader->normal);
	is_refused_hidden = kind == RULES_NAME_HIDDEN && loader->config->directory == NULL;
	loader->entries++;
	/* For --repair, collect every valid name, even those that --only excludes. */
	if (loader->plan->aliases != NULL && kind != RULES_NAME_OUTSIDE &&
	    kind != RULES_NAME_RESERVED)
		aliases_add(loader->plan->aliases, loader->normal.data,
			    span_of(entry->digest, entry->digest_size));
	if (kind == RULES_NAME_OUTSIDE)
		refuse_line(loader, "the name points outside the base directory",
			    loader->config->is_basename
				    ? ""
				    : "use --basename to ignore the directories");
	else if (kind == RULES_NAME_RESERVED)
		refuse_line(loader, "the name is reserved for ckcheck's own files", "");
	else if (!entry_name_select(&loader->only, name))
		return; /* excluded by --only */
	else if (unsupported != NULL)
		refuse_line(loader, unsupported, "");
	else if (entry->target.len > 0)
		add_link(loader, entry->target, is_refused_hidden);
	else if (is_refused_hidden)
		refuse_line(loader, LOG_TEXT("%s is a hidden name", loader->normal.data),
			    "if you trust the manifest, name the directory with -C DIR");
	else /* an acceptable, selected file */
		add_line(loader, file_named(loader, buf_span(&loader->normal)), entry,
			 verify_guess_algs(loader->config, &loader->reader, entry));
}

/* Parse one record of the manifest, and add its entry. Return whether to continue reading. */
static bool add_record(void *context, struct span record, uint64_t number)
{
	struct loader *l = context;
	struct manifest_entry entry;
	const char *why = NULL;

	l->number = number;
	switch (manifest_read(&l->reader, record, &l->names, &entry, &why)) {
	case MANIFEST_NOTHING:
		/* The record is not an entry, but it may be the manifest's HMAC. */
		l->has_mac |= span_starts(record, SPAN_LITERAL(MAC_LINE));
		break;
	case MANIFEST_MALFORMED:
		/* An unknown algorithm is an error only if the entry is selected. */
		if (entry.is_unsupported)
			add_entry(l, &entry, why);
		else
			refuse_line(l, why, manifest_signed_hint(record));
		break;
	case MANIFEST_SYMLINK:
	case MANIFEST_ENTRY:
		if (!manifest_is_directory_marker(&entry))
			add_entry(l, &entry, NULL);
		break;
	}
	return l->code == EXIT_YES;
}

/* Return false, after logging, if the state file of a manifest shows that it is corrupt. */
static bool agrees_with_state(const char *manifest)
{
	struct verify_edits edits;
	bool agrees;

	if (strcmp(manifest, "-") == 0 || download_is_url(manifest))
		return true;
	agrees = verify_edits_open(&edits, manifest, &subtree_own);
	verify_edits_release(&edits);
	return agrees;
}

/*
 * Read the manifest into the plan, and authenticate it if `key` is not empty. Return EXIT_NO if it
 * fails that check (-EKEYREJECTED). Errors are logged.
 */
static enum exit_code read_manifest(struct loader *l, const char *manifest, struct span key,
				    const struct download_tls *tls)
{
	const struct manifest_file_handler handler = { .context = l,
						       .record = add_record,
						       .is_zero = &l->reader.is_zero,
						       .joins_lines = true,
						       .refuses_signed = true };
	struct err err;
	const int fd = manifest_file_open(&subtree_own, manifest, key, tls, &err);
	const int r = fd < 0 ? fd : manifest_file_read(fd, &handler, &err);

	manifest_file_close(fd);
	if (r == 0)
		return agrees_with_state(manifest) ? l->code : EXIT_MALFORMED;
	log_error_cause(&err, "%s", l->label);
	return r == -EKEYREJECTED ? EXIT_NO : exit_from_errno(r);
}

/*
 * Check, after the whole manifest has been read, that it has selected files, and that each can be
 * verified with an available cryptographic hash. An empty share is a manifest that deliberately
 * lists no files. Errors and warnings are logged.
 */
static enum exit_code check_selection(const struct loader *loader)
{
	const struct plan *plan = loader->plan;
	struct err err;

	/* Fail if --only names a path that matches no entry. */
	if ((loader->entries > 0 || loader->reader.is_empty_share) &&
	    !entry_name_check_selection(&loader->only, "fetch"))
		return EXIT_NO_INPUT;
	if (loader->has_mac && loader->config->hmac == NULL)
		mac_log_unchecked(loader->label);
	if (plan->count + plan->link_count == 0 && !loader->reader.is_empty_share) {
		log_error("%s: no checksum lines found", loader->label);
		return EXIT_MALFORMED;
	}
	for (size_t i = 0; i < plan->count; i++) {
		if (plan->files[i].has_cryptographic_hash)
			continue;
		log_error_hint(
			LOG_TEXT("%s: %s has no cryptographic hash, so a source could forge it",
				 loader->label, plan->files[i].name),
			"use a manifest with SHA-256 checksums");
		return EXIT_MALFORMED;
	}
	if (hash_probe(loader->algs, &err) == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", loader->label);
	return EXIT_UNAVAILABLE;
}

enum exit_code plan_load(struct plan *p, const struct verify_config *config, const char *manifest,
			 const struct download_tls *tls)
{
	struct loader l = { .plan = p,
			    .config = config,
			    .label = download_label(manifest),
			    .only.paths = &config->only,
			    .names = BUF_INIT(LIMIT_RECORD_BYTES),
			    .decoded = BUF_INIT(LIMIT_RECORD_BYTES),
			    .normal = BUF_INIT(LIMIT_RECORD_BYTES),
			    .is_bagit = entry_name_is_bagit_manifest(manifest) };
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	enum exit_code code = mac_read_key(config->hmac, &key);

	l.reader = verify_manifest_reader(config, l.label);
	if (code == EXIT_YES)
		code = read_manifest(&l, manifest, buf_span(&key), tls);
	if (code == EXIT_YES)
		code = check_selection(&l);
	key_table_release(&l.index);
	key_table_release(&l.link_index);
	buf_release(&l.names);
	buf_release(&l.decoded);
	buf_release(&l.normal);
	buf_release(&key);
	mem_free(l.label);
	return code;
}

enum exit_code plan_expect(struct plan *p, struct span name,
			   const struct expected_digests *expected)
{
	struct loader loader = { .plan = p };
	struct plan_file *file;
	struct err err;

	file = file_named(&loader, name);
	key_table_release(&loader.index);
	file->is_expected = true;
	file->needs_download = expected->has_other_name;
	file->is_choice = expected->manifest == NULL; /* a manifest lists no alternatives */
	/* Other algorithms are guessed only for a plain digest, not for a multipart one. */
	for (size_t i = 0; i < expected->count; i++)
		add_line(&loader, file, &expected->lines[i],
			 expected->lines[i].part_count == 0 ? expected->algs_guess : 0);
	if (!file->has_cryptographic_hash) {
		log_error_hint("the digest is not a cryptographic hash, so a source could forge it",
			       "use a SHA-256 checksum");
		return expected->manifest != NULL ? EXIT_MALFORMED : EXIT_USAGE;
	}
	if (hash_probe(loader.algs, &err) == 0)
		return EXIT_YES;
	log_failure(&err);
	return EXIT_UNAVAILABLE;
}

void plan_release(struct plan *p)
{
	arena_release(&p->arena);
	mem_free(p->files);
	mem_free(p->links);
	aliases_free(p->aliases);
}

/* Describe a file that does not match the digest of --expect, and return -EILSEQ. */
static int explain_mismatch(const struct plan_line *line, const struct hash_job *job,
			    struct err *err)
{
	char digits[2 * LIMIT_DIGEST_BYTES + 1] = "";
	const char *alg_name = "";

	/* Show the actual digest for the line's first algorithm, unless it is multipart. */
	if (line->algs != 0 && line->part_count == 0) {
		const enum digest_id id = (enum digest_id)__builtin_ctz(line->algs);

		hex_encode(span_of(job->digests[id], digest_alg(id)->size), digits);
		alg_name = digest_alg(id)->name;
	}
	return err_set(err, -EILSEQ, "does not have the expected digest: received %llu byte%s%s",
		       (unsigned long long)job->size, num_plural(job->size),
		       alg_name[0] != '\0' ? LOG_TEXT(" with %s:%s", alg_name, digits) : "");
}

static void prepare_job(const struct plan_line *line, struct hash_job *job)
{
	job->algs = line->algs;
	job->algs_fallback = line->algs_fallback;
	job->algs_guess = line->algs_guess;
	job->part_count = line->part_count;
	job->expects_size = line->has_size;
	job->expected_size = line->size;
	if (line->checksum != NULL)
		job->checksum = *line->checksum;
	memcpy(job->expected, line->digest, line->digest_size);
}

/* Hash the open file, and compare it with one line of the manifest. Return as plan_verify does. */
static int verify_line(const struct plan_file *file, const struct plan_line *line, char *label,
		       struct hasher *hasher, int fd, struct err *err)
{
	struct hash_job job = { .path = label, .source = HASH_OPEN, .fd = fd };

	prepare_job(line, &job);
	hasher_run(hasher, &job);
	if (job.verdict == HASH_UNREADABLE && !job.is_denied)
		return err_copy(err, -EIO, &job.err);
	if (job.verdict != HASH_DONE)
		return err_copy(err, -ECANCELED, &job.err);
	if (hash_match_name(&job) != NULL)
		return 0;
	return file->is_expected ? explain_mismatch(line, &job, err)
				 : err_set(err, -EILSEQ, "differs from the manifest");
}

int plan_verify(const struct plan_file *file, struct hasher *hasher, int fd, struct err *err)
{
	const char *name = strcmp(file->name, "-") == 0 ? "./-" : file->name;
	char *label = mem_copy(name, strlen(name));
	/*
	 * Continue while the result is this one. For a choice, one match suffices, so a mismatch
	 * (-EILSEQ) decides nothing. Otherwise all lines must match, so a match decides nothing.
	 */
	const int undecided = file->is_choice ? -EILSEQ : 0;
	int r = undecided;

	for (const struct plan_line *l = file->lines; l != NULL && r == undecided; l = l->next)
		r = verify_line(file, l, label, hasher, fd, err);
	mem_free(label);
	return r;
}

bool plan_confirms(const struct plan_file *file, struct hasher *hasher, struct span bytes)
{
	for (const struct plan_line *line = file->lines; line != NULL; line = line->next) {
		struct hash_job job = { .path = NULL };

		prepare_job(line, &job);
		if (!hasher_confirms(hasher, &job, bytes))
			return false;
	}
	return true;
}

uint64_t plan_size(const struct plan_file *file)
{
	for (const struct plan_line *line = file->lines; line != NULL; line = line->next)
		if (line->has_size)
			return line->size;
	return UINT64_MAX;
}
