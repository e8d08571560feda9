/*
 * Runs the replication protocol of the monitors on a simulated network, clock and disk.
 *
 * The random test records what was written independently. It requires that all tables become equal
 * once the faults end, that they hold the last value of each writer, and that no monitor is ever
 * regarded as live without a recent sign of life.
 */
#include "core/shared/shared_sync.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/splitmix.h"
#include "unit/unit.h"

enum {
	NODES_MAX = 5,
	KEYS = 12,
	DETECT_MS = 1000,
	DELAY_MS = 5,
	PACKETS_MAX = 8192,
	HOUR_MS = 3600000
};

static const uint64_t epoch_ms = 1800000000000;

struct packet {
	uint64_t due_ms;
	size_t from, to, size;
	uint8_t bytes[SHARED_MESSAGE_BYTES];
};

/* The last put of one writer to one key. */
struct truth {
	uint64_t serial; /* 0 if there was none */
	bool is_deleted;
	bool is_certain; /* the writer has not crashed since */
};

struct node {
	struct world *world;
	const char *name;
	struct shared_sync *sync; /* NULL while it is down */
	struct shared_table disk;
	size_t targets[NODES_MAX], target_count;
	size_t reply_to;
	int64_t clock_offset_ms;
	uint64_t due_ms, paused_until_ms, running_ms;
	struct truth truths[KEYS];
};

struct world {
	uint64_t random, now_ms, serial;
	struct node nodes[NODES_MAX];
	size_t count, bytes_max;
	bool is_cut[NODES_MAX][NODES_MAX];
	uint64_t loss_percent, copy_percent, jitter_ms;
	struct packet *packets, *recorded; /* in flight; everything sent, if it is not NULL */
	size_t packet_count, recorded_count, sent_bytes;
};

static uint64_t below(struct world *w, uint64_t bound)
{
	return splitmix_below(&w->random, bound);
}

static struct shared_time time_of(const struct node *n)
{
	uint64_t now_ms = n->world->now_ms;

	return (struct shared_time){ .ms = now_ms + 1000 * (uint64_t)(n - n->world->nodes),
				     .wall_ms = epoch_ms + now_ms + (uint64_t)n->clock_offset_ms };
}

static void send_packet(void *arg, uint32_t link, struct span message)
{
	struct node *n = arg;
	struct world *w = n->world;
	struct packet p = { .from = (size_t)(n - w->nodes), .size = message.len };

	p.to = link == SHARED_SYNC_REPLY ? n->reply_to : n->targets[link];
	memcpy(p.bytes, message.data, message.len);
	w->sent_bytes += message.len;
	if (w->recorded != NULL && w->recorded_count < PACKETS_MAX)
		w->recorded[w->recorded_count++] = p;
	if (w->is_cut[p.from][p.to] || below(w, 100) < w->loss_percent)
		return;
	do {
		p.due_ms = w->now_ms + DELAY_MS + below(w, w->jitter_ms + 1);
		assert_true(w->packet_count < PACKETS_MAX);
		w->packets[w->packet_count++] = p;
	} while (below(w, 100) < w->copy_percent);
}

static void ignore_merge(void *arg, const struct shared_record *r, enum shared_merge result)
{
	(void)arg;
	(void)r;
	(void)result;
}

static void copy_table(struct shared_table *to, const struct shared_table *from, uint64_t wall_ms)
{
	for (const struct shared_item *i = shared_table_after(from, 0); i != NULL;
	     i = shared_table_after(from, i->number))
		(void)shared_table_merge(to, &i->record, 0, wall_ms);
}

static void start(struct node *n)
{
	struct shared_sync_config config = { .name = n->name,
					     .seed = splitmix_next(&n->world->random),
					     .bytes_max = n->world->bytes_max,
					     .send = send_packet,
					     .on_merge = ignore_merge,
					     .arg = n };

	n->sync = mem_zalloc(1, sizeof(*n->sync));
	shared_sync_init(n->sync, &config);
	for (size_t i = 0; i < n->target_count; i++)
		shared_sync_add_link(n->sync, span_of(&n->targets[i], sizeof(n->targets[i])));
	shared_sync_configure(n->sync, DETECT_MS, 0);
	copy_table(&n->sync->table, &n->disk, time_of(n).wall_ms);
	n->due_ms = n->paused_until_ms = 0;
}

static void crash(struct node *n)
{
	if (n->sync != NULL)
		shared_sync_release(n->sync);
	mem_free(n->sync);
	n->sync = NULL;
	for (size_t i = 0; i < KEYS; i++)
		n->truths[i].is_certain = false;
}

