/*
 * Implements `ckcheck status`, which reports the health of an archive.
 *
 * The command takes no lock and changes nothing in the archive. If the archive cannot be loaded,
 * the failure is also written in the requested monitoring format (Prometheus or Nagios), so that a
 * monitoring system does not keep showing an older, healthy report.
 */
#include "bin/ckcheck/verbs/status.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/row.h"
#include "os/clock.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/lines/manifest_tree.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/status/status_write.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

enum status_format {
	FORMAT_TEXT,
	FORMAT_JSON,
	FORMAT_PROMETHEUS,
	FORMAT_NAGIOS
};

struct status_config {
	struct verify_config check;
	const char *state, *recovery; /* NULL: next to the manifest */
	const char *output; /* NULL: standard output */
	uint64_t max_age_ms;
	int format; /* enum status_format */
	int lists_sets;
};

static_assert(offsetof(struct status_config, check) == 0, "shared options use its offsets");

struct loaded_archive {
	struct manifest_edit lines;
	struct recovery recovery;
	struct archive_status status;
};

/* The first error of a Nagios plugin, which must report it on standard output. */
static char first_error[LIMIT_LOG_LINE_BYTES];

static void keep_first_error(const void *arg, const struct log_message *message)
{
	(void)arg;
	if (message->is_error && first_error[0] == '\0')
		(void)snprintf(first_error, sizeof(first_error), "%s", message->text);
}

/*
 * Load the archive's recovery sets. They reveal the files' contents, so a monitoring user may lack
 * the permission to read them. That is no error if the state file, which has their summary, exists
 * and --sets was not given.
 */
static enum exit_code load_sets(struct loaded_archive *a, const struct status_config *c,
				struct archive_status_input *in)
{
	struct err err;
	int r = recovery_load(&a->recovery, a->lines.recovery, &a->lines, &err);

	in->recovery = r == 0 ? &a->recovery : NULL;
	if (r == 0 || (r == -EACCES && !c->lists_sets && a->lines.has_state))
		return EXIT_YES;
	if (r == -EACCES)
		(void)err_hint(&err, r, "run status as the user who runs update");
	log_failure(&err);
	return exit_from_errno(r);
}

/* Read an archive's manifest, state and recovery sets, and compute archive->status from them. */
static enum exit_code load(struct loaded_archive *archive, const struct status_config *config,
			   struct opt_operands operands)
{
	const struct manifest_edit_options options = { .manifest = operands.items[0],
						       .state = config->state,
						       .recovery = config->recovery,
						       .hmac = config->check.hmac,
						       .mode = EDIT_NOTHING };
	enum exit_code code = manifest_edit_open(&archive->lines, &options);
	struct archive_status_input input = { .lines = &archive->lines,
					      .max_age_s = config->max_age_ms / 1000 };
	struct chdir_scope working_directory;

	/* Test the lock twice, because a job may start or end while the archive is loaded. */
	input.is_busy = manifest_edit_is_busy(&archive->lines);
	if (code == EXIT_YES)
		code = manifest_edit_read(&archive->lines, &config->check);
	if (code == EXIT_YES)
		code = load_sets(archive, config, &input);
	if (code != EXIT_YES)
		return code;
	if (!chdir_enter(&working_directory, config->check.directory, &subtree_anywhere))
		return EXIT_NO_INPUT;
	/*
	 * With -C, check that the state belongs to that directory. Without it, the working
	 * directory of a monitoring job says nothing about the tree.
	 */
	if (config->check.directory != NULL &&
	    !manifest_tree_claim_state(&archive->lines, /* is_forced */ false)) {
		chdir_leave(&working_directory);
		return EXIT_USAGE;
	}
	/*
	 * Allow access to relative and absolute names, so that files that no update has examined
	 * are counted with their current sizes. If that fails, they count as empty.
	 */
	subtree_init(&archive->lines.tree, SUBTREE_TRUSTED_LINKS);
	(void)subtree_add(&archive->lines.tree, ".", &subtree_anywhere);
	(void)subtree_add(&archive->lines.tree, "/", &subtree_anywhere);
	/* If most files are absent, the disk is probably not mounted. */
	if (config->check.directory != NULL)
		input.lacks_disk = archive_status_survey(&archive->lines);
	input.is_busy |= manifest_edit_is_busy(&archive->lines);
	input.now_s = clock_wall_ms() / 1000;
	archive_status_collect(&archive->status, &input);
	chdir_leave(&working_directory);
	return EXIT_YES;
}

/* Report an archive that could not be loaded, for the reason that `code` gives. */
static enum exit_code write_failure(const struct loaded_archive *a, const struct status_config *c,
				    enum exit_code code, struct out *out)
{
	/* The manifest is corrupt, or its HMAC is wrong. */
	enum nagios level =
		code == EXIT_MALFORMED || code == EXIT_NO ? NAGIOS_CRITICAL : NAGIOS_UNKNOWN;

	if (c->format == FORMAT_PROMETHEUS)
		status_write_metrics(NULL, level, &a->lines, out);
	if (c->format != FORMAT_NAGIOS)
		return code;
	status_write_nagios_error(level, first_error, out);
	return (enum exit_code)level;
}

/*
 * Write the status in the requested format, and return the exit status. Nagios gets its own status
 * levels, and Prometheus always gets success. The other formats also log each problem.
 */
