/*
 * Verifies a tree against its manifest, and reports the files that are new, moved or missing.
 *
 * An audit first verifies the listed files, and then walks the directories for unlisted ones.
 * An unlisted file counts as moved if it has the digest of a missing file. Each missing file
 * matches at most one unlisted file, so further copies are reported as new.
 */
#include "bin/ckcheck/compare/audit.h"

#include <string.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "collections/map.h"
#include "net/http/download.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/move_detect.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/hash_pool.h"
#include "bin/ckcheck/scan/path_aliases.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/walk.h"

#include "base/banned.h"

struct missing_file {
	char *path;
	bool has_moved;
};

struct tree_audit {
	const struct verify_config *config;
	struct out *out;
	struct sidecars sidecars;
	struct map listed; /* known names -> index into missing + 1, or 0 if not missing */
	struct buf key; /* scratch space for key_of */
	struct path_aliases directory; /* the directory being walked */
	struct move_detect moves; /* digests of missing files -> index into missing */
	struct missing_file *missing;
	size_t missing_count, missing_cap;
	uint32_t algs; /* bit set of the missing files' algorithms */
	char **new_files; /* unlisted paths; NULL once identified as moved */
	size_t new_count, new_cap;
	size_t next; /* index into new_files of the next hash result */
	uint64_t new_bytes;
	uint64_t moved;
	bool has_found_listed; /* in the directories */
	enum exit_code code;
};

/*
 * Return a name without empty and "." components, as in "dir//./x". It lasts until the next call.
 */
static struct span key_of(struct tree_audit *a, struct span name)
{
	struct span part;

	buf_reset(&a->key);
	if (span_starts(name, SPAN_LITERAL("/")))
		buf_add_char(&a->key, '/');
	while (span_cut(&name, '/', &part)) {
		if (part.len == 0 || span_equal(part, SPAN_LITERAL(".")))
			continue;
		buf_add(&a->key, part);
		buf_add_char(&a->key, '/');
	}
	return buf_span(&a->key);
}

/*
 * Note the name of a manifest entry that has been checked. If its file is missing, also remember
 * its digest, and return true to defer its verdict, because the file may have moved.
 */
static bool on_entry(void *context, const struct hash_job *job)
{
	struct tree_audit *audit = context;
	uint32_t algs = job->algs | job->algs_fallback;
	const struct span key = key_of(audit, span_str(job->path));
	uint64_t *missing_number;

	(void)map_add(&audit->listed, key, 0); /* a name may have several lines */
	if (job->verdict != HASH_MISSING)
		return false;
	/* The map holds the file's index in audit->missing plus 1, or 0 if it has none yet. */
	missing_number = map_find(&audit->listed, key);
	if (*missing_number == 0) {
		audit->missing = mem_room(audit->missing, audit->missing_count, &audit->missing_cap,
					  sizeof(*audit->missing));
		audit->missing[audit->missing_count++] =
			(struct missing_file){ .path = mem_copy(job->path, strlen(job->path)) };
		*missing_number = audit->missing_count;
	}
	if (algs == 0)
		return true; /* a link has no digest, and a simple checksum is too weak */
	audit->algs |= algs;
	/* The algorithms in algs have one digest size, so take that of the first. */
	move_detect_add(
		&audit->moves,
		span_of(job->expected, digest_alg((enum digest_id)__builtin_ctz(algs))->size),
		*missing_number - 1);
	return true;
}

/*
 * Add a file that the walk has found to a->new_files, unless the manifest lists it. Always return
 * true, to continue the walk.
 */
static bool on_file(void *context, const char *path, const struct stat *st)
{
	struct tree_audit *a = context;

	/* The manifest may spell the directory's path in any of several ways. */
	for (size_t i = 0; i < a->directory.count; i++) {
		if (map_find(&a->listed, key_of(a, path_aliases_name(&a->directory, i, path))) !=
		    NULL) {
			a->has_found_listed = true;
			return true;
		}
	}
	if (sidecars_has(&a->sidecars, st))
		return true; /* the manifest, or one of ckcheck's own files */
	if (!map_add(&a->listed, key_of(a, span_str(path)), 0))
		return true; /* already found, because the directories overlap */
	a->new_files = mem_room(a->new_files, a->new_count, &a->new_cap, sizeof(*a->new_files));
	a->new_files[a->new_count++] = mem_copy(path, strlen(path));
	a->new_bytes += (uint64_t)st->st_size;
	return true;
}

