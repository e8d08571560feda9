/*
 * Reads names that differ only in case before and after a restore.
 *
 * Inode numbers do not show whether two names are one file: FUSE may number each spelling.
 */
#include "engine/ckcheck/scrub/case_twins.h"

#include "base/mem.h"
#include "collections/map.h"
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

void case_twins_recheck(struct scrub *s, const char *const *twins)
{
	for (size_t i = 0; i < s->lines.count; i++) {
		const enum finding finding = s->files[i].finding;

		if (twins[i] == NULL || (finding != FINDING_OK && finding != FINDING_REPAIRED) ||
		    reread(s, i))
			continue;
		s->files[i].is_reported = false;
		log_error_hint(
			LOG_TEXT("%s: no longer intact; its name differs only in case from %s",
				 s->lines.items[i].name, twins[i]),
			"restore both files to a disk that distinguishes case");
	}
}
