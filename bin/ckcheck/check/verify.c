/*
 * Verifies the files that manifests list, as for `ckcheck check`, and prints a result such as OK or
 * FAILED for each file. The entries come from an entry reader (entry_reader.h).
 *
 * Each manifest passes or fails separately. A manifest without entries counts as malformed, because
 * a check that verified nothing must not succeed. A malformed line also fails the check, unless
 * --lenient is given, which tolerates such lines as sha256sum does.
 *
 * The same code serves these variants:
 *
 * - `ckcheck audit` has a "listener", which sees each result first and takes over the missing
 *   files, because they may have moved. Those count as ignored here.
 * - With --manifest, the user names the files, and v->lookup collects their entries.
 * - With -r, the files must lie below v->root. That is normally the directory that was searched,
 *   which may be above the manifest's own.
 * - With --base, the files are downloaded from below that URL.
 */
#include "bin/ckcheck/check/verify.h"

#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "net/http/mirror.h"
#include "os/log.h"
#include "bin/ckcheck/check/verifier.h"
#include "bin/ckcheck/check/verify_lost.h"
#include "bin/ckcheck/manifest/verify_count.h"
#include "bin/ckcheck/scan/chdir.h"

#include "base/banned.h"

/* Return the tree in which the manifest itself is opened. */
static const struct subtree *tree_of_manifest(const struct verifier *v)
{
	if (v->root != NULL && !v->config->follows_links)
		return v->tree;
	return verifier_is_audit(v) ? &subtree_own : &subtree_anywhere;
}

/* Open the manifest's state, if it is of use. Return false if the manifest is corrupt. */
static bool open_state(struct verifier *v)
{
	if (v->config->base != NULL || v->lookup != NULL || strcmp(v->reader.name, "-") == 0)
		return true;
	return verify_edits_open(&v->edits, v->reader.name, v->tree);
}

/* Open the tree of check -r again, because relative names depend on the working directory. */
static void open_searched(struct verifier *v, const char *inner)
{
	subtree_release(&v->searched);
	subtree_init(&v->searched, SUBTREE_INNER_LINKS);
	(void)subtree_add(&v->searched, v->root, &subtree_anywhere); /* an open reports the error */
	if (inner != NULL)
		(void)subtree_add(&v->searched, inner, &subtree_named); /* it only saves time */
}

/* Call verify_lost_lines if it applies. */
static void check_lost_lines(struct verifier *v, const struct subtree *tree)
{
	if (!v->edits.differs_from_copy || v->code != EXIT_YES)
		return;
	(void)out_flush(v->out); /* print rows before the message; errors are reported at exit */
	v->lost_code = verify_lost_lines(v->config, v->reader.name, &v->edits, tree);
}

/* Change to the directory to which the names are relative, and read the manifest. */
static int read_in_directory(struct verifier *v, struct err *err)
{
	/* With -r, that is the manifest's own directory (v->prefix), and otherwise that of -C. */
	const char *directory = v->prefix != NULL ? v->prefix : v->config->directory;
	/* Confine the files to the directory of -C: a link in a copy may lead to the original. */
	const bool is_confined = v->config->directory != NULL && v->tree == &subtree_anywhere &&
				 !v->config->follows_links;
	struct chdir_scope visit;
	int r;

	if (!chdir_enter(&visit, directory, v->root != NULL ? v->tree : &subtree_anywhere)) {
		v->code = EXIT_NO_INPUT;
		return 0;
	}
	/* The tree of -r depends on the working directory, so open it again after the change. */
	if (v->root != NULL && directory != NULL)
		open_searched(v, ".");
	if (is_confined) { /* use a tree whose only root is the directory of -C, until the end */
		subtree_init(&v->searched, SUBTREE_INNER_LINKS);
		(void)subtree_add(&v->searched, ".", &subtree_anywhere); /* an open reports it */
		v->tree = v->edits.tree = &v->searched;
	}
	unicode_names_init(&v->normalized.names, v->tree, NULL);
	unicode_names_init_folding(&v->folded.names, v->tree);
	verify_edits_begin(&v->edits, v->config);
	r = verifier_check_entries(v, err);
	if (r == 0 && v->config->is_recursive)
		check_lost_lines(v, v->tree);
	chdir_leave(&visit);
	if (is_confined) {
		v->tree = &subtree_anywhere;
		subtree_release(&v->searched);
	}
	return r;
}

