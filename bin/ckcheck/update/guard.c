/*
 * Stops `ckcheck update` if it would record so many changed or lost files that an accident, such as
 * ransomware or an unmounted disk, is likely.
 *
 * A file that has become empty is handled separately: it keeps its old checksum, and is marked as
 * doubtful (either damaged or edited). It is then not repaired automatically, and if it is later
 * restored only in part, that is not mistaken for an edit.
 *
 * Such a file is said to be "held back". The counts on which the decision rests are the "census". A
 * "stop" is recorded in history.stops, and makes later updates refuse every unconfirmed change.
 */
#include "bin/ckcheck/update/guard.h"

#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/mount_points.h"
#include "bin/ckcheck/update/report.h"

#include "base/banned.h"

/*
 * The default limit is a quarter of a small tree, within SMALL_MIN and SMALL_MAX files, or one
 * percent of a large tree.
 */
enum {
	SMALL_MIN = 5,
	SMALL_MAX = 200,
	LOSS_MIN_BYTES = 1 << 20, /* up to this loss, only the number of files matters */
	WHOLE = 100000 /* 100 %, in thousandths of a percent */
};

struct census {
	const struct update *update;
	const bool *is_absent; /* if set, the lines to ignore because their disks are absent */
	bool was_stopped; /* by an earlier run */
	uint64_t files, failed;
	uint64_t changes, limit; /* in files that changed, vanished or failed */
	struct update_loss loss; /* the files that vanished or shrank */
	uint64_t bytes; /* total size of the listed files before the update */
	struct failure_sample vanished;
	struct failure_sample unmounted; /* directories whose disks seem not to be mounted */
};

/* Convert the argument of --max-changes to a number of files. Return false if it is invalid. */
static bool parse_limit(const char *text, uint64_t files, uint64_t *limit_out)
{
	struct span s = span_str(text);
	uint64_t share;

	if (!span_ends(s, SPAN_LITERAL("%")))
		return num_parse(s, 0, UINT64_MAX, limit_out) == 0;
	if (num_parse_decimal(span_of(s.data, s.len - 1), 0, WHOLE, &share) < 0)
		return false;
	*limit_out = files * share / WHOLE;
	return true;
}

const char *guard_validate_limit(const char *text)
{
	uint64_t ignored;

	return parse_limit(text, 0, &ignored)
		       ? NULL
		       : "must be a number of files or a percentage, such as 500 or 10%";
}

static uint64_t clamp_small_limit(uint64_t limit)
{
	if (limit < SMALL_MIN)
		return SMALL_MIN;
	return limit > SMALL_MAX ? SMALL_MAX : limit;
}

static uint64_t find_limit(const struct update_config *config, uint64_t files)
{
	uint64_t limit = files / 4;

	if (config->changes_max != NULL && parse_limit(config->changes_max, files, &limit))
		return limit;
	limit = clamp_small_limit(limit);
	return limit > files / 100 ? limit : files / 100;
}

static void add_loss(struct update_loss *loss, const char *path, uint64_t bytes)
{
	loss->bytes += bytes;
	if (bytes > loss->largest_bytes)
		loss->largest_bytes = bytes;
	failure_sample_add(&loss->files, path);
}

/*
 * Return whether the lost bytes exceed both LOSS_MIN_BYTES and the allowed share of all bytes,
 * which is half unless --max-changes gives a percentage. The largest loss is left out of the lost
 * and the total bytes, so that no single file can stop an update.
 */
static bool has_lost_too_much(const struct update *u, const struct census *c)
{
	const char *max_changes = u->config->changes_max;
	const uint64_t lost = c->loss.bytes - c->loss.largest_bytes;
	uint64_t allowed_share = WHOLE / 2;

	if (max_changes != NULL && span_ends(span_str(max_changes), SPAN_LITERAL("%")))
		(void)parse_limit(max_changes, WHOLE, &allowed_share); /* it has been validated */
	return lost > LOSS_MIN_BYTES && allowed_share < WHOLE &&
	       (double)lost * WHOLE >
		       (double)(c->bytes - c->loss.largest_bytes) * (double)allowed_share;
}