/* Create the monitors without starting them. Every other one has itself in its list. */
static struct world *world_new(size_t count, uint64_t seed)
{
	static const char *const names[] = { "mon1", "mon2", "mon3", "mon4", "mon5" };
	struct world *w = mem_zalloc(1, sizeof(*w));

	w->random = seed;
	w->now_ms = 1;
	w->count = count;
	w->bytes_max = SIZE_MAX;
	w->packets = mem_alloc(PACKETS_MAX * sizeof(w->packets[0]));
	for (size_t i = 0; i < count; i++) {
		struct node *n = &w->nodes[i];

		n->world = w;
		n->name = names[i];
		n->disk.topics[0].bytes_max = SIZE_MAX;
		for (size_t k = 0; k < count; k++)
			if (k != i || i % 2 == 0)
				n->targets[n->target_count++] = k;
	}
	return w;
}

static void world_free(struct world *w)
{
	for (size_t i = 0; i < w->count; i++) {
		crash(&w->nodes[i]);
		shared_table_release(&w->nodes[i].disk);
	}
	mem_free(w->packets);
	mem_free(w->recorded);
	mem_free(w);
}

static bool is_running(const struct node *n)
{
	return n->sync != NULL && n->paused_until_ms <= n->world->now_ms;
}

static void deliver(struct world *w, const struct packet *p)
{
	struct node *n = &w->nodes[p->to];

	if (!is_running(n))
		return;
	n->reply_to = p->from;
	n->due_ms = 0;
	assert_true(shared_sync_receive(n->sync, span_str(w->nodes[p->from].name),
					span_of(p->bytes, p->size), time_of(n)));
}

static void tick(struct node *n)
{
	struct world *w = n->world;
	struct shared_time now = time_of(n);

	n->running_ms = w->now_ms;
	if (n->due_ms > now.ms)
		return;
	n->due_ms = shared_sync_tick(n->sync, now);
	assert_true(n->due_ms > now.ms);
	for (size_t i = 0; i < n->target_count; i++)
		if (shared_sync_is_live(n->sync, &n->sync->links[i], now.ms))
			assert_true(w->nodes[n->targets[i]].running_ms + DETECT_MS >= w->now_ms);
}

static void run(struct world *w, uint64_t for_ms)
{
	for (uint64_t end_ms = w->now_ms + for_ms; w->now_ms < end_ms;) {
		w->now_ms++;
		for (size_t i = w->packet_count; i-- > 0;) {
			struct packet p;

			if (w->packets[i].due_ms > w->now_ms)
				continue;
			p = w->packets[i];
			w->packets[i] = w->packets[--w->packet_count];
			deliver(w, &p);
		}
		for (size_t i = 0; i < w->count; i++)
			if (is_running(&w->nodes[i]))
				tick(&w->nodes[i]);
	}
}

static void start_all(struct world *w)
{
	for (size_t i = 0; i < w->count; i++)
		if (w->nodes[i].sync == NULL)
			start(&w->nodes[i]);
	run(w, 200);
}

/* Write a value of `size` bytes that starts with a new serial number, and return that number. */
static uint64_t put(struct node *n, uint64_t key, size_t size, uint64_t expires_ms)
{
	uint64_t value[SHARED_VALUE_BYTES / 8];
	struct shared_record r = { .key = span_of(&key, sizeof(key)),
				   .value = span_of(value, size),
				   .expires_ms = expires_ms };

	value[0] = ++n->world->serial;
	for (size_t i = 1; i < (size + 7) / 8; i++)
		value[i] = splitmix_of(value[i - 1]);
	(void)shared_sync_put(n->sync, &r, time_of(n));
	n->due_ms = 0;
	return value[0];
}

static const struct shared_record *find(const struct node *n, uint64_t key, const char *writer)
{
	const struct shared_item *i = shared_table_find(&n->sync->table, 0, span_of(&key, 8));

	while (i != NULL && strcmp(i->record.writer.data, writer) != 0)
		i = i->next;
	return i == NULL || i->record.expires_ms <= time_of(n).wall_ms ? NULL : &i->record;
}

/* Return the serial number of the visible entry, or 0. */
static uint64_t serial_at(const struct node *n, uint64_t key, const char *writer)
{
	const struct shared_record *r = find(n, key, writer);
	uint64_t serial = 0;

	if (r != NULL)
		memcpy(&serial, r->value.data, sizeof(serial));
	return serial;
}

