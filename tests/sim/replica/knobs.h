/*
 * The limits of lib/replica and of the log that a seed may lower. The simulator has its own objects
 * of the sources that use KNOB (base/knob.h), and the compiler includes this header in them first.
 */
#ifndef SIM_REPLICA_KNOBS_H
#define SIM_REPLICA_KNOBS_H

/*
 * Each knob has two small values. Neither may exceed the production value, which can be the size of
 * an array.
 */
#define INDEPENDENT_KNOBS(X) \
	X(CACHE_BYTES, 1, 16 << 10) \
	X(BACKLOG_BYTES, 1 << 10, 1 << 20) \
	X(REPLICA_WINDOW, 256, 512) \
	X(MESSAGE_BYTES, 256, 8 << 10) \
	X(REPLICA_BATCH_BYTES, 256, 8 << 10) \
	X(REPLICA_WAITING_MAX, 16, 128) \
	X(WAITING_BYTES_MAX, 4 << 10, 1 << 20) \
	X(FORWARDED_MAX, 1, 8) \
	X(REMOTE_READS_MAX, 4, 16) \
	X(REPLICA_HASH_HISTORY_ENTRIES, 4, 64) \
	X(TOLERATED_ENTRIES, 1, 4) \
	X(EXPIRIES_MAX, 1, 2) \
	X(AGINGS_MAX, 1, 2) \
	X(STEP_MAX, 4, 32) \
	X(SLICE_BYTES, 256, 4 << 10) \
	X(CATCH_UP_FACTOR, 1, 2) \
	X(CATCH_UP_MS, 100, 1000) \
	X(LOCATIONS_FIRST_CAP, 1, 16) \
	X(WAL_RUN_MAX, 1, 4) \
	X(WAL_SYNC_FILES, 1, 2) \
	X(WAL_SEGMENT_FIRST_BYTES, 1024, 4096) \
	X(ZEROS_BYTES, 4 << 10, 32 << 10)

/* A value of 0 stands for the production value. */
extern struct knobs {
#define X(name, small, medium) int name;
	INDEPENDENT_KNOBS(X)
#undef X
	/* These depend on another knob, or on the seed's load. */
	int REPLICA_CACHE_ENTRIES, PENDING_MAX, INFLIGHT_MAX, COMPACT_REVISIONS_MAX;
	int CHUNK_BYTES, SNAPSHOT_LOG_BYTES, LIMIT_PEER_QUEUE_BYTES;
} knobs;

#define KNOB(name) (knobs.name != 0 ? knobs.name : (name))

#endif