void guard_add_edit(struct update *u, const struct difference *d)
{
	const uint64_t before = d->line == NO_LINE ? 0 : u->lines.items[d->line].stamp.size;

	if (update_is_accepted(u, d->path))
		return;
	if (d->stamp.size > 0 && d->stamp.size < before) /* an empty file has its own rule */
		add_loss(&u->loss, d->path, before - d->stamp.size);
	failure_sample_add(&u->edits.changed, d->path);
	if (d->stamp.size == 0)
		failure_sample_add(&u->edits.emptied, d->path);
}

void guard_add_unverified(struct update *u, const struct manifest_edit_line *line)
{
	if (u->lines.history.stops != 0 && !line->stamp.has_failed &&
	    !update_is_accepted(u, line->name))
		failure_sample_add(&u->edits.changed, line->name);
}

bool guard_holds_back(struct update *u, const struct difference *d)
{
	struct manifest_edit_line *first = &u->lines.items[u->lines.items[d->line].first];

	if (d->stamp.size > 0)
		return false;
	if (u->config->is_forced || update_is_accepted(u, d->path))
		return false; /* the user has allowed it */
	/* A file may have several lines, but is counted and reported only once. */
	if (!update_has_note(u, first, NOTE_UNRECORDED)) {
		guard_add_edit(u, d);
		u->edits.held_back++;
		manifest_edit_add_damage(&u->lines);
		update_report_row(u, "EMPTIED", d->path);
	}
	update_note(u, first, NOTE_UNRECORDED);
	return true;
}

/* Return how the census counts the file of the line with this index. `context` is the census. */
static enum file_presence presence_of(const void *context, size_t index)
{
	const struct census *c = context;
	const struct update *u = c->update;
	const struct manifest_edit_line *l = &u->lines.items[index];

	if (l->state != LINE_MISSING)
		return l->state == LINE_REMOVED ? PRESENCE_MOVED : PRESENCE_FOUND;
	if (update_is_waiting(u, l))
		return PRESENCE_MOVED; /* its rename cannot be recorded yet */
	if (update_must_keep(u, l))
		return PRESENCE_IGNORED; /* count_failed counts it */
	if (c->is_absent != NULL && c->is_absent[index])
		return PRESENCE_IGNORED; /* its disk is absent */
	return update_is_accepted(u, l->name) ? PRESENCE_IGNORED : PRESENCE_VANISHED;
}

/*
 * Add the files that have failed verification to the census. A failed restore of part of an
 * accident must not hide the rest, so these files count as changes too.
 */
static void count_failed(struct census *c)
{
	const struct update *u = c->update;

	c->failed = u->edits.moved_failures; /* failed earlier, and were renamed since */
	for (size_t i = 0; i < u->lines.loaded_count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];

		if (l->name == NULL || l->first != i)
			continue; /* a comment, or a further line of the same file */
		if (l->state == LINE_REMOVED || update_has_note(u, l, NOTE_EMPTIED))
			continue; /* moved and emptied files have their own counts */
		if (!update_must_keep(u, l))
			continue; /* it has not failed, or --accept names it */
		c->failed++;
		if (l->state == LINE_MISSING)
			add_loss(&c->loss, l->name, l->stamp.size);
	}
	c->changes += c->failed;
}

/*
 * Fill the census: count the listed, changed, vanished and failed files and the lost bytes, find
 * the disks that seem not to be mounted, and compute the limit.
 */
