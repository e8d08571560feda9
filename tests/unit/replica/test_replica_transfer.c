/*
 * Tests for sending a snapshot to a member that is far behind. The transfer resumes after a broken
 * link. The sender takes no new snapshot meanwhile, or the receiver might never catch up.
 */
#include "replica/replica.h"

#include <errno.h>
#include <glob.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/wire.h"
#include "replica/log.h"
#include "replica/node.h"
#include "replica/transfer.h"
#include "storage/snapshot_file.h"

#include "unit/unit.h"

#include "unit/replicas.h"

enum {
	LARGE_VALUES = 8,
	LARGE_BYTES = 400 << 10,
	SMALL_VALUES = 1300, /* more than a core retains after a snapshot */
	CHUNK_BYTES = 512 << 10, /* chunk size of a transfer */
	CHUNKS_BEFORE_CUT = 3,
	HOLD_MS = 500,
	AWAY = 2
};

struct transfer {
	uint32_t left; /* unacknowledged writes */
	uint32_t offers; /* see count_offers */
	uint32_t chunks; /* chunks sent to the lagging member */
	uint32_t from; /* index of the sending member */
	uint64_t applied; /* the sender's applied index at the first chunk */
	struct replicas_frame *held; /* the first chunk, while it is delayed */
	uint64_t held_until_ms;
	bool was_cut;
};

static _Atomic bool fails_download_sync;

/* This overrides the function of the C library, to fail one sync of a downloaded snapshot. */
int fsync(int fd)
{
	char name[32], target[UNIT_PATH_BYTES + 64] = "";

	(void)snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
	if (fails_download_sync && readlink(name, target, sizeof(target) - 1) > 0 &&
	    strstr(target, ".part") != NULL) {
		fails_download_sync = false;
		errno = EIO;
		return -1;
	}
	return (int)syscall(SYS_fsync, fd);
}

static void written(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct transfer *t = arg;

	assert_int_equal(result, REPLICA_DONE);
	assert_int_equal(reply->error, KV_OK);
	t->left--;
}

static bool is_written(struct replicas *c)
{
	return ((struct transfer *)c->user)->left == 0;
}

static void give(struct replicas *c, const char *key, struct span value)
{
	struct kv_op op = { .type = KV_OP_PUT, .put = { .key = span_str(key), .value = value } };
	struct kv_entry entry = { .type = KV_ENTRY_WRITE,
				  .program = { .ops = &op, .op_count = 1 } };

	((struct transfer *)c->user)->left++;
	replica_write(c->members[0].replica, &entry, REPLICAS_PATIENCE_MS, written, c->user);
}

static void put(struct replicas *c, const char *key, struct span value)
{
	give(c, key, value);
	replicas_until(c, is_written);
}

/* Fill the store with incompressible values, so that its snapshot spans several chunks. */
static void fill(struct replicas *c)
{
	uint64_t seed = 7;
	char *value = malloc(LARGE_BYTES), key[16];

	assert_non_null(value);
	for (int i = 0; i < LARGE_VALUES; i++) {
		for (size_t at = 0; at < LARGE_BYTES; at += sizeof(seed)) {
			(void)unit_below(&seed, 2);
			memcpy(value + at, &seed, sizeof(seed));
		}
		(void)snprintf(key, sizeof(key), "large%d", i);
		put(c, key, span_of(value, LARGE_BYTES));
	}
	free(value);
	for (int i = 0; i < SMALL_VALUES; i++)
		put(c, "small", SPAN_LITERAL("value"));
}

/*
 * Handle a chunk in transit. Delay the first one while writing enough to trigger new snapshots. The
 * sender must not take one, because that would trim the log that follows the snapshot in transit.
 */
