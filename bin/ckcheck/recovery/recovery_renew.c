/*
 * Brings an archive's PAR2 recovery sets up to date: writes the new sets that renew_plan.c has
 * planned, and removes the obsolete ones.
 *
 * Each old set has a count of the files that still depend on it, and is removed as soon as the last
 * of those files is in a durable new set. Rewriting the sets of a whole archive therefore needs
 * little extra space, and a run that is killed keeps the sets that it has finished.
 */
#include "bin/ckcheck/recovery/recovery_renew.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/recovery/recovery_owner.h"
#include "bin/ckcheck/recovery/renew_plan.h"
#include "bin/ckcheck/recovery/set_files.h"
#include "bin/ckcheck/recovery/set_index.h"
#include "bin/ckcheck/recovery/set_links.h"
#include "bin/ckcheck/recovery/set_write.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	INDEX_EVERY_MS = 60000,
	FAILURES_MAX = 3 /* consecutive sets that cannot be written, before the run gives up */
};

struct renewal {
	struct recovery *r;
	const struct recovery_renew_options *options;
	struct recovery_renew_result *result;
	struct renew_plan plan;
	size_t old_count; /* number of sets before the run */
	uint32_t *dependents; /* per old set: the files that have no better set */
	enum exit_code code;
};

static bool is_obsolete(const struct renewal *renewal, size_t set)
{
	return set < renewal->old_count && !renewal->plan.is_kept[set] &&
	       renewal->dependents[set] == 0 && !renewal->r->sets[set].is_removed;
}

static void remove_set(struct renewal *renewal, size_t set)
{
	renewal->code = exit_worse(renewal->code, set_files_remove(&renewal->r->sets[set]));
}

/* Count for each old set the files that it holds and that no kept set covers. */
static void count_dependents(struct renewal *renewal)
{
	renewal->dependents = mem_zalloc(renewal->old_count, sizeof(*renewal->dependents));
	for (size_t line = 0; line < renewal->r->line_count; line++)
		for (const struct recovery_link *link = set_links_first(renewal->r, line);
		     link != NULL && renewal->r->leaders[line] == line &&
		     !renewal->plan.is_covered[line];
		     link = set_links_next(renewal->r, link))
			renewal->dependents[link->set]++;
}

/*
 * Record that the members of the newest set no longer depend on old sets, and remove each old set
 * that this leaves without dependents.
 */
static void release_old_sets(struct renewal *renewal)
{
	const struct recovery_set *set = &renewal->r->sets[renewal->r->set_count - 1];

	for (size_t i = 0; i < set->member_count; i++) {
		/* Hard links to one file are all represented by one line, their leader. */
		uint32_t line = renewal->r->leaders[set->members[i].line];

		if (renewal->plan.is_covered[line])
			continue; /* it has a kept or new set already */
		renewal->plan.is_covered[line] = true;
		for (const struct recovery_link *link = set_links_first(renewal->r, line);
		     link != NULL; link = set_links_next(renewal->r, link)) {
			if (link->set >= renewal->old_count)
				continue; /* a set of this run */
			renewal->dependents[link->set]--;
			if (is_obsolete(renewal, link->set))
				remove_set(renewal, link->set);
		}
	}
}

static bool has_every_file_a_set(const struct renewal *renewal)
{
	for (size_t i = 0; i < renewal->r->line_count; i++)
		if (set_links_is_file(renewal->r, i) && set_links_first(renewal->r, i) == NULL &&
		    recovery_size_of(renewal->r->lines, &renewal->r->lines->items[i]) > 0)
			return false;
	return true;
}

/*
 * Remove the sets on which no file depended. A set without a readable list of members may still
 * let par2 repair a file, so it stays until every file has another set.
 */
static void remove_unused_sets(struct renewal *renewal)
{
	int all_have_sets = -1; /* the result of has_every_file_a_set, or -1 before it is needed */

	for (size_t i = 0; i < renewal->old_count; i++) {
		const struct recovery_set *set = &renewal->r->sets[i];

		if (!is_obsolete(renewal, i))
			continue;
		if (set->member_count == 0 && all_have_sets < 0)
			all_have_sets = has_every_file_a_set(renewal);
		if (set->member_count > 0 || all_have_sets > 0)
			remove_set(renewal, i);
	}
}

static int compare_bases(const void *left, const void *right)
{
	const struct recovery_set *a = *(const struct recovery_set *const *)left;
	const struct recovery_set *b = *(const struct recovery_set *const *)right;
	int order = strcmp(a->base, b->base);

	return order != 0 ? order : strcmp(a->name, b->name);
}

