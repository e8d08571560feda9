/*
 * Results arrive in submission order on the calling thread, so the output is deterministic.
 */
#include "integrity/update/read.h"

#include <string.h>
#include <sys/stat.h>

#include "base/path.h"
#include "integrity/scan/walk.h"
#include "integrity/update/classify.h"
#include "integrity/update/report.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	SAVE_EVERY_MS = 60000
};

static void on_difference(struct update *u, struct manifest_edit_line *l,
			  const struct update_job *job)
{
	uint8_t buffer[DIGEST_COUNT * LIMIT_DIGEST_BYTES];

	if (manifest_edit_is_ambiguous(&u->lines, l) && !u->is_second_round) {
		l->state = LINE_PENDING; /* other files may reveal the algorithm */
		u->is_undecided = true;
		return;
	}
	if (l->first == job->line)
		copy_evidence_add_changed(&u->copies, &job->stamp, &l->stamp);
	classify_later(u, difference_of_job(job, l->algs | l->algs_fallback, buffer));
}

/* Return whether the file was read. If not, report it and log the reason. */
static bool check_read(struct update *u, const struct hash_job *job)
{
	if (job->verdict == HASH_DONE)
		return true;
	log_error("%s: %s", job->path, job->err.text);
	update_report_row(u, job->verdict == HASH_UNSTABLE ? "UNSTABLE" : "UNREADABLE", job->path);
	u->code = exit_worse(u->code, EXIT_IO);
	return false;
}

static void on_listed_file(struct update *u, const struct update_job *job)
{
	struct manifest_edit_line *l = &u->lines.items[job->line];
	enum digest_id alg;

	l->state = job->hash.verdict == HASH_MISSING ? LINE_MISSING : LINE_KEPT;
	if (l->state == LINE_MISSING || !check_read(u, &job->hash))
		return;
	alg = hash_match(&job->hash);
	if (alg == DIGEST_COUNT) {
		on_difference(u, l, job);
		return;
	}
	u->lines.verified_algs |= (uint32_t)1 << alg;
	if (l->first == job->line)
		copy_evidence_add_unchanged(&u->copies, &job->stamp, &l->stamp);
	manifest_edit_set_verified(&u->lines, l, stamp_to_record(&job->stamp));
}

/* Handle an unlisted file, which is either new or a listed file that has moved. */
static void on_new_file(struct update *u, const struct update_job *job)
{
	uint8_t buffer[DIGEST_COUNT * LIMIT_DIGEST_BYTES];
	const struct origin *origin;
	struct difference d;
	int64_t id;

	if (job->hash.verdict == HASH_MISSING || !check_read(u, &job->hash))
		return;
	if (!manifest_can_name(u->lines.style, u->lines.is_zero, span_str(job->hash.path))) {
		log_error("cannot list %s: the manifest's format cannot represent the name; "
			  "hint: recreate the manifest with 'ckcheck sum'",
			  job->hash.path);
		u->code = exit_worse(u->code, EXIT_IO);
		return;
	}
	d = difference_of_job(job, u->algs_new, buffer);
	id = move_detect_pop(&u->moves, &job->hash);
	if (id != MOVE_DETECT_NONE) {
		u->copies.found++;
		copy_evidence_add_unchanged(&u->copies, &d.stamp, &u->lines.items[id].stamp);
		classify_record_contents(u, &d, classify_claim_entry(u, (size_t)id));
		return;
	}
	origin = origins_find(&u->origins, d.path, &d.stamp, NULL);
	if (origin == NULL) {
		classify_record_contents(u, &d, NULL);
		return;
	}
	u->copies.found++;
	copy_evidence_add_changed(&u->copies, &d.stamp, &origin->stamp);
	classify_later(u, d);
}

void read_on_digest(void *context, void *arg)
{
	struct update *u = context;
	const struct update_job *job = arg;

	if (job->line == NO_LINE)
		on_new_file(u, job);
	else
		on_listed_file(u, job);
	/*
	 * Save a checkpoint, except for a new manifest, which must not appear until it is complete.
	 */
	if (u->lines.exists && clock_now_ms() - u->saved_ms >= SAVE_EVERY_MS) {
		u->lines.counts = u->copies.unchanged; /* these files will not be read again */
		u->code = exit_worse(u->code, manifest_edit_save(&u->lines));
		u->saved_ms = clock_now_ms();
	}
}

void read_listed_files(struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];
		struct update_job *job;
		struct stat st;

		if (l->state != LINE_PENDING)
			continue;
		job = hash_pool_job(u->pool, span_str(l->name));
		if (stat(l->name, &st) == 0)
			job->stamp = stamp_of(&st);
		job->line = i;
		manifest_edit_prepare_job(&u->lines, l, &job->hash);
		hash_pool_submit(u->pool);
	}
	hash_pool_drain(u->pool);
}

static bool on_file(void *context, const char *path, const struct stat *st)
{
	struct update *u = context;
	struct span name = path_strip_dot(path);
	struct update_job *job;

	for (size_t i = 0; i < u->directory.count; i++)
		if (manifest_edit_has_name(&u->lines, path_aliases_name(&u->directory, i, path)))
			return true;
	if (sidecars_has(&u->sidecars, st) ||
	    !map_add(&u->new_files, name, 0)) /* directories may overlap */
		return true;
	if (u->lines.exists) /* otherwise walk_count has counted the file */
		progress_expect(hash_pool_progress(u->pool), (uint64_t)st->st_size);
	/* Keep the "./" of a file named "-", which would otherwise mean standard input. */
	job = hash_pool_job(u->pool, u->lines.has_dot_prefix || span_equal(name, SPAN_LITERAL("-"))
					     ? span_str(path)
					     : name);
	job->stamp = stamp_of(st);
	job->line = NO_LINE;
	job->hash.source = u->config->check.follows_links ? HASH_LISTED : HASH_WALKED;
	job->hash.algs = u->algs_new;
	hash_pool_submit(u->pool);
	return true;
}

void read_new_files(struct update *u, struct opt_operands directories)
{
	struct walk_config config = { .fn = on_file,
				      .context = u,
				      .limits = &u->config->check.limits,
				      .follows_links = u->config->check.follows_links != 0 };

	for (size_t i = 0; i < u->lines.count; i++)
		u->algs_new |= manifest_edit_alg_of(&u->lines, &u->lines.items[i]);
	for (size_t i = 0; i < directories.count; i++) {
		path_aliases_find(&u->directory, directories.items[i]);
		walk(directories.items[i], &config);
	}
	hash_pool_drain(u->pool);
	if (!u->config->check.is_quiet)
		walk_log_links(&config);
	if (config.failures > 0)
		u->code = exit_worse(u->code, EXIT_IO);
}