static void see_chunk(struct replicas *c, struct replicas_frame **at)
{
	static const char value[100 << 10];
	struct transfer *t = c->user;
	struct replica_status status;

	replica_status(c->members[(*at)->from].replica, &status);
	give(c, "meanwhile", span_of(value, sizeof(value)));
	if (t->chunks++ > 0) {
		assert_int_equal(t->from, (*at)->from);
		assert_true(status.snapshot_index <= t->applied);
		return;
	}
	t->from = (*at)->from;
	t->applied = status.applied;
	give(c, "meanwhile", span_of(value, sizeof(value)));
	t->held = *at;
	t->held_until_ms = loop_now_ms(c->loop) + HOLD_MS;
	*at = t->held->next;
	if (*at == NULL)
		c->end = at;
}

static void let_go(struct replicas *c)
{
	struct transfer *t = c->user;

	if (t->held == NULL || loop_now_ms(c->loop) < t->held_until_ms)
		return;
	t->held->next = NULL;
	*c->end = t->held;
	c->end = &t->held->next;
	t->held = NULL;
}

/* Observe the transfer and cut the link once. Return whether the member has caught up. */
static bool is_level(struct replicas *c)
{
	struct transfer *t = c->user;

	for (struct replicas_frame **at = &c->first; *at != NULL; at = &(*at)->next)
		if ((*at)->to == AWAY && (*at)->size > CHUNK_BYTES / 2) {
			see_chunk(c, at);
			break;
		}
	let_go(c);
	if (!t->was_cut && t->chunks == CHUNKS_BEFORE_CUT) {
		t->was_cut = true;
		replicas_link(c, t->from, AWAY, false);
		replicas_link(c, t->from, AWAY, true);
	}
	return t->left == 0 && replicas_are_level(c);
}

/* Return whether no member is taking a snapshot, so that the latest one will be sent. */
static bool is_still(struct replicas *c)
{
	for (uint32_t i = 0; i < c->count; i++) {
		struct replica_status status;
		char pattern[UNIT_PATH_BYTES + 16];
		glob_t found;

		if (c->members[i].replica == NULL)
			continue;
		(void)snprintf(pattern, sizeof(pattern), "%s/*.new", c->members[i].dir.path);
		if (glob(pattern, 0, NULL, &found) != GLOB_NOMATCH) {
			globfree(&found);
			return false;
		}
		replica_status(c->members[i].replica, &status);
		if (snapshot_find(c->members[i].dir.path, UINT64_MAX) != status.snapshot_index)
			return false;
	}
	return true;
}

static void catch_up(const char *protocol)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 17 };
	struct transfer t = { 0 };
	struct replica_status status;

	replicas_make(&c, protocol, 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_stop(&c, AWAY);
	fill(&c);
	replicas_until(&c, is_still);
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, is_level);
	replica_status(c.members[AWAY].replica, &status);
	assert_true(status.snapshot_index > 0);
	assert_true(t.was_cut);
	/* Only the chunk that was in flight is sent again. */
	assert_in_range(t.chunks, LARGE_VALUES * LARGE_BYTES / CHUNK_BYTES,
			LARGE_VALUES * LARGE_BYTES / CHUNK_BYTES + 2);
	replicas_end(&c);
}

static void test_replica_transfer__a_broken_link_costs_one_chunk(void **state)
{
	(void)state;
	for (size_t i = 0; core_protocols[i] != NULL && (i == 0 || !unit_is_few()); i++)
		catch_up(core_protocols[i]->name);
}

static bool has_caught_up(struct replicas *c)
{
	struct replica_status first, away;

	replica_status(c->members[0].replica, &first);
	replica_status(c->members[AWAY].replica, &away);
	return away.applied >= first.applied;
}

static void test_replica_transfer__a_download_that_cannot_be_synced_is_repeated(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 17 };
	struct transfer t = { 0 };

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_stop(&c, AWAY);
	fill(&c);
	replicas_until(&c, is_still);
	fails_download_sync = true;
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, has_caught_up);
	assert_false(fails_download_sync);
	replicas_end(&c);
}

static uint64_t leader_snapshot_index(struct replicas *c)
{
	struct replica_status status;

	replica_status(c->members[replicas_leader(c)].replica, &status);
	return status.snapshot_index;
}

