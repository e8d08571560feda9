/*
 * Tests of peer links between two members that share one process and event loop, over real sockets.
 */
#include "net/peer/peer.h"

#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>

#include "base/mem.h"
#include "net/limit.h"
#include "net/socket.h"
#include "unit/fake_clock.h"
#include "unit/net/peer/keys.h"
#include "unit/unit.h"

enum {
	NOTICE_MS = 120000
};

struct member {
	struct world *world;
	struct peer_net *net;
	struct address address;
	uint64_t session; /* 0: no link */
	uint64_t links; /* number of sessions established */
	uint64_t sent; /* frames sent by keep_sending */
	uint64_t frames; /* frames received in this session */
	size_t bytes_max; /* size of the largest payload */
	struct tls_credentials *keys;
	char trouble[128];
	struct address troubled_by;
	uint64_t round_trips, hellos;
	uint64_t first; /* the peer's first incarnation, or 0 */
	bool is_lost; /* on_lost was called */
	uint64_t incarnation; /* this member's */
	bool was_recorded; /* on_evidence has accepted the peer's evidence */
	uint64_t moved; /* number of on_moving calls */
};

struct world {
	struct loop *loop;
	struct member members[3]; /* indexed by ID: 1 and 2 */
	bool (*is_done)(struct world *);
	uint64_t goal; /* a count that is_done waits for */
	struct loop_timer *patience;
	struct loop_timer *busy; /* wakes the loop, so that queued frames are sent */
};

static void on_link(void *arg, uint64_t peer, uint64_t session, bool is_up)
{
	struct member *m = arg;

	assert_true(peer == 1 || peer == 2);
	assert_true(is_up ? m->session == 0 : m->session == session);
	m->session = is_up ? session : 0;
	m->links += is_up;
	m->frames = 0;
}

static void on_moving(void *arg, uint64_t peer, uint64_t session)
{
	struct member *m = arg;

	assert_true(peer == 1 || peer == 2);
	assert_int_equal(session, m->session);
	m->moved++;
}

static void on_frame(void *arg, uint64_t peer, uint64_t session, uint8_t type, struct span payload)
{
	struct member *m = arg;
	uint64_t number;

	(void)peer;
	assert_int_equal(session, m->session);
	assert_int_equal(type, PEER_FRAME_FIRST);
	assert_true(payload.len >= sizeof(number));
	memcpy(&number, payload.data, sizeof(number));
	assert_int_equal(number, m->frames);
	m->frames++;
	m->bytes_max = payload.len > m->bytes_max ? payload.len : m->bytes_max;
}

static void on_warning(void *arg, uint64_t peer, const struct address *address, const char *what)
{
	struct member *m = arg;

	(void)peer;
	if (address == NULL || m->trouble[0] != '\0')
		return;
	m->troubled_by = *address;
	(void)snprintf(m->trouble, sizeof(m->trouble), "%s", what);
}

static void on_round_trip(void *arg, uint64_t peer, uint64_t duration_us)
{
	struct member *m = arg;

	assert_true(peer == 1 || peer == 2);
	assert_in_range(duration_us, 1, NOTICE_MS * 1000);
	m->round_trips++;
}

static struct peer_evidence on_hello(void *arg, uint64_t peer, uint64_t incarnation)
{
	struct member *m = arg;

	(void)peer;
	if (m->first == 0)
		m->first = incarnation;
	return (struct peer_evidence){ .incarnation = m->first, .generation = 77 };
}

static void on_lost(void *arg, uint64_t peer)
{
	struct member *m = arg;

	(void)peer;
	m->is_lost = true;
}

static bool on_evidence(void *arg, uint64_t peer, struct peer_evidence evidence)
{
	struct member *m = arg;

	(void)peer;
	assert_int_equal(evidence.generation, 77);
	m->hellos++;
	m->was_recorded = evidence.incarnation == m->incarnation;
	return m->was_recorded;
}

