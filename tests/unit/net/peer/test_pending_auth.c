/*
 * Tests that unauthenticated connections cannot keep members from connecting to each other.
 */
#include "net/peer/pending_auth.h"

#include <sys/socket.h>
#include <unistd.h>

#include "net/socket.h"
#include "unit/net/peer/keys.h"
#include "unit/unit.h"

enum {
	NOTICE_MS = 60000,
	FLOOD = 3 * PENDING_AUTH_MAX,
	STEP_MS = 20
};

static struct address address_of(const char *text)
{
	struct address address;

	assert_true(address_parse(span_str(text), &address));
	return address;
}

static void test_pending_auth__evicts_the_oldest_within_each_quota(void **state)
{
	struct link links[PENDING_AUTH_MAX + 2] = { { .state = LINK_GREETING } };
	struct link member = { .state = LINK_GREETING,
			       .next = links,
			       .is_expected = true,
			       .address = address_of("10.0.0.1:1") };

	(void)state;
	for (size_t i = 0; i < PENDING_AUTH_MAX + 1; i++)
		links[i] = (struct link){ .state = LINK_GREETING,
					  .next = &links[i + 1],
					  .address = address_of("10.0.0.9:1") };
	links[PENDING_AUTH_MAX + 1] = (struct link){ .state = LINK_UP };
	assert_ptr_equal(pending_auth_select_victim(links, &links[0]), &links[PENDING_AUTH_MAX]);
	assert_null(pending_auth_select_victim(&links[1], &links[1]));
	assert_null(pending_auth_select_victim(&member, &member));

	/* One member's host cannot use up another's quota either. */
	for (size_t i = 0; i < PENDING_AUTH_MAX + 1; i++)
		links[i].is_expected = true;
	assert_null(pending_auth_select_victim(&member, &member));
	assert_ptr_equal(pending_auth_select_victim(links, &links[0]), &links[PENDING_AUTH_MAX]);
}

struct world {
	struct loop *loop;
	struct peer_net *nets[3]; /* indexed by ID: 1 and 2 */
	struct address address; /* address of member 1 */
	struct loop_timer *step, *patience;
	struct tls_credentials *keys;
	bool links[3];
	int stranger;
	unsigned said; /* bytes sent by the stranger */
	char trouble[128];
};

static void on_link(void *arg, uint64_t peer, uint64_t session, bool is_up)
{
	struct world *w = arg;

	(void)session;
	w->links[peer] = is_up;
	if (w->links[1] && w->links[2])
		loop_stop(w->loop);
}

static void on_frame(void *arg, uint64_t peer, uint64_t session, uint8_t type, struct span payload)
{
	(void)arg;
	(void)peer;
	(void)session;
	(void)type;
	(void)payload;
}

static void on_warning(void *arg, uint64_t peer, const struct address *address, const char *what)
{
	struct world *w = arg;

	(void)address;
	if (peer == 0) /* a slow machine also causes warnings about members */
		(void)snprintf(w->trouble, sizeof(w->trouble), "%s", what);
}

static void give_up(void *arg)
{
	(void)arg;
	fail_msg("it took too long");
}

static void open_net(struct world *w, uint64_t id, uint64_t silence_ms)
{
	struct peer_config config = { .loop = w->loop,
				      .cluster = 7,
				      .self = id,
				      .boot = 1,
				      .protocol = "paxos",
				      .keys = w->keys,
				      .on_link = on_link,
				      .on_frame = on_frame,
				      .on_warning = on_warning,
				      .silence_ms = silence_ms,
				      .arg = w };

	w->nets[id] = peer_net_new(&config);
}

static void world_open(struct world *w, uint64_t silence_ms)
{
	struct address_list any = { .count = 1, .all = { address_of("127.0.0.1:0") } }, bound;

	*w = (struct world){ .loop = loop_new(), .keys = keys_open("a") };
	w->patience = loop_timer_new(w->loop, give_up, w);
	loop_timer_set(w->patience, loop_now_ms(w->loop) + NOTICE_MS);
	open_net(w, 1, silence_ms);
	assert_int_equal(peer_net_listen(w->nets[1], &any, &bound, NULL), 0);
	w->address = bound.all[0];
}

static void world_close(struct world *w)
{
	peer_net_free(w->nets[1]);
	peer_net_free(w->nets[2]);
	loop_timer_free(w->patience);
	loop_timer_free(w->step);
	loop_free(w->loop);
	tls_credentials_free(w->keys);
}

static void test_pending_auth__silent_connections_cannot_block_members(void **state)
{
	char text[ADDRESS_TEXT_BYTES];
	int strangers[FLOOD];
	struct world w;

	(void)state;
	world_open(&w, 2 * NOTICE_MS);
	for (size_t i = 0; i < FLOOD; i++) {
		strangers[i] = socket_connect(&w.address);
		assert_true(strangers[i] >= 0);
	}
	open_net(&w, 2, 2 * NOTICE_MS);
	peer_net_put(w.nets[2], 1, span_str(address_text(&w.address, text)));
	loop_run(w.loop);
	assert_non_null(strstr(w.trouble, "too many unauthenticated"));
	for (size_t i = 0; i < FLOOD; i++)
		close(strangers[i]);
	world_close(&w);
}

/* Send the next byte of a TLS record that is never completed, so that the link is never idle. */
static void speak(void *arg)
{
	struct world *w = arg;
	static const char head[] = { TLS_FIRST_BYTE, 3, 1, 3, 0 }; /* 768 bytes follow */
	char byte;

	if (socket_read(w->stranger, &byte, 1) == 0 || socket_error(w->stranger) < 0) {
		loop_stop(w->loop);
		return;
	}
	/* The member may have reset the connection, which the next call notices. */
	(void)!send(w->stranger, w->said < sizeof(head) ? &head[w->said] : "", 1, MSG_NOSIGNAL);
	w->said++;
	loop_timer_set(w->step, loop_now_ms(w->loop) + STEP_MS);
}

static void test_pending_auth__a_slow_sender_cannot_extend_the_auth_timeout(void **state)
{
	struct world w;

	(void)state;
	world_open(&w, 400);
	w.step = loop_timer_new(w.loop, speak, &w);
	w.stranger = socket_connect(&w.address);
	loop_timer_set(w.step, loop_now_ms(w.loop) + STEP_MS);
	loop_run(w.loop);
	assert_string_equal(w.trouble, "did not authenticate in time");
	close(w.stranger);
	world_close(&w);
}
