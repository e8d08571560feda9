/*
 * The trace file format: the encoded consensus events that trace/trace writes and trace/replay
 * reads.
 *
 * A payload is recorded only as its size and fingerprint. The exception is a configuration, which
 * is recorded in full because it is the only payload that a core inspects.
 */
#ifndef TRACE_FORMAT_H
#define TRACE_FORMAT_H

#include <stdint.h>

#include "codec/wire.h"
#include "core/cluster/members.h"
#include "core/consensus/core.h"

/*
 * A file consists of the magic string and a sequence of blocks. A block is a u32 body size, a u32
 * CRC-32C of the body, a u32 CRC-32C of those eight bytes, and the body. The body consists of
 * complete records, each a u8 enum trace_record followed by its fields.
 */
#define TRACE_MAGIC "HFTRACE1"

enum {
	TRACE_MAGIC_BYTES = 8,
	TRACE_HEAD_BYTES = 12,
	TRACE_BLOCK_BYTES = 4 << 20, /* maximum size of a block's body */
	TRACE_PAYLOAD_BYTES = 8 << 20, /* maximum recorded payload size */
	TRACE_PROTOCOL_BYTES = 16
};

enum trace_record {
	TRACE_BOOT = 1, /* the first record, and only the first */
	TRACE_EVENT = 2,
	TRACE_EFFECTS = 3 /* u64 trace_digest of the preceding event's effects */
};

/* The parameters needed to recreate a core. */
struct trace_boot {
	char protocol[TRACE_PROTOCOL_BYTES];
	uint64_t wall_ms; /* start time in milliseconds since 1970, for display */
	struct cluster_members members; /* the same as config.members, with names */
	struct core_config config;
};

/* Encode or decode a boot record. Decoding errors are recorded in w. */
void trace_put_boot(struct wire_writer *w, const struct trace_boot *boot);
void trace_get_boot(struct wire *w, struct trace_boot *out);

/* Encode an event. */
void trace_put_event(struct wire_writer *w, const struct core_event *event);

/* A decoded event and the storage that it points into. It must not be copied or moved. */
struct trace_event {
	struct core_event event;
	uint8_t head[CORE_HEAD_BYTES_MAX]; /* this and all later fields are private */
	uint8_t state[CORE_STATE_BYTES_MAX];
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];
	struct core_record record;
	struct core_membership membership;
	/* References owned by the event. */
	const struct core_blob *held[2 * CORE_BATCH_ENTRIES_MAX + 2];
	uint32_t held_count;
};

/*
 * Decode an event into *out. Errors are recorded in w, and the caller must release *out in either
 * case. zeros is a buffer of TRACE_PAYLOAD_BYTES that stands in for the payloads and must outlive
 * them.
 */
void trace_get_event(struct wire *w, const uint8_t *zeros, struct trace_event *out);
void trace_event_release(struct trace_event *e);

/* Return a hash of a step's effects and of the core's next deadline. */
uint64_t trace_digest(const struct core_out *out, uint64_t deadline_ms);

#endif