/* Count the offers, and lose no frame. */
static bool count_offers(struct replicas *c, const struct replicas_frame *f)
{
	if (f->type == REPLICA_FRAME_OFFER)
		((struct transfer *)c->user)->offers++;
	return false;
}

static bool is_offered(struct replicas *c)
{
	return ((struct transfer *)c->user)->offers > 0;
}

static void test_replica_transfer__a_stuck_peer_postpones_a_snapshot_only_so_long(void **state)
{
	enum {
		THRESHOLD_BYTES = 1 << 17,
		CATCH_UP_FACTOR = 8
	};
	static const char value[THRESHOLD_BYTES];
	struct replicas c = { .config.snapshot_log_bytes = THRESHOLD_BYTES };
	struct transfer t = { 0 };
	uint64_t offered_index;
	int writes = 0;

	(void)state;
	replicas_make(&c, core_protocols[0]->name, 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_stop(&c, AWAY);
	fill(&c);
	c.loses = count_offers;
	c.thin = AWAY + 1; /* no chunk ever arrives */
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, is_offered);
	offered_index = leader_snapshot_index(&c);
	while (leader_snapshot_index(&c) == offered_index && writes <= CATCH_UP_FACTOR + 1) {
		put(&c, "meanwhile", span_of(value, sizeof(value)));
		replicas_until(&c, is_still);
		writes++;
	}
	assert_in_range(writes, CATCH_UP_FACTOR - 1, CATCH_UP_FACTOR + 1);
	replicas_end(&c);
}

/* Keep a write pending until a snapshot has been offered. */
static bool is_offered_despite_writes(struct replicas *c)
{
	if (is_written(c))
		give(c, "meanwhile", SPAN_LITERAL("value"));
	return is_offered(c);
}

static void test_replica_transfer__a_peer_is_served_if_each_write_causes_a_snapshot(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 17 };
	struct transfer t = { 0 };

	(void)state;
	replicas_make(&c, core_protocols[0]->name, 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_stop(&c, AWAY);
	fill(&c);
	c.loses = count_offers;
	c.config.snapshot_log_bytes = 1;
	for (uint32_t m = 0; m < AWAY; m++) {
		replicas_stop(&c, m);
		assert_int_equal(replicas_start(&c, m, NULL), 0);
	}
	put(&c, "last", SPAN_LITERAL("value"));
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, is_offered_despite_writes);
	replicas_until(&c, is_written);
	replicas_until(&c, has_caught_up);
	replicas_end(&c);
}

static bool is_led_by_first(struct replicas *c)
{
	return replicas_leader(c) == 0;
}

/* Hold back all frames of the second member, so that the leader commits nothing. */
static uint64_t hold_second(struct replicas *c, const struct replicas_frame *f)
{
	(void)c;
	return f->from == 1 ? UINT64_MAX : 0;
}

static bool is_hold_over(struct replicas *c)
{
	return loop_now_ms(c->loop) >= ((struct transfer *)c->user)->held_until_ms;
}

/*
 * Wait until the leader's next turn will queue an upload. Then let the leader commit a write, so
 * that a snapshot becomes due in the same turn, and run that turn.
 */
static bool has_run_contested_turn(struct replicas *c)
{
	struct replica *leader = c->members[0].replica;
	const struct replica_driver *driver = replica_transfers(leader)->driver;

	if (driver->deferred_count == 0 || driver->deferred[0].type != CORE_SEND_SNAPSHOT)
		return false;
	for (const struct replicas_frame *f = c->first; f != NULL; f = f->next)
		if (f->from == 1 && f->to == 0)
			replica_on_frame(leader, f->from + 1, f->session, f->type,
					 span_of(f->bytes, f->size));
	assert_null(replica_transfers(leader)->snapshots->job);
	replica_turn(leader);
	assert_non_null(replica_transfers(leader)->snapshots->job);
	for (const struct replicas_frame *f = c->first; f != NULL; f = f->next)
		(void)count_offers(c, f);
	return true;
}

