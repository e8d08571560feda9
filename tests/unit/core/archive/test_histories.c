/*
 * Runs every history of up to four operations on a small archive in memory, and compares the
 * verdicts of the core with what has happened to the files. tests/lib/models/history_model.py does
 * the same with the real executable, and states the requirements.
 */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "core/archive/archive.h"
#include "unit/unit.h"

constexpr unsigned DEPTH = 4;
constexpr uint64_t TICK_NS = 10000000000;

enum name : uint8_t {
	A,
	B,
	C,
	N,
	ASIDE,
	NAME_COUNT
};

static const char *const names[NAME_COUNT] = { "a", "b", "c", "n", "aside" };

/* An inode. Its contents are one byte, which is also their checksum. */
struct inode {
	struct stamp stamp;
	char data, good; /* `good` is what it would have without damage */
	bool is_recorded; /* an update has recorded `good` for it, and no edit has hidden that */
	bool is_reported;
};

struct line {
	bool exists, is_foreign;
	char checksum;
	struct stamp stamp;
	uint8_t marks;
};

struct world {
	struct inode inodes[24];
	uint8_t inode_count;
	uint8_t tree[NAME_COUNT]; /* the inode of each name, or 0 */
	struct line lines[NAME_COUNT];
	uint64_t now_ns;
	char last_data;
	bool is_open[64]; /* by good contents: a failure was reported, and has not ended */
	bool may_fail; /* there has been damage or a copy */
	char log[256];
};

static void require(const struct world *w, bool condition, const char *text)
{
	if (!condition)
		fail_msg("%s: %s", w->log, text);
}

/* --- What happens to the files. */

static struct inode *file_at(struct world *w, enum name name)
{
	return w->tree[name] == 0 ? nullptr : &w->inodes[w->tree[name]];
}

static void touch(struct world *w, struct inode *file)
{
	file->stamp.ctime_ns = w->now_ns += TICK_NS;
}

/* Give a name a new inode. An mtime of 0 stands for the present. */
static void create(struct world *w, enum name name, char data, uint64_t mtime_ns)
{
	struct inode *file = &w->inodes[w->tree[name] = ++w->inode_count];

	*file = (struct inode){
		.stamp = { .size = 1, .inode = w->inode_count, .birth = w->inode_count },
		.data = data,
		.good = data
	};
	touch(w, file);
	file->stamp.mtime_ns = mtime_ns != 0 ? mtime_ns : w->now_ns;
}

static void move(struct world *w, enum name from, enum name to)
{
	touch(w, &w->inodes[w->tree[from]]);
	w->tree[to] = w->tree[from];
	w->tree[from] = 0;
}

static void copy_back(struct world *w)
{
	create(w, A, 1, TICK_NS + 1); /* as the first file was created */
	w->may_fail = true;
}

static void edit(struct world *w, struct inode *file)
{
	file->data = ++w->last_data;
	touch(w, file);
	file->stamp.mtime_ns = w->now_ns;
	if (!file->is_reported) {
		file->good = file->data;
		file->is_recorded = false;
	}
}

/* Let another program list the unlisted files. It can change no other line. */
static void append(struct world *w)
{
	w->now_ns += TICK_NS;
	for (enum name name = A; name < NAME_COUNT; name++)
		if (w->tree[name] != 0 && !w->lines[name].exists)
			w->lines[name] = (struct line){ .exists = true,
							.is_foreign = true,
							.checksum = w->inodes[w->tree[name]].data,
							.stamp.mtime_ns = w->now_ns };
}

/* --- The verbs, which store what the core decides. */

struct run {
	struct archive_case core;
	struct line before[NAME_COUNT];
	char checksums[NAME_COUNT][2];
	bool is_failed[NAME_COUNT], has_problem;
};

static uint64_t hash_name(const char *path)
{
	return strlen(path) + 256u * (uint8_t)path[0];
}

static void verify(struct line *line, const struct inode *file, bool is_update)
{
	const struct stamp then = line->stamp;

	line->stamp = file->stamp;
	line->marks = 0;
	line->is_foreign &= !is_update;
	if (is_update || stamp_is_none(&then) || then.inode == file->stamp.inode)
		return;
	line->stamp.inode = then.inode;
	line->stamp.birth = then.birth;
	line->stamp.has_former_inode = then.has_failed || then.has_former_inode;
	line->stamp.may_have_former_inode = !line->stamp.has_former_inode;
}

