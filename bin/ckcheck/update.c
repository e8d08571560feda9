/*
 * The update verb first reads the listed files whose stamps (size, timestamps and inode) have
 * changed, and then the new files in the directories. The manifest is replaced at the end and at
 * periodic checkpoints, so a long update that is killed resumes near where it stopped.
 *
 * A file that no longer matches its checksum was either edited or corrupted. Only a newer mtime is
 * evidence of an edit, and only if the file is not part of a copy (copy_evidence.h). That depends
 * on the other files, so differences are collected first and classified later. A renamed file is
 * compared with the entry for its old name (origins.h). If the evidence is inconclusive, the old
 * checksum is kept.
 */
#include "update.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "integrity/manifest/copy_evidence.h"
#include "integrity/manifest/mac.h"
#include "integrity/manifest/manifest_edit.h"
#include "integrity/manifest/move_detect.h"
#include "integrity/manifest/origins.h"
#include "integrity/manifest/path_aliases.h"
#include "integrity/manifest/verify.h"
#include "integrity/scan/chdir.h"
#include "integrity/scan/failure_sample.h"
#include "integrity/scan/hash_pool.h"
#include "integrity/scan/sidecars.h"
#include "integrity/scan/walk.h"
#include "os/clock.h"
#include "os/log.h"
#include "common_options.h"

#include "base/banned.h"

struct update_config {
	struct verify_config check; /* must be first: shared option rows use its offsets */
	int is_deleting; /* remove the entries of missing files */
	struct opt_texts accepted; /* files and directories whose changes are all deliberate */
	const char *state; /* NULL: next to the manifest */
};

enum {
	SAVE_EVERY_MS = 60000
};

#define NO_LINE SIZE_MAX /* line index of an unlisted file */

struct update_job {
	struct hash_job hash; /* must be first, as hash_pool requires */
	struct stamp stamp; /* taken before the file is read */
	size_t line;
};

/* A file whose current contents are not recorded in the manifest. */
struct difference {
	const char *path;
	size_t line; /* index of the mismatching line, or NO_LINE */
	struct stamp stamp;
	uint32_t algs;
	const uint8_t *digests; /* one for each bit of algs, lowest first, without padding */
};

/* Why a difference is not accepted as an edit. */
enum suspicion {
	SUSPICION_NONE,
	SUSPICION_SAME_TIME,
	SUSPICION_OLDER_TIME,
	SUSPICION_COPY,
	SUSPICION_FAILED_BEFORE,
	SUSPICION_COUNT
};

struct update {
	const struct update_config *config;
	struct out *out;
	struct manifest_edit lines;
	struct map new_files; /* unlisted names seen so far, without "./" */
	struct move_detect moves; /* digests of missing files -> index of their first line */
	struct origins origins;
	struct copy_evidence copies;
	struct difference *differences; /* not classified yet */
	size_t difference_count, difference_cap;
	struct sidecars sidecars;
	struct path_aliases directory; /* the directory being walked */
	struct hash_pool *pool;
	struct out text; /* scratch buffer for formatting one line */
	uint32_t algs_new; /* bit set of the algorithms for new files */
	bool is_undecided; /* a mismatching line has an ambiguous algorithm */
	bool is_second_round;
	bool is_lost; /* no listed file was found, so the disk may not be mounted */
	uint64_t bytes; /* total size of the listed files to read */
	uint64_t saved_ms;
	uint64_t missing, failed[SUSPICION_COUNT];
	struct failure_sample names_missing, names_failed[SUSPICION_COUNT];
	enum exit_code code;
};

static void write_row(const struct update *u, const char *verdict, const char *path)
{
	verify_write_row(&u->config->check, u->out, verdict, path, NULL);
}

/* Report a change that has been recorded in the manifest, unless --quiet is set. */
static void write_change(const struct update *u, const char *verdict, const char *path,
			 const char *from)
{
	if (!u->config->check.is_quiet)
		verify_write_row(&u->config->check, u->out, verdict, path, from);
}