/* Bring index.tsv up to date: list each remaining set with its base directory. */
static enum exit_code write_index(const struct recovery *r)
{
	const struct recovery_set **sets = mem_zalloc(r->set_count, sizeof(struct recovery_set *));
	enum exit_code code;
	size_t count = 0;
	struct out text;

	for (size_t i = 0; i < r->set_count; i++)
		if (!r->sets[i].is_removed && r->sets[i].member_count > 0)
			sets[count++] = &r->sets[i];
	qsort(sets, count, sizeof(struct recovery_set *), compare_bases);
	out_open(&text, -1); /* no descriptor: collect the text in memory */
	for (size_t i = 0; i < count; i++)
		set_index_write(&text, sets[i]->name, sets[i]->base);
	code = set_files_refresh(r->directory, SET_INDEX_FILE, out_drain(&text));
	out_release(&text);
	mem_free(sets);
	return code;
}

/* Write the set of one group. Return 0, or a negative errno after logging. */
static int write_group(struct renewal *renewal, struct set_writer *writer,
		       const struct renew_group *group)
{
	const uint32_t *lines = renewal->plan.lines + group->first;
	struct err err;
	int r = set_write(writer, lines, group->count, group->redundancy, &err);

	if (r > 0) /* a set was written; 0 means that no file was left for it */
		release_old_sets(renewal);
	if (r >= 0)
		return 0;
	if (r == -ENOSPC || r == -EDQUOT)
		(void)err_hint(&err, r,
			       "the old sets are kept; free some space and run the command again");
	log_error_cause(&err, "cannot write the recovery set for %s%s in %s",
			renewal->r->lines->items[lines[0]].name,
			group->count > 1 ? " and its neighbors" : "", renewal->r->directory);
	renewal->code = exit_worse(renewal->code, exit_not_written(r));
	return r;
}

/*
 * Write a set for each group of the plan, and refresh index.tsv at intervals. Give up after
 * FAILURES_MAX consecutive failures.
 */
static void write_groups(struct renewal *renewal)
{
	uint64_t indexed_ms = clock_now_ms();
	struct set_writer *writer;
	unsigned failures = 0;

	writer = set_writer_new(renewal->r, renewal->options, renewal->result, renewal->plan.bytes);
	for (size_t i = 0; i < renewal->plan.group_count && failures < FAILURES_MAX; i++) {
		if (write_group(renewal, writer, &renewal->plan.groups[i]) < 0)
			failures++;
		else
			failures = 0;
		if (clock_now_ms() - indexed_ms < INDEX_EVERY_MS)
			continue;
		renewal->code = exit_worse(renewal->code, write_index(renewal->r));
		indexed_ms = clock_now_ms();
	}
	set_writer_free(writer);
}

/* Make the directory durable before it gets its first set. Return false after logging an error. */
static bool sync_directory_path(const struct recovery *r)
{
	const int fd = subtree_open(&subtree_own, r->directory, O_RDONLY | O_DIRECTORY);
	const int error = fd < 0 ? fd : file_sync_ancestors(fd);

	fd_release(fd);
	if (error < 0)
		subtree_log_error(r->directory, error);
	return error == 0;
}

enum exit_code recovery_renew(struct recovery *r, const struct recovery_renew_options *options,
			      struct recovery_renew_result *result_out)
{
	struct renewal renewal = {
		.r = r, .options = options, .result = result_out, .old_count = r->set_count
	};

	*result_out = (struct recovery_renew_result){ .sets_written = 0 };
	renewal.code = recovery_owner_claim(r, options->is_dry_run);
	if (renewal.code != EXIT_YES)
		return renewal.code;
	if (r->set_count == 0 && !options->is_dry_run && !sync_directory_path(r))
		return EXIT_IO;
	renew_plan_make(&renewal.plan, r, options->redundancy);
	if (options->is_dry_run) {
		result_out->sets_written = renewal.plan.group_count;
		result_out->files = renewal.plan.line_count;
		result_out->bytes = renewal.plan.bytes;
	} else {
		set_files_remove_temporary(r->directory);
		count_dependents(&renewal);
		if (renewal.plan.group_count > 0)
			write_groups(&renewal);
		remove_unused_sets(&renewal);
		renewal.code = exit_worse(renewal.code, write_index(r));
	}
	mem_free(renewal.dependents);
	renew_plan_release(&renewal.plan);
	return exit_worse(renewal.code, result_out->damaged_files > 0 ? EXIT_NO : EXIT_YES);
}
