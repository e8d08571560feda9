/*
 * Stores, in a member's data directory, the table by which paxosd members detect that a data
 * directory was lost or rolled back (core/cluster/incarnations). For each peer, the table holds the
 * random ID of the peer's directory (its incarnation) and version counters (generations).
 *
 * The table also has a record of the member itself, once enough peers have confirmed that the
 * member is new (core/cluster/newcomer). Changed generations are saved in the thread pool, so that
 * no request has to wait for the write.
 */
#ifndef PAXOSD_MEMBER_INCARNATION_FILE_H
#define PAXOSD_MEMBER_INCARNATION_FILE_H

#include <pthread.h>

#include "base/err.h"
#include "core/cluster/incarnations.h"
#include "net/loop.h"

/* Report the end of a background save. err is NULL if `saved` is now durable. */
typedef void incarnation_saved_fn(void *arg, const struct incarnations *saved,
				  const struct err *err);

struct incarnation_file {
	struct incarnations known;
	bool is_dirty; /* set by the caller when it changes `known` */
	/* Set by the caller before the first background save. */
	struct loop *loop;
	incarnation_saved_fn *on_saved;
	void *arg;
	/* Private. */
	const char *dir;
	pthread_mutex_t mutex; /* protects the file and `saved` */
	struct incarnations saved;
	bool is_saving, is_requested;
	int result;
	struct err err;
};

/*
 * Load the table from dir, which must outlive f. A missing file yields an empty table. The file
 * holds two copies, and is rewritten if one is corrupt. Return 0, -EBADMSG if both copies are
 * corrupt or the format is unsupported, or another negative errno.
 */
[[nodiscard]] int incarnation_file_load(struct incarnation_file *f, const char *dir,
					struct err *err);

/* Write the table durably, and wait for that. Return 0 or a negative errno. */
[[nodiscard]] int incarnation_file_save(struct incarnation_file *f, struct err *err);

/* Save the table in the background if it is dirty. After a failure, it is dirty again. */
void incarnation_file_flush(struct incarnation_file *f);

#endif