/* --- Classifying differences. */

static const uint8_t *digest_of(const struct difference *d, uint32_t alg)
{
	const uint8_t *digest = d->digests;

	for (uint32_t before = d->algs & (alg - 1); before != 0; before &= before - 1)
		digest += digest_alg((enum digest_id)__builtin_ctz(before))->size;
	return digest;
}

/* Return the file's first digest among `algs`, or its first digest if it has none of those. */
static struct span first_digest(const struct difference *d, uint32_t algs)
{
	int id = __builtin_ctz((d->algs & algs) != 0 ? d->algs & algs : d->algs);

	return span_of(digest_of(d, (uint32_t)1 << id), digest_alg((enum digest_id)id)->size);
}

/* Format a manifest line. The result is valid until the next call. */
static struct span make_text(struct update *u, enum manifest_style style, uint32_t alg,
			     const char *path, const uint8_t *digest)
{
	struct span text;

	manifest_write(&u->text, style, u->lines.is_zero, (enum digest_id)__builtin_ctz(alg),
		       span_str(path), digest);
	text = out_drain(&u->text);
	return span_of(text.data, text.len - 1); /* drop the terminator */
}

/* Record the current contents of a file. `from` is its previous name, or NULL. */
static void record_contents(struct update *u, const struct difference *d, const char *from)
{
	struct manifest_edit_line *l;
	struct span text;
	uint32_t alg;

	u->lines.is_changed = true;
	if (d->line == NO_LINE) {
		size_t first = u->lines.count;

		for (uint32_t algs = d->algs; algs != 0; algs &= algs - 1) {
			alg = algs & -algs;
			text = make_text(u, u->lines.style, alg, d->path, digest_of(d, alg));
			l = manifest_edit_add(&u->lines, text);
			l->first = first;
			l->stamp = stamp_to_record(&d->stamp);
		}
		write_change(u, from == NULL ? "NEW" : "MOVED", d->path, from);
		return;
	}
	l = &u->lines.items[d->line];
	alg = manifest_edit_resolve_alg(&u->lines, l);
	text = make_text(u, l->style, alg, d->path, digest_of(d, alg));
	l->text = span_of(arena_copy(&u->lines.arena, text), text.len);
	l->stamp = stamp_to_record(&d->stamp);
	if (!u->lines.items[l->first].is_change_reported)
		write_change(u, from == NULL ? "CHANGED" : "MOVED", d->path, from);
	u->lines.items[l->first].is_change_reported = true;
}

static void report_failed(struct update *u, const char *path, enum suspicion suspicion)
{
	u->failed[suspicion]++;
	failure_sample_add(&u->names_failed[suspicion], path);
	write_row(u, "FAILED", path);
}

/* Return whether --accept names this file or a directory above it. */
static bool is_accepted(const struct update *u, const char *path)
{
	struct span name = path_strip_dot(path);

	for (size_t i = 0; i < u->config->accepted.count; i++) {
		struct span start = path_strip_dot(u->config->accepted.items[i]);

		if (u->config->accepted.items[i][0] == '\0')
			continue;
		if (start.len == 0 || span_equal(start, SPAN_LITERAL(".")))
			return true;
		while (span_ends(start, SPAN_LITERAL("/")))
			start.len--;
		if (span_starts(name, start) &&
		    (name.len == start.len || name.data[start.len] == '/'))
			return true;
	}
	return false;
}

static enum suspicion find_suspicion(const struct update *u, const struct difference *d,
				     const struct stamp *then)
{
	enum stamp_age age = stamp_age(&d->stamp, then);

	if (is_accepted(u, d->path))
		return SUSPICION_NONE;
	for (uint32_t algs = d->algs; algs != 0; algs &= algs - 1)
		if (age == STAMP_NEWER && stamp_has_failed_with(then, first_digest(d, algs)))
			return SUSPICION_FAILED_BEFORE;
	if (age == STAMP_NEWER)
		return copy_evidence_explains(&u->copies, &d->stamp, then) ? SUSPICION_COPY
									   : SUSPICION_NONE;
	return age == STAMP_SAME || stamp_is_none(then) ? SUSPICION_SAME_TIME
							: SUSPICION_OLDER_TIME;
}