static struct shared_view view_of(const struct node *n)
{
	return shared_sync_view(n->sync, time_of(n).ms);
}

/* --- The random test. */

static void put_randomly(struct world *w, struct node *n)
{
	uint64_t key = below(w, KEYS);
	size_t size = 8 + below(w, below(w, 4) == 0 ? SHARED_VALUE_BYTES - 7 : 100);
	bool is_deleted = below(w, 5) == 0;
	uint64_t expires_ms = is_deleted ? 0 : epoch_ms + (10 + below(w, 10)) * HOUR_MS;

	n->truths[key] = (struct truth){ .serial = put(n, key, size, expires_ms),
					 .is_deleted = is_deleted,
					 .is_certain = true };
}

static void act_randomly(struct world *w)
{
	struct node *n = &w->nodes[below(w, w->count)];
	uint64_t choice = below(w, 100);

	if (n->sync == NULL) {
		if (choice < 5)
			shared_table_release(&n->disk);
		else if (choice < 25)
			start(n);
	} else if (choice < 3) {
		crash(n);
	} else if (choice < 6) {
		n->clock_offset_ms = (int64_t)below(w, HOUR_MS / 2) - HOUR_MS / 4;
	} else if (choice < 8) {
		n->paused_until_ms = w->now_ms + below(w, 3 * DETECT_MS);
	} else if (choice < 20) {
		w->is_cut[below(w, w->count)][below(w, w->count)] = below(w, 3) == 0;
	} else if (choice < 30) {
		copy_table(&n->disk, &n->sync->table, time_of(n).wall_ms);
	} else if (is_running(n)) {
		put_randomly(w, n);
	}
}

static void check_entry(const struct world *w, const struct node *writer, uint64_t key)
{
	const struct truth *t = &writer->truths[key];
	const struct shared_record *own = find(writer, key, writer->name);

	if (t->is_certain)
		assert_int_equal(serial_at(writer, key, writer->name),
				 t->is_deleted ? 0 : t->serial);
	for (size_t i = 0; i < w->count; i++) {
		const struct shared_record *copy = find(&w->nodes[i], key, writer->name);

		assert_int_equal(copy == NULL, own == NULL);
		if (own != NULL)
			assert_true(span_equal(copy->value, own->value));
	}
}

static void simulate(uint64_t seed)
{
	struct world *w = world_new(2 + seed % (NODES_MAX - 1), seed);

	w->loss_percent = below(w, 40);
	w->copy_percent = below(w, 20);
	w->jitter_ms = below(w, 4) == 0 ? 300 : 20;
	start_all(w);
	for (int i = 0; i < 400; i++) {
		act_randomly(w);
		run(w, below(w, 60));
	}
	memset(w->is_cut, 0, sizeof(w->is_cut));
	start_all(w);
	run(w, 5 * DETECT_MS);
	w->loss_percent = w->jitter_ms = 0;
	run(w, 3 * DETECT_MS);
	for (size_t i = 0; i < w->count; i++) {
		struct shared_view v = view_of(&w->nodes[i]);

		assert_true(v.is_settled);
		assert_int_equal(v.count, w->count);
		assert_int_equal(v.live, w->count);
		assert_int_equal(v.rank, i);
		for (uint64_t key = 0; key < KEYS; key++)
			check_entry(w, &w->nodes[i], key);
	}
	world_free(w);
}

static void test_shared_sync__tables_converge_after_any_faults(void **state)
{
	uint64_t seed = unit_seed(1);

	(void)state;
	for (uint64_t i = 0; i < unit_cases(200); i++)
		simulate(seed + i);
}

/* --- Scenarios. */

static void test_shared_sync__an_entry_arrives_after_one_network_delay(void **state)
{
	struct world *w = world_new(3, 1);
	uint64_t serial;

	(void)state;
	start_all(w);
	assert_true(view_of(&w->nodes[0]).is_settled);
	serial = put(&w->nodes[0], 7, SHARED_VALUE_BYTES, UINT64_MAX);
	run(w, 1 + DELAY_MS);
	assert_int_equal(serial_at(&w->nodes[1], 7, "mon1"), serial);
	assert_int_equal(serial_at(&w->nodes[2], 7, "mon1"), serial);
	world_free(w);
}

