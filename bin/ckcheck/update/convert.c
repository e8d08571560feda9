/*
 * Rewrites entries in the algorithms of edit->received, which has the lines of the manifest as
 * another program has left them.
 */
#include "bin/ckcheck/update/convert.h"

#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

static const struct manifest_edit_line *find_received(const struct manifest_edit *edit,
						      const struct manifest_edit_line *line)
{
	return edit->received == nullptr ? nullptr
					 : manifest_edit_find(edit->received, span_str(line->name));
}

bool convert_is_wanted(const struct manifest_edit *edit, const struct manifest_edit_line *line)
{
	uint32_t algs = 0;

	if (edit->received == nullptr || line->source == SOURCE_RECORDED)
		return false;
	for (const struct manifest_edit_line *own = &edit->items[line->first]; own != nullptr;
	     own = manifest_edit_next(edit, own))
		algs |= own->algs | own->algs_fallback;
	for (const struct manifest_edit_line *other = find_received(edit, line); other != nullptr;
	     other = manifest_edit_next(edit->received, other))
		if (((other->algs | other->algs_fallback) & algs) == 0)
			return true;
	return false;
}

uint32_t convert_manifest_algs(const struct manifest_edit *edit)
{
	const struct manifest_edit *lines = edit->received != nullptr ? edit->received : edit;
	uint32_t algs = 0;

	for (size_t i = 0; i < lines->count; i++)
		algs |= manifest_edit_alg_of(edit, &lines->items[i]);
	return algs;
}

/* Return the algorithm of a received line, and remember it if the file's digest reveals it. */
static uint32_t find_alg(struct manifest_edit *edit, const struct manifest_edit_line *received,
			 const struct difference *d)
{
	const uint32_t candidates = (received->algs | received->algs_fallback) & d->algs;
	const uint32_t likely = manifest_edit_alg_of(edit, received) & candidates;

	assert(candidates != 0); /* edit->extra_algs has one for each line */
	for (uint32_t algs = candidates; algs != 0; algs &= algs - 1) {
		const uint32_t alg = algs & -algs;

		if (memcmp(difference_digest(d, alg), received->digest.data,
			   received->digest.len) == 0) {
			edit->verified_algs |= alg;
			return alg;
		}
	}
	return likely != 0 ? likely : candidates & -candidates;
}

void convert_note_algs(struct manifest_edit *edit, const struct difference *d)
{
	for (const struct manifest_edit_line *other = find_received(edit, &edit->items[d->line]);
	     other != nullptr; other = manifest_edit_next(edit->received, other))
		(void)find_alg(edit, other, d);
}

static bool is_good(const struct manifest_edit *edit, const struct manifest_edit_line *line)
{
	if (!manifest_edit_is_retained(edit, line))
		return false;
	while (line != nullptr && line->condition == CONDITION_GOOD && !line->stamp.has_failed)
		line = manifest_edit_next(edit, line);
	return line == nullptr;
}

void convert_entry(struct manifest_edit *edit, const struct difference *d)
{
	const size_t index = edit->items[d->line].first;
	struct manifest_edit_line *first = &edit->items[index];
	const struct manifest_edit_line *other = find_received(edit, first);
	uint32_t alg;

	if (!convert_is_wanted(edit, first) || !is_good(edit, first))
		return;
	for (size_t i = first->next; i != 0; i = edit->items[i].next)
		edit->items[i].state = LINE_REMOVED;
	first->next = 0;
	first->source = SOURCE_RECORDED;
	first->style = other->style;
	first->encoding = other->encoding;
	alg = find_alg(edit, other, d);
	manifest_edit_rewrite(edit, first, alg, difference_digest(d, alg));
	while ((other = manifest_edit_next(edit->received, other)) != nullptr) {
		const struct manifest_edit_line model = edit->items[index];
		struct manifest_edit_line *line;

		alg = find_alg(edit, other, d);
		line = manifest_edit_add(edit, model.name, other->style, alg,
					 difference_digest(d, alg));
		line->birth = model.birth;
		manifest_edit_set_verified(edit, line, model.stamp);
	}
}
