/*
 * The data structures for the watches of paxosd's clients, and for the streams that carry them.
 * Private to bin/paxosd/api/watch.
 *
 * Each watch has a cursor in the store's history, and is in one of two states:
 *
 *	idle      The watch has been sent all its events up to api_watches.scanned_revision, and
 *	          waits in the index (bin/paxosd/watch/index.h) for a change to its keys. Its
 *	          cursor is not advanced meanwhile.
 *	pending   The watch may have events to send, and waits in its stream's queue for its turn
 *	          to read them from its cursor.
 */
#ifndef PAXOSD_WATCH_STATE_H
#define PAXOSD_WATCH_STATE_H

#include <stddef.h>
#include <stdint.h>

#include "collections/fifo.h"
#include "collections/interval_tree.h"
#include "collections/tree.h"
#include "core/kv/watch.h"
#include "bin/paxosd/watch/shared_response.h"

struct api_call;
struct api_watch_range;
struct api_watch_request;
struct loop_timer;

struct api_watch {
	struct fifo_link link; /* among the idle watches of its range, or in stream->pending */
	struct fifo_link notify_link; /* in api_watches.progress_queue, if wants_progress */
	struct api_stream *stream;
	struct api_watch_range *range; /* owns cursor.keys */
	struct tree_node *id_node, *start_node; /* in the stream's trees; start_node may be NULL */
	int64_t id;
	struct kv_watch cursor;
	uint64_t start_revision; /* as requested, or 0; no progress is reported before it */
	uint64_t sent_ms;
	uint64_t announced_revision; /* the client knows that it has all events up to here */
	bool is_idle;
	bool wants_progress;
	bool owes_progress; /* a progress notification is due */
};

/* Requests that have been received but not executed. */
struct api_watch_batch {
	struct api_watch_request *first, *last;
	size_t count, key_bytes;
	bool has_creation;
};

struct api_stream {
	struct fifo_link link; /* in at most one queue of api_watches */
	struct api_call *call;
	struct tree watches; /* by ID */
	struct tree future_starts; /* the start revisions that were in the future at creation */
	struct fifo pending; /* watches, served in turn */
	size_t bytes; /* the memory of its watches */
	size_t request_bytes; /* the memory of both batches */
	size_t declared_bytes; /* request_bytes as last reported to the transport */
	unsigned refusals; /* of creations, since it last had a watch */
	int64_t next_id;
	struct api_watch_request *requests; /* the rest of the current batch */
	struct api_watch_batch next_batch;
	bool awaits_read; /* the requests wait for a linearizable read */
	bool has_input; /* api_receive may return more */
	bool has_input_ended;
	bool is_behind; /* it waits for a time slice or for its client; a new event cannot help */
	bool is_fragmenting; /* the first pending watch is in the middle of a revision */
	bool owes_progress; /* a progress request is waiting for its response */
};

struct api_watches {
	/* The index. */
	struct tree ranges; /* every watched range; the values are api_watch_range */
	struct interval_tree idle_ranges; /* the ranges that have idle watches */
	uint64_t scanned_revision;
	/* Queues of streams. */
	struct fifo ready; /* served as soon as entries have been applied */
	struct fifo lagging; /* served by lag_timer, so that they do not delay the others */
	struct loop_timer *lag_timer;
	bool is_lag_timer_set;
	/* The current time slice. */
	size_t changes_left; /* changes that watches may still scan without finding an event */
	uint64_t until_us;
	struct api_shared_response shared; /* the last response with events */
	/* Progress notifications. */
	struct fifo progress_queue; /* watches, ordered by sent_ms */
	struct loop_timer *notify_timer;
	uint64_t compact_revision; /* the last compaction that has been handled */
	size_t bytes; /* the memory of all watches */
};

#endif