/* Classify a listed file by comparing it with its own line. */
static void classify_listed(struct update *u, const struct difference *d)
{
	struct manifest_edit_line *l = &u->lines.items[d->line], *first = &u->lines.items[l->first];
	enum suspicion suspicion = find_suspicion(u, d, &l->stamp);

	if (suspicion == SUSPICION_NONE) {
		record_contents(u, d, NULL);
		return;
	}
	/* The next update must fail too, although it will see no evidence of a copy. */
	l->stamp = stamp_of_failed(&d->stamp, &l->stamp, first_digest(d, l->algs));
	u->lines.is_cache_changed = true;
	if (!first->is_failure_reported)
		report_failed(u, d->path, suspicion);
	first->is_failure_reported = true;
}

/* Return whether the file matches all comparable lines of an entry, and at least one. */
static bool matches_entry(const struct update *u, const struct difference *d, size_t index)
{
	bool is_compared = false;

	do {
		const struct manifest_edit_line *l = &u->lines.items[index];
		uint32_t alg = manifest_edit_alg_of(&u->lines, l) & d->algs;

		if (alg != 0 && memcmp(digest_of(d, alg), l->digest.data, l->digest.len) != 0)
			return false;
		is_compared |= alg != 0;
		index = l->next;
	} while (index != 0);
	return is_compared;
}

/* List a renamed file that failed verification under its new name, with its old checksums. */
static void carry_entry(struct update *u, const struct difference *d, const struct origin *origin)
{
	size_t first = u->lines.count, index = origin->line;

	if (d->line != NO_LINE)
		u->lines.items[u->lines.items[d->line].first].state = LINE_REMOVED;
	do {
		const struct manifest_edit_line old = u->lines.items[index];
		struct manifest_edit_line *l = manifest_edit_add(
			&u->lines, make_text(u, old.style, manifest_edit_alg_of(&u->lines, &old),
					     d->path, (const uint8_t *)old.digest.data));

		l->first = first;
		l->stamp = stamp_of_failed(&d->stamp, &origin->stamp, first_digest(d, old.algs));
		index = old.next;
	} while (index != 0);
	u->lines.is_changed = true;
	write_change(u, "MOVED", d->path, u->lines.items[origin->line].name);
}

/* Remove the entry of a missing file that has been found. Return its name, or NULL if it stays. */
static const char *claim_entry(struct update *u, size_t index)
{
	struct manifest_edit_line *l = &u->lines.items[index];

	if (l->state != LINE_MISSING)
		return NULL;
	l->state = LINE_REMOVED;
	u->is_lost = false;
	return l->name;
}

/* Return the entry of another name that describes this file, or NULL. */
static const struct origin *find_origin(struct update *u, const struct difference *d)
{
	const struct origin *origin = origins_find(&u->origins, d->path, &d->stamp, &u->copies);
	const struct manifest_edit_line *sidecars =
		d->line == NO_LINE ? NULL : &u->lines.items[d->line];

	if (origin == NULL || sidecars == NULL)
		return origin;
	if (origin->line == sidecars->first)
		return NULL;
	if (matches_entry(u, d, origin->line))
		return origin;
	/* Give up the file's own checksum only if its metadata fits the other entry better. */
	if (stamp_age(&d->stamp, &sidecars->stamp) == STAMP_SAME ||
	    stamp_age(&d->stamp, &origin->stamp) == STAMP_NEWER)
		return NULL;
	return origin;
}

