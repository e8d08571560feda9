/*
 * The in-memory state of an open write-ahead log, and the functions that the source files of
 * storage/wal share. Private to storage/wal.
 */
#ifndef STORAGE_WAL_STATE_H
#define STORAGE_WAL_STATE_H

#include <sys/uio.h>

#include "base/assert.h"
#include "base/err.h"
#include "storage/wal.h"
#include "storage/wal_format.h"

enum {
	WAL_SEGMENT_FIRST_BYTES = 1 << 20, /* size of the first segment */
	WAL_SEGMENT_BYTES = 8 << 20, /* default size at which segments stop doubling */
	WAL_RUN_MAX = 256, /* maximum number of records per write */
	WAL_INVALID_COPIES_MAX = 128, /* consecutive invalid header copies that end a scan */
};

struct wal_segment {
	uint64_t number; /* as in the file name */
	uint64_t first; /* number of its first record */
	uint64_t last_index; /* highest entry index in it */
	uint32_t size;
	int fd;
	bool needs_sync;
	char *temporary_path; /* its path until its first sync; then NULL */
};

/* The position of the latest record for an index. Offset 0 means that the entry is missing. */
struct wal_location {
	uint32_t segment, offset;
};

struct wal {
	char *dir;
	int dir_fd;
	uint64_t seed;
	uint32_t segment_bytes;
	struct wal_segment *segments; /* oldest first; appends go to the last */
	size_t segment_count, segment_cap;
	/* In the last segment: the offset of the next record, and the number of records. */
	uint32_t end_offset, copy_count;
	uint64_t next_number, chain; /* number and chain value of the next record */
	/* The records up to this number are durable. */
	uint64_t durable;
	uint64_t state_segment; /* number of the segment with the latest state */
	uint64_t state_record; /* record number of the latest state */
	uint64_t last_index; /* highest entry index ever written */
	/* The argument of a wal_trim that is deferred until a sync ends; 0: none. */
	uint64_t trim_index;
	bool is_syncing;
	/*
	 * The mark (wal_format.h) in the second-to-last segment has been updated to cover a record
	 * in the last segment, so that a replay can detect the loss of the last segment.
	 */
	bool is_previous_mark_updated;
	enum {
		SPARE_NONE,
		SPARE_MAKING,
		SPARE_READY,
		SPARE_FAILED
	} spare;
	int spare_fd; /* valid once zeroing has started */
	uint32_t spare_size, spare_zeroed_bytes;
	char *spare_path; /* path of the spare file, or NULL */
	bool is_maintenance_running;
	bool has_trimmed; /* a trim has happened since the last maintenance */
	uint64_t trimmed_from, trimmed_to; /* trimmed segments that still have to be removed */
	uint64_t new_files; /* counter for unique temporary names */
	struct wal_location *locations; /* ring by index; location_cap is a power of two */
	size_t location_cap;
	uint64_t location_first, location_end; /* half-open range of indexes in the ring */
	/* Buffers for one write: the headers, their copies in reverse order, and the I/O vector. */
	uint8_t headers[WAL_RUN_MAX * WAL_HEADER_BYTES], copies_out[WAL_RUN_MAX * WAL_HEADER_BYTES];
	struct iovec pieces[WAL_RUN_MAX * 3];
};

/* Return the path of a segment. Free it with mem_free. */
char *wal_segment_path(const struct wal *w, uint64_t number);

/* Delete a segment's file. Return 0 or a negative errno. */
int wal_segment_remove(const struct wal *w, uint64_t number);

/* Delete the segments in [from, to), stopping at the first failure. Return the first one left. */
uint64_t wal_segments_remove(const struct wal *w, uint64_t from, uint64_t to);

/*
 * List the segment numbers in ascending order. Return 0 or a negative errno. On success, the caller
 * frees *out with mem_free.
 */
int wal_list(const struct wal *w, uint64_t **out, size_t *count_out);

/* Return the segment that receives appends. */
static inline struct wal_segment *wal_segment_last(struct wal *w)
{
	assert(w->segment_count > 0);
	return &w->segments[w->segment_count - 1];
}

/* Append a copy of the segment to the list, and take ownership of its descriptor. */
struct wal_segment *wal_segment_add(struct wal *w, const struct wal_segment *segment);

/*
 * Start a new segment at record w->next_number, with room for a body of at least `wanted` bytes.
 * Return 0 or a negative errno. The segment is added to the list even if writing its heads fails.
 */
int wal_roll(struct wal *w, uint64_t wanted);

/* Delete temporary segment files that a crash left. */
void wal_sweep(const struct wal *w);

/* Collect the files that the next sync must cover, even if no record is new. */
void wal_sync_gather(struct wal *w, struct wal_sync *sync);
void wal_sync_release(struct wal_sync *sync);

/* Record the location of an entry, in any order of indexes. Offset 0 marks it as missing. */
void wal_location_set(struct wal *w, uint64_t index, struct wal_location location);

/* Return the space that a body occupies on disk. A state is stored twice. */
static inline uint64_t wal_stored_size(uint8_t type, uint64_t size)
{
	return type == WAL_STATE ? 2 * size : size;
}

/* --- Implemented in wal_scan.c. */

/* A repair that has been made in memory, and still has to be written. */
struct wal_repair {
	uint64_t segment;
	uint32_t offset, size;
	char *bytes; /* owned */
};

/* The state of wal_open during the replay. */
struct wal_replay {
	const struct wal_config *config;
	struct wal *w;
	struct wal_report *report;
	struct wal_segment segment; /* the segment being read */
	struct wal_head head;
	uint8_t *bytes; /* contents of that segment */
	uint32_t bytes_cap;
	uint64_t number; /* number of the record being examined */
	bool lost_state; /* the latest state record is corrupt */
	struct wal_repair *repairs;
	size_t repair_count, repair_cap;
};

/*
 * Open and read a whole segment, and repair a damaged copy of its head. Return 0 or a negative
 * errno. A file that is not a valid segment of this log yields 0 with *is_valid false.
 *
 * The caller owns replay->segment.fd if the result is 0.
 */
int wal_load_segment(struct wal_replay *replay, uint64_t number, bool *is_valid);

/*
 * Restore redundancy in the loaded segment: copy `size` intact bytes from offset `from` to offset
 * `to` if the two ranges differ. Only wal_write_repairs updates the file.
 */
void wal_repair_copy(struct wal_replay *replay, uint32_t from, uint32_t to, uint32_t size);

/*
 * Write the repairs to the segments that were replayed. Call this only if the log has lost no data,
 * because a damaged copy may be the evidence of a loss, which the next open must find too.
 */
void wal_write_repairs(const struct wal_replay *replay);
void wal_free_repairs(struct wal_replay *replay);

/* Return the highest `durable` value in the loaded segment's head, headers and header copies. */
uint64_t wal_find_durable(const struct wal_replay *replay);

#endif