/* Reset what the verifier knows about one manifest, for the manifest that has just been opened. */
static void begin_manifest(struct verifier *v)
{
	const char *name = v->reader.name;

	v->tally = (struct verify_tally){ .good = 0 };
	mem_free(v->site);
	v->site = NULL;
	v->has_refused = v->is_misnamed = v->has_selected = false;
	v->denied = 0;
	v->lost_code = EXIT_YES;
	mem_free(v->prefix);
	v->prefix = v->config->is_recursive && strchr(name, '/') != NULL ? path_dir(name) : NULL;
	v->is_literal = v->edits.has_state;
}

/* Verify the files of one manifest, log its warnings and summary, and return its exit status. */
static enum exit_code check_manifest(struct verifier *v, const char *path)
{
	enum exit_code code = entry_reader_open(&v->reader, tree_of_manifest(v), path);
	struct err err;
	int r;

	if (code != EXIT_YES)
		return code;
	if (!open_state(v)) { /* the state shows that the manifest is corrupt */
		verify_edits_release(&v->edits);
		entry_reader_close(&v->reader);
		return EXIT_MALFORMED;
	}
	begin_manifest(v);
	r = read_in_directory(v, &err);
	if (r == 0 && !v->config->is_recursive)
		check_lost_lines(v, &subtree_named);
	verify_edits_release(&v->edits);
	entry_reader_log_warnings(&v->reader);
	verifier_warn_of_absent_files(v);
	entry_reader_close(&v->reader);
	if (r < 0) {
		log_error_cause(&err, "%s", v->reader.name);
		return exit_from_errno(r);
	}
	/* v->code is set if the base directory cannot be entered, or a name has left it. */
	return v->code == EXIT_YES ? exit_worse(v->lost_code, verifier_summarize(v)) : v->code;
}

/* Verify the files of a manifest or a recovery set, and return the exit status. */
static enum exit_code check_operand(struct verifier *v, const char *path)
{
	if (!entry_reader_is_set(&v->reader, tree_of_manifest(v), path))
		return check_manifest(v, path);
	if (v->check_set == NULL || entry_reader_manifest_option(&v->reader) != NULL)
		return entry_reader_refuse_set(&v->reader, path);
	return v->check_set(v->config, path, v->tree, hash_pool_progress(v->hash_pool), v->out);
}

/* Check a manifest or set that was found below `root`, and may name only the files there. */
static enum exit_code check_found(struct verifier *v, const char *path, const char *root)
{
	const struct subtree *usual = v->tree;
	enum exit_code code;

	v->root = root;
	open_searched(v, NULL);
	v->tree = &v->searched;
	code = check_operand(v, path);
	v->tree = usual;
	v->root = NULL;
	subtree_release(&v->searched);
	return code;
}

/* Check each operand, or standard input if there is none, and return the worst exit status. */
static enum exit_code check_each(struct verifier *v, struct opt_operands operands)
{
	char *const *roots = v->config->roots;
	enum exit_code code = EXIT_YES;

	if (operands.count == 0)
		return check_manifest(v, "-");
	/* An output error, or a failure that concerns the base directory, ends the whole run. */
	for (size_t i = 0; i < operands.count && v->out->error == 0 && v->code == EXIT_YES; i++) {
		const char *path = operands.items[i];

		if (roots != NULL && roots[i] != NULL) /* check -r has found it in that directory */
			code = exit_worse(code, check_found(v, path, roots[i]));
		else
			code = exit_worse(code, check_operand(v, path));
	}
	return code;
}

