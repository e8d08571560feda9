/*
 * What an open log is made of; private to storage/wal.
 */
#ifndef STORAGE_WAL_STATE_H
#define STORAGE_WAL_STATE_H

#include <sys/uio.h>

#include "base/assert.h"
#include "base/err.h"
#include "storage/wal.h"
#include "storage/wal_format.h"

enum {
	WAL_SEGMENT_FIRST_BYTES = 1 << 20, /* files grow from this size on, each to the double */
	WAL_SEGMENT_BYTES = 8 << 20,
	WAL_RUN_MAX = 256, /* records written at once */
	WAL_SILENCE_MAX = 128, /* bad headers in a row that end a search */
};

struct wal_segment {
	uint64_t number; /* in its name */
	uint64_t first; /* record */
	uint64_t last_index; /* the highest entry in it */
	uint32_t size;
	int fd;
	bool needs_sync;
	char *unnamed; /* its path until the next sync; NULL: it has its name */
};

/* Where the latest record of an index stands; offset 0: nowhere. */
struct wal_location {
	uint32_t segment, offset;
};

struct wal {
	char *dir;
	int dir_fd;
	uint64_t seed;
	uint32_t segment_bytes;
	struct wal_segment *segments; /* oldest first; the last one is written to */
	size_t segment_count, segment_cap;
	uint32_t end, copies; /* of the last segment: where the next record goes, and its copy */
	uint64_t next, chain; /* of the next record */
	uint64_t durable;
	uint64_t state_segment; /* number of the segment with the latest state */
	uint64_t state_record; /* number of its record */
	uint64_t last_index; /* the highest entry that there ever was */
	uint64_t trim_index;
	bool is_syncing;
	bool is_followed; /* the segment before the last one knows of it */
	enum {
		SPARE_NONE,
		SPARE_MAKING,
		SPARE_READY,
		SPARE_FAILED
	} spare;
	int spare_fd; /* once something is in it */
	uint32_t spare_size, spare_zeros;
	char *spare_path; /* while there is one or one is made */
	bool is_maintained; /* another thread is at it */
	bool has_trimmed; /* since the last chore */
	uint64_t gone_from, gone_to; /* trimmed segments that still have to be removed */
	uint64_t new_files; /* so that each has a path of its own */
	struct wal_location *locations; /* a ring of place_cap, a power of two, by index */
	size_t location_cap;
	uint64_t location_first, location_end; /* indexes that it has room for */
	/* of one write: headers, their copies the other way round, and all pieces */
	uint8_t headers[WAL_RUN_MAX * WAL_HEADER_BYTES], copies_out[WAL_RUN_MAX * WAL_HEADER_BYTES];
	struct iovec pieces[WAL_RUN_MAX * 3];
};

/* The path of a segment; freed with mem_free. */
char *wal_segment_path(const struct wal *w, uint64_t number);

int wal_segment_remove(const struct wal *w, uint64_t number);

/* Removes segments, the oldest first, up to one that cannot be; returns the first that is left. */
uint64_t wal_segments_remove(const struct wal *w, uint64_t from, uint64_t to);

/* The numbers of all segments in the folder, in order; the caller frees the list. */
int wal_list(const struct wal *w, uint64_t **out, size_t *count_out);

/* The one that is written to. */
static inline struct wal_segment *wal_segment_last(struct wal *w)
{
	assert(w->segment_count > 0);
	return &w->segments[w->segment_count - 1];
}

/* Adds a segment to the list; takes the descriptor over. */
struct wal_segment *wal_segment_add(struct wal *w, const struct wal_segment *segment);

/* Starts a new file for records from w->next on, at least `wanted` bytes of them. */
int wal_roll(struct wal *w, uint64_t wanted);

/* Removes new files that a crash left without a name. */
void wal_sweep(const struct wal *w);

/* What the next sync has to do, whether or not there are new records. */
void wal_sync_gather(struct wal *w, struct wal_sync *sync);
void wal_sync_release(struct wal_sync *sync);

/* Notes where an entry stands; offset 0 forgets it. */
void wal_location_set(struct wal *w, uint64_t index, struct wal_location location);

/* Bytes that the body takes in the file. */
static inline uint64_t wal_stored_size(uint8_t type, uint64_t size)
{
	return type == WAL_STATE ? 2 * size : size;
}

/* --- wal_scan.c */

/* An opening on its way. */
struct wal_replay {
	const struct wal_config *config;
	struct wal *w;
	struct wal_report *report;
	struct wal_segment segment; /* the one that is read */
	struct wal_head head;
	uint8_t *bytes; /* all of it */
	uint32_t bytes_cap;
	uint64_t number; /* of the record that is looked at */
	bool lost_state; /* the latest one */
};

/* Reads a whole file; false in *is_good where it is no segment of this log. */
int wal_load_segment(struct wal_replay *p, uint64_t number, bool *is_valid);

/* Makes the worse copy the same as the better one, so that the next damage finds two. */
void wal_repair_copy(struct wal_replay *p, uint32_t from, uint32_t to, uint32_t size);

/*
 * How far the loaded segment says that the log was synced, by the copies and by the headers
 * themselves.
 */
uint64_t wal_find_durable(const struct wal_replay *p);

#endif
