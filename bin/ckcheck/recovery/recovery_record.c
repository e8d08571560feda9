/*
 * Stores a summary of an archive's recovery directory in the state file, and uses it to detect that
 * PAR2 sets have disappeared.
 *
 * The summary never decides which sets are written or removed, so an outdated one does no harm.
 */
#include "bin/ckcheck/recovery/recovery_record.h"

#include "base/banned.h"

enum {
	PARTS_PER_PERCENT = 1000000
};

bool recovery_record_applies(const struct recovery *r)
{
	const struct archive_history *h = &r->lines->history;

	return r->directory != NULL && h->redundancy > 0 &&
	       (h->has_recovery_option != 0) == r->lines->has_recovery_option;
}

bool recovery_record_shows_loss(const struct recovery *r, bool was_renewing)
{
	return recovery_record_applies(r) && r->set_count < r->lines->history.sets &&
	       (r->set_count == 0 || !was_renewing);
}

void recovery_record_store(const struct recovery *r, bool is_renewed)
{
	struct archive_history *h = &r->lines->history;
	struct recovery_summary summary;

	if (!recovery_record_applies(r))
		return;
	recovery_summarize(r, &summary);
	if (is_renewed || summary.sets > h->sets || summary.unprotected_files == 0)
		h->sets = summary.sets;
	h->protected_files = summary.protected_files;
	h->unprotected_files = summary.unprotected_files;
	h->recovery_bytes = summary.recovery_bytes;
	h->redundancy_left = (uint64_t)(summary.redundancy_left * PARTS_PER_PERCENT);
}

struct recovery_summary recovery_record_summary(const struct archive_history *h)
{
	return (struct recovery_summary){
		.sets = h->sets,
		.protected_files = h->protected_files,
		.unprotected_files = h->unprotected_files,
		.recovery_bytes = h->recovery_bytes,
		.redundancy_left = (double)h->redundancy_left / PARTS_PER_PERCENT,
	};
}
