/*
 * Parses the plan of a tpc-coord transaction: the text that lists the participants and the work,
 * such as SQL, that each must do. See tpc-coord-plan(5). For example:
 *
 *	:amount integer
 *	# Any other line that starts in the first column is an entry: NAME[@LIST] ADDRESS [< FILE]
 *	ledger  pg:host=/run/postgresql dbname=books
 *		update account set balance = balance - 10 where id = 1;
 *	shard@shards.txt  pg:{} < migration.sql
 *
 * A line that starts with a colon declares the type of a parameter. An entry defines one
 * participant, or with @LIST, one participant for each line of the file LIST. With < FILE, the
 * entry takes work from that file.
 *
 * The indented lines below an entry are its inline work. The indentation of the first such line is
 * removed from all of them, and comment lines and trailing empty lines are dropped.
 *
 * This module does no I/O. After txn_plan_read, the caller reads the files that the entries name,
 * and passes their contents to txn_plan_set_work and txn_plan_expand. A plan and a list must have
 * passed text_decode, so that they contain no NUL.
 */
#ifndef CORE_TXN_PLAN_H
#define CORE_TXN_PLAN_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/txn/parameter.h"
#include "core/txn/txn.h"

enum {
	TXN_PLAN_BYTES =
		16 << 20, /* maximum size of a plan together with the files that it names */
	TXN_PLAN_ADDRESS_BYTES = 4096, /* maximum length of an address or a file name */
	TXN_PLAN_JOBS = 64 /* the default for txn_plan.jobs */
};

/* Where a line of inline work was written in the plan. */
struct txn_plan_line {
	uint32_t number; /* in the plan, starting at 1 */
	bool had_carriage_return; /* it ended in CRLF */
};

struct txn_plan_participant {
	const char *name, *address; /* the name satisfies branch_gid_is_valid */
	struct span work; /* may be empty; inline work consists of newline-terminated lines */
	uint64_t line; /* line number of the entry, starting at 1 */
	/* The file whose exact contents follow the inline work, or NULL. */
	const char *work_file;
	const char *list_file; /* the LIST of an entry that has not been expanded yet, or NULL */
	bool joins_previous; /* it comes from the same list file as the previous participant */
	const struct txn_plan_line *work_lines; /* one for each line of inline work */
	size_t work_line_count;
};

struct txn_plan {
	struct txn_plan_participant parts[TXN_BRANCHES_MAX];
	uint32_t count; /* at least 1 */
	uint32_t jobs; /* how many participants from one list may work at a time; at least 1 */
	/* The declared parameters. The value of each is the name of its type. */
	struct txn_parameters declarations;
	const char *path; /* the plan's file, for messages; txn_plan_read sets it to "-" */
};

/*
 * Parse a plan, allocating its strings in the arena. Return 0, or set err and return -EBADMSG. The
 * syntax of addresses and of work is not checked, except for the checks of inline SQL that
 * plan_work.h describes.
 */
[[nodiscard]] int txn_plan_read(struct txn_plan *p, struct span text, struct arena *arena,
				struct err *err);

/*
 * Append `contents`, which the caller has read from the entry's work_file, to the entry's work. The
 * combined work is copied to the arena. Call this before txn_plan_expand.
 */
void txn_plan_set_work(struct txn_plan_participant *part, struct span contents,
		       struct arena *arena);

/* Return the part of the work that was written in the plan itself. */
struct span txn_plan_inline_work(const struct txn_plan_participant *part);

/*
 * Replace the entry parts[index] with one participant for each line of `list`, which the caller has
 * read from the entry's list_file. Return 0, or set err and return -EBADMSG, after which the plan
 * is unusable.
 */
[[nodiscard]] int txn_plan_expand(struct txn_plan *p, uint32_t index, struct span list,
				  struct arena *arena, struct err *err);

struct txn_plan_location {
	const char *file; /* the plan or a work file */
	uint64_t line; /* starting at 1 */
};

/*
 * Return the file and line in which line work_line of the work of parts[index] was written.
 * work_line starts at 1. If it is 0, or beyond the end of the inline work of an entry without a
 * work file, return the location of the entry itself.
 */
struct txn_plan_location txn_plan_locate(const struct txn_plan *p, uint32_t index,
					 uint64_t work_line);

/*
 * Return the name of an invisible character beyond ASCII that begins or ends a word and follows no
 * backslash, or NULL. Such a character comes with pasted text, and would select another file.
 */
const char *txn_plan_find_stray_character(struct span line);

/*
 * Append an address to `out` for display, with *** in place of a password= value or URL password.
 */
void txn_plan_redact_address(struct span address, struct buf *out);

#endif
