/*
 * Obtains an intact copy of a file for `ckcheck fetch` by trying its sources, which are local
 * directories and mirror servers. No source is trusted, so every copy is verified.
 */
#ifndef CKCHECK_FETCH_SOURCES_H
#define CKCHECK_FETCH_SOURCES_H

#include "cli/progress.h"
#include "net/http/mirror.h"
#include "bin/ckcheck/fetch/draft.h"
#include "bin/ckcheck/fetch/plan.h"

/* What all threads share. The caller sets the first four members, and zeroes the others. */
struct sources {
	const struct download_tls *tls;
	struct progress *progress;
	uint64_t size_max; /* of a download, in bytes; 0: the default */
	bool is_literal; /* each URL names the file itself, and not its directory */
	struct mirror_patience patience;
	atomic_bool has_unauthorized; /* a source has answered with status 401 */
	struct source *items; /* private, like the rest */
	size_t count;
	_Atomic uint64_t requests;
};

/* Open the sources, whose names are borrowed. An unusable directory is omitted with a warning. */
void sources_open(struct sources *s, struct opt_operands operands);
void sources_release(struct sources *s);

/* The connections and buffers of one thread. */
struct sources_reader;

struct sources_reader *sources_reader_new(struct sources *s);
void sources_reader_free(struct sources_reader *reader);

/*
 * Fill an open draft with verified contents, and set its mode. Faults of sources are logged as
 * warnings. Return 0, -ENODATA if no source has delivered the file, or an error of the draft.
 *
 * This never waits for a failing source. If one may still have the file, set file->is_deferred and
 * return -EINPROGRESS.
 */
[[nodiscard]] int sources_fill(struct sources_reader *reader, struct plan_file *file,
			       struct fetch_draft *draft, struct err *err);

/* Return whether a file is worth a call of sources_fill now. */
bool sources_is_due(const struct sources *s, const struct plan_file *file);

/* Free the history of a file that is no longer deferred. */
void sources_forget(struct plan_file *file);

/*
 * Sort deferred files so that those most recently requested come last, and wait until one is due.
 * If the run has been without progress for too long, all are due, and sources_fill fails for them.
 * No other thread may be using the sources.
 */
void sources_wait(struct sources *s, struct plan_file **files, size_t count);

#endif