/* Check whether an unlisted file is a moved one. Results arrive in the order of new_files. */
static void on_digest(void *context, void *arg)
{
	struct tree_audit *a = context;
	const struct hash_job *job = arg;
	char **path = &a->new_files[a->next++];
	int64_t missing_index =
		job->verdict == HASH_DONE ? move_detect_pop(&a->moves, job) : MOVE_DETECT_NONE;

	if (job->is_refused)
		return; /* a link has no digest, and remains new */
	if (job->verdict == HASH_UNREADABLE || job->verdict == HASH_UNSTABLE) {
		log_error_cause(&job->err, "%s", job->path);
		a->code = exit_worse(a->code, EXIT_IO);
	}
	if (missing_index == MOVE_DETECT_NONE)
		return;
	a->missing[missing_index].has_moved = true;
	a->moved++;
	verify_write_row(a->config, a->out, "MOVED", *path, a->missing[missing_index].path);
	mem_free(*path);
	*path = NULL; /* it is no longer reported as new */
}

/* Hash the new files, and report those that have the digest of a missing file as moved. */
static void find_moved(struct tree_audit *a)
{
	struct hash_pool_config config = { .jobs = a->config->jobs,
					   .job_size = sizeof(struct hash_job),
					   .done = on_digest,
					   .out = a->out,
					   .context = a,
					   .progress = (enum progress_mode)a->config->progress,
					   .reading = (enum hash_cache_mode)a->config->reading,
					   .bytes_total = a->new_bytes };
	struct hash_pool *hash_pool;
	struct err err;

	if (a->algs == 0 || a->new_count == 0)
		return; /* no missing file has a digest, or no file is new */
	if (hash_probe(a->algs, &err) < 0) {
		log_error_cause(
			&err, "cannot detect moved files, so they are reported as MISSING and NEW");
		return;
	}
	hash_pool = hash_pool_open(&config);
	for (size_t i = 0; i < a->new_count; i++) {
		struct hash_job *job = hash_pool_job(hash_pool, span_str(a->new_files[i]));

		job->source = a->config->follows_links ? HASH_LISTED : HASH_CONFINED;
		job->tree = a->config->tree;
		job->algs = a->algs;
		hash_pool_submit(hash_pool);
	}
	hash_pool_close(hash_pool);
}

/* Collect the unlisted files of the directories, or of "." if there are none. */
static void walk_directories(struct tree_audit *a, struct opt_operands directories)
{
	struct walk_config config = { .tree = a->config->tree,
				      .fn = on_file,
				      .link_fn = on_file,
				      .context = a,
				      .limits = &a->config->limits,
				      .sidecars = &a->sidecars,
				      .is_exhaustive = true,
				      .follows_links = a->config->follows_links != 0 };

	/* The loop runs once even if there are no directories. */
	for (size_t i = 0; i == 0 || i < directories.count; i++) {
		const char *directory = directories.count == 0 ? "." : directories.items[i];

		path_aliases_find(&a->directory, directory);
		walk(directory, &config);
	}
	if (config.failures > 0)
		a->code = exit_worse(a->code, EXIT_IO);
}

/* Report the missing and new files that were not matched as moves, followed by a summary. */
static void report_remaining(struct tree_audit *a, const char *manifest)
{
	uint64_t missing = a->missing_count - a->moved, new_files = a->new_count - a->moved;

	for (size_t i = 0; i < a->missing_count; i++)
		if (!a->missing[i].has_moved)
			verify_write_row(a->config, a->out, "MISSING", a->missing[i].path, NULL);
	for (size_t i = 0; i < a->new_count; i++)
		if (a->new_files[i] != NULL)
			verify_write_row(a->config, a->out, "NEW", a->new_files[i], NULL);
	if (missing + new_files + a->moved == 0)
		return;
	a->code = exit_worse(a->code, EXIT_NO);
	(void)out_flush(a->out); /* print rows before the summary; errors are reported at exit */
	if (!a->config->is_status)
		log_error("%s: %llu MISSING, %llu MOVED, %llu NEW", manifest,
			  (unsigned long long)missing, (unsigned long long)a->moved,
			  (unsigned long long)new_files);
}