/* config->arg is NULL, or the letters of the member's keys (see keys_open). */
static void open_member(struct world *w, uint64_t id, const struct peer_config *config)
{
	struct member *m = &w->members[id];
	struct peer_config full = *config;
	struct address_list any = { .count = m->address.size > 0, .all = { m->address } }, bound;

	tls_credentials_free(m->keys);
	*m = (struct member){ .world = w,
			      .incarnation = config->incarnation,
			      .keys = config->arg == NULL ? NULL : keys_open(config->arg) };
	full.keys = m->keys;
	full.loop = w->loop;
	full.silence_ms = NOTICE_MS; /* no session may time out */
	full.self = id;
	full.cluster = config->cluster == 0 ? 7 : config->cluster;
	full.protocol = config->protocol == NULL ? "paxos" : config->protocol;
	full.on_link = on_link;
	full.on_frame = on_frame;
	full.on_moving = on_moving;
	full.on_warning = on_warning;
	full.on_round_trip = on_round_trip;
	full.on_hello = on_hello;
	full.on_lost = on_lost;
	full.on_evidence = on_evidence;
	full.arg = m;
	m->net = peer_net_new(&full);
	if (any.count == 0)
		assert_int_equal(address_resolve(SPAN_LITERAL("127.0.0.1:0"), &any, NULL), 0);
	assert_int_equal(peer_net_listen(m->net, &any, &bound, NULL), 0);
	m->address = bound.all[0];
}

static void introduce(struct world *w, uint64_t id, uint64_t other)
{
	char text[ADDRESS_TEXT_BYTES];

	peer_net_put(w->members[id].net, other,
		     span_str(address_text(&w->members[other].address, text)));
}

static void check_done(void *arg)
{
	struct world *w = arg;

	if (w->is_done(w))
		loop_stop(w->loop);
}

/* Let each iteration take a millisecond, and a lookup in another thread no time at all. */
static void pass_time(void *loop)
{
	if (!loop_has_background(loop))
		fake_clock_advance_ms(1);
}

static void wake(void *arg)
{
	(void)arg;
}

static void give_up(void *arg)
{
	(void)arg;
	fail_msg("it took too long");
}

static void world_open(struct world *w, const struct peer_config *one,
		       const struct peer_config *two)
{
	fake_clock_start();
	fake_clock_set_step_us(1); /* a round trip takes some time */
	*w = (struct world){ .loop = loop_new() };
	w->patience = loop_timer_new(w->loop, give_up, w);
	w->busy = loop_timer_new(w->loop, wake, w);
	loop_timer_set(w->patience, loop_now_ms(w->loop) + NOTICE_MS);
	open_member(w, 1, one);
	open_member(w, 2, two);
	introduce(w, 1, 2);
	introduce(w, 2, 1);
	loop_before_sleep(w->loop, check_done, w);
	loop_before_sleep(w->loop, pass_time, w->loop);
}

static void world_run(struct world *w, bool (*is_done)(struct world *))
{
	w->is_done = is_done;
	loop_run(w->loop);
}

static void world_close(struct world *w)
{
	peer_net_free(w->members[1].net);
	peer_net_free(w->members[2].net);
	tls_credentials_free(w->members[1].keys);
	tls_credentials_free(w->members[2].keys);
	loop_timer_free(w->patience);
	loop_timer_free(w->busy);
	loop_free(w->loop);
}

static bool is_linked(struct world *w)
{
	return w->members[1].session != 0 && w->members[2].session != 0;
}

static void send_numbered(struct member *m, uint64_t to, uint64_t count, size_t more)
{
	char *filling = mem_zalloc(1, more + 1);

	for (uint64_t i = 0; i < count; i++) {
		struct span parts[2] = { span_of(&i, sizeof(i)), span_of(filling, more) };

		peer_send(m->net, to, m->session, PEER_FRAME_FIRST, parts, 2);
	}
	mem_free(filling);
}

static bool has_frames(struct world *w)
{
	return w->members[1].frames == 1000 && w->members[2].frames == 1000;
}

static const struct peer_config plain = { .boot = 1, .incarnation = 1 };
static const struct peer_config sealed = { .boot = 1, .incarnation = 1, .arg = (char[]){ "a" } };
static const struct peer_config other_key = { .boot = 1, .incarnation = 1, .arg = (char[]){ "b" } };

