/*
 * A cluster of replicas that share one process and one event loop. By default, its links are
 * reliable until a test cuts them. Include this header after unit/unit.h.
 *
 * A test runs the loop until a condition holds. Time is simulated: it advances in steps of one
 * millisecond, and each step waits for the disk, so the speed of the host cannot cause a timeout.
 */
#ifndef UNIT_REPLICAS_H
#define UNIT_REPLICAS_H

#include <ftw.h>
#include <sys/stat.h>

#include "os/clock.h"
#include "replica/replica.h"

#include "unit/fake_clock.h"
#include "unit/kvs.h"
#include "unit/unit.h"

enum {
	REPLICAS_MAX = 3,
	REPLICAS_LARGE_BYTES = 4096, /* smallest frame that `thin` holds back */
	REPLICAS_STEP_TURNS = 16, /* most turns in one millisecond */
	REPLICAS_PATIENCE_MS = 120000
};

struct replicas_frame {
	struct replicas_frame *next;
	uint32_t from, to;
	uint64_t session;
	uint64_t arrival_ms; /* the frame is not delivered before this time */
	uint8_t type;
	size_t size;
	char bytes[];
};

struct replicas;

struct replicas_member {
	struct replicas *cluster;
	struct unit_dir dir;
	struct replica *replica; /* NULL while the member is down */
	uint64_t boots;
	uint64_t secret; /* data directory's secret; 0: derived from the index */
	char failure[600];
};

typedef bool replicas_fact(struct replicas *c);

struct replicas {
	struct loop *loop;
	struct loop_timer *pulse;
	const char *protocol;
	uint32_t count;
	struct replicas_member members[REPLICAS_MAX];
	uint64_t sessions[REPLICAS_MAX][REPLICAS_MAX]; /* 0: no link */
	uint64_t last_session;
	struct replicas_frame *first, **end;
	uint32_t thin; /* ID of a member that receives no large frames; 0: none */
	replicas_fact *fact;
	uint32_t turns; /* in the current millisecond */
	struct replica_config config; /* settings shared by all members */
	/* Selects frames to drop; may be NULL. */
	bool (*loses)(struct replicas *c, const struct replicas_frame *f);
	/* Returns when a frame that is sent now arrives; NULL: immediately. */
	uint64_t (*arrival_ms)(struct replicas *c, const struct replicas_frame *f);
	void *user;
};

static inline void replicas_send(void *arg, uint64_t peer, uint64_t session, uint8_t type,
				 const struct span *parts, size_t count)
{
	struct replicas_member *m = arg;
	struct replicas *c = m->cluster;
	struct replicas_frame *f;
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += parts[i].len;
	f = malloc(sizeof(*f) + size);
	assert_non_null(f);
	*f = (struct replicas_frame){ .from = (uint32_t)(m - c->members),
				      .to = (uint32_t)peer - 1,
				      .session = session,
				      .type = type };
	for (size_t i = 0; i < count; i++) {
		if (parts[i].len > 0)
			memcpy(f->bytes + f->size, parts[i].data, parts[i].len);
		f->size += parts[i].len;
	}
	if (c->arrival_ms != NULL)
		f->arrival_ms = c->arrival_ms(c, f);
	*c->end = f;
	c->end = &f->next;
}

static inline void replicas_failed(void *arg, const char *why)
{
	struct replicas_member *m = arg;

	(void)snprintf(m->failure, sizeof(m->failure), "%s", why);
}

static inline void replicas_differs(void *arg)
{
	replicas_failed(arg, "differs");
}

/* Remove the frames that have arrived from the queue, and return them in order. */
static inline struct replicas_frame *replicas_arrivals(struct replicas *c)
{
	struct replicas_frame *arrived = NULL, **end = &arrived;

	c->end = &c->first;
	while (*c->end != NULL) {
		struct replicas_frame *f = *c->end;

		if (f->arrival_ms > clock_now_ms() ||
		    (f->to + 1 == c->thin && f->size >= REPLICAS_LARGE_BYTES)) {
			c->end = &f->next;
			continue;
		}
		*c->end = f->next;
		*end = f;
		end = &f->next;
	}
	*end = NULL;
	return arrived;
}

