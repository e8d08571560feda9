/*
 * Recovers a stopped member's store from its newest intact snapshot and the log entries after it.
 */
#include "bin/paxosctl/offline/salvage.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"
#include "replica/snapshot_load.h"
#include "storage/data_directory.h"
#include "storage/snapshot_file.h"
#include "storage/wal.h"
#include "bin/paxosctl/offline/stopped_member.h"

#include "base/banned.h"

enum {
	SLICE_BYTES = 512 << 10
};

/*
 * Load the newest snapshot that is intact. If there is none, start with an empty store whose only
 * member is self.
 */
static void load_snapshot(const char *dir, uint64_t self, struct cluster_state *out)
{
	struct core_members alone = { .count = 1, .all = { { .id = self, .role = CORE_VOTER } } };
	uint64_t index = UINT64_MAX;
	int r = -ENOENT;

	while (r < 0 && (index = snapshot_find(dir, index)) != 0) {
		char *path = snapshot_path(dir, index);
		struct err err;

		r = snapshot_load(path, out, &err);
		if (r < 0)
			log_warning_cause(&err, "restore: cannot load %s", path);
		mem_free(path);
	}
	if (r < 0)
		cluster_state_init(out, &alone);
}

static void note_last(void *arg, const struct wal_record *record)
{
	uint64_t *last = arg;

	if (record->type == WAL_ENTRY && record->index > *last)
		*last = record->index;
}

/*
 * Apply the log to state, up to index last. Stop and return false at a missing or damaged entry.
 *
 * If stops_at_lower_epoch is set, the log also ends at an entry whose epoch is lower than its
 * predecessor's, because that entry was truncated and never overwritten. This does not hold in
 * Multi-Paxos, where such an entry may still have been chosen.
 */
static bool apply_log(struct wal *wal, uint64_t last, bool stops_at_lower_epoch,
		      struct cluster_state *state)
{
	struct buf body = BUF_INIT(LIMIT_WAL_BODY_BYTES);
	struct kv_reply reply;
	struct wal_record record;
	bool is_truncated = false;

	kv_reply_init(&reply);
	while (!is_truncated && state->applied < last &&
	       wal_read(wal, state->applied + 1, &record, &body) == 0) {
		struct core_blob blob = { .data = (const uint8_t *)record.body.data,
					  .size = (uint32_t)record.body.len };
		struct core_entry entry = { .index = record.index,
					    .epoch = record.epoch,
					    .kind = (enum core_kind)record.kind,
					    .blob = &blob };
		struct cluster_batch batch;

		is_truncated = stops_at_lower_epoch && record.epoch < state->epoch;
		if (!is_truncated && cluster_state_begin(state, &entry, &batch))
			while (cluster_state_next(state, &reply))
				continue; /* each call applies one item of the batch */
	}
	kv_reply_release(&reply);
	buf_release(&body);
	return is_truncated || state->applied >= last;
}

/*
 * Judge the recovered state, which has the log entries up to `applied`. Fail if it is older than
 * the newest snapshot, which must then be damaged, or if it is empty. Only warn if the end of the
 * log is lost.
 */
static int check_recovered(const char *dir, uint64_t applied, bool is_log_whole, struct err *err)
{
	static const char hint[] = "restore another member's directory, or a backup";

	if (applied < snapshot_find(dir, UINT64_MAX))
		return err_set_hinted(err, -EBADMSG, "cannot read the newest snapshot", "%s", hint);
	if (applied == 0) /* a log that has lost all its files looks like a new, intact one */
		return err_set_hinted(err, -EBADMSG, "found no snapshot and no first log entry",
				      "%s", hint);
	if (is_log_whole)
		return 0;
	log_warning("%s: a log entry is missing or damaged; recovered the entries up to %llu", dir,
		    (unsigned long long)applied);
	return 0;
}

static int copy_store(struct kv *kv, struct kv_restore *to, struct err *err)
{
	struct kv_snapshot *snapshot = kv_snapshot_open(kv);
	struct buf piece = BUF_INIT(SLICE_BYTES + KV_SNAPSHOT_ROOM_BYTES);
	bool has_more = true;
	int r = 0;

	while (r == 0 && has_more) {
		buf_reset(&piece);
		has_more = kv_snapshot_read(snapshot, &piece, SLICE_BYTES);
		r = kv_restore_add(to, buf_span(&piece), err);
	}
	kv_snapshot_close(snapshot);
	buf_release(&piece);
	return r;
}

int salvage(const char *dir, struct kv_restore *to,
	    char protocol_out[static DATA_DIRECTORY_PROTOCOL_BYTES], struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("log"));
	struct cluster_state state = { 0 };
	struct wal_report report;
	struct wal *wal = NULL;
	struct data_directory directory;
	uint64_t last_index = 0;
	int r = stopped_member_inspect(&directory, dir, err);

	if (r == 0) {
		memcpy(protocol_out, directory.protocol, sizeof(directory.protocol));
		load_snapshot(dir, directory.member, &state);
		r = wal_open(&wal,
			     &(struct wal_config){ .dir = path,
						   .seed = directory.secret,
						   .snapshot_index = state.applied,
						   .is_read_only = true,
						   .replay = note_last,
						   .arg = &last_index },
			     &report, err);
	}
	if (r == 0) {
		/* Only in Multi-Paxos can a valid entry have a lower epoch than its predecessor. */
		bool stops_at_lower_epoch = strcmp(directory.protocol, "paxos") != 0;
		bool has_applied_all = apply_log(wal, last_index, stops_at_lower_epoch, &state);
		/* A forgetful log is one in which wal_open has detected a loss of data. */
		bool is_log_whole = has_applied_all && !report.is_forgetful;

		r = check_recovered(dir, state.applied, is_log_whole, err);
	}
	if (r == 0)
		r = copy_store(state.kv, to, err);
	wal_close(wal);
	data_directory_release(&directory);
	cluster_state_release(&state);
	mem_free(path);
	return r;
}