static void expect_frames(const struct peer_config *config)
{
	struct world w;

	world_open(&w, config, config);
	world_run(&w, is_linked);
	send_numbered(&w.members[1], 2, 1000, 100);
	send_numbered(&w.members[2], 1, 1000, 10);
	world_run(&w, has_frames);
	assert_int_equal(w.members[1].links, 1);
	assert_int_equal(w.members[2].links, 1);
	world_close(&w);
}

static void test_peer__frames_arrive_in_order_on_both_sides(void **state)
{
	(void)state;
	expect_frames(&plain);
}

static void test_peer__frames_arrive_under_a_shared_key(void **state)
{
	(void)state;
	expect_frames(&sealed);
}

static bool has_large(struct world *w)
{
	return w->members[2].frames == 3;
}

static void test_peer__the_largest_frame_arrives(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, &sealed, &sealed);
	world_run(&w, is_linked);
	send_numbered(&w.members[1], 2, 3, LIMIT_FRAME_BYTES - 8);
	world_run(&w, has_large);
	assert_int_equal(w.members[2].bytes_max, LIMIT_FRAME_BYTES);
	world_close(&w);
}

static bool are_both_troubled(struct world *w)
{
	return w->members[1].trouble[0] != '\0' && w->members[2].trouble[0] != '\0';
}

/* Check the warnings of member 1, which accepts the connection, and of member 2. */
static void expect_trouble(const struct peer_config *one, const struct peer_config *two,
			   const char *accepting, const char *connecting)
{
	char found[ADDRESS_TEXT_BYTES], expected[ADDRESS_TEXT_BYTES];
	struct world w;

	world_open(&w, one, two);
	peer_net_remove(w.members[1].net, 2); /* only 2 dials */
	world_run(&w, are_both_troubled);
	assert_string_equal(w.members[1].trouble, accepting);
	assert_string_equal(w.members[2].trouble, connecting == NULL ? accepting : connecting);
	assert_true(address_is_loopback(&w.members[1].troubled_by));
	assert_string_equal(address_text(&w.members[2].troubled_by, found),
			    address_text(&w.members[1].address, expected));
	assert_int_equal(w.members[1].links + w.members[2].links, 0);
	assert_int_equal(w.members[1].first + w.members[2].first, 0);
	world_close(&w);
}

static void test_peer__a_key_cluster_or_protocol_mismatch_prevents_a_link(void **state)
{
	struct peer_config other_cluster = sealed, other_protocol = sealed;

	(void)state;
	other_cluster.cluster = 8;
	other_protocol.protocol = "raft";
	expect_trouble(&sealed, &other_key, "has a different key", NULL);
	expect_trouble(&plain, &sealed, "has a key, but this member has none",
		       "the server does not use TLS; it may have no key, or be older than 1.0");
	expect_trouble(&sealed, &plain, "has no key, but this member has one",
		       "has a key, but this member has none");
	expect_trouble(&sealed, &other_cluster, "belongs to a different cluster", NULL);
	expect_trouble(&sealed, &other_protocol, "runs a different protocol", NULL);
}

static bool is_first_troubled(struct world *w)
{
	return w->members[1].trouble[0] != '\0';
}

/* The TLS handshake succeeds, because both ends have the key. */
static void test_peer__a_connection_reflected_to_its_origin_is_rejected(void **state)
{
	char text[ADDRESS_TEXT_BYTES];
	struct world w;

	(void)state;
	world_open(&w, &sealed, &sealed);
	peer_net_remove(w.members[1].net, 2);
	peer_net_remove(w.members[2].net, 1);
	peer_net_put(w.members[1].net, 2, span_str(address_text(&w.members[1].address, text)));
	world_run(&w, is_first_troubled);
	assert_string_equal(w.members[1].trouble,
			    "is not the member that was expected at its address");
	assert_int_equal(w.members[1].first, 0);
	world_close(&w);
}

static bool has_round_trips(struct world *w)
{
	return w->members[1].round_trips > 0 && w->members[2].round_trips > 0;
}

