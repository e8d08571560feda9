/*
 * Finds the file that each entry of a manifest names, and submits it to the verifier's hash pool.
 */
#include "bin/ckcheck/check/verifier.h"

#include <errno.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "bin/ckcheck/manifest/verify_count.h"

#include "base/banned.h"

/*
 * Return whether --only lets an entry be verified, and otherwise count it as ignored. `listed` is
 * the name in the manifest, and `path` is the resolved name.
 */
static bool select_entry(struct verifier *v, struct span listed, struct span path)
{
	bool is_selected = entry_name_select(&v->only, listed);

	is_selected |= entry_name_select(&v->only, path);
	if (!v->is_literal)
		is_selected |= entry_name_select_missing(&v->only, v->tree, path);
	v->has_selected |= is_selected;
	v->tally.ignored += !is_selected;
	return is_selected;
}

/* Give the verdict UNKNOWN to the file of a line whose algorithm is not supported. */
static void report_unsupported(struct verifier *v, uint64_t number, struct span name,
			       const char *why)
{
	struct verify_job job = { .hash.verdict = HASH_UNKNOWN };

	if (!select_entry(v, name, name))
		return;
	job.hash.path = mem_copy(name.data, name.len);
	hash_pool_drain(v->hash_pool); /* keep the verdicts in order */
	(void)err_set(&job.hash.err, -ENOTSUP, "line %llu: %s", (unsigned long long)number, why);
	verifier_on_result(v, &job);
	mem_free(job.hash.path);
}

/*
 * Try first the algorithms by which other files have matched. Which results have arrived depends on
 * thread timing, so this must change only the order of the candidates, and never their set.
 */
static void prefer_matched_algs(const struct verifier *v, struct hash_job *job)
{
	uint32_t algs = job->algs | job->algs_fallback, likely = algs & v->tally.algs;

	/* Only a file that can be read again may start with a guessed algorithm. */
	if (likely == 0 && job->source != HASH_FETCHED && !hash_source_is_stdin(job))
		likely = job->algs_guess & v->tally.algs;
	if (likely == 0 || job->algs == 0 || job->part_count > 0)
		return;
	job->algs = likely;
	job->algs_fallback = algs & ~likely;
	job->algs_guess &= ~likely;
}

void verify_expect(struct hash_job *job, const struct manifest_entry *entry, uint64_t part_size)
{
	job->algs = entry->algs;
	job->algs_fallback = entry->algs_fallback;
	job->part_count = entry->part_count;
	job->part_size = entry->part_count > 0 ? part_size : 0;
	job->checksum = entry->checksum;
	job->expects_size = entry->has_size;
	job->expected_size = entry->has_size ? entry->size : 0;
	memcpy(job->expected, entry->digest, sizeof(job->expected));
}

/* Queue a job that verifies an entry's file, which is downloaded with --base. */
static void submit_job(struct verifier *v, const struct manifest_entry *entry)
{
	const char *base = v->config->base;
	struct verify_job *job;
	struct hash_job *hash;
	char *url = NULL;

	/*
	 * With --base, build the file's URL. entry_name_relative_to removes the base from a name
	 * that is already a URL below it, and leaves any other name whole.
	 */
	if (base != NULL && entry_name_relative_to(base, entry->name).len == entry->name.len)
		url = download_url(base, entry->name); /* an ordinary name */
	else if (base != NULL && strchr(base, '@') != NULL) /* a URL may lack the base's password */
		url = path_join(span_str(base), entry_name_relative_to(base, entry->name));
	job = hash_pool_job(v->hash_pool, url == NULL ? entry->name : span_str(url));
	job->style = entry->style;
	job->encoding = entry->encoding;
	job->digest_size = entry->digest_size;
	job->algs = entry->algs | entry->algs_fallback;
	job->is_untagged = v->config->alg < 0 && manifest_is_untagged(entry);
	hash = &job->hash;
	if (base != NULL)
		hash->source = HASH_FETCHED;
	else
		hash->source = v->tree == &subtree_anywhere ? HASH_LISTED : HASH_CONFINED;
	hash->tree = v->tree;
	hash->size_max = v->config->size_max;
	hash->tls = &v->base_tls;
	mem_free(url);
	verify_expect(hash, entry, v->config->part_size);
	hash->algs_guess = verify_guess_algs(v->config, &v->reader.parser, entry);
	prefer_matched_algs(v, hash);
	if (entry->part_count == 0)
		hash->algs |= v->edits.extra_algs;
	hash_pool_submit(v->hash_pool);
}