/*
 * No offer is made while a snapshot is being written. If a due snapshot came first, snapshots that
 * follow each other without a pause would therefore starve the peer.
 */
static void test_replica_transfer__an_offer_precedes_a_snapshot_that_is_due(void **state)
{
	enum {
		ACKNOWLEDGE_MS = 20 /* enough for a write, and less than the election timeout */
	};
	struct replicas c = { .config.snapshot_log_bytes = 1 << 17 };
	struct transfer t = { 0 };
	static const char value[1 << 20]; /* makes a snapshot due although a peer is catching up */

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_until(&c, replicas_are_level);
	assert_int_equal(replica_move_leader(c.members[replicas_leader(&c)].replica, 1), 0);
	replicas_until(&c, is_led_by_first);
	replicas_stop(&c, AWAY);
	fill(&c);
	replicas_until(&c, is_still);

	c.arrival_ms = hold_second;
	give(&c, "last", span_of(value, sizeof(value)));
	t.held_until_ms = loop_now_ms(c.loop) + ACKNOWLEDGE_MS;
	replicas_until(&c, is_hold_over);
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, has_run_contested_turn);
	assert_int_equal(t.offers, 1);
	replicas_end(&c);
}

enum snapshot_loss {
	DELETED,
	EMPTIED, /* the sender notices this */
	TRUNCATED /* only the receiver notices this */
};

static size_t rejections;

static void count_rejection(void *arg, const char *path, const struct err *why)
{
	(void)arg;
	assert_non_null(strstr(path, "/snapshot."));
	assert_non_null(strstr(why->text, "truncated"));
	rejections++;
}

static void lose_latest_snapshot(const char *directory, enum snapshot_loss loss)
{
	char *path = snapshot_path(directory, snapshot_find(directory, UINT64_MAX));

	if (loss == DELETED)
		assert_int_equal(unlink(path), 0);
	else
		assert_int_equal(truncate(path, loss == EMPTIED ? 0 : 100), 0);
	mem_free(path);
}

static void replace_lost_snapshots(enum snapshot_loss loss)
{
	for (size_t i = 0; core_protocols[i] != NULL && (i == 0 || !unit_is_few()); i++) {
		struct replicas c = { .config.snapshot_log_bytes = 1 << 17,
				      .config.on_snapshot_rejected = count_rejection };
		struct transfer t = { 0 };

		replicas_make(&c, core_protocols[i]->name, 3);
		c.user = &t;
		put(&c, "first", SPAN_LITERAL("value"));
		replicas_stop(&c, AWAY);
		fill(&c);
		replicas_until(&c, is_still);
		for (uint32_t m = 0; m < AWAY; m++)
			lose_latest_snapshot(c.members[m].dir.path, loss);
		put(&c, "last", SPAN_LITERAL("value"));
		assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
		replicas_until(&c, has_caught_up);
		replicas_end(&c);
	}
}

static void test_replica_transfer__a_missing_snapshot_is_replaced(void **state)
{
	(void)state;
	replace_lost_snapshots(DELETED);
}

static void test_replica_transfer__an_empty_snapshot_is_replaced(void **state)
{
	(void)state;
	replace_lost_snapshots(EMPTIED);
}

static void test_replica_transfer__a_rejected_snapshot_is_reported_and_replaced(void **state)
{
	(void)state;
	rejections = 0;
	replace_lost_snapshots(TRUNCATED);
	assert_true(rejections > 0);
}

/*
 * A member may crash after it has put a received snapshot in place, but before it has logged that.
 */