static void classify(struct update *u, const struct difference *d)
{
	const struct origin *origin = find_origin(u, d);
	enum suspicion suspicion = SUSPICION_NONE;

	if (origin == NULL && d->line != NO_LINE) {
		classify_listed(u, d);
		return;
	}
	if (origin != NULL && !matches_entry(u, d, origin->line))
		suspicion = find_suspicion(u, d, &origin->stamp);
	if (suspicion == SUSPICION_NONE) {
		record_contents(u, d, origin == NULL ? NULL : claim_entry(u, origin->line));
		return;
	}
	(void)claim_entry(u, origin->line); /* carry_entry reports the old name */
	carry_entry(u, d, origin);
	report_failed(u, d->path, suspicion);
}

static bool has_other_inode(const struct stamp *now, const struct stamp *then)
{
	return !stamp_is_none(then) && now->inode != then->inode;
}

/*
 * Classify the listed files that still have their inodes. The other differences wait until the
 * directories have been walked, because the previous file may turn up there under a new name.
 */
static void classify_rewritten_files(struct update *u)
{
	size_t waiting = 0;

	for (size_t i = 0; i < u->difference_count; i++) {
		const struct difference *d = &u->differences[i];
		const struct manifest_edit_line *l = &u->lines.items[d->line];

		if (!has_other_inode(&d->stamp, &l->stamp)) {
			classify_listed(u, d);
			continue;
		}
		if (l->first == d->line)
			origins_add(&u->origins, d->line);
		u->differences[waiting++] = *d;
	}
	u->difference_count = waiting;
}

static void classify_remaining_files(struct update *u)
{
	for (size_t i = 0; i < u->difference_count; i++) {
		const struct difference *d = &u->differences[i];

		if (d->line == NO_LINE ||
		    manifest_edit_is_retained(&u->lines, &u->lines.items[d->line]))
			classify(u, d);
	}
	u->difference_count = 0;
}

/* --- Handling hash results. */

/* Describe a file that was hashed with `algs`. The result points into `job` and `buffer`. */
static struct difference make_difference(const struct update_job *job, uint32_t algs,
					 uint8_t buffer[static DIGEST_COUNT * LIMIT_DIGEST_BYTES])
{
	size_t size = 0;

	for (uint32_t left = algs; left != 0; left &= left - 1) {
		enum digest_id id = (enum digest_id)__builtin_ctz(left);

		memcpy(buffer + size, job->hash.digests[id], digest_alg(id)->size);
		size += digest_alg(id)->size;
	}
	return (struct difference){ .path = job->hash.path,
				    .line = job->line,
				    .stamp = job->stamp,
				    .algs = algs,
				    .digests = buffer };
}

static void defer(struct update *u, struct difference d)
{
	size_t size = (size_t)(digest_of(&d, (uint32_t)1 << DIGEST_COUNT) - d.digests);

	d.path = arena_copy(&u->lines.arena, span_str(d.path));
	d.digests = (const uint8_t *)arena_copy(&u->lines.arena, span_of(d.digests, size));
	u->differences = mem_room(u->differences, u->difference_count, &u->difference_cap,
				  sizeof(u->differences[0]));
	u->differences[u->difference_count++] = d;
}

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
	defer(u, make_difference(job, l->algs | l->algs_fallback, buffer));
}

/* Return whether the file was read. If not, report it and log the reason. */
static bool check_read(struct update *u, const struct hash_job *job)
{
	if (job->verdict == HASH_DONE)
		return true;
	log_error("%s: %s", job->path, job->err.text);
	write_row(u, job->verdict == HASH_UNSTABLE ? "UNSTABLE" : "UNREADABLE", job->path);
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
	l->stamp = stamp_to_record(&job->stamp);
	u->lines.is_cache_changed = true;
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
	d = make_difference(job, u->algs_new, buffer);
	id = move_detect_pop(&u->moves, &job->hash);
	if (id != MOVE_DETECT_NONE) {
		u->copies.found++;
		copy_evidence_add_unchanged(&u->copies, &d.stamp, &u->lines.items[id].stamp);
		record_contents(u, &d, claim_entry(u, (size_t)id));
		return;
	}
	origin = origins_find(&u->origins, d.path, &d.stamp, NULL);
	if (origin == NULL) {
		record_contents(u, &d, NULL);
		return;
	}
	u->copies.found++;
	copy_evidence_add_changed(&u->copies, &d.stamp, &origin->stamp);
	defer(u, d);
}

