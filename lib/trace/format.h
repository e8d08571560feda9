/*
 * Events of the consensus core as bytes: what trace/trace writes and trace/replay reads.
 *
 * Of payloads there are the size and a mark, which is a hash, and the bytes only where they are a
 * configuration: a core looks into no others.
 */
#ifndef TRACE_FORMAT_H
#define TRACE_FORMAT_H

#include <stdint.h>

#include "codec/wire.h"
#include "core/cluster/members.h"
#include "core/consensus/core.h"

/*
 * A file is the magic, then blocks: u32 size, u32 crc32c of the body, u32 crc32c of the eight bytes
 * before it, body. A body is whole records: u8 of enum trace_record, and what belongs to it.
 */
#define TRACE_MAGIC "HFTRACE1"

enum {
	TRACE_MAGIC_BYTES = 8,
	TRACE_HEAD_BYTES = 12,
	TRACE_BLOCK_BYTES = 4 << 20, /* the largest body */
	TRACE_PAYLOAD_BYTES = 8 << 20, /* the largest payload of which there is a size */
	TRACE_PROTOCOL_BYTES = 16
};

enum trace_record {
	TRACE_BOOT = 1, /* the first one, and no other */
	TRACE_EVENT = 2,
	TRACE_EFFECTS = 3 /* u64 trace_digest of what the event before it has brought */
};

/* What a core is made from. */
struct trace_boot {
	char protocol[TRACE_PROTOCOL_BYTES];
	uint64_t wall_ms; /* since 1970, of the start: for people */
	struct cluster_members members; /* with their names; config.members are the same */
	struct core_config config;
};

void trace_put_boot(struct wire_writer *w, const struct trace_boot *boot);
void trace_get_boot(struct wire *w, struct trace_boot *out); /* the reader fails where it is none */

void trace_put_event(struct wire_writer *w, const struct core_event *event);

/* An event that was read, with all that it points to; neither copied nor moved. */
struct trace_event {
	struct core_event event;
	uint8_t head[CORE_HEAD_BYTES_MAX]; /* private, as all that follows */
	uint8_t state[CORE_STATE_BYTES_MAX];
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];
	struct core_record record;
	struct core_membership membership;
	const struct core_blob *held[2 * CORE_BATCH_ENTRIES_MAX + 2]; /* released with it */
	uint32_t held_count;
};

/*
 * Fills `out`, which is released also where the reader failed. `zeros` are TRACE_PAYLOAD_BYTES that
 * stand for the payloads, and outlive them.
 */
void trace_get_event(struct wire *w, const uint8_t *zeros, struct trace_event *out);
void trace_event_release(struct trace_event *e);

/* A hash of all that a step brought, and of when the core wants to be woken. */
uint64_t trace_digest(const struct core_out *out, uint64_t deadline_ms);

#endif
