/*
 * Reads names that differ only in case before and after a restore.
 *
 * Inode numbers do not show whether two names are one file: FUSE may number each spelling. Nor
 * does reading always suffice: an SMB client caches each spelling, and still has the old contents
 * under the other one. But a directory that ignores case lists only one spelling.
 */
#include "engine/ckcheck/scrub/case_twins.h"

#include "base/mem.h"
#include "collections/map.h"
#include "engine/ckcheck/manifest/line_verdict.h"
#include "engine/ckcheck/scrub/reading.h"
#include "os/log.h"
#include "os/random.h"

#include "base/banned.h"

static struct span fold(const char *name, struct buf *scratch)
{
	buf_reset(scratch);
	for (; *name != '\0'; name++)
		buf_add_char(scratch, span_lower(*name));
	return buf_span(scratch);
}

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
	struct buf scratch = BUF_INIT(SIZE_MAX);
	struct map targets; /* from a name in lower case to the first target's line */
	uint64_t seed;

	random_fill(&seed, sizeof(seed));
	map_init(&targets, seed);
	for (size_t t = 0; t < s->target_count; t++) {
		const struct manifest_edit_line *line = s->targets[t].line;

		(void)map_add(&targets, fold(line->name, &scratch), line->first);
	}
	for (size_t i = 0; i < s->lines.count; i++) {
		const struct manifest_edit_line *line = &s->lines.items[i];
		const uint64_t *target;

		if (!scrub_is_file(s, i) || line->is_symlink)
			continue;
		target = map_find(&targets, fold(line->name, &scratch));
		if (target == NULL || *target == i)
			continue;
		twins[i] = s->lines.items[*target].name;
		twins[*target] = line->name;
		if (!s->files[i].is_selected)
			s->files[i].is_selected = reread(s, i);
	}
	map_release(&targets);
	buf_release(&scratch);
	return twins;
}

/*
 * Return whether a directory, which ends with a slash or is empty, lists at most one spelling of
 * `entry`. Two must be known to exist. `answers` ensures that each directory is listed only once.
 */
static bool ignores_case(const struct scrub *s, struct map *answers, struct span directory,
			 struct span entry)
{
	const uint64_t *answer = map_find(answers, directory);
	struct buf path = BUF_INIT(SIZE_MAX);
	struct directory listing;
	unsigned spellings = 0;
	bool ignores;

	if (answer != NULL)
		return *answer != 0;
	buf_addf(&path, "%.*s.", (int)directory.len, directory.data);
	listing = subtree_list(&s->lines.tree, path.data);
	while (spellings < 2 && directory_next(&listing))
		if (span_case_equal(span_str(listing.name), entry))
			spellings++;
	ignores = directory_close(&listing) == 0 && spellings < 2;
	(void)map_add(answers, directory, ignores); /* it is new */
	buf_release(&path);
	return ignores;
}

/* Return whether the directories show that two twins, which both seem to exist, are one file. */
static bool are_one_file(const struct scrub *s, struct map *answers, const char *a, const char *b)
{
	struct span rest = span_str(a), entry;

	while (span_cut(&rest, '/', &entry)) {
		const size_t at = (size_t)(entry.data - a);

		if (!span_equal(entry, span_of(b + at, entry.len)) &&
		    !ignores_case(s, answers, span_of(a, at), entry))
			return false;
	}
	return true;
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
	struct map answers;
	uint64_t seed;

	random_fill(&seed, sizeof(seed));
	map_init(&answers, seed);
	for (size_t i = 0; i < s->lines.count; i++) {
		struct manifest_edit_line *line = &s->lines.items[i];
		const struct manifest_edit_line *twin;

		if (twins[i] == NULL || s->files[i].finding != FINDING_OK)
			continue;
		twin = manifest_edit_find(&s->lines, span_str(twins[i]));
		if (!was_restored[twin->first] || s->files[twin->first].finding != FINDING_OK ||
		    span_equal(line->digest, twin->digest) ||
		    !are_one_file(s, &answers, line->name, twin->name))
			continue;
		line_verdict_set_failed(&s->lines, line, &line->stamp, CHANGE_AFTER_FAILURE);
		s->files[i].finding = FINDING_DOUBTFUL;
		report(s, i, twins[i]);
	}
	map_release(&answers);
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