/*
 * Return whether a file exists only under another spelling of *name. If that
 * holds only after Windows backslashes or BagIt escapes are converted, replace *name with the
 * converted name, which is stored in `other`.
 */
static bool find_variant(struct verifier *v, struct respelling *r, struct span *name,
			 struct buf *other)
{
	struct span converted;

	if (unicode_names_has_variant(&r->names, *name))
		return true;
	if (span_find(*name, '\\') == name->len && span_find(*name, '%') == name->len)
		return false; /* there is nothing to convert */
	/* The literal name wins if it exists. The copy only adds a terminating NUL. */
	buf_add(other, *name);
	if (buf_error(other) < 0 || subtree_has(v->tree, other->data))
		return false;
	converted = entry_name_alternative(*name, other);
	if (entry_reader_escapes_base(&v->reader, converted) ||
	    !unicode_names_has_variant(&r->names, converted))
		return false;
	unicode_names_add(&r->names, converted);
	*name = converted;
	return true;
}

/*
 * Set an entry aside if its file exists only in another spelling, and return
 * whether it was. A later line may list that file under its exact name.
 */
static bool defer_entry(struct verifier *v, struct respelling *r,
			const struct manifest_entry *entry)
{
	struct buf other = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span name = entry->name;
	struct deferred_entry *copy;

	if (v->config->base != NULL || v->is_literal)
		return false; /* URLs, and names that ckcheck maintains, are never respelled */
	if (!find_variant(v, r, &name, &other)) {
		buf_release(&other);
		return false;
	}
	r->entries = mem_room(r->entries, r->count, &r->cap, sizeof(*copy));
	copy = &r->entries[r->count++];
	copy->entry = *entry;
	copy->name = mem_copy(name.data, name.len);
	copy->entry.name = span_of(copy->name, name.len);
	buf_release(&other);
	return true;
}

/*
 * Verify the entries that were set aside, each under the spelling in which its file exists. All
 * listed names are known by now, so no file is matched to two of them.
 */
static void submit_deferred(struct verifier *v, struct respelling *r)
{
	for (size_t i = 0; i < r->count; i++) {
		struct manifest_entry entry = r->entries[i].entry;
		char *match = unicode_names_match(&r->names, entry.name);

		if (match != NULL)
			entry.name = span_str(match);
		if (r == &v->normalized)
			unicode_names_add(&v->folded.names, entry.name);
		if (v->out->error == 0)
			submit_job(v, &entry);
		mem_free(match);
		mem_free(r->entries[i].name);
	}
	r->count = 0;
	unicode_names_release(&r->names);
}

bool verifier_defer_missing(struct verifier *v, const struct verify_job *job)
{
	const struct hash_job *hash = &job->hash;
	struct manifest_entry entry = { .style = job->style,
					.encoding = job->encoding,
					.name = span_str(hash->path),
					.algs = job->algs,
					.checksum = hash->checksum,
					.has_size = hash->expects_size,
					.size = hash->expected_size,
					.part_count = hash->part_count,
					.digest_size = job->digest_size };

	if (hash->is_symlink || v->lookup != NULL || v->is_last_round)
		return false;
	memcpy(entry.digest, hash->expected, sizeof(entry.digest));
	return defer_entry(v, &v->folded, &entry);
}

/* Verify a symbolic link. Links are listed together, so waiting for the files costs little. */
static void check_symlink(struct verifier *v, const struct manifest_entry *entry)
{
	struct verify_job job = { .hash.path = mem_copy(entry->name.data, entry->name.len),
				  .hash.is_symlink = true };
	struct subtree_symlink found;
	const int r = subtree_read_symlink(v->tree, job.hash.path, &found);

	hash_pool_drain(v->hash_pool); /* keep the verdicts in order */
	if (r < 0) {
		job.hash.verdict = subtree_is_missing(v->tree, r) ? HASH_MISSING : HASH_UNREADABLE;
		(void)subtree_explain(&job.hash.err, r);
	}
	job.has_target =
		r == 0 && (span_equal(span_str(found.target), entry->target) ||
			   span_equal(span_str(found.target), manifest_trim_end(entry->target)));
	verifier_on_result(v, &job);
	mem_free(job.hash.path);
}

