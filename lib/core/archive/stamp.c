/*
 * Compares stamps, which hold the size, mtime, ctime and inode of a file.
 *
 * Times are compared as signed numbers, because an mtime can lie before 1970.
 */
#include "core/archive/stamp.h"

#include "base/array.h"

#include "base/banned.h"

static constexpr uint64_t ns = 1000000000;
static constexpr uint64_t coarsest_ns = 2000000000; /* the coarsest timestamp resolution (FAT) */

bool stamp_is_none(const struct stamp *s)
{
	return s->inode == 0 && s->ctime_ns == 0;
}

bool stamp_lacks_inode(const struct stamp *s)
{
	return s->has_former_inode || s->may_have_former_inode;
}

bool stamp_equal(const struct stamp *a, const struct stamp *b)
{
	if (a->size != b->size || a->mtime_ns != b->mtime_ns || a->ctime_ns != b->ctime_ns)
		return false;
	return a->inode == b->inode || stamp_lacks_inode(a) || stamp_lacks_inode(b);
}

bool stamp_keeps_mtime(const struct stamp *now, const struct stamp *then, uint64_t wall_ms)
{
	return !stamp_is_none(then) && stamp_age_at(now, then, wall_ms) == STAMP_SAME &&
	       now->size <= then->size;
}

bool stamp_is_emptied(const struct stamp *s)
{
	return s->has_failed && s->size == 0 && !stamp_is_none(s);
}

struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then)
{
	struct stamp s = *now;

	s.access = then->access;
	s.has_failed = true;
	s.had_other_owner = then->had_other_owner || stamp_owners_differ(now, then);
	if (!stamp_equal(now, then))
		s.ctime_ns = 0;
	if (stamp_is_emptied(then))
		s.size = 0;
	/* A placeholder has the manifest's mtime, which is kept only if it is the later one. */
	if (!stamp_is_none(then) || (int64_t)then->mtime_ns > (int64_t)now->mtime_ns)
		s.mtime_ns = then->mtime_ns;
	return s;
}

bool stamp_owners_differ(const struct stamp *a, const struct stamp *b)
{
	return a->access.mode != 0 && b->access.mode != 0 && a->access.uid != b->access.uid;
}

/* Return whether a file system or an archiver may have rounded `exact_ns` to `coarse_ns`. */
static bool is_rounded(uint64_t coarse_ns, uint64_t exact_ns)
{
	/* NTFS and SMB, utimes(2), Java and cloud storage, exFAT. */
	static const int64_t steps_ns[] = { 100, 1000, 1000000, 10000000 };
	uint64_t distance_ns = (int64_t)coarse_ns > (int64_t)exact_ns ? coarse_ns - exact_ns
								      : exact_ns - coarse_ns;

	for (size_t i = 0; i < ARRAY_COUNT(steps_ns); i++)
		if ((int64_t)coarse_ns % steps_ns[i] == 0 && distance_ns < (uint64_t)steps_ns[i])
			return true;
	/* tar keeps whole seconds. zip and FAT keep even ones, possibly in local time. */
	return (int64_t)coarse_ns % (int64_t)ns == 0 && distance_ns < coarsest_ns;
}

/* Return whether the file was written while its recorded mtime still lay in the future. */
static bool is_written_early(const struct stamp *now, const struct stamp *then, uint64_t wall_ms)
{
	if ((int64_t)then->mtime_ns <= (int64_t)now->ctime_ns)
		return false;
	if (now->ctime_ns - now->mtime_ns >= coarsest_ns)
		return false; /* a write sets both times */
	if (then->ctime_ns != 0 && (int64_t)now->ctime_ns >= (int64_t)then->ctime_ns)
		return true;
	/* The ctime may have gone back. On exFAT, it is a mere copy of the mtime. */
	return (int64_t)then->mtime_ns / 1000000 > (int64_t)wall_ms;
}

enum stamp_age stamp_age_at(const struct stamp *now, const struct stamp *then, uint64_t wall_ms)
{
	uint64_t now_ns = now->mtime_ns, then_ns = then->mtime_ns;

	/*
	 * A file that was never read has a placeholder stamp, with the mtime of the manifest. A
	 * write in the same clock tick as the manifest's may have come after it.
	 */
	if (stamp_is_none(then) && now_ns == then_ns && now->ctime_ns == now_ns)
		return STAMP_NEWER;
	/* A copy to another file system may have rounded either time. */
	if (now_ns == then_ns || is_rounded(now_ns, then_ns) || is_rounded(then_ns, now_ns))
		return STAMP_SAME;
	/*
	 * For a placeholder stamp, a ctime before the manifest's mtime shows that the file has not
	 * changed since, even if its mtime was set to the future.
	 */
	if (stamp_is_none(then) && (int64_t)now->ctime_ns < (int64_t)then_ns)
		return STAMP_OLDER;
	if (is_written_early(now, then, wall_ms))
		return STAMP_NEWER;
	return (int64_t)now_ns > (int64_t)then_ns ? STAMP_NEWER : STAMP_OLDER;
}

bool stamp_is_precise(const struct stamp *s)
{
	return s->mtime_ns % 1000000 != 0;
}

enum stamp_identity stamp_identity(const struct stamp *now, const struct stamp *then,
				   uint64_t wall_ms)
{
	if (stamp_is_none(then) || now->inode != then->inode)
		return IDENTITY_OTHER;
	if (now->size == then->size && stamp_age_at(now, then, wall_ms) == STAMP_SAME)
		return IDENTITY_SAME;
	if (now->birth == 0 || then->birth == 0)
		return IDENTITY_UNKNOWN;
	return now->birth == then->birth ? IDENTITY_SAME : IDENTITY_OTHER;
}