/*
 * Fail because the directories contain none of the listed files. The user may have meant a
 * directory as a copy to verify, but the listed files were read elsewhere.
 */
static void report_unrelated(struct tree_audit *a, struct opt_operands directories)
{
	const char *first = directories.count == 0 ? "." : directories.items[0];

	a->code = exit_worse(a->code, EXIT_NO);
	(void)out_flush(a->out); /* print rows before the error; errors are reported at exit */
	if (a->config->is_status)
		return;
	log_error("found none of the listed files in %s%s", first,
		  directories.count > 1 ? " or the other directories" : "");
	if (directories.count == 1 && a->config->directory == NULL)
		log_hint("if the listed names are relative to it, replace that operand with: -C %s",
			 HINT_PATH(first));
}

static void release(struct tree_audit *a)
{
	for (size_t i = 0; i < a->missing_count; i++)
		mem_free(a->missing[i].path);
	for (size_t i = 0; i < a->new_count; i++)
		mem_free(a->new_files[i]);
	mem_free(a->missing);
	mem_free(a->new_files);
	map_release(&a->listed);
	buf_release(&a->key);
	move_detect_release(&a->moves);
}

enum exit_code audit_tree(const struct verify_config *config, struct opt_operands operands,
			  struct out *out)
{
	struct verify_config confined = *config;
	struct tree_audit audit = { .config = &confined, .out = out, .key = BUF_INIT(SIZE_MAX) };
	const struct verify_listener listener = { .entry = on_entry, .context = &audit };
	const struct opt_operands manifest = { .items = operands.items, .count = 1 };
	const struct opt_operands directories = { .items = operands.items + 1,
						  .count = operands.count - 1 };
	const struct subtree *lookup_tree =
		confined.follows_links ? &subtree_anywhere : &subtree_named;
	struct chdir_scope working_directory;
	struct subtree tree;
	char *label;

	/* Files are opened only within `tree`: the base directory and, without -C, the operands. */
	if (!chdir_enter(&working_directory, confined.directory, lookup_tree))
		return EXIT_NO_INPUT;
	subtree_init(&tree, SUBTREE_NO_LINKS);
	(void)subtree_add(&tree, ".", lookup_tree); /* opening a file reports the error */
	/*
	 * With -C, do not add the operands as roots: one could be a link that leads from a copy to
	 * its original.
	 */
	for (size_t i = 0; i < directories.count && confined.directory == NULL; i++)
		(void)subtree_add(&tree, directories.items[i],
				  lookup_tree); /* the walk reports an error */
	chdir_leave(&working_directory);
	confined.tree = confined.follows_links ? &subtree_anywhere : &tree;
	/* Verify the listed files. on_entry collects their names, and the missing ones. */
	map_init(&audit.listed, 0);
	move_detect_init(&audit.moves);
	sidecars_add_manifest(&audit.sidecars, operands.items[0]);
	sidecars_add_key(&audit.sidecars, audit.config->hmac);
	label = download_label(operands.items[0]);
	audit.code = verify_with_listener(audit.config, manifest, out, &listener);
	/*
	 * Search for new and moved files, unless the manifest could not be read or was refused.
	 * Every file would then be reported as new.
	 */
	if (audit.listed.count > 0 && audit.code != EXIT_NO_INPUT && audit.code != EXIT_DENIED) {
		if (chdir_enter(&working_directory, audit.config->directory, lookup_tree)) {
			walk_directories(&audit, directories);
			find_moved(&audit);
			chdir_leave(&working_directory);
		}
		report_remaining(&audit, label);
		/* The listed files all exist, but none of them is in the searched directories. */
		if (!audit.has_found_listed && audit.missing_count == 0 && audit.code != EXIT_IO)
			report_unrelated(&audit, directories);
	}
	mem_free(label);
	release(&audit);
	subtree_release(&tree);
	return audit.code;
}