/* Verify the file or symbolic link of a resolved entry, if --only selects it. */
static void submit_entry(struct verifier *v, const struct entry_record *record, struct span listed)
{
	const struct manifest_entry *entry = &record->entry;
	const bool is_symlink = entry->target.len > 0;

	if (!v->is_literal) {
		unicode_names_add(&v->normalized.names, entry->name);
		unicode_names_add(&v->folded.names, entry->name);
	}
	if (!select_entry(v, listed, entry->name))
		return;
	if (is_symlink && v->config->base != NULL)
		v->tally.ignored++; /* a web server does not show links */
	else if (is_symlink)
		check_symlink(v, entry);
	else if (!defer_entry(v, &v->normalized, entry))
		submit_job(v, entry);
}

/* Verify one of config->files. Its path is never respelled. */
static void submit_named(void *context, const struct manifest_entry *entry, uint64_t line)
{
	struct verifier *v = context;

	v->has_selected = true;
	if (entry->is_unsupported)
		report_unsupported(v, line, entry->name, "the algorithm is not supported");
	else
		submit_job(v, entry);
}

/* With config->files, only collect the entries. Those of the named files are verified last. */
static void collect_entry(struct verifier *v, const struct entry_record *record)
{
	file_lookup_add(v->lookup, &record->entry, record->number);
	v->tally.ignored++;
}

/* Resolve the name of an entry that the reader has parsed, and verify its file. */
static void on_entry(void *context, struct entry_record *record)
{
	struct verifier *v = context;
	const struct span listed = record->entry.name;

	if (v->lookup != NULL) {
		collect_entry(v, record);
		return;
	}
	/* ckcheck check, unlike audit, knows two conventions of manifests for downloads. */
	if (!verifier_is_audit(v)) {
		if (manifest_is_directory_marker(&record->entry)) {
			v->tally.ignored++; /* an empty S3 object that stands for a directory */
			return;
		}
		/* In a manifest such as x.iso.sha256, the name "-" means x.iso. */
		record->entry.name = entry_name_resolve_stdin(record->entry.name, v->reader.name);
	}
	/* Names that ckcheck has not written may have another spelling in the tree. */
	if (entry_reader_resolve(&v->reader, record, v->is_literal ? NULL : v->tree))
		submit_entry(v, record, listed);
}

static void on_unsupported(void *context, const struct entry_record *record, const char *why)
{
	struct verifier *v = context;

	if (v->lookup != NULL)
		collect_entry(v, record);
	else
		report_unsupported(v, record->number, record->entry.name, why);
}

static void pause_input(void *context)
{
	struct verifier *v = context;

	hash_pool_pause(v->hash_pool);
}

int verifier_check_entries(struct verifier *v, struct err *err)
{
	const struct entry_handler handler = {
		.context = v,
		.entry = on_entry,
		/* For audit, an unsupported algorithm makes the line malformed. */
		.unsupported = verifier_is_audit(v) ? NULL : on_unsupported,
		.pause = pause_input,
		.out = v->out,
		.is_found = v->root != NULL,
		.joins_lines = true,
		.refuses_signed = true,
	};
	const int r = entry_reader_read(&v->reader, &handler, err);

	v->tally.malformed = v->reader.malformed_count;
	if (v->reader.has_outside_name)
		v->code = EXIT_DENIED;
	/*
	 * With --manifest, the entries were only collected (and counted as ignored), so verify the
	 * named files now. If there was no entry, the manifest is reported as empty instead.
	 */
	if (r == 0 && v->lookup != NULL && v->tally.ignored > 0)
		v->lookup_code = file_lookup_finish(v->lookup, submit_named, v);
	/* Verify the entries that were set aside. Then decide which mismatches are edits. */
	submit_deferred(v, &v->normalized);
	hash_pool_drain(v->hash_pool);
	v->is_last_round = true;
	submit_deferred(v, &v->folded);
	hash_pool_drain(v->hash_pool);
	v->is_last_round = false;
	verify_edits_decide(&v->edits, verifier_on_deferred, v);
	return r;
}