static void observe(struct world *w, struct run *run, enum name name, bool is_accepted)
{
	const struct line *line = &run->before[name];
	const struct inode *file = file_at(w, name);
	const bool is_update = run->core.is_recording;
	const bool is_skipped = is_update && !is_accepted && file != nullptr && !line->is_foreign &&
				!line->stamp.has_failed && !stamp_lacks_inode(&line->stamp) &&
				stamp_equal(&file->stamp, &line->stamp);
	const bool matches =
		line->exists && file != nullptr && (is_skipped || file->data == line->checksum);
	const bool is_doubted = matches && line->is_foreign && !line->stamp.has_failed;
	uint32_t own = ARCHIVE_NONE;

	if (line->exists && !is_doubted)
		own = archive_add_record(
			&run->core, &(struct archive_record){
					    .name = names[name],
					    .checksum = span_of(&line->checksum, 1),
					    .stamp = line->stamp,
					    .tag = name,
					    .place = matches ? PLACE_INTACT : PLACE_MISSING,
					    .marks = line->marks,
					    .is_foreign = line->is_foreign,
					    .is_accepted = is_accepted,
					    .has_own_file = matches && file->stamp.inode ==
									       line->stamp.inode });
	if (matches && !is_doubted)
		verify(&w->lines[name], file, is_update);
	if (file == nullptr || (matches && !is_doubted) || (!line->exists && !is_update))
		return;
	run->checksums[name][0] = 1;
	run->checksums[name][1] = file->data;
	(void)archive_add_file(&run->core,
			       &(struct archive_observation){
				       .name = names[name],
				       .checksums = span_of(run->checksums[name], 2),
				       .stamp = file->stamp,
				       .tag = name,
				       .own = own,
				       .repaired = ARCHIVE_NONE,
				       .acceptance = is_accepted ? ACCEPT_NAME : ACCEPT_NONE,
				       .is_dependable = true,
				       .has_line = is_doubted });
}

static void store_file(struct world *w, struct run *run, const struct archive_observation *file)
{
	const bool is_update = run->core.is_recording;
	const struct inode *inode = &w->inodes[w->tree[file->tag]];
	struct line *line = &w->lines[file->tag];

	run->is_failed[file->tag] = file->verdict == ARCHIVE_DAMAGED;
	run->has_problem |= file->verdict == ARCHIVE_DAMAGED;
	if (file->verdict == ARCHIVE_DAMAGED && file->origin == ARCHIVE_NONE) {
		line->stamp = archive_failed_stamp(&run->core, file, is_update);
	} else if (file->verdict == ARCHIVE_DAMAGED) {
		if (is_update)
			*line = (struct line){
				.exists = true,
				.checksum = run->core.records[file->origin].checksum.data[0],
				.stamp = archive_failed_stamp(&run->core, file, true),
				.marks = file->is_carried ? MARK_CARRIED : 0
			};
	} else if (file->verdict != ARCHIVE_WAITING && (is_update || file->has_line)) {
		line->exists = true;
		line->checksum = inode->data;
		verify(line, inode, is_update);
	}
}

static void judge(struct world *w, struct run *run, bool is_update, bool accepts_a)
{
	*run = (struct run){ .core = { .hash_name = hash_name,
				       .wall_ms = w->now_ns / 1000000 + 1,
				       .is_recording = is_update } };
	memcpy(run->before, w->lines, sizeof(run->before));
	for (enum name name = A; name < NAME_COUNT; name++)
		observe(w, run, name, accepts_a && name == A);
	archive_judge(&run->core);
	for (size_t i = 0; i < run->core.record_count; i++) {
		const struct archive_record *record = &run->core.records[i];
		struct line *line = &w->lines[record->tag];

		line->stamp.has_failed |= record->fate == FATE_FAIL;
		if (record->fate == FATE_DAMAGED && record->place != PLACE_INTACT)
			line->stamp.has_failed = true;
		else if (record->fate == FATE_DAMAGED)
			line->stamp.has_former_inode |= line->stamp.may_have_former_inode;
		if (is_update && record->place != PLACE_INTACT)
			line->marks = record->marks;
		line->is_foreign &= !is_update;
		if (record->place != PLACE_MISSING)
			continue;
		/* Remove as many missing files as --delete possibly could. */
		if (is_update && (record->fate == FATE_MOVE ||
				  (record->fate != FATE_WAIT &&
				   (!line->stamp.has_failed || record->is_accepted))))
			*line = (struct line){};
		run->has_problem |= line->stamp.has_failed;
	}
	for (size_t i = 0; i < run->core.file_count; i++)
		store_file(w, run, &run->core.files[i]);
}

