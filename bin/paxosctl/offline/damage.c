/*
 * Finds damage in a stopped member's data directory by reading the metadata, the quarantine mark,
 * the member lists, every snapshot, and then the log.
 */
#include "bin/paxosctl/offline/damage.h"

#include <errno.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/path.h"
#include "replica/snapshot_load.h"
#include "storage/mirrored_file.h"
#include "storage/quarantine.h"
#include "storage/snapshot_file.h"
#include "storage/wal.h"
#include "bin/paxosctl/offline/stopped_member.h"

#include "base/banned.h"

enum {
	LIST_BYTES_MAX = 64 << 10
};

struct damage_search {
	damage_fn *report;
	void *arg;
	uint64_t snapshot_index; /* of the newest intact snapshot, or 0 */
};

static int verify_quarantine(struct damage_search *search, const char *dir, struct err *err)
{
	struct buf reason = BUF_INIT(QUARANTINE_REASON_BYTES);
	int r = quarantine_read(dir, &reason, err);

	if (r > 0)
		search->report(search->arg, "quarantine", "store", 0,
			       ERR_TEXT("quarantined: %s", reason.data));
	buf_release(&reason);
	return r < 0 ? r : 0;
}

static bool has_snapshot(const char *dir)
{
	return snapshot_find(dir, UINT64_MAX) != 0;
}

/*
 * Verify the files "members" and "incarnations", each of which holds two copies of its contents.
 * Report their damage, and return an error only if they cannot be read.
 *
 * A missing "members" is damage only without a snapshot, which contains the members: a restored
 * member has neither file until its first start. A missing "incarnations" is never reported,
 * because paxosd then starts with an empty table (incarnation_file_load).
 */
static int verify_lists(struct damage_search *search, const char *dir, struct err *err)
{
	static const char *const names[] = { "members", "incarnations" };
	int r = 0;

	for (size_t i = 0; i < ARRAY_COUNT(names) && r >= 0; i++) {
		struct buf b = BUF_INIT(LIST_BYTES_MAX);
		bool is_member_list = i == 0;

		r = mirrored_file_load(dir, names[i], &b, err);
		if (r == 1) /* one copy is corrupt */
			search->report(search->arg, names[i], "copies", 1,
				       "damaged, the other copy is whole");
		else if (r == -EBADMSG)
			search->report(search->arg, names[i], "copies", 2, "damaged");
		else if (r == -ENOENT && is_member_list && !has_snapshot(dir))
			search->report(search->arg, names[i], "copies", 2, "missing");
		if (r == -ENOENT || r == -EBADMSG)
			r = 0;
		buf_release(&b);
	}
	return r < 0 ? r : 0;
}

/* Load each snapshot, newest first. Report the damaged ones, and note the newest intact one. */
static void verify_snapshots(struct damage_search *search, const char *dir)
{
	uint64_t index = UINT64_MAX;

	while ((index = snapshot_find(dir, index)) != 0) {
		char *path = snapshot_path(dir, index);
		struct cluster_state state;
		struct err err;

		if (snapshot_load(path, &state, &err) < 0)
			search->report(search->arg, path_name(path), "snapshot", index,
				       ERR_TEXT("damaged: %s", err.text));
		else if (search->snapshot_index == 0)
			search->snapshot_index = index;
		cluster_state_release(&state);
		mem_free(path);
	}
}

static void on_record(void *arg, const struct wal_record *record)
{
	struct damage_search *search = arg;

	if (record->is_lost)
		search->report(search->arg, "log", record->type == WAL_ENTRY ? "entry" : "state",
			       record->index, "damaged");
}

/*
 * Read the log, whose damaged records on_record reports, and then report what is missing from it.
 * Return an error only if the log cannot be read. A "forgetful" log has lost data that the member
 * needs in order to know what it has promised.
 *
 * Each report names the file, what is affected, a count or index, and the fault.
 */
static int verify_log(struct damage_search *search, const char *dir,
		      const struct data_directory *directory, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("log"));
	struct wal_config how = { .dir = path,
				  .seed = directory->secret,
				  .was_begun = directory->has_log,
				  .snapshot_index = search->snapshot_index,
				  .is_read_only = true,
				  .replay = on_record,
				  .arg = search };
	struct wal_report report;
	struct wal *wal = NULL;
	uint64_t trimmed_index;
	int r = wal_open(&wal, &how, &report, err);

	mem_free(path);
	if (r == -ENOENT) {
		search->report(search->arg, "log", "files", 0, "missing");
		return 0;
	}
	if (r < 0)
		return r;
	wal_close(wal);
	if (report.repaired_copies > 0)
		search->report(search->arg, "log", "copies", report.repaired_copies,
			       "damaged, the other copy is whole");
	/*
	 * The log has no entries up to the end of its deleted segments (gone_index), or up to its
	 * last snapshot record (base_index). A snapshot must cover those entries.
	 */
	trimmed_index =
		report.gone_index > report.base_index ? report.gone_index : report.base_index;
	if (report.lost_records > 0)
		search->report(search->arg, "log", "records", report.lost_records, "lost");
	else if (report.is_new && report.is_forgetful) /* it once had files, but has none */
		search->report(search->arg, "log", "files", 0, "missing");
	else if (trimmed_index > search->snapshot_index)
		search->report(search->arg, "log", "entries", trimmed_index,
			       "missing up to here, and no snapshot has them");
	else if (report.is_forgetful)
		search->report(search->arg, "log", "files", 1,
			       "damaged, or the latest state is lost");
	return 0;
}

int damage_find(const char *dir, damage_fn *report, void *arg, struct err *err)
{
	struct damage_search search = { .report = report, .arg = arg };
	struct data_directory directory;
	int r = stopped_member_inspect(&directory, dir, err);

	if (r == -EBADMSG) {
		/* The log cannot be read without the metadata. */
		report(arg, "meta", "copies", 2, "damaged or missing");
		return verify_quarantine(&search, dir, err);
	}
	if (r == 0 && directory.has_bad_copy)
		report(arg, "meta", "copies", 1, "damaged, the other copy is whole");
	if (r == 0)
		r = verify_quarantine(&search, dir, err);
	if (r == 0)
		r = verify_lists(&search, dir, err);
	if (r == 0) {
		verify_snapshots(&search, dir);
		r = verify_log(&search, dir, &directory, err);
	}
	data_directory_release(&directory);
	return r;
}
