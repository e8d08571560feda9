/*
 * paxosctl verify: reads a stopped member's data directory and reports any damage.
 */
#include <errno.h>
#include <stddef.h>

#include "base/mem.h"
#include "base/path.h"
#include "engine/paxosctl/offline/stopped_member.h"
#include "os/log.h"
#include "replica/snapshot_load.h"
#include "storage/data_directory.h"
#include "storage/mirrored_file.h"
#include "storage/snapshot_file.h"
#include "storage/wal.h"
#include "bin/paxosctl/common.h"
#include "bin/paxosctl/verbs.h"

#include "base/banned.h"

enum {
	LIST_BYTES_MAX = 64 << 10
};

struct verify_context {
	const struct paxosctl_options *config;
	struct out *out;
	uint64_t snapshot; /* index of the newest intact snapshot, or 0 */
	uint64_t faults;
};

/* Print the file, the type of record, its number or a count, and the error. */
static void print_damage(struct verify_context *l, const char *where, const char *what,
			 uint64_t number, const char *fault)
{
	struct row row;

	l->faults++;
	common_row(&row, l->config, l->out);
	row_text(&row, "path", span_str(where));
	row_text(&row, "record", span_str(what));
	row_number(&row, "number", number);
	row_text(&row, "error", span_str(fault));
	row_close(&row);
}

/*
 * Verify the member list and the incarnations. A restored member has neither file until its first
 * start, but its snapshot contains the members.
 */
static int verify_lists(struct verify_context *l, const char *dir, struct err *err)
{
	static const char *const names[] = { "members", "incarnations" };
	int r = 0;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && r >= 0; i++) {
		struct buf b = BUF_INIT(LIST_BYTES_MAX);

		r = mirrored_file_load(dir, names[i], &b, err);
		if (r == 1)
			print_damage(l, names[i], "copies", 1, "damaged, the other copy is whole");
		else if (r == -EBADMSG)
			print_damage(l, names[i], "copies", 2, "damaged");
		else if (r == -ENOENT && i == 0 && snapshot_find(dir, UINT64_MAX) == 0)
			print_damage(l, names[i], "copies", 2, "missing");
		r = r == -ENOENT || r == -EBADMSG ? 0 : r;
		buf_release(&b);
	}
	return r < 0 ? r : 0;
}

static void verify_snapshots(struct verify_context *l, const char *dir)
{
	uint64_t index = UINT64_MAX;

	while ((index = snapshot_find(dir, index)) != 0) {
		char *path = snapshot_path(dir, index);
		struct cluster_state state;

		if (snapshot_load(path, &state) < 0)
			print_damage(l, path_name(path), "snapshot", index, "damaged");
		else if (l->snapshot == 0)
			l->snapshot = index;
		cluster_state_release(&state);
		mem_free(path);
	}
}

static void on_record(void *arg, const struct wal_record *record)
{
	struct verify_context *l = arg;

	if (record->is_lost)
		print_damage(l, "log", record->type == WAL_ENTRY ? "entry" : "state", record->index,
			     "damaged");
}

static int verify_log(struct verify_context *l, const char *dir,
		      const struct data_directory *directory, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("log"));
	struct wal_config how = { .dir = path,
				  .seed = directory->secret,
				  .was_begun = directory->has_log,
				  .snapshot_index = l->snapshot,
				  .is_read_only = true,
				  .replay = on_record,
				  .arg = l };
	struct wal_report report;
	struct wal *wal = NULL;
	uint64_t gone;
	int r = wal_open(&wal, &how, &report, err);

	mem_free(path);
	if (r == -ENOENT) {
		print_damage(l, "log", "files", 0, "missing");
		return 0;
	}
	if (r < 0)
		return r;
	wal_close(wal);
	if (report.repaired_copies > 0)
		print_damage(l, "log", "copies", report.repaired_copies,
			     "damaged, the other copy is whole");
	gone = report.gone_index > report.base_index ? report.gone_index : report.base_index;
	if (report.lost_records > 0)
		print_damage(l, "log", "records", report.lost_records, "lost");
	else if (report.is_new && report.is_forgetful)
		print_damage(l, "log", "files", 0, "missing");
	else if (gone > l->snapshot)
		print_damage(l, "log", "entries", gone,
			     "missing up to here, and no snapshot has them");
	else if (report.is_forgetful)
		print_damage(l, "log", "files", 1, "damaged, or the latest state is lost");
	return 0;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct verify_context l = { .config = given, .out = out };
	const char *dir = operands.items[0];
	struct data_directory directory;
	struct err err;
	int r = stopped_member_inspect(&directory, dir, &err);

	if (r == -EBADMSG) {
		/* The log cannot be read without the metadata. */
		print_damage(&l, "meta", "copies", 2, "damaged or missing");
		return EXIT_NO;
	}
	if (r == 0 && directory.has_bad_copy)
		print_damage(&l, "meta", "copies", 1, "damaged, the other copy is whole");
	if (r == 0)
		r = verify_lists(&l, dir, &err);
	if (r == 0) {
		verify_snapshots(&l, dir);
		r = verify_log(&l, dir, &directory, &err);
	}
	data_directory_release(&directory);
	if (r < 0) {
		log_failure(&err);
		return r == -EBUSY ? EXIT_RETRY : exit_from_errno(r);
	}
	return l.faults > 0 ? EXIT_NO : EXIT_YES;
}

const struct opt_verb verify_verb = {
	.name = "verify",
	.summary = "Check the data directory of a stopped member for damage.",
	.page = "paxosctl-debug",
	.operands = "DIR",
	.hint = OPT_HINT_DIR,
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
};
