/*
 * Lets `ckcheck update` skip files that are still being written until the next update. One skipped
 * file is tracked across updates, to detect a file that is written continuously and so is never
 * recorded.
 *
 * The tracked file is chosen at random: it is the file whose name has the lowest hash, with the
 * start time of the update as the seed.
 */
#include "bin/ckcheck/update/postpone.h"

#include "base/path.h"
#include "codec/hash/xxh.h"
#include "bin/ckcheck/update/report.h"

#include "base/banned.h"

enum {
	POSTPONE_MAX_S = 36 * 3600 /* a nightly job reports the file on the third night */
};

void postpone_begin(struct update *u)
{
	struct archive_history *h = &u->lines.history;

	u->postponed.key = h->postponed_key;
	u->postponed.since_s = h->postponed_s < u->started_s ? h->postponed_s : u->started_s;
	u->postponed.rank = UINT64_MAX;
	h->postponed_key = h->postponed_s = 0;
}

bool postpone_file(struct update *u, const char *path)
{
	const uint64_t key = xxh3(path_strip_dot(path), 0);
	const bool is_tracked = key == u->postponed.key;
	const uint64_t rank = is_tracked ? 0 : xxh3(path_strip_dot(path), u->started_s);
	const uint64_t since_s = is_tracked ? u->postponed.since_s : u->started_s;

	/* Track the file with the lowest rank. Rank 0 keeps the previous update's choice. */
	if (rank < u->postponed.rank) {
		u->postponed.rank = rank;
		u->lines.history.postponed_key = key;
		u->lines.history.postponed_s = since_s;
	}
	return u->started_s - since_s < POSTPONE_MAX_S;
}

void postpone_report(struct update *u, const char *path)
{
	update_report_row(u, "UNSTABLE", path);
	u->unstable++;
	u->code = exit_worse(u->code, EXIT_IO);
}