static void test_replica_transfer__a_member_needs_a_snapshot_that_it_has_started_from(void **state)
{
	/* Zab is omitted, because it must also have promised the epoch of the snapshot. */
	static const char *const protocols[] = { "paxos", "raft" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(protocols); i++) {
		struct replicas c = { .config.snapshot_log_bytes = 1 << 17 };
		struct transfer t = { 0 };
		uint64_t index;
		char *from, *to;

		replicas_make(&c, protocols[i], 3);
		c.user = &t;
		put(&c, "first", SPAN_LITERAL("value"));
		replicas_stop(&c, AWAY);
		fill(&c);
		replicas_until(&c, is_still);
		index = snapshot_find(c.members[0].dir.path, UINT64_MAX);
		from = snapshot_path(c.members[0].dir.path, index);
		to = snapshot_path(c.members[AWAY].dir.path, index);
		assert_int_equal(link(from, to), 0);
		c.config.snapshot_log_bytes = 1 << 30; /* so that no trim reveals the loss */
		assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
		put(&c, "last", SPAN_LITERAL("value"));
		replicas_until(&c, has_caught_up);
		replicas_stop(&c, AWAY);
		assert_int_equal(unlink(to), 0);
		assert_int_equal(replicas_start(&c, AWAY, NULL), -EBADMSG);
		mem_free(from);
		mem_free(to);
		replicas_end(&c);
	}
}

/* Otherwise the peer's download would wait for an upload that has ended. */
static void test_replica_transfer__a_request_without_an_upload_gets_an_empty_chunk(void **state)
{
	static const uint8_t index_and_offset[16] = { 1, [7] = 1 };
	struct replicas c = { 0 };
	unsigned chunks = 0;

	(void)state;
	replicas_make(&c, core_protocols[0]->name, 3);
	replica_on_frame(c.members[0].replica, AWAY + 1, c.sessions[0][AWAY], REPLICA_FRAME_WANT,
			 span_of(index_and_offset, sizeof(index_and_offset)));
	for (const struct replicas_frame *f = c.first; f != NULL; f = f->next)
		chunks += f->type == REPLICA_FRAME_CHUNK && f->size == sizeof(index_and_offset);
	assert_int_equal(chunks, 1);
	replicas_end(&c);
}

/* Make the first member offer a snapshot, of which it then sends nothing. */
static void offer(struct replicas *c, uint64_t index)
{
	uint8_t index_and_size[16];
	struct wire_writer w = wire_writer(index_and_size, sizeof(index_and_size));

	wire_put_u64(&w, index);
	wire_put_u64(&w, CHUNK_BYTES);
	replica_on_frame(c->members[AWAY].replica, 1, c->sessions[0][AWAY], REPLICA_FRAME_OFFER,
			 span_of(index_and_size, sizeof(index_and_size)));
}

static bool has_partial_snapshot(const struct replicas *c, uint64_t index)
{
	char *path = snapshot_part_path(c->members[AWAY].dir.path, index);
	const bool exists = access(path, F_OK) == 0;

	mem_free(path);
	return exists;
}

static void test_replica_transfer__interrupted_downloads_do_not_accumulate(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 };
	struct transfer t = { 0 };

	(void)state;
	replicas_make(&c, core_protocols[0]->name, 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_until(&c, replicas_are_level);
	replicas_until(&c, is_still);
	offer(&c, 1000);
	assert_true(has_partial_snapshot(&c, 1000));
	offer(&c, 2000);
	assert_false(has_partial_snapshot(&c, 1000));
	assert_true(snapshot_find(c.members[AWAY].dir.path, UINT64_MAX) > 0);
	/* If two senders keep displacing each other, one of their downloads must still advance. */
	offer(&c, 1000);
	assert_true(has_partial_snapshot(&c, 2000));
	replicas_end(&c);
}

/* Damage one chunk in transit, so that the receiver blames the sender's file. */
static bool has_caught_up_after_damage(struct replicas *c)
{
	struct transfer *t = c->user;

	for (struct replicas_frame *f = c->first; f != NULL && t->chunks == 0; f = f->next)
		if (f->type == REPLICA_FRAME_CHUNK && f->size > CHUNK_BYTES / 2) {
			f->bytes[f->size / 2] ^= 1;
			t->chunks++;
		}
	return has_caught_up(c);
}