static void test_shared_sync__a_monitor_settles_only_after_it_has_caught_up(void **state)
{
	struct world *w = world_new(3, 1);
	uint64_t started_ms;

	(void)state;
	w->loss_percent = 1;
	start_all(w);
	crash(&w->nodes[2]);
	for (uint64_t key = 0; key < 20000; key++)
		(void)put(&w->nodes[key % 2], key, 40, UINT64_MAX);
	run(w, 2000);
	start(&w->nodes[2]);
	for (started_ms = w->now_ms; !view_of(&w->nodes[2]).is_settled;)
		run(w, 1);
	assert_int_equal(w->nodes[2].sync->table.changes.count, 20000);
	assert_true(w->now_ms - started_ms < 2000);
	world_free(w);
}

static void test_shared_sync__entries_and_liveness_travel_around_a_broken_link(void **state)
{
	struct world *w = world_new(3, 1);
	uint64_t serial;

	(void)state;
	w->is_cut[0][2] = true;
	start_all(w);
	serial = put(&w->nodes[0], 7, 8, UINT64_MAX);
	run(w, DETECT_MS);
	for (int i = 0; i < 5000; i++) {
		assert_int_equal(view_of(&w->nodes[2]).live, 3);
		run(w, 1);
	}
	assert_int_equal(serial_at(&w->nodes[2], 7, "mon1"), serial);
	crash(&w->nodes[0]);
	run(w, DETECT_MS);
	assert_int_equal(view_of(&w->nodes[2]).live, 2);
	assert_int_equal(view_of(&w->nodes[2]).rank, 1);
	world_free(w);
}

static void test_shared_sync__a_stall_unsettles_the_view(void **state)
{
	struct world *w = world_new(3, 1);
	uint64_t serial;

	(void)state;
	start_all(w);
	w->nodes[1].paused_until_ms = w->now_ms + DETECT_MS;
	serial = put(&w->nodes[0], 7, 8, UINT64_MAX);
	run(w, DETECT_MS - 1);
	assert_false(view_of(&w->nodes[1]).is_settled);
	while (!view_of(&w->nodes[1]).is_settled)
		run(w, 1);
	assert_int_equal(serial_at(&w->nodes[1], 7, "mon1"), serial);
	assert_int_equal(view_of(&w->nodes[1]).live, 3);
	world_free(w);
}

/* Stall a monitor for twice the detection time, and return whether that restarts its waits. */
static bool is_stall_excused(struct world *w, uint64_t running_ms)
{
	struct node *n = &w->nodes[1];
	const uint64_t unsettled_ms = n->sync->unsettled_ms;

	n->paused_until_ms = w->now_ms + 2 * DETECT_MS;
	run(w, 2 * DETECT_MS + running_ms);
	return n->sync->unsettled_ms != unsettled_ms;
}

static void test_shared_sync__a_series_of_stalls_is_excused_only_for_a_while(void **state)
{
	struct world *w = world_new(3, 1);

	(void)state;
	start_all(w);
	for (unsigned stall = 0; stall < 10; stall++)
		assert_int_equal(is_stall_excused(w, DETECT_MS / 2), stall <= 3);
	assert_false(is_stall_excused(w, 2 * DETECT_MS));
	assert_false(is_stall_excused(w, 4 * DETECT_MS));
	assert_true(is_stall_excused(w, DETECT_MS));
	world_free(w);
}

static void test_shared_sync__a_monitor_that_leaves_is_not_live_at_once(void **state)
{
	struct world *w = world_new(3, 1);

	(void)state;
	start_all(w);
	shared_sync_leave(w->nodes[0].sync, time_of(&w->nodes[0]));
	crash(&w->nodes[0]);
	run(w, DELAY_MS);
	assert_int_equal(view_of(&w->nodes[1]).rank, 0);
	start_all(w);
	assert_int_equal(view_of(&w->nodes[1]).live, 3);
	world_free(w);
}

static void test_shared_sync__replays_revive_nothing_and_are_not_amplified(void **state)
{
	struct world *w = world_new(2, 1);
	size_t count, replayed_bytes = 0;

	(void)state;
	w->recorded = mem_alloc(PACKETS_MAX * sizeof(w->recorded[0]));
	start_all(w);
	(void)put(&w->nodes[0], 7, 2000, UINT64_MAX);
	run(w, DETECT_MS);
	(void)put(&w->nodes[0], 7, 8, 0);
	run(w, DETECT_MS);
	crash(&w->nodes[0]);
	run(w, DETECT_MS);
	count = w->recorded_count;
	w->sent_bytes = 0;
	for (size_t i = 0; i < count; i++) {
		replayed_bytes += w->recorded[i].to == 1 ? w->recorded[i].size : 0;
		deliver(w, &w->recorded[i]);
		assert_int_equal(view_of(&w->nodes[1]).live, 1);
		assert_null(find(&w->nodes[1], 7, "mon1"));
	}
	assert_true(w->sent_bytes > 0 && w->sent_bytes < replayed_bytes);
	world_free(w);
}

