/*
 * A copy of the whole tree shows in the mtimes alone. A copy of a subdirectory is recognized among
 * the files that also have new inodes.
 */
#include "integrity/manifest/copy_evidence.h"

#include "base/banned.h"

static bool is_replaced(const struct stamp *now, const struct stamp *then)
{
	return stamp_is_none(then) || now->inode != then->inode;
}

void copy_evidence_add_unchanged(struct copy_evidence *e, const struct stamp *now,
				 const struct stamp *then)
{
	if (stamp_age(now, then) != STAMP_NEWER)
		return;
	if (now->mtime_ns == then->mtime_ns) {
		e->tied++;
		return;
	}
	e->unchanged.touched++;
	e->unchanged.replaced += is_replaced(now, then);
}

void copy_evidence_add_changed(struct copy_evidence *e, const struct stamp *now,
			       const struct stamp *then)
{
	e->replaced_changed += stamp_age(now, then) == STAMP_NEWER && is_replaced(now, then);
}

bool copy_evidence_explains(const struct copy_evidence *e, const struct stamp *now,
			    const struct stamp *then)
{
	uint64_t touched = e->unchanged.touched, replaced = e->unchanged.replaced;

	if (2 * touched > e->found)
		return true;
	if (now->mtime_ns == then->mtime_ns && 2 * (touched + e->tied) >= e->found)
		return true;
	if (replaced == 0 || !is_replaced(now, then))
		return false;
	if (replaced + e->replaced_changed >= e->found)
		return true;
	/* Editors replace files too, so a single file that was saved unchanged proves nothing. */
	return replaced >= 2 && replaced >= e->replaced_changed;
}