/* --- The requirements. */

static bool has_known_damage(const struct inode *file)
{
	return file != nullptr && file->is_recorded && file->data != file->good;
}

static bool is_listed(const struct world *w, char checksum)
{
	for (enum name name = A; name < NAME_COUNT; name++)
		if (w->lines[name].exists && w->lines[name].checksum == checksum)
			return true;
	return false;
}

static void check_name(struct world *w, const struct run *run, enum name name)
{
	struct inode *file = file_at(w, name);
	const struct line *line = &w->lines[name];
	const bool matches = file != nullptr && line->exists && line->checksum == file->data;

	require(w, w->may_fail || !run->is_failed[name], "false alarm");
	if (has_known_damage(file) && run->core.is_recording)
		require(w, !matches && is_listed(w, file->good), "damage was recorded");
	else if (has_known_damage(file) && line->exists)
		require(w, run->has_problem && (!matches || run->is_failed[name]),
			"damage has passed");
	/* An update does not read a file that has only rotted. */
	if (run->core.is_recording && !run->has_problem)
		require(w,
			file == nullptr ? !line->exists
					: matches || stamp_equal(&file->stamp, &line->stamp),
			"the manifest does not describe the tree");
}

/* Contents that are recorded count as good, even if they were copied from unnoticed damage. */
static void note_recorded(struct world *w, struct inode *file)
{
	for (size_t i = 1; i <= w->inode_count; i++)
		if (w->inodes[i].data == file->data && has_known_damage(&w->inodes[i]))
			w->inodes[i].is_recorded = false;
	file->good = file->data;
	file->is_recorded = true;
	file->is_reported = false;
	for (enum name name = A; name < NAME_COUNT; name++)
		if (file_at(w, name) == file && w->lines[name].checksum != file->data)
			file->is_recorded = false; /* its names disagree */
}

/* Give up the checksum of the name, and vouch for the file that has it. */
static void give_up_a(struct world *w)
{
	memset(w->is_open, 0, sizeof(w->is_open));
	for (size_t i = 1; i <= w->inode_count; i++)
		if (i == w->tree[A] || w->inodes[i].good == w->lines[A].checksum)
			w->inodes[i].is_recorded = false;
}

static void run_verb(struct world *w, bool is_update, bool accepts_a)
{
	struct run run;

	if (accepts_a)
		give_up_a(w);
	judge(w, &run, is_update, accepts_a);
	for (enum name name = A; name < NAME_COUNT; name++) {
		check_name(w, &run, name);
		if (w->tree[name] != 0)
			w->is_open[(size_t)w->inodes[w->tree[name]].data] = false;
	}
	for (size_t data = 0; data < ARRAY_COUNT(w->is_open); data++)
		require(w, !w->is_open[data] || (run.has_problem && is_listed(w, (char)data)),
			"a failure was forgotten");
	for (enum name name = A; name < NAME_COUNT; name++) {
		struct inode *file = file_at(w, name);

		if (has_known_damage(file) && run.is_failed[name])
			file->is_reported = w->is_open[(size_t)file->good] = true;
		else if (file != nullptr && is_update && w->lines[name].checksum == file->data)
			note_recorded(w, file);
	}
	archive_case_release(&run.core);
}

/* --- The histories. */

enum action : uint8_t {
	ROT,
	EDIT,
	REMOVE,
	MOVE,
	SWAP,
	LINK,
	COPY,
	SET_ASIDE, /* the actions up to here need a file */
	CREATE,
	COPY_BACK,
	APPEND,
	SCRUB,
	UPDATE,
	ACCEPT
};

static const struct operation {
	const char *text;
	enum action action;
	enum name name, other;
} operations[] = {
	{ "rot a", ROT, A, A },
	{ "rot b", ROT, B, A },
	{ "edit a", EDIT, A, A },
	{ "edit b", EDIT, B, A },
	{ "rm a", REMOVE, A, A },
	{ "mv a n", MOVE, A, N },
	{ "mv a b", MOVE, A, B },
	{ "mv b a", MOVE, B, A },
	{ "mv c b", MOVE, C, B },
	{ "swap a b", SWAP, A, B },
	{ "ln a n", LINK, A, N },
	{ "cp a n", COPY, A, N },
	{ "set_aside a", SET_ASIDE, A, ASIDE },
	{ "create a", CREATE, A, A },
	{ "copy_back a", COPY_BACK, A, A },
	{ "append", APPEND, A, A },
	{ "scrub", SCRUB, A, A },
	{ "update", UPDATE, A, A },
	{ "accept a", ACCEPT, A, A },
};