static void test_shared_sync__a_clock_that_was_ahead_loses_nothing(void **state)
{
	struct world *w = world_new(2, 1);
	uint64_t serial;

	(void)state;
	start_all(w);
	serial = put(&w->nodes[0], 7, 8, epoch_ms + HOUR_MS);
	w->nodes[1].clock_offset_ms = 2 * HOUR_MS;
	run(w, DETECT_MS);
	assert_int_equal(w->nodes[1].sync->table.changes.count, 0);
	w->nodes[1].clock_offset_ms = 0;
	run(w, DETECT_MS);
	assert_int_equal(serial_at(&w->nodes[1], 7, "mon1"), serial);
	world_free(w);
}

static void test_shared_sync__a_full_table_refuses_entries_until_there_is_room(void **state)
{
	struct world *w = world_new(2, 1);
	const struct shared_sync *full;

	(void)state;
	w->bytes_max = 100000;
	start_all(w);
	full = w->nodes[1].sync;
	for (uint64_t key = 0; key < 100; key++)
		(void)put(&w->nodes[0], key, 4000, key < 90 ? epoch_ms + 5000 : UINT64_MAX);
	run(w, DETECT_MS);
	assert_true(full->table.topics[0].refused_count > 0);
	assert_true(full->table.topics[0].bytes <= w->bytes_max);
	w->nodes[0].clock_offset_ms = w->nodes[1].clock_offset_ms = 2 * HOUR_MS;
	run(w, 61000);
	assert_int_equal(full->table.changes.count, 10);
	world_free(w);
}

static void test_shared_sync__monitors_with_the_same_name_have_one_vote(void **state)
{
	struct world *w = world_new(3, 1);

	(void)state;
	w->nodes[2].name = "mon2";
	start_all(w);
	(void)put(&w->nodes[1], 7, 8, UINT64_MAX);
	(void)put(&w->nodes[2], 7, 8, UINT64_MAX);
	run(w, 3 * DETECT_MS);
	for (size_t i = 0; i < 3; i++) {
		const struct shared_sync *s = w->nodes[i].sync;
		size_t duplicates = 0;

		for (size_t k = 0; k < s->link_count; k++)
			duplicates += s->links[k].role == SHARED_LINK_DUPLICATE;
		assert_int_equal(duplicates, 1);
		assert_int_equal(view_of(&w->nodes[i]).count, 3);
		assert_true(view_of(&w->nodes[i]).live <= 2);
		assert_true(s->table.last_number < 50);
	}
	world_free(w);
}

static bool is_mismatched(const struct node *n, size_t link)
{
	return shared_sync_is_mismatched(n->sync, &n->sync->links[link], time_of(n).ms);
}

static void test_shared_sync__different_lists_are_noticed(void **state)
{
	struct world *w = world_new(4, 1);

	(void)state;
	start_all(w);
	run(w, DETECT_MS);
	assert_false(is_mismatched(&w->nodes[0], 1));
	crash(&w->nodes[0]);
	w->nodes[0].target_count--; /* mon1, mon2, mon3 */
	start_all(w);
	run(w, DETECT_MS);
	assert_true(is_mismatched(&w->nodes[0], 1));
	assert_true(is_mismatched(&w->nodes[1], 0));
	crash(&w->nodes[1]);
	w->nodes[1].targets[1] = 3; /* the same count, but mon4 instead of mon3 */
	w->nodes[1].target_count--;
	start_all(w);
	run(w, 4 * DETECT_MS);
	assert_true(is_mismatched(&w->nodes[0], 1));
	world_free(w);
}

static void test_shared_sync__a_full_topic_leaves_room_for_the_others(void **state)
{
	struct world *w = world_new(2, 1);
	struct shared_record r = { .topic = 1, .key = SPAN_LITERAL("k"), .expires_ms = UINT64_MAX };

	(void)state;
	w->bytes_max = 10000;
	start_all(w);
	for (uint64_t key = 0; key < 100; key++)
		(void)put(&w->nodes[1], key, 4000, UINT64_MAX);
	(void)shared_sync_put(w->nodes[0].sync, &r, time_of(&w->nodes[0]));
	run(w, DETECT_MS);
	assert_non_null(shared_table_find(&w->nodes[1].sync->table, r.topic, r.key));
	world_free(w);
}

