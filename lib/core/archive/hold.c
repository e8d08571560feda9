/*
 * Follows the chains of renames that end at failed names. Each record is held at most once, so a
 * chain takes linear time.
 */
#include "core/archive/hold.h"

#include "base/mem.h"
#include "core/archive/accept.h"
#include "core/archive/identify.h"

#include "base/banned.h"

/* The indexes of the records that may have to be held. */
struct stack {
	uint32_t *items;
	size_t count, cap;
};

static void push(struct stack *stack, const struct archive_case *a, const struct archive_record *r)
{
	stack->items = mem_room(stack->items, stack->count, &stack->cap, sizeof(stack->items[0]));
	stack->items[stack->count++] = (uint32_t)(r - a->records);
}

static void fail(struct archive_record *r)
{
	r->has_failed = true;
	r->fate = FATE_FAIL;
}

struct archive_record *hold_arrival(const struct archive_case *a,
				    const struct archive_record *record)
{
	if (record->file == ARCHIVE_NONE || a->files[record->file].origin == ARCHIVE_NONE)
		return nullptr;
	return &a->records[a->files[record->file].origin];
}

/* Return whether a file that is compared with `entry` was renamed from the name of `old`. */
static bool is_displaced(const struct archive_case *a, const struct archive_observation *file,
			 const struct archive_record *entry, const struct archive_record *old)
{
	const enum stamp_identity identity = stamp_identity(&file->stamp, &old->stamp, a->wall_ms);

	if (identity == IDENTITY_OTHER || span_equal(old->checksum, entry->checksum))
		return false;
	if (old->place == PLACE_INTACT || old->fate == FATE_MOVE)
		return false; /* an intact copy has its checksum */
	/* `old` may only describe an earlier version of the file that `entry` has recorded. */
	if (!old->has_failed && (int64_t)old->stamp.mtime_ns < (int64_t)entry->stamp.mtime_ns &&
	    identify_is_same(a, file, entry))
		return false;
	/* If the name has a file, be certain: a program that saves by a rename frees an inode. */
	return old->place == PLACE_MISSING || (identity == IDENTITY_SAME && !old->has_own_file);
}

/*
 * Block and push the records whose file was renamed to a name that gets or keeps the checksum of
 * `entry`. With must_fail, they fail too, so that they keep their checksums if a restore of that
 * name overwrites the file.
 */
static void block_displaced(struct archive_case *a, const struct archive_observation *file,
			    const struct archive_record *entry, bool must_fail, struct stack *stack)
{
	struct chains_cursor cursor = identify_by_inode(a, file->stamp.inode);

	if (stamp_equal(&file->stamp, &entry->stamp))
		return; /* it is the file that has matched `entry` */
	for (unsigned seen = 0; seen < ARCHIVE_CANDIDATES_MAX && chains_next(&cursor); seen++) {
		struct archive_record *old = &a->records[cursor.place];

		if (!is_displaced(a, file, entry, old))
			continue;
		if (must_fail)
			fail(old);
		old->is_blocked = true;
		push(stack, a, old);
	}
}

uint32_t archive_overwrite(struct archive_case *a, uint32_t file)
{
	struct stack stack = {};
	uint32_t first;

	block_displaced(a, &a->files[file], &a->records[a->files[file].own], /* must_fail */ true,
			&stack);
	first = stack.count > 0 ? stack.items[0] : ARCHIVE_NONE;
	mem_free(stack.items);
	return first;
}

/* If this file is about to fail, fail and push the other records that it may belong to. */
static void fail_displaced_by(struct archive_case *a, const struct archive_observation *file,
			      struct stack *stack)
{
	const struct archive_record *entry = accept_record_of(a, file);

	if (!accept_leaves_damage(a, file))
		return;
	if (file->origin == ARCHIVE_NONE && entry->has_failed &&
	    stamp_age_at(&file->stamp, &entry->stamp, a->wall_ms) == STAMP_NEWER)
		return; /* only its name has failed, so its record merely waits */
	block_displaced(a, file, entry, /* must_fail */ true, stack);
}