/* Put directories where the next snapshots would be written. */
static void block_snapshots(const struct replicas_member *m)
{
	for (uint64_t index = SMALL_VALUES; index < SMALL_VALUES + 200; index++) {
		char *path = snapshot_path(m->dir.path, index), name[UNIT_PATH_BYTES + 64];

		(void)snprintf(name, sizeof(name), "%s.new", path);
		assert_int_equal(mkdir(name, 0700), 0);
		mem_free(path);
	}
}

static void test_replica_transfer__a_blamed_snapshot_is_offered_if_it_must_stay(void **state)
{
	struct replicas c = { .config.snapshot_log_bytes = 1 << 17 };
	struct transfer t = { 0 };

	(void)state;
	replicas_make(&c, core_protocols[0]->name, 3);
	c.user = &t;
	put(&c, "first", SPAN_LITERAL("value"));
	replicas_stop(&c, AWAY);
	fill(&c);
	replicas_until(&c, is_still);
	for (uint32_t m = 0; m < AWAY; m++)
		block_snapshots(&c.members[m]);
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, has_caught_up_after_damage);
	assert_int_equal(t.chunks, 1);
	replicas_end(&c);
}

static void put_megabytes(struct replicas *c, const char *prefix, int count)
{
	static const char value[1 << 20];
	char key[32];

	for (int i = 0; i < count; i++) {
		(void)snprintf(key, sizeof(key), "%s%d", prefix, i);
		put(c, key, span_of(value, sizeof(value)));
	}
	replicas_until(c, replicas_are_level);
	replicas_until(c, is_still);
}

static uint64_t snapshot_index(const struct replicas *c, uint32_t member)
{
	struct replica_status status;

	replica_status(c->members[member].replica, &status);
	return status.snapshot_index;
}

/* By default, a member waits for as much log as its snapshot is large, and for at least 32 MB. */
static void test_replica_transfer__a_loaded_snapshot_postpones_the_next_by_its_size(void **state)
{
	const uint32_t restarted = 1;
	struct replicas c = { .config.snapshot_log_bytes = 40 << 20 };
	struct transfer t = { 0 };
	uint64_t loaded, installed;

	(void)state;
	replicas_make(&c, core_protocols[0]->name, 3);
	c.user = &t;
	/* The install replaces this log, so it must not count toward the next snapshot. */
	put_megabytes(&c, "early", 8);
	replicas_stop(&c, AWAY);
	for (int i = 0; i < SMALL_VALUES; i++)
		put(&c, "small", SPAN_LITERAL("value"));
	put_megabytes(&c, "stored", 32);

	c.config.snapshot_log_bytes = 0;
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, replicas_are_level);
	replicas_stop(&c, restarted);
	assert_int_equal(replicas_start(&c, restarted, NULL), 0);
	loaded = snapshot_index(&c, restarted);
	installed = snapshot_index(&c, AWAY);
	assert_true(loaded > 0);
	assert_true(installed > 0);

	put_megabytes(&c, "later", 36);
	assert_int_equal(snapshot_index(&c, restarted), loaded);
	assert_int_equal(snapshot_index(&c, AWAY), installed);
	put_megabytes(&c, "last", 6);
	assert_true(snapshot_index(&c, restarted) > loaded);
	assert_true(snapshot_index(&c, AWAY) > installed);
	replicas_end(&c);
}

/* Raft reads the member's last entry back for its term. Here, that entry alone fills a batch. */
static void test_replica_transfer__a_large_last_entry_causes_no_snapshot(void **state)
{
	struct replicas c = { 0 };
	struct transfer t = { 0 };

	(void)state;
	replicas_make(&c, "raft", 3);
	c.user = &t;
	put_megabytes(&c, "large", 1);
	replicas_stop(&c, AWAY);
	for (int i = 0; i < REPLICA_WINDOW + 100; i++)
		put(&c, "small", SPAN_LITERAL("value"));
	assert_int_equal(replicas_start(&c, AWAY, NULL), 0);
	replicas_until(&c, replicas_are_level);
	assert_int_equal(snapshot_index(&c, AWAY), 0);
	replicas_end(&c);
}