static void count_files(struct census *c, struct opt_operands directories)
{
	const struct update *u = c->update;
	const struct mount_points_query query = { .lines = &u->lines,
						  .presence = presence_of,
						  .context = c,
						  .directories = directories };

	c->loss = u->loss; /* start with the files that shrank */
	/*
	 * c->bytes is the total size before this update. The lines of edited files already have
	 * their new sizes, so start with the bytes that those files have lost.
	 */
	c->bytes = u->loss.bytes;
	for (size_t i = 0; i < u->lines.loaded_count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];

		if (l->name == NULL || l->first != i)
			continue; /* a comment, or a further line of the same file */
		c->files++;
		c->bytes += l->stamp.size;
		if (presence_of(c, i) != PRESENCE_VANISHED)
			continue;
		add_loss(&c->loss, l->name, l->stamp.size);
		failure_sample_add(&c->vanished, l->name);
	}
	if (c->vanished.count > 0)
		mount_points_find_unmounted(&query, &c->unmounted);
	c->changes = u->edits.changed.count + c->vanished.count;
	/* Failed files alone do not stop an update. */
	if (c->changes > 0)
		count_failed(c);
	c->limit = find_limit(u->config, c->files);
}

static enum run_result judge(const struct update *u, const struct census *c)
{
	if (c->changes > c->limit)
		return RUN_TOO_MANY_CHANGES;
	if (c->unmounted.count > 0)
		return RUN_UNMOUNTED;
	/* After a partial restore, the rest of an accident must not pass for ordinary work. */
	if (has_lost_too_much(u, c) || (u->lines.history.stops != 0 && c->changes > 0))
		return RUN_TOO_MANY_CHANGES;
	return u->edits.emptied.count > 0 ? RUN_EMPTIED : RUN_FINISHED;
}

/*
 * Stop the update, and save its stop and its failures in the state. The stop also applies to later
 * updates, unless mounting the absent disks would be enough.
 */
static void stop(struct update *u, struct opt_operands directories)
{
	bool *is_absent = mount_points_find_absent(&u->lines);
	struct census rest = { .update = u, .is_absent = is_absent };

	/* Count again, without the files of the absent disks. */
	count_files(&rest, directories);
	if (judge(u, &rest) != RUN_FINISHED) /* mounting them would not be enough */
		u->lines.history.stops |= STOP_ACCIDENT;
	/*
	 * Clear two kinds of failures before the others are saved:
	 *
	 * - those of files that were not listed before this run;
	 * - those of emptied files, which the stop protects, and --force must be able to record.
	 */
	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *l = &u->lines.items[i];

		if (update_has_note(u, l, NOTE_EMPTIED) || i >= u->lines.loaded_count) {
			l->stamp.has_failed = false;
			l->condition = CONDITION_GOOD;
		}
	}
	manifest_edit_report_all(&u->lines);
	u->code = exit_worse(u->code, EXIT_DENIED);
	mem_free(is_absent);
}

static void log_emptied_files(const struct update *u, const char *hint)
{
	log_error_hint(LOG_TEXT("%s: %llu file%s became empty%s", u->lines.name,
				(unsigned long long)u->edits.emptied.count,
				num_plural(u->edits.emptied.count),
				failure_sample_text(&u->edits.emptied)),
		       "%s", hint);
}

/* Log that there are too many changes, or that an earlier stop allows none, and list them. */
static void log_too_many(const struct update *u, const struct census *c)
{
	const char *name = u->lines.name;

	if (c->changes > c->limit)
		log_error("%s: %llu of %llu file%s %s, and the limit is %llu", name,
			  (unsigned long long)c->changes, (unsigned long long)c->files,
			  num_plural(c->files),
			  c->failed > 0 ? "changed, vanished or failed" : "changed or vanished",
			  (unsigned long long)c->limit);
	else
		log_error("%s: an earlier run suspected damage, so every change needs a decision",
			  name);
	if (u->edits.changed.count > 0)
		log_error("%s: %llu changed%s", name, (unsigned long long)u->edits.changed.count,
			  failure_sample_text(&u->edits.changed));
	if (c->failed > 0 && c->changes > c->limit)
		log_error("%s: %llu failed", name, (unsigned long long)c->failed);
	if (c->vanished.count > 0)
		log_error("%s: %llu vanished%s", name, (unsigned long long)c->vanished.count,
			  failure_sample_text(&c->vanished));
}