static void test_shared_sync__a_forgotten_key_leaves_nothing_behind(void **state)
{
	struct world *w = world_new(2, 1);
	const uint64_t key = 7;
	struct shared_table *t;

	(void)state;
	start_all(w);
	t = &w->nodes[0].sync->table;
	(void)put(&w->nodes[0], key, 8, UINT64_MAX);
	(void)put(&w->nodes[1], key, 8, UINT64_MAX);
	run(w, DETECT_MS);
	shared_table_forget(t, 0, span_of(&key, sizeof(key)));
	run(w, 3 * DETECT_MS);
	assert_int_equal(t->topics[0].bytes + t->keys.count + t->changes.count, 0);
	assert_int_equal(w->nodes[1].sync->table.changes.count, 2);
	world_free(w);
}

static bool has_writer(const struct node *n, uint64_t key, const char *writer)
{
	const struct shared_item *i =
		shared_table_find(&n->sync->table, 0, span_of(&key, sizeof(key)));

	while (i != NULL && strcmp(i->record.writer.data, writer) != 0)
		i = i->next;
	return i != NULL;
}

/* Add the entries of 20 former monitors to a node's table. Their stamps are in the future. */
static void add_former_writers(struct node *n, uint64_t key)
{
	for (unsigned i = 0; i < 20; i++) {
		char name[16];
		struct shared_record r = { .key = span_of(&key, sizeof(key)),
					   .stamp = epoch_ms + HOUR_MS + i,
					   .expires_ms = UINT64_MAX,
					   .keep_ms = UINT64_MAX };

		r.writer = span_of(name, (size_t)snprintf(name, sizeof(name), "old%u", i));
		assert_int_equal(shared_table_merge(&n->sync->table, &r, 0, time_of(n).wall_ms),
				 SHARED_MERGE_ADOPTED);
	}
}

static void test_shared_sync__a_full_key_evicts_the_earliest_former_writer(void **state)
{
	struct world *w = world_new(3, 1);

	(void)state;
	start_all(w);
	(void)put(&w->nodes[0], 7, 8, UINT64_MAX);
	run(w, DETECT_MS);
	add_former_writers(&w->nodes[1], 7);
	assert_true(has_writer(&w->nodes[1], 7, w->nodes[0].name));
	run(w, DETECT_MS);
	(void)put(&w->nodes[2], 7, 8, UINT64_MAX);
	run(w, DETECT_MS);
	for (const struct node *n = w->nodes; n < w->nodes + w->count; n++) {
		assert_int_equal(n->sync->table.changes.count, SHARED_MONITORS_MAX);
		assert_true(has_writer(n, 7, w->nodes[0].name) &&
			    has_writer(n, 7, w->nodes[2].name));
		assert_true(has_writer(n, 7, "old6") && !has_writer(n, 7, "old5"));
	}
	world_free(w);
}

static void test_shared_sync__the_latest_entry_stays_although_its_clock_was_behind(void **state)
{
	struct world *w = world_new(2, 1);
	const uint64_t key = 7;
	struct shared_record r = { .key = span_of(&key, sizeof(key)),
				   .writer = SPAN_LITERAL("behind"),
				   .expires_ms = UINT64_MAX };

	(void)state;
	start_all(w);
	add_former_writers(&w->nodes[0], key);
	(void)shared_table_put(&w->nodes[0].sync->table, &r, epoch_ms);
	run(w, DETECT_MS);
	(void)put(&w->nodes[1], key, 8, UINT64_MAX);
	assert_true(has_writer(&w->nodes[1], key, "behind"));
	world_free(w);
}

static void test_shared_sync__evicted_entries_of_a_current_monitor_return(void **state)
{
	struct world *w = world_new(2, 1);
	const uint64_t key = 7;
	struct shared_table *t;

	(void)state;
	start_all(w);
	t = &w->nodes[0].sync->table;
	(void)put(&w->nodes[1], key, 8, UINT64_MAX);
	run(w, DETECT_MS);
	t->is_member = NULL; /* as before the link has a name */
	add_former_writers(&w->nodes[0], key);
	assert_false(has_writer(&w->nodes[0], key, w->nodes[1].name));
	t->is_member = w->nodes[1].sync->table.is_member;
	run(w, 2 * DETECT_MS);
	assert_true(has_writer(&w->nodes[0], key, w->nodes[1].name));
	world_free(w);
}
