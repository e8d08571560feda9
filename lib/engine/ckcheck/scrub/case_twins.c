/*
 * Reads names that differ only in case before and after a restore.
 */
#include "engine/ckcheck/scrub/case_twins.h"

#include "base/mem.h"
#include "engine/ckcheck/manifest/line_verdict.h"
#include "engine/ckcheck/scan/case_index.h"
#include "engine/ckcheck/scrub/reading.h"
#include "os/log.h"

#include "base/banned.h"

/* Read a file without printing a verdict or making it a target. Return whether it is intact. */
static bool reread(struct scrub *s, size_t index)
{
	const size_t target_count = s->target_count;

	s->files[index].is_submitted = false;
	s->files[index].is_reported = true;
	reading_submit(s, index);
	hash_pool_drain(s->pool);
	s->target_count = target_count;
	return s->files[index].finding == FINDING_OK;
}

const char **case_twins_find(struct scrub *s)
{
	const char **twins = mem_zalloc(s->lines.count, sizeof(*twins));
	struct case_index targets; /* the values are lines */

	case_index_init(&targets);
	for (size_t t = 0; t < s->target_count; t++)
		case_index_add(&targets, s->targets[t].line->name, s->targets[t].line->first);
	for (size_t i = 0; i < s->lines.count; i++) {
		const struct manifest_edit_line *line = &s->lines.items[i];
		const uint64_t *target;

		if (!scrub_is_file(s, i) || line->is_symlink)
			continue;
		target = case_index_find(&targets, line->name);
		if (target == NULL || *target == i)
			continue;
		twins[i] = s->lines.items[*target].name;
		twins[*target] = line->name;
		if (!s->files[i].is_selected)
			s->files[i].is_selected = reread(s, i);
	}
	case_index_release(&targets);
	return twins;
}

static void report(struct scrub *s, size_t index, const char *twin)
{
	s->files[index].is_reported = false;
	log_error_hint(LOG_TEXT("%s: no longer intact; its name differs only in case from %s",
				s->lines.items[index].name, twin),
		       "restore both files to a disk that distinguishes case");
}

/* Fail each file that reads as intact, although it is one file with a twin that was restored. */
static void fail_cached(struct scrub *s, const char *const *twins, const bool *was_restored)
{
	struct case_index index;

	case_index_init(&index);
	for (size_t i = 0; i < s->lines.count; i++) {
		struct manifest_edit_line *line = &s->lines.items[i];
		const struct manifest_edit_line *twin;

		if (twins[i] == NULL || s->files[i].finding != FINDING_OK)
			continue;
		twin = manifest_edit_find(&s->lines, span_str(twins[i]));
		if (!was_restored[twin->first] || s->files[twin->first].finding != FINDING_OK ||
		    span_equal(line->digest, twin->digest) ||
		    !case_index_is_one_file(&index, &s->lines.tree, line->name, twin->name))
			continue;
		line_verdict_set_failed(&s->lines, line, &line->stamp, CHANGE_AFTER_FAILURE);
		s->files[i].finding = FINDING_DOUBTFUL;
		report(s, i, twins[i]);
	}
	case_index_release(&index);
}

void case_twins_recheck(struct scrub *s, const char *const *twins)
{
	bool *was_restored = mem_zalloc(s->lines.count, sizeof(*was_restored));

	for (size_t i = 0; i < s->lines.count; i++) {
		was_restored[i] = s->files[i].finding == FINDING_REPAIRED;
		if (twins[i] != NULL && (s->files[i].finding == FINDING_OK || was_restored[i]) &&
		    !reread(s, i))
			report(s, i, twins[i]);
	}
	fail_cached(s, twins, was_restored);
	mem_free(was_restored);
}