static enum exit_code write_status(const struct loaded_archive *archive,
				   const struct status_config *config, struct out *out)
{
	const struct archive_status *status = &archive->status;

	if (config->lists_sets) {
		status_write_sets(&archive->recovery, config->format == FORMAT_JSON, out);
		return EXIT_YES;
	}
	switch ((enum status_format)config->format) {
	case FORMAT_PROMETHEUS:
		status_write_metrics(status, status->level, &archive->lines, out);
		return EXIT_YES;
	case FORMAT_NAGIOS:
		status_write_nagios(status, out);
		return (enum exit_code)status->level;
	case FORMAT_JSON:
		status_write_json(status, out);
		break;
	case FORMAT_TEXT:
		status_write_text(status, out);
		break;
	}
	(void)row_flush(out); /* print rows before the problems; errors are reported at exit */
	for (size_t i = 0; i < status->problem_count; i++)
		log_error_hint(LOG_TEXT("%s: %s", archive->lines.name, status->problems[i].text),
			       "%s", status->problems[i].hint);
	return status->level == NAGIOS_OK ? EXIT_YES : EXIT_NO;
}

static enum exit_code report(const struct status_config *c, struct opt_operands operands,
			     struct out *out)
{
	struct loaded_archive a = { .recovery.set_count = 0 };
	enum exit_code code = load(&a, c, operands);

	code = code == EXIT_YES ? write_status(&a, c, out) : write_failure(&a, c, code, out);
	recovery_release(&a.recovery);
	manifest_edit_release(&a.lines);
	return code;
}

/* Write the report to the file c->output, which is replaced atomically. */
static enum exit_code report_into_file(const struct status_config *c, struct opt_operands operands)
{
	enum exit_code code = EXIT_YES;
	struct file_replace file;
	struct out out;
	struct err err;
	int r = file_replace_open(&file, c->output, &err);

	if (r == 0) {
		out_open(&out, file.fd);
		code = report(c, operands, &out);
		r = out_finish(&out);
		r = r < 0 ? err_set_errno(&err, r) : file_replace_commit(&file, &err);
	}
	file_replace_release(&file);
	if (r < 0)
		log_error_cause(&err, "cannot write %s", c->output);
	return r < 0 ? exit_not_written(r) : code;
}

/* Return whether `path` is the file `name` in the directory. */
static bool is_file_in(const char *path, const char *directory, const char *name)
{
	char *file = path_join(span_str(directory), span_str(name));
	const bool is_same = sidecars_are_same(path, file);

	mem_free(file);
	return is_same;
}

/* Return whether c->output is the manifest, one of its sidecars, a backup copy, or the key. */
static bool is_output_in_use(const struct status_config *c, const char *manifest)
{
	char *usual_state = sidecars_path(manifest, SIDECAR_STATE);
	char *usual_recovery = sidecars_path(manifest, SIDECAR_RECOVERY);
	const char *recovery = c->recovery != NULL ? c->recovery : usual_recovery;
	struct sidecars own = { .count = 0 };
	struct stat st;
	bool is_used;

	sidecars_add_manifest(&own, manifest);
	sidecars_add_state(&own, c->state != NULL ? c->state : usual_state);
	sidecars_add_key(&own, c->check.hmac);
	is_used = sidecars_has_name(&own, c->output) ||
		  is_file_in(c->output, recovery, RECOVERY_MANIFEST_COPY) ||
		  is_file_in(c->output, recovery, RECOVERY_STATE_COPY);
	if (subtree_stat(&subtree_own, c->output, &st) == 0)
		is_used |= sidecars_has(&own, &st);
	mem_free(usual_state);
	mem_free(usual_recovery);
	return is_used;
}

static enum exit_code status_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct status_config *c = config;

	if (c->output != NULL && is_output_in_use(c, operands.items[0])) {
		log_error_hint(LOG_TEXT("--output: %s belongs to the archive", c->output),
			       "choose another name for the report");
		return EXIT_USAGE;
	}
	if (c->format == FORMAT_NAGIOS)
		log_redirect(keep_first_error, NULL);
	return c->output == NULL ? report(c, operands, out) : report_into_file(c, operands);
}

static struct status_config status_config = { .check.alg = -1,
					      .max_age_ms = (uint64_t)3 * 24 * 3600 * 1000 };

static const struct opt status_options[] = {
	OPT_DURATION("max-age", 0, status_config, max_age_ms, "TIME", 1000, (uint64_t)1 << 40,
		     "time after which update and scrub are overdue (default: 3d)"),
	OPT_FLAG("sets", 0, status_config, lists_sets,
		 "list the recovery sets and their base directories instead",
		 .conflicts = "prometheus exit-code"),
	OPT_FLAG_VALUE("json", 0, status_config, format, FORMAT_JSON,
		       "print one JSON object per line"),
	OPT_FLAG_VALUE("prometheus", 0, status_config, format, FORMAT_PROMETHEUS,
		       "print Prometheus metrics"),
	OPT_FLAG_VALUE("exit-code", 0, status_config, format, FORMAT_NAGIOS,
		       "print a summary and exit like a Nagios plugin", .conflicts = "output"),
	OUTPUT(status_config, "replace FILE atomically with the output"),
	STATE(status_config, SIDECAR_STATE),
	RECOVERY_DIR(status_config),
	VERIFYING,
	{ .name = NULL },
};

const struct opt_verb status_verb = {
	.name = "status",
	.summary = "Show whether an archive is intact, protected and regularly verified.",
	.page = "ckcheck-maintain",
	.operands = "MANIFEST",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = status_options,
	.config = &status_config,
	.run = status_run,
	.example = "ckcheck status --max-age 30d archive.sums\n",
};