static void on_digest(void *context, void *arg)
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

/* --- Selecting files. */

/* Use stat(2) to mark each line as unchanged, to be read, or missing. */
static void choose_files(struct update *u)
{
	size_t files = 0, missing = 0;

	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *l = &u->lines.items[i];
		struct stamp now;
		struct stat st;
		bool exists;

		if (l->name == NULL)
			continue;
		files++;
		exists = stat(l->name, &st) == 0;
		if (exists && !S_ISDIR(st.st_mode)) {
			now = stamp_of(&st);
			u->copies.found += l->first == i;
			l->state = stamp_equal(&now, &l->stamp) ? LINE_KEPT : LINE_PENDING;
			u->bytes += l->state == LINE_PENDING ? (uint64_t)st.st_size : 0;
		} else if (exists || errno == ENOENT || errno == ENOTDIR) {
			l->state = LINE_MISSING;
			move_detect_add(&u->moves, l->digest, l->first);
			if (l->first == i)
				origins_add(&u->origins, i);
			/* A directory in its place shows that the disk is mounted. */
			missing += !exists;
		} else {
			l->state = LINE_PENDING; /* the read will report the error */
		}
	}
	u->is_lost = files > 0 && missing == files;
}

static void read_listed(struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];
		uint32_t algs = l->algs | l->algs_fallback, likely = algs & u->lines.verified_algs;
		struct update_job *job;
		struct stat st;

		if (l->state != LINE_PENDING)
			continue;
		job = hash_pool_job(u->pool, span_str(l->name));
		if (stat(l->name, &st) == 0)
			job->stamp = stamp_of(&st);
		job->line = i;
		job->hash.source = HASH_LISTED;
		job->hash.algs = likely != 0 ? likely : l->algs;
		job->hash.algs_fallback = algs & ~job->hash.algs;
		memcpy(job->hash.expected, l->digest.data, l->digest.len);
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

static void read_directories(struct update *u, struct opt_operands directories)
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

/* Report the files that are still missing, and remove their entries if --delete is set. */
static void resolve_missing(struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *l = &u->lines.items[i];

		if (l->state != LINE_MISSING || l->first != i)
			continue;
		if (u->config->is_deleting) {
			l->state = LINE_REMOVED;
			u->lines.is_changed = true;
			write_change(u, "REMOVED", l->name, NULL);
		} else {
			u->missing++;
			failure_sample_add(&u->names_missing, l->name);
			write_row(u, "MISSING", l->name);
		}
	}
}

/* --- Running the update. */

/* Check that every candidate algorithm is available, before any file is read or written. */
static enum exit_code probe_algorithms(const struct update *u)
{
	uint32_t algs = u->algs_new;
	struct err err;

	for (size_t i = 0; i < u->lines.count; i++)
		algs |= u->lines.items[i].algs | u->lines.items[i].algs_fallback;
	if (hash_probe(algs, &err) == 0)
		return EXIT_YES;
	log_error("cannot update %s: %s", u->lines.name, err.text);
	return EXIT_UNAVAILABLE;
}

/* Return false, after logging, if the manifest appears to use an unsupported algorithm. */
static bool is_supported(struct update *u)
{
	const char *name = manifest_edit_unsupported(&u->lines);

	if (name == NULL)
		return true;
	log_error("cannot update %s: its name indicates %s, which is not supported; hint: if "
		  "it uses another algorithm, specify that with -a",
		  u->lines.name, name);
	u->code = exit_worse(u->code, EXIT_UNAVAILABLE);
	return false;
}