/* Print the missing files, and log each reason for which the update was stopped. */
static void log_stop(const struct update *u, const struct census *c)
{
	const char *name = u->lines.name;

	for (size_t i = 0; i < u->lines.loaded_count; i++)
		if (u->lines.items[i].state == LINE_MISSING && u->lines.items[i].first == i)
			update_report_change(u, "MISSING", u->lines.items[i].name, NULL);
	(void)out_flush(u->out); /* print rows first; errors are reported at exit */
	if (c->changes > c->limit || c->was_stopped)
		log_too_many(u, c);
	if (has_lost_too_much(u, c))
		log_error("%s: %llu files vanished or shrank, and lost %llu of %llu bytes%s", name,
			  (unsigned long long)c->loss.files.count,
			  (unsigned long long)c->loss.bytes, (unsigned long long)c->bytes,
			  failure_sample_text(&c->loss.files));
	if (c->unmounted.count > 0)
		log_error("%s: listed files are missing from %llu director%s (is a disk not "
			  "mounted?)%s",
			  name, (unsigned long long)c->unmounted.count,
			  c->unmounted.count == 1 ? "y" : "ies",
			  failure_sample_text(&c->unmounted));
	if (u->edits.emptied.count > 0)
		log_emptied_files(u, /* hint */ "");
	log_error_hint(LOG_TEXT("stopped updating %s: no edit or deletion was recorded", name),
		       "to list all changes, run the update with --dry-run and without -q");
}

/* Log how to proceed after a stop, and how to raise the limit that was exceeded. */
static void log_remedies(const struct update *u, const struct census *c)
{
	log_hint("if they are not deliberate, mount the missing disk, or restore the files from a "
		 "backup, and those that it lacks with scrub --restore PATH; do not restore the "
		 "manifest or its state, which still have the right checksums");
	log_hint("name all deliberate changes in one update, with --accept PATH or --accept-from "
		 "FILE; only if every change is deliberate, run it once with --force, which "
		 "replaces the old checksums");
	if (u->lines.history.stops == 0)
		return; /* the only cause is an unmounted disk */
	if (has_lost_too_much(u, c))
		log_hint("if such losses are normal, also add --max-changes PERCENT to the cron "
			 "line; --max-changes 100%% allows any, even an accidental one");
	else if (c->changes - c->failed > c->limit) /* too many even without the failed files */
		log_hint("if so many changes are normal, also add --max-changes N or "
			 "--max-changes PERCENT to the cron line, as in --max-changes %llu; an "
			 "accident below that limit is then recorded too",
			 (unsigned long long)(c->changes - c->failed));
}

bool guard_allows(struct update *u, struct opt_operands directories)
{
	struct census census = { .update = u, .was_stopped = u->lines.history.stops != 0 };
	bool is_allowed;

	/* No listed file was found, and no line was added. Even --force does not allow that. */
	if (u->is_lost && u->lines.count == u->lines.loaded_count) {
		u->result = RUN_ALL_MISSING;
		stop(u, directories);
		verify_log_no_files(u->lines.name, "update");
		return false;
	}
	if (u->config->is_forced)
		return true;
	count_files(&census, directories);
	u->result = judge(u, &census);
	/*
	 * Emptied files do not stop the update if all of them were held back, and so keep their old
	 * checksums. A file that was also renamed has no line of its own that could keep one.
	 */
	is_allowed = u->result == RUN_FINISHED ||
		     (u->result == RUN_EMPTIED && u->edits.emptied.count == u->edits.held_back);
	if (!is_allowed) {
		stop(u, directories);
		log_stop(u, &census);
		log_remedies(u, &census);
	} else if (u->result == RUN_EMPTIED) {
		u->code = exit_worse(u->code, EXIT_NO);
		manifest_edit_report(&u->lines);
		log_emptied_files(
			u,
			"the old checksums are kept; if a file was emptied deliberately, add "
			"--accept PATH to the usual update command once; if that is normal for "
			"it, add --exclude PATTERN and --delete permanently, which also discards "
			"the checksums of missing files; otherwise restore it with scrub "
			"--restore PATH, or from a backup");
	}
	return is_allowed;
}