/* Check the operands with a pool of hashing threads and its progress meter. */
static enum exit_code check_with_pool(struct verifier *v, struct opt_operands operands)
{
	const struct verify_config *config = v->config;
	/*
	 * Adding up the sizes for the progress meter would follow the listed names, wherever they
	 * lead. So omit that for audit, -r and --manifest, which must touch only certain files.
	 */
	const bool is_confined =
		verifier_is_audit(v) || config->is_recursive || config->files.count > 0;
	const struct verify_sizes sizes = { .config = config, .manifests = operands };
	const struct hash_pool_config pool_config = {
		.jobs = config->jobs,
		.job_size = sizeof(struct verify_job),
		.done = verifier_on_result,
		.out = v->out,
		.context = v,
		.progress = (enum progress_mode)config->progress,
		.reading = (enum hash_cache_mode)config->reading,
		.count = is_confined ? NULL : verify_count_bytes,
		.count_context = &sizes,
	};
	enum exit_code code;

	v->hash_pool = hash_pool_open(&pool_config);
	code = check_each(v, operands);
	hash_pool_close(v->hash_pool);
	return code;
}

/* Initialize the reader, and load the key and the TLS credentials that the operands need. */
static enum exit_code prepare_reader(struct verifier *v, struct opt_operands operands)
{
	enum exit_code code = entry_reader_init(&v->reader, v->config);

	if (code == EXIT_YES)
		code = entry_reader_prepare(&v->reader, v->config->base);
	for (size_t i = 0; i < operands.count && code == EXIT_YES; i++)
		code = entry_reader_prepare(&v->reader, operands.items[i]);
	return code;
}

/*
 * Set up a verifier, check all operands with it, and return the worst exit status. `base` is the
 * mirror of --base. It may be NULL, as may `listener` and check_set.
 */
static enum exit_code check_operands(const struct verify_config *config,
				     struct opt_operands operands, struct out *out,
				     const struct verify_listener *listener,
				     verify_set_fn *check_set, struct mirror *base)
{
	struct verifier v = { .config = config,
			      .listener = listener,
			      .check_set = check_set,
			      .tree = config->tree != NULL ? config->tree : &subtree_anywhere,
			      .out = out,
			      .only.paths = &config->only,
			      .shown = BUF_INIT(LIMIT_RECORD_BYTES) };
	enum exit_code code = prepare_reader(&v, operands);
	bool was_cut_short;

	if (code != EXIT_YES) {
		entry_reader_release(&v.reader);
		return code;
	}
	if (config->files.count > 0)
		v.lookup = file_lookup_new(operands.items[0], config->files);
	v.base_tls = v.reader.tls;
	v.base_tls.mirror = base;
	code = check_with_pool(&v, operands);
	(void)out_flush(out); /* print rows before the message; errors are reported at exit */
	/*
	 * Report the paths of --only that no manifest lists, unless an error has left entries
	 * unread. Only audit has a listener, and it skips this report.
	 */
	was_cut_short = code == EXIT_USAGE || v.code != EXIT_YES;
	if (listener == NULL && !was_cut_short && !entry_name_check_selection(&v.only, "check"))
		code = exit_worse(code, EXIT_NO_INPUT);
	entry_reader_release(&v.reader);
	mem_free(v.site);
	mem_free(v.prefix);
	mem_free(v.normalized.entries);
	mem_free(v.folded.entries);
	buf_release(&v.shown);
	file_lookup_free(v.lookup);
	return exit_worse(code, v.lookup_code);
}

enum exit_code verify_all(const struct verify_config *config, struct opt_operands operands,
			  struct out *out, verify_set_fn *check_set)
{
	struct verify_config printable = *config;
	struct mirror base;
	enum exit_code code;

	if (config->base == NULL)
		return check_operands(config, operands, out, NULL, check_set, NULL);
	mirror_init(&base, config->base);
	printable.base = base.directory;
	code = check_operands(&printable, operands, out, NULL, check_set, &base);
	mirror_release(&base);
	return code;
}

enum exit_code verify_with_listener(const struct verify_config *config,
				    struct opt_operands manifests, struct out *out,
				    const struct verify_listener *listener)
{
	return check_operands(config, manifests, out, listener, NULL, NULL);
}