/*
 * Give each member a turn and deliver the frames. Stop the loop if the condition holds or the
 * millisecond is over; loop_run then waits for the jobs in other threads.
 */
static inline void replicas_pump(void *arg)
{
	struct replicas *c = arg;
	struct replicas_frame *f;

	for (uint32_t i = 0; i < c->count; i++)
		if (c->members[i].replica != NULL)
			replica_turn(c->members[i].replica);
	f = replicas_arrivals(c);
	if (f != NULL && ++c->turns < REPLICAS_STEP_TURNS) {
		loop_timer_set(c->pulse, 0);
	} else {
		c->turns = 0;
		fake_clock_advance_ms(1);
		loop_stop(c->loop);
	}
	while (f != NULL) {
		struct replicas_frame *next = f->next;

		if (c->members[f->to].replica != NULL && f->session != 0 &&
		    c->sessions[f->from][f->to] == f->session &&
		    (c->loses == NULL || !c->loses(c, f)))
			replica_on_frame(c->members[f->to].replica, f->from + 1, f->session,
					 f->type, span_of(f->bytes, f->size));
		free(f);
		f = next;
	}
	if (c->fact != NULL && c->fact(c)) {
		c->fact = NULL;
		loop_stop(c->loop);
	}
}

static inline void replicas_pulse(void *arg)
{
	(void)arg; /* the timer only wakes the loop */
}

/* Print the status of each member, to help diagnose a failure. */
static inline void replicas_print(const struct replicas *c)
{
	print_message("# %s\n", c->protocol);
	for (uint32_t i = 0; i < c->count; i++) {
		struct replica_status s = { 0 };

		if (c->members[i].replica != NULL)
			replica_status(c->members[i].replica, &s);
		print_message("# %u: leader %llu epoch %llu commit %llu applied %llu snapshot %llu "
			      "waiting %u %s\n",
			      i + 1, (unsigned long long)s.leader, (unsigned long long)s.epoch,
			      (unsigned long long)s.commit, (unsigned long long)s.applied,
			      (unsigned long long)s.snapshot_index, s.waiting,
			      c->members[i].failure);
	}
}

/*
 * Run the loop until holds(c) is true. This is a macro so that a failure reports the test's line.
 */
#define replicas_until(c, holds) \
	do { \
		uint64_t give_up_ms = clock_now_ms() + REPLICAS_PATIENCE_MS; \
\
		(c)->fact = (holds); \
		while ((c)->fact != NULL && clock_now_ms() < give_up_ms) \
			(void)loop_run((c)->loop); \
		if ((c)->fact != NULL) \
			replicas_print(c); \
		assert_null((c)->fact); \
	} while (0)

/* Connect or disconnect two members. */
static inline void replicas_link(struct replicas *c, uint32_t a, uint32_t b, bool is_up)
{
	uint64_t old = c->sessions[a][b], session = is_up ? ++c->last_session : 0;

	c->sessions[a][b] = c->sessions[b][a] = session;
	for (int side = 0; side < 2; side++) {
		struct replica *r = c->members[side == 0 ? a : b].replica;
		uint64_t peer = (side == 0 ? b : a) + 1;

		if (r != NULL && old != 0)
			replica_on_link(r, peer, old, false);
		if (r != NULL && is_up)
			replica_on_link(r, peer, session, true);
	}
}