/* Return false if the operation is impossible. */
static bool change_file(struct world *w, const struct operation *op)
{
	const uint8_t inode = w->tree[op->name], other = w->tree[op->other];
	struct inode *file = &w->inodes[inode];
	const bool needs_free_name = op->action == LINK || op->action == SET_ASIDE;

	if (inode == 0 || (needs_free_name && other != 0) || (op->action == SWAP && other == 0))
		return false;
	w->may_fail |= op->action == ROT || op->action == COPY;
	/* An unknown file that is older than the record of its new name is rightly doubtful. */
	w->may_fail |= (op->action == MOVE || op->action == SWAP) && w->lines[op->other].is_foreign;
	if (op->action == ROT)
		file->data = ++w->last_data;
	else if (op->action == EDIT)
		edit(w, file);
	else if (op->action == REMOVE)
		w->tree[op->name] = 0;
	else if (op->action == COPY)
		create(w, op->other, file->data, file->stamp.mtime_ns);
	else
		move(w, op->name, op->other);
	if (op->action == LINK)
		w->tree[op->name] = inode;
	if (op->action == SWAP) {
		w->tree[op->name] = other;
		touch(w, &w->inodes[other]);
	}
	if (op->action == SET_ASIDE)
		copy_back(w);
	return true;
}

static bool perform(struct world *w, const struct operation *op)
{
	const size_t length = strlen(w->log);

	(void)snprintf(w->log + length, sizeof(w->log) - length, "%s; ", op->text);
	if (op->action <= SET_ASIDE)
		return change_file(w, op);
	if (op->action == CREATE)
		create(w, op->name, ++w->last_data, 0);
	else if (op->action == COPY_BACK)
		copy_back(w);
	else if (op->action == APPEND)
		append(w);
	else
		run_verb(w, op->action != SCRUB, op->action == ACCEPT);
	return true;
}

/* Try all continuations. One more operation is always a run of a verb. */
static void explore(const struct world *w, unsigned depth) /* NOLINT(misc-no-recursion) */
{
	for (size_t i = 0; i < ARRAY_COUNT(operations); i++) {
		struct world next;

		if (depth == 0 && operations[i].action < SCRUB)
			continue;
		next = *w;
		if (perform(&next, &operations[i]) && depth > 0)
			explore(&next, depth - 1);
	}
}

/* Explore from an intact archive, after the operations in `start`. */
static void explore_after(const char *const *start)
{
	struct world w = { .now_ns = 1 };

	for (enum name name = A; name <= C; name++)
		create(&w, name, ++w.last_data, 0);
	run_verb(&w, /* is_update */ true, /* accepts_a */ false);
	for (; *start != nullptr; start++)
		for (size_t i = 0; i < ARRAY_COUNT(operations); i++)
			if (strcmp(operations[i].text, *start) == 0)
				assert_true(perform(&w, &operations[i]));
	explore(&w, DEPTH);
}

static void test_histories__of_an_intact_archive(void **state)
{
	(void)state;
	explore_after((const char *const[]){ nullptr });
}

static void test_histories__of_a_damaged_archive(void **state)
{
	(void)state;
	explore_after((const char *const[]){ "rot a", nullptr });
}

static void test_histories__of_a_failed_archive(void **state)
{
	(void)state;
	explore_after((const char *const[]){ "rot a", "scrub", nullptr });
}

static void test_histories__of_a_linked_archive(void **state)
{
	(void)state;
	explore_after((const char *const[]){ "ln a n", "update", "rot a", nullptr });
}

static void test_histories__of_a_waiting_archive(void **state)
{
	(void)state;
	explore_after((const char *const[]){ "rot a", "scrub", "mv b a", "update", nullptr });
}

static void test_histories__of_a_restored_archive(void **state)
{
	(void)state;
	explore_after((const char *const[]){ "rot a", "scrub", "set_aside a", "scrub", nullptr });
}