static void read_files(struct update *u, struct opt_operands directories)
{
	const struct verify_config *c = &u->config->check;
	const struct walk_sizes sizes = { .paths = directories,
					  .limits = &c->limits,
					  .follows_links = c->follows_links != 0 };
	struct hash_pool_config config = { .jobs = c->jobs,
					   .job_size = sizeof(struct update_job),
					   .done = on_digest,
					   .out = u->out,
					   .context = u,
					   .progress = (enum progress_mode)c->progress,
					   .reading = (enum hash_cache_mode)c->reading,
					   .bytes_total = u->bytes,
					   .count = u->lines.exists ? NULL : walk_count,
					   .count_context = &sizes };

	u->saved_ms = clock_now_ms();
	u->copies.unchanged = u->lines.counts;
	u->pool = hash_pool_open(&config);
	read_listed(u);
	if (!is_supported(u)) {
		hash_pool_close(u->pool);
		return;
	}
	u->is_second_round = true;
	if (u->is_undecided)
		read_listed(u);
	classify_rewritten_files(u);
	read_directories(u, directories);
	hash_pool_close(u->pool);
	classify_remaining_files(u);
	u->lines.is_cache_changed |= u->lines.counts.touched > 0;
	u->lines.counts = (struct stamp_counts){ .touched = 0 };
	if (u->is_lost && (!u->lines.is_changed || u->config->is_deleting)) {
		verify_log_no_files(u->lines.name, "update");
		u->code = exit_worse(u->code, EXIT_NO);
		return;
	}
	for (size_t i = 0; i < directories.count && u->config->is_deleting; i++) {
		if (!manifest_edit_all_missing_below(&u->lines, directories.items[i]))
			continue;
		log_error("cannot update %s: all listed files in %s are missing; hint: check "
			  "that the disk is mounted; if the files were deleted, omit this "
			  "directory from the command",
			  u->lines.name, directories.items[i]);
		u->code = exit_worse(u->code, EXIT_NO);
		return;
	}
	resolve_missing(u);
	if (!manifest_edit_has_entries(&u->lines)) {
		log_error("cannot write %s: no files to list", u->lines.name);
		u->code = exit_worse(u->code, EXIT_NO_INPUT);
	} else {
		u->code = exit_worse(u->code, manifest_edit_save(&u->lines));
	}
}

static void report_suspicions(struct update *u)
{
	static const char *const reasons[SUSPICION_COUNT] = {
		[SUSPICION_SAME_TIME] = "contents changed without a newer modification time",
		[SUSPICION_OLDER_TIME] =
			"contents changed and the modification time went backwards",
		[SUSPICION_COPY] =
			"contents changed in what looks like a copy, as other files have "
			"new modification times but unchanged contents",
		[SUSPICION_FAILED_BEFORE] =
			"contents are the same as when an earlier update failed",
	};
	bool has_failed = false;

	for (unsigned suspicion = 0; suspicion < SUSPICION_COUNT; suspicion++) {
		if (u->failed[suspicion] == 0)
			continue;
		has_failed = true;
		log_error("%s: %llu FAILED (%s)%s", u->lines.name,
			  (unsigned long long)u->failed[suspicion], reasons[suspicion],
			  failure_sample_text(&u->names_failed[suspicion]));
	}
	if (!has_failed)
		return;
	u->code = exit_worse(u->code, EXIT_NO);
	log_error("hint: the old checksums are kept; restore each corrupt file, and accept each "
		  "deliberate change by running the update again with --accept PATH");
}

static void report(struct update *u, bool has_directories)
{
	const char *name = u->lines.name;

	if (u->missing > 0)
		u->code = exit_worse(u->code, EXIT_NO);
	(void)out_flush(u->out); /* print rows before the summary; errors are reported at exit */
	report_suspicions(u);
	if (u->missing > 0)
		log_error("%s: %llu MISSING%s; hint: their entries are kept; use --delete to "
			  "remove them%s",
			  name, (unsigned long long)u->missing,
			  failure_sample_text(&u->names_missing),
			  has_directories ? ""
					  : ", or specify a DIRECTORY to search for moved files");
}