static void test_peer__both_sides_measure_round_trips(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, &sealed, &sealed);
	world_run(&w, has_round_trips);
	world_close(&w);
}

static bool is_linked_again(struct world *w)
{
	return w->members[1].links == 2 && is_linked(w);
}

static void test_peer__a_restarted_member_gets_a_new_session(void **state)
{
	struct world w;
	uint64_t before;

	(void)state;
	for (uint64_t id = 1; id <= 2; id++) {
		uint64_t other = 3 - id;

		world_open(&w, &plain, &plain);
		world_run(&w, is_linked);
		before = w.members[other].session;
		w.members[other].links = 1;
		peer_net_free(w.members[id].net);
		open_member(&w, id, &plain);
		introduce(&w, id, other);
		w.members[id].links = 1;
		world_run(&w, is_linked_again);
		assert_true(w.members[other].session > before);
		world_close(&w);
	}
}

static void test_peer__removing_the_key_of_a_link_starts_a_new_session(void **state)
{
	struct world w;

	(void)state;
	for (uint64_t id = 1; id <= 2; id++) {
		world_open(&w, &sealed, &sealed);
		world_run(&w, is_linked);
		tls_credentials_replace(w.members[id].keys, keys_open("b"));
		tls_credentials_replace(w.members[3 - id].keys, keys_open("ba"));
		world_run(&w, is_linked_again);
		assert_string_equal(w.members[1].trouble, "");
		assert_string_equal(w.members[2].trouble, "");
		world_close(&w);
	}
}

/* Keep frames in transit in both directions. on_frame checks their order. */
static void keep_sending(struct world *w)
{
	static const char filling[40000];

	for (uint64_t id = 1; id <= 2; id++) {
		struct member *m = &w->members[id];
		struct span parts[2] = { span_of(&m->sent, sizeof(m->sent)),
					 span_of(filling, sizeof(filling)) };

		for (; m->sent < w->members[3 - id].frames + 20; m->sent++)
			peer_send(m->net, 3 - id, m->session, PEER_FRAME_FIRST, parts, 2);
	}
	loop_timer_set(w->busy, loop_now_ms(w->loop) + 1);
}

static bool is_renewed(struct world *w)
{
	keep_sending(w);
	return w->members[1].hellos == w->goal && w->members[2].hellos == w->goal;
}

static bool has_delivered(struct world *w)
{
	keep_sending(w);
	return w->members[1].frames >= w->goal && w->members[2].frames >= w->goal;
}

/* Wait until both members have received all frames sent so far, and some more. */
static void deliver(struct world *w)
{
	uint64_t one = w->members[1].sent, two = w->members[2].sent;

	w->goal = (one > two ? one : two) + 1;
	world_run(w, has_delivered);
}

static void replace_keys(struct world *w, const char *letters)
{
	for (uint64_t id = 1; id <= 2; id++) {
		tls_credentials_replace(w->members[id].keys, keys_open(letters));
		peer_net_renew(w->members[id].net);
	}
}

static void test_peer__a_session_and_its_frames_survive_the_rotation_of_the_key(void **state)
{
	static const char *const steps[] = { "ab", "ba", "b", "bc", "cb", "c" };
	struct world w;

	(void)state;
	world_open(&w, &sealed, &sealed);
	peer_net_remove(w.members[1].net, 2); /* only 2 dials */
	world_run(&w, is_linked);
	for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
		replace_keys(&w, steps[i]);
		w.goal = w.members[1].hellos + 1;
		world_run(&w, is_renewed);
		deliver(&w);
	}
	assert_int_equal(w.members[1].links, 1);
	assert_int_equal(w.members[2].links, 1);
	world_close(&w);
}

static void test_peer__a_session_survives_a_refused_renewal(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, &sealed, &sealed);
	peer_net_remove(w.members[1].net, 2); /* only 2 dials */
	world_run(&w, is_linked);
	tls_credentials_replace(w.members[2].keys, keys_open("ba"));
	peer_net_renew(w.members[2].net);
	world_run(&w, are_both_troubled);
	assert_string_equal(w.members[2].trouble,
			    "has a different key; keeping the previous connection");
	deliver(&w);
	assert_int_equal(w.members[2].links, 1);
	world_close(&w);
}