/* Return whether a record that has failed or is blocked may leave its name to another file. */
static bool may_release(const struct archive_case *a, const struct archive_record *r)
{
	const bool is_found = r->trace != TRACE_NONE;
	const bool has_blocked_file = r->is_blocked && is_found && r->place != PLACE_MISSING;

	if (r->place == PLACE_INTACT)
		return true;
	if (r->is_accepted && !has_blocked_file)
		return true;
	if (r->is_blocked)
		return false;
	if (r->place == PLACE_MISSING && r->trace == TRACE_COPIED)
		return true; /* the intact copy takes it along, which ends the failure */
	/* It follows its file. An unknown file at its name could still be a bad restore. */
	return r->trace == TRACE_VACATED || (is_found && hold_arrival(a, r) != nullptr);
}

static void hold_chains(struct archive_case *a, struct stack *stack)
{
	while (stack->count > 0) {
		struct archive_record *r = &a->records[stack->items[--stack->count]];
		struct archive_record *arrival = hold_arrival(a, r);
		const size_t count_before = stack->count;
		bool has_damaged_arrival, has_left;

		if (r->is_held || may_release(a, r))
			continue;
		has_damaged_arrival =
			arrival != nullptr && accept_leaves_damage(a, &a->files[r->file]);
		r->is_held = true;
		if (r->file == ARCHIVE_NONE)
			continue; /* the chain ends here */
		block_displaced(a, &a->files[r->file], r,
				/* must_fail */ has_damaged_arrival && !r->is_blocked, stack);
		if (arrival != nullptr && arrival->place != PLACE_INTACT) {
			arrival->is_blocked = true;
			push(stack, a, arrival);
		}
		/* A chain starts where a record has blocked another, or its own file has left. */
		has_left = r->trace != TRACE_NONE && !r->has_own_file;
		if (!r->is_blocked &&
		    (arrival != nullptr || stack->count > count_before || has_left))
			r->marks |= MARK_BLOCKING;
	}
}

static bool starts_chain(const struct archive_record *r)
{
	return (r->marks & MARK_BLOCKING) != 0 && r->has_failed && r->place != PLACE_INTACT;
}

bool archive_is_blocking(const struct archive_record *record)
{
	return starts_chain(record) && record->is_held && !record->is_blocked &&
	       record->place == PLACE_TAKEN;
}

static bool is_lost_while_waiting(const struct archive_record *r)
{
	if ((r->marks & MARK_WAITING) == 0 || r->place == PLACE_INTACT || r->has_own_file)
		return false;
	return r->trace == TRACE_NONE && !r->is_held && !r->has_failed && !r->is_accepted;
}

/*
 * Push the waiting records whose files are gone, so that they go on waiting while a failure blocks
 * any chain. If such a failure is accepted, the renames were deliberate, and the records are given
 * up. If it has ended in another way, a restore may have overwritten their files, so they fail.
 * Only an update can tell that, because the other verbs do not see unlisted files.
 */
static void hold_lost_records(struct archive_case *a, struct stack *stack)
{
	bool is_still_blocked = false;

	for (size_t i = 0; i < a->record_count; i++) {
		const struct archive_record *r = &a->records[i];

		if (starts_chain(r) && !r->is_held && r->is_accepted)
			return;
		is_still_blocked |= starts_chain(r) && r->is_held;
	}
	for (size_t i = 0; i < a->record_count; i++) {
		struct archive_record *r = &a->records[i];

		if (!is_lost_while_waiting(r))
			continue;
		if (!is_still_blocked && a->is_recording)
			fail(r);
		else if (is_still_blocked || hold_arrival(a, r) == nullptr)
			r->is_blocked = true;
		else
			continue; /* without a failure, nothing keeps that file from being judged */
		push(stack, a, r);
	}
}

void hold_records(struct archive_case *a)
{
	struct stack stack = {};

	for (size_t i = 0; i < a->record_count; i++)
		if (a->records[i].has_failed)
			push(&stack, a, &a->records[i]);
	for (size_t i = 0; i < a->file_count; i++)
		if (a->files[i].verdict == ARCHIVE_UNDECIDED)
			fail_displaced_by(a, &a->files[i], &stack);
	hold_chains(a, &stack);
	hold_lost_records(a, &stack);
	hold_chains(a, &stack);
	mem_free(stack.items);
}
