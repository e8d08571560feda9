/*
 * The stamp of a file that has failed keeps its flags and a hash in ctime_ns, so it never equals a
 * real stamp.
 */
#include "integrity/state/stamp.h"

#include "codec/hash/xxh.h"
#include "os/clock.h"

#include "base/banned.h"

/* Flags in ctime_ns. The first is never set in a real ctime, and the others need the first. */
static const uint64_t failed_bit = (uint64_t)1 << 63;
static const uint64_t corrupt_bit = (uint64_t)1 << 62; /* the failure looked like corruption */
static const uint64_t rewritten_bit = (uint64_t)1 << 61; /* see stamp_was_rewritten */
static const uint64_t guessed_bit = (uint64_t)1 << 60; /* see stamp_is_guessed_move */
static const uint64_t other_owner_bit = (uint64_t)1 << 59; /* see stamp_had_other_owner */
static const unsigned flag_count = 5;
static const uint64_t ns = 1000000000;
static const uint64_t coarsest_ns = 2000000000; /* the coarsest timestamp resolution (FAT) */

struct stamp stamp_of(const struct stat *st)
{
	return (struct stamp){
		.size = (uint64_t)st->st_size,
		.mtime_ns = (uint64_t)st->st_mtim.tv_sec * ns + (uint64_t)st->st_mtim.tv_nsec,
		.ctime_ns = (uint64_t)st->st_ctim.tv_sec * ns + (uint64_t)st->st_ctim.tv_nsec,
		.inode = st->st_ino,
	};
}

bool stamp_is_none(const struct stamp *s)
{
	return s->inode == 0 && s->ctime_ns == 0;
}

bool stamp_equal(const struct stamp *a, const struct stamp *b)
{
	return a->size == b->size && a->mtime_ns == b->mtime_ns && a->ctime_ns == b->ctime_ns &&
	       a->inode == b->inode;
}

struct stamp stamp_to_record(const struct stamp *before)
{
	struct stamp s = *before;

	if ((s.mtime_ns + coarsest_ns) / 1000000 > clock_wall_ms())
		s.ctime_ns = 0;
	return s;
}

struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then, struct span digest)
{
	enum change_kind kind = change_classify_contents(now, then, digest);
	struct stamp s = *now;

	s.access = then->access;
	s.ctime_ns = failed_bit | xxh3(digest, 0) >> flag_count;
	if (stamp_has_failed(then))
		s.ctime_ns |= then->ctime_ns & (guessed_bit | other_owner_bit);
	if (stamp_owners_differ(now, then))
		s.ctime_ns |= other_owner_bit;
	if (stamp_was_rewritten(then) ||
	    (stamp_has_failed(then) && !stamp_has_failed_with(then, digest) &&
	     stamp_age(now, then) == STAMP_NEWER))
		s.ctime_ns |= rewritten_bit;
	if (kind == CHANGE_CORRUPTION || kind == CHANGE_LIKELY_CORRUPTION)
		s.ctime_ns |= corrupt_bit;
	if ((int64_t)then->mtime_ns > (int64_t)now->mtime_ns)
		s.mtime_ns = then->mtime_ns;
	return s;
}

bool stamp_has_failed(const struct stamp *s)
{
	return (s->ctime_ns & failed_bit) != 0;
}

bool stamp_has_failed_with(const struct stamp *s, struct span digest)
{
	return stamp_has_failed(s) &&
	       (s->ctime_ns & UINT64_MAX >> flag_count) == xxh3(digest, 0) >> flag_count;
}

bool stamp_was_rewritten(const struct stamp *s)
{
	return stamp_has_failed(s) && (s->ctime_ns & rewritten_bit) != 0;
}

void stamp_set_guessed_move(struct stamp *s)
{
	s->ctime_ns |= guessed_bit;
}

bool stamp_is_guessed_move(const struct stamp *s)
{
	return stamp_has_failed(s) && (s->ctime_ns & guessed_bit) != 0;
}

bool stamp_owners_differ(const struct stamp *a, const struct stamp *b)
{
	return a->access.mode != 0 && b->access.mode != 0 && a->access.uid != b->access.uid;
}

bool stamp_had_other_owner(const struct stamp *s)
{
	return stamp_has_failed(s) && (s->ctime_ns & other_owner_bit) != 0;
}

/* Return whether a file system or an archiver may have rounded `exact_ns` to `coarse_ns`. */
static bool is_rounded(uint64_t coarse_ns, uint64_t exact_ns)
{
	/* NTFS and SMB, utimes(2), Java and cloud storage, exFAT. */
	static const int64_t steps_ns[] = { 100, 1000, 1000000, 10000000 };
	uint64_t distance_ns = (int64_t)coarse_ns > (int64_t)exact_ns ? coarse_ns - exact_ns
								      : exact_ns - coarse_ns;

	for (size_t i = 0; i < sizeof(steps_ns) / sizeof(steps_ns[0]); i++)
		if ((int64_t)coarse_ns % steps_ns[i] == 0 && distance_ns < (uint64_t)steps_ns[i])
			return true;
	/* tar keeps whole seconds. zip and FAT keep even ones, possibly in local time. */
	return (int64_t)coarse_ns % (int64_t)ns == 0 && distance_ns < coarsest_ns;
}

enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then)
{
	uint64_t now_ns = now->mtime_ns, then_ns = then->mtime_ns;

	/* A write in the same clock tick as the manifest's may have come after it. */
	if (stamp_is_none(then) && now_ns == then_ns && now->ctime_ns == now_ns)
		return STAMP_NEWER;
	if (now_ns == then_ns || is_rounded(now_ns, then_ns) || is_rounded(then_ns, now_ns))
		return STAMP_SAME;
	/* An mtime can be set to the future, but a ctime cannot. */
	if (stamp_is_none(then) && (int64_t)now->ctime_ns < (int64_t)then_ns)
		return STAMP_OLDER;
	/* A recorded mtime in the future must not make a real write, at the ctime, look older. */
	if ((int64_t)then_ns > (int64_t)now->ctime_ns && now->ctime_ns - now_ns < coarsest_ns)
		return STAMP_NEWER;
	return (int64_t)now_ns > (int64_t)then_ns ? STAMP_NEWER : STAMP_OLDER;
}

enum change_kind change_classify(const struct stamp *now, const struct stamp *then)
{
	enum stamp_age age = stamp_age(now, then);

	if (age == STAMP_NEWER)
		return stamp_has_failed(then) ? CHANGE_DOUBTFUL : CHANGE_EDIT;
	if (age == STAMP_OLDER || stamp_is_none(then) ||
	    (stamp_has_failed(then) && (then->ctime_ns & corrupt_bit) == 0))
		return CHANGE_DOUBTFUL;
	if (now->mtime_ns == then->mtime_ns && now->ctime_ns == then->ctime_ns &&
	    now->inode == then->inode)
		return CHANGE_CORRUPTION;
	return now->size <= then->size ? CHANGE_LIKELY_CORRUPTION : CHANGE_DOUBTFUL;
}

enum change_kind change_classify_contents(const struct stamp *now, const struct stamp *then,
					  struct span digest)
{
	if (!stamp_has_failed_with(then, digest))
		return change_classify(now, then);
	return (then->ctime_ns & corrupt_bit) != 0 ? CHANGE_LIKELY_CORRUPTION : CHANGE_DOUBTFUL;
}