static bool is_lost(struct world *w)
{
	return (w->members[1].is_lost && w->members[2].trouble[0] != '\0') ||
	       (w->members[2].is_lost && w->members[1].trouble[0] != '\0');
}

static void test_peer__a_member_that_lost_its_data_is_notified_and_rejected(void **state)
{
	static const struct peer_config old = { .boot = 1, .incarnation = 1 };
	static const struct peer_config new = { .boot = 2, .incarnation = 2 };
	struct world w;

	(void)state;
	for (uint64_t id = 1; id <= 2; id++) {
		uint64_t other = 3 - id;

		world_open(&w, &old, &old);
		world_run(&w, is_linked);
		peer_net_free(w.members[id].net);
		open_member(&w, id, &new);
		introduce(&w, id, other);
		world_run(&w, is_lost);
		assert_true(w.members[id].is_lost);
		assert_int_equal(w.members[other].links, 1);
		assert_string_equal(
			w.members[other].trouble,
			"has a lost or rolled-back data directory, and must be replaced");
		world_close(&w);
	}
}

static bool have_recorded(struct world *w)
{
	return w->members[1].was_recorded && w->members[2].was_recorded;
}

static void test_peer__no_session_is_up_before_both_sides_begin(void **state)
{
	static const struct peer_config waits = { .boot = 1,
						  .incarnation = 1,
						  .begins_later = true };
	struct world w;

	(void)state;
	for (uint64_t first = 1; first <= 2; first++) {
		uint64_t other = 3 - first;

		world_open(&w, &waits, &waits);
		world_run(&w, have_recorded);
		peer_net_begin(w.members[first].net);
		assert_false(peer_is_linked(w.members[first].net, other));
		/* A new connection between the same members must not start a session either. */
		peer_net_free(w.members[first].net);
		w.members[other].was_recorded = false;
		open_member(&w, first, &plain);
		introduce(&w, first, other);
		world_run(&w, have_recorded);
		assert_int_equal(w.members[1].links + w.members[2].links, 0);
		peer_net_begin(w.members[other].net);
		world_run(&w, is_linked);
		send_numbered(&w.members[1], 2, 1000, 100);
		send_numbered(&w.members[2], 1, 1000, 10);
		world_run(&w, has_frames);
		world_close(&w);
	}
}

/* Member 3 never responds, and has the highest ID, so it is not dialled at once. */
static void test_peer__every_member_is_tried_before_the_first_session(void **state)
{
	static const struct peer_config waits = { .boot = 1,
						  .incarnation = 1,
						  .begins_later = true };
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof(address);
	struct pollfd third = { .fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN };
	char text[32];
	struct world w;

	(void)state;
	assert_int_equal(bind(third.fd, (struct sockaddr *)&address, size), 0);
	assert_int_equal(listen(third.fd, 8), 0);
	assert_int_equal(getsockname(third.fd, (struct sockaddr *)&address, &size), 0);
	(void)snprintf(text, sizeof(text), "127.0.0.1:%d", ntohs(address.sin_port));
	world_open(&w, &waits, &waits);
	peer_net_put(w.members[1].net, 3, span_str(text));
	peer_net_begin(w.members[1].net);
	peer_net_begin(w.members[2].net);
	world_run(&w, is_linked);
	assert_int_equal(poll(&third, 1, 0), 1);
	world_close(&w);
	assert_int_equal(close(third.fd), 0);
}

static void test_peer__a_send_queue_overflow_ends_the_session(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, &plain, &plain);
	world_run(&w, is_linked);
	send_numbered(&w.members[1], 2, 2, 100);
	send_numbered(&w.members[1], 2, 1 + LIMIT_PEER_QUEUE_BYTES / LIMIT_FRAME_BYTES,
		      LIMIT_FRAME_BYTES - 8);
	world_run(&w, is_linked_again);
	world_close(&w);
}