static inline int replicas_start(struct replicas *c, uint32_t at, struct err *err)
{
	struct replicas_member *m = &c->members[at];
	struct replica_config config = c->config;
	int r;

	config.loop = c->loop;
	if (config.leader_wait_ms == 0)
		config.leader_wait_ms = REPLICAS_PATIENCE_MS; /* requests outlast any election */
	config.dir = m->dir.path;
	config.protocol = c->protocol;
	config.cluster = 77;
	config.self = at + 1;
	config.secret = m->secret == 0 ? 1234 + at : m->secret;
	config.had_log = m->boots > 0;
	config.boot = (uint64_t)(at + 1) << 32 | ++m->boots;
	config.send = replicas_send;
	config.send_arg = config.failure_arg = m;
	config.on_failure = replicas_failed;
	config.on_differs = replicas_differs;
	m->failure[0] = '\0';
	r = replica_open(&m->replica, &config, err);
	for (uint32_t other = 0; r == 0 && other < c->count; other++)
		if (other != at && c->members[other].replica != NULL)
			replicas_link(c, at, other, true);
	return r;
}

static inline void replicas_stop(struct replicas *c, uint32_t at)
{
	struct replica *r = c->members[at].replica;

	for (uint32_t other = 0; other < c->count; other++)
		if (other != at && c->sessions[at][other] != 0)
			replicas_link(c, at, other, false);
	c->members[at].replica = NULL;
	replica_close(r);
}

/* Create a cluster and start its members. Do not copy *c, because the members point to it. */
static inline void replicas_make(struct replicas *c, const char *protocol, uint32_t count)
{
	*c = (struct replicas){
		.protocol = protocol, .count = count, .config = c->config, .loses = c->loses
	};
	if (c->config.election_ms == 0) {
		c->config.election_ms = 300;
		c->config.heartbeat_ms = 40;
	}
	c->end = &c->first;
	fake_clock_start();
	c->loop = loop_new();
	c->pulse = loop_timer_new(c->loop, replicas_pulse, c);
	for (uint32_t i = 0; i < count; i++) {
		struct cluster_member m = { .id = i + 1, .role = CORE_VOTER };

		(void)snprintf(m.name, sizeof(m.name), "n%u", i + 1);
		assert_true(cluster_members_put(&c->config.members, &m));
		c->members[i].cluster = c;
		c->members[i].dir = unit_dir_make_fast();
	}
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(replicas_start(c, i, NULL), 0);
	loop_before_sleep(c->loop, replicas_pump, c);
}

static inline int replicas_remove(const char *path, const struct stat *st, int flag, struct FTW *f)
{
	(void)st;
	(void)flag;
	(void)f;
	return remove(path);
}

static inline void replicas_wipe(const struct unit_dir *dir)
{
	assert_int_equal(nftw(dir->path, replicas_remove, 16, FTW_DEPTH | FTW_PHYS), 0);
}

static inline void replicas_end(struct replicas *c)
{
	for (uint32_t i = 0; i < c->count; i++) {
		if (c->members[i].replica != NULL)
			replicas_stop(c, i);
		replicas_wipe(&c->members[i].dir);
	}
	while (c->first != NULL) {
		struct replicas_frame *f = c->first;

		c->first = f->next;
		free(f);
	}
	loop_timer_free(c->pulse);
	loop_free(c->loop);
}

/* Return the index of the leader, or c->count if there is none. */
static inline uint32_t replicas_leader(struct replicas *c)
{
	for (uint32_t i = 0; i < c->count; i++) {
		struct replica_status status;

		if (c->members[i].replica == NULL)
			continue;
		replica_status(c->members[i].replica, &status);
		if (status.is_leader)
			return i;
	}
	return c->count;
}

/*
 * Return whether all running members know a leader and have applied the same index. Fail the test
 * if their stores differ at that index.
 */
static inline bool replicas_are_level(struct replicas *c)
{
	uint64_t applied = 0, hash = 0;

	for (uint32_t i = 0; i < c->count; i++) {
		struct replica_status status;

		if (c->members[i].replica == NULL)
			continue;
		replica_status(c->members[i].replica, &status);
		if (applied == 0) {
			applied = status.applied;
			hash = kv_hash(replica_kv(c->members[i].replica));
		}
		if (status.applied != applied || status.applied == 0 || status.leader == 0)
			return false;
		if (kv_hash(replica_kv(c->members[i].replica)) != hash)
			replicas_print(c);
		assert_true(kv_hash(replica_kv(c->members[i].replica)) == hash);
	}
	return true;
}

#endif
