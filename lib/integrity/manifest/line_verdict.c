/*
 * A mismatch is judged by the file's stamp from after the read. The stamp from before would make an
 * edit that happened in between look like corruption.
 */
#include "integrity/manifest/line_verdict.h"

#include <sys/stat.h>

#include "base/banned.h"

/* Return the checksum that update would compare with a failed stamp. */
static struct span digest_of(const struct manifest_edit_line *line, const struct hash_job *job)
{
	uint32_t algs = job->algs | job->algs_fallback;
	enum digest_id id;

	if (algs == 0)
		return span_of(job->checksum_value, line->digest.len);
	id = (enum digest_id)__builtin_ctz((algs & line->algs) != 0 ? algs & line->algs : algs);
	return span_of(job->digests[id], digest_alg(id)->size);
}

static enum file_condition set_condition(struct manifest_edit *l, struct manifest_edit_line *line,
					 enum file_condition condition)
{
	line->condition = (uint8_t)condition;
	line->is_denied = false;
	l->is_cache_changed = true;
	return condition;
}

static void record_match(struct manifest_edit *l, struct manifest_edit_line *line,
			 const struct hash_job *job, const struct stamp *before)
{
	enum digest_id alg = hash_match(job);
	/* A newer mtime on unchanged contents is evidence of a copy, which update must see. */
	bool is_touched =
		stamp_age(before, &line->stamp) == STAMP_NEWER && !stamp_has_failed(&line->stamp);

	if (alg != DIGEST_COUNT)
		l->verified_algs |= (uint32_t)1 << alg;
	if (is_touched || stamp_equal(before, &line->stamp))
		manifest_edit_set_verified(l, line, line->stamp);
	else
		manifest_edit_set_verified(l, line, stamp_to_record(before));
	line->stamp.access = job->access;
}

/* Return whether another listed file was renamed over this one, which update records as a move. */
static bool is_replaced_by_move(const struct manifest_edit *l,
				const struct manifest_edit_line *line, const struct stamp *now)
{
	if (stamp_is_none(&line->stamp) || now->inode == line->stamp.inode)
		return false;
	for (size_t i = 0; i < l->count; i++) {
		const struct stamp *other = &l->items[i].stamp;

		if (other->inode == now->inode && other->mtime_ns == now->mtime_ns &&
		    other->size == now->size && !span_equal(l->items[i].digest, line->digest))
			return true;
	}
	return false;
}

enum file_condition line_verdict_record(struct manifest_edit *l, struct manifest_edit_line *line,
					const struct hash_job *job, const struct stamp *before)
{
	struct stamp now;
	enum change_kind kind;
	struct stat st;

	if (job->verdict == HASH_DONE && hash_match_name(job) != NULL) {
		record_match(l, line, job, before);
		return CONDITION_GOOD;
	}
	if (job->verdict == HASH_MISSING)
		return set_condition(l, line, CONDITION_MISSING);
	if (job->verdict == HASH_UNREADABLE) {
		line_verdict_set_unreadable(l, line, job);
		return CONDITION_UNREADABLE;
	}
	if (subtree_stat_regular(job->tree, line->name, &st) < 0)
		return set_condition(l, line, CONDITION_MISSING);
	now = stamp_of(&st);
	now.access = file_access_of(&st);
	if (job->verdict != HASH_DONE || now.mtime_ns != before->mtime_ns ||
	    now.inode != before->inode || now.size != before->size)
		return set_condition(l, line,
				     change_classify(&now, &line->stamp) == CHANGE_EDIT
					     ? CONDITION_EDITED
					     : CONDITION_UNREADABLE);
	line_verdict_suspect_restore(line, &now);
	kind = change_classify_contents(&now, &line->stamp, digest_of(line, job));
	if (kind == CHANGE_EDIT || is_replaced_by_move(l, line, &now))
		return set_condition(l, line, CONDITION_EDITED);
	line->stamp = stamp_of_failed(&now, &line->stamp, digest_of(line, job));
	return set_condition(l, line,
			     kind == CHANGE_DOUBTFUL ? CONDITION_DOUBTFUL : CONDITION_CORRUPT);
}

void line_verdict_suspect_restore(struct manifest_edit_line *line, const struct stamp *now)
{
	if (line->condition == CONDITION_UNREADABLE && !line->is_denied &&
	    change_classify(now, &line->stamp) == CHANGE_EDIT)
		line->stamp = stamp_of_failed(&line->stamp, &line->stamp, SPAN_LITERAL(""));
}

void line_verdict_set_unreadable(struct manifest_edit *l, struct manifest_edit_line *line,
				 const struct hash_job *job)
{
	const bool had_error = line->condition == CONDITION_UNREADABLE && !line->is_denied;

	(void)set_condition(l, line, CONDITION_UNREADABLE); /* returns its argument */
	line->is_denied = job->is_denied && !had_error;
}

void line_verdict_set_missing(struct manifest_edit *l, struct manifest_edit_line *line)
{
	(void)set_condition(l, line, CONDITION_MISSING); /* returns its argument */
}

bool line_verdict_is_failure(enum file_condition condition)
{
	return condition == CONDITION_CORRUPT || condition == CONDITION_DOUBTFUL ||
	       condition == CONDITION_UNREADABLE;
}

struct manifest_edit_line *line_verdict_worst(const struct manifest_edit *l,
					      const struct manifest_edit_line *line)
{
	static const uint8_t severity[CONDITION_COUNT] = {
		[CONDITION_EDITED] = 1,  [CONDITION_MISSING] = 2,  [CONDITION_UNREADABLE] = 3,
		[CONDITION_CORRUPT] = 4, [CONDITION_DOUBTFUL] = 5,
	};
	struct manifest_edit_line *worst = &l->items[line->first];

	for (size_t i = worst->next; i != 0; i = l->items[i].next)
		if (severity[l->items[i].condition] > severity[worst->condition])
			worst = &l->items[i];
	return worst;
}