static bool has_moved(struct world *w)
{
	return w->members[1].moved > 0 && w->members[2].moved > 0 && w->members[2].frames == 3;
}

static void test_peer__both_sides_report_progress_during_a_large_frame(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, &plain, &plain);
	world_run(&w, is_linked);
	send_numbered(&w.members[1], 2, 3, LIMIT_FRAME_BYTES - 8);
	world_run(&w, has_moved);
	world_close(&w);
}

/* Forwards one connection to member 1, a little at a time. */
struct slow_relay {
	struct world *world;
	struct loop_timer *timer;
	int listener, fds[2];
};

static void relay_some(void *arg)
{
	struct slow_relay *relay = arg;
	struct address from;
	char bytes[200];

	if (relay->fds[0] < 0 && (relay->fds[0] = socket_accept(relay->listener, &from)) >= 0)
		relay->fds[1] = socket_connect(&relay->world->members[1].address);
	for (int side = 0; side < 2 && relay->fds[1] >= 0 && socket_is_connected(relay->fds[1]);
	     side++) {
		int64_t n = socket_read(relay->fds[side], bytes, sizeof(bytes));

		if (n > 0)
			assert_int_equal(write(relay->fds[!side], bytes, (size_t)n), n);
	}
	loop_timer_set(relay->timer, loop_now_ms(relay->world->loop) + 2);
}

static bool has_one_frame(struct world *w)
{
	return w->members[1].frames == 1;
}

/* The frame fits in one TLS record, of which nothing can be read until all of it has arrived. */
static void test_peer__part_of_a_tls_record_counts_as_progress(void **state)
{
	struct world w;
	struct slow_relay relay = { .world = &w, .fds = { -1, -1 } };
	char text[ADDRESS_TEXT_BYTES];
	struct address any, bound;

	(void)state;
	world_open(&w, &sealed, &sealed);
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	relay.listener = socket_listen(&any, &bound);
	relay.timer = loop_timer_new(w.loop, relay_some, &relay);
	loop_timer_set(relay.timer, 0);
	peer_net_remove(w.members[1].net, 2); /* only 2 dials */
	peer_net_put(w.members[2].net, 1, span_str(address_text(&bound, text)));
	world_run(&w, is_linked);
	w.members[1].moved = 0;
	send_numbered(&w.members[2], 1, 1, 16000);
	world_run(&w, has_one_frame);
	assert_true(w.members[1].moved > 1);
	loop_timer_free(relay.timer);
	world_close(&w);
	close(relay.listener);
	close(relay.fds[0]);
	close(relay.fds[1]);
}

static void test_peer__a_removed_member_can_reconnect_as_a_guest(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, &plain, &plain);
	world_run(&w, is_linked);
	peer_net_remove(w.members[1].net, 2);
	assert_int_equal(w.members[1].session, 0);
	/* The removed member reconnects as a guest. Higher layers decide how to respond. */
	world_run(&w, is_linked_again);
	world_close(&w);
}

static void test_peer__a_link_needs_only_one_side_to_know_the_address(void **state)
{
	struct world w;

	(void)state;
	for (uint64_t id = 1; id <= 2; id++) {
		world_open(&w, &plain, &plain);
		peer_net_remove(w.members[id].net, 3 - id);
		world_run(&w, is_linked);
		world_close(&w);
	}
}

static void test_peer__every_address_of_a_member_is_tried(void **state)
{
	struct address nobody, bound;
	char text[ADDRESS_TEXT_BYTES], urls[256];
	struct world w;
	int holder;

	(void)state;
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &nobody));
	holder = socket_reserve(&nobody, &bound);
	assert_true(holder >= 0);
	world_open(&w, &plain, &plain);
	peer_net_remove(w.members[1].net, 2); /* only 2 dials */
	(void)snprintf(urls, sizeof(urls), "http://%s", address_text(&bound, text));
	(void)snprintf(urls + strlen(urls), sizeof(urls) - strlen(urls), ",http://%s",
		       address_text(&w.members[1].address, text));
	peer_net_put(w.members[2].net, 1, span_str(urls));
	world_run(&w, is_linked);
	world_close(&w);
	close(holder);
}