/* Set up a new manifest, in the same form that `sum -r` would write. */
static enum exit_code begin_manifest(struct update *u, struct opt_operands directories)
{
	int alg = u->config->check.alg;

	if (directories.count == 0) {
		log_error("cannot update %s: no such file; hint: specify a DIRECTORY to create "
			  "the manifest",
			  u->lines.name);
		return EXIT_NO_INPUT;
	}

	u->algs_new = (uint32_t)1 << (alg < 0 ? DIGEST_SHA256 : alg);
	if (u->lines.key.size > 0 && !mac_accepts(u->algs_new))
		return EXIT_USAGE;
	u->lines.verified_algs = u->algs_new;
	u->lines.has_dot_prefix = true;
	u->lines.is_zero = u->config->check.is_zero != 0;
	return EXIT_YES;
}

static enum exit_code update_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct update_config *c = config;
	const struct opt_operands manifest = { .items = operands.items, .count = 1 };
	const struct opt_operands directories = { .items = operands.items + 1,
						  .count = operands.count - 1 };
	struct update u = { .config = c, .out = out };
	struct chdir_scope visit;

	u.code = manifest_edit_open(&u.lines, operands.items[0], c->state, c->check.hmac);
	sidecars_add_manifest(&u.sidecars, operands.items[0]);
	sidecars_add(&u.sidecars, u.lines.state);
	out_open(&u.text, -1);
	map_init(&u.new_files, 0);
	move_detect_init(&u.moves);
	origins_init(&u.origins, &u.lines);
	if (u.code == EXIT_YES && u.lines.exists)
		u.code = manifest_edit_read(&u.lines, &c->check, manifest, out);
	else if (u.code == EXIT_YES)
		u.code = begin_manifest(&u, directories);
	if (u.code == EXIT_YES)
		u.code = probe_algorithms(&u);
	if (u.code == EXIT_YES && !chdir_enter(&visit, c->check.directory)) {
		u.code = EXIT_NO_INPUT;
	} else if (u.code == EXIT_YES) {
		choose_files(&u);
		read_files(&u, directories);
		report(&u, directories.count > 0);
		chdir_leave(&visit);
	}
	out_release(&u.text);
	map_release(&u.new_files);
	move_detect_release(&u.moves);
	origins_release(&u.origins);
	mem_free(u.differences);
	manifest_edit_release(&u.lines);
	failure_sample_release(&u.names_missing);
	for (unsigned suspicion = 0; suspicion < SUSPICION_COUNT; suspicion++)
		failure_sample_release(&u.names_failed[suspicion]);
	return u.code;
}

static struct update_config update_config = { .check.alg = -1 };

static const struct opt update_options[] = {
	DIGEST(verify_config,
	       "algorithm for a new manifest (default: sha256); otherwise as for check"),
	WALKING,
	FLAG(update_config, is_deleting, 1, "delete", 0, "remove the entries of missing files"),
	{ .name = "accept",
	  .kind = OPT_TEXTS,
	  .argument = "PATH",
	  .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct update_config, accepted),
	  .help = "record the current contents of FAILED files at or below PATH (up to 16 times)" },
	FLAG(verify_config, is_quiet, 1, "quiet", 'q', "list only failures and missing files"),
	ZERO(verify_config, "end records with NUL, in the output and in a new manifest"),
	STATE(update_config, SIDECAR_UPDATE_STATE),
	CHDIR_OPTION(verify_config, directory),
	MAC_OPTION(verify_config, hmac,
		   "verify the manifest's HMAC with this key, and write a new one"),
	HASHING(verify_config),
	{ .name = NULL },
};

const struct opt_verb update_verb = {
	.name = "update",
	.summary = "Update a manifest, reading only new and modified files.",
	.operands = "MANIFEST [DIRECTORY...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = update_options,
	.config = &update_config,
	.run = update_run,
};
