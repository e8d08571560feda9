/*
 * The network side of a group member.
 *
 * All members share the group's key, and each signs with a key derived from it, as observers do. A
 * member keeps contacting its seeds, less often once it has found a peer, because a seed may start
 * later and know other members. Seed names are resolved on every attempt, as addresses can change.
 */
#include "monitor/group.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#include "base/mem.h"
#include "net/lookup.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/random.h"

#include "base/banned.h"

enum {
	BUFFER_BYTES = 4 << 20,
	BATCHES_MAX = 16, /* per loop iteration */
	JOIN_INTERVALS = 10, /* between join requests once another member is known */
	IPV4_BYTES = 4,
	IPV6_BYTES = 16
};

struct group {
	struct group_config config;
	struct keyring_key key;
	struct swim *swim;
	uint64_t number; /* sequence number of the last frame sent */
	int fd;
	bool is_v6;
	struct loop_poll *poll;
	struct loop_timer *timer, *join_timer;
	int wait_count; /* intervals until the next join request */
	bool is_resolving, is_duplicate_reported, is_unknown_reported, has_left;
	struct udp_batch batch;
};

/* --- Addresses. IPv4-mapped IPv6 addresses are normalized to IPv4. */

static const uint8_t mapped[IPV6_BYTES - IPV4_BYTES] = { [10] = 0xff, [11] = 0xff };

static struct gossip_address to_gossip_address(const struct address *a)
{
	const struct sockaddr_in *v4 = (const void *)a->bytes;
	const struct sockaddr_in6 *v6 = (const void *)a->bytes;
	bool is_v4 = v4->sin_family == AF_INET;
	const uint8_t *ip = is_v4 ? (const uint8_t *)&v4->sin_addr : v6->sin6_addr.s6_addr;
	struct gossip_address address = { .size = 0 };

	if (!is_v4 && memcmp(ip, mapped, sizeof(mapped)) == 0) {
		ip += sizeof(mapped);
		is_v4 = true;
	}
	address.size = is_v4 ? IPV4_BYTES : IPV6_BYTES;
	memcpy(address.bytes, ip, address.size);
	memcpy(address.bytes + address.size, &v6->sin6_port, 2); /* same offset as sin_port */
	address.size += 2;
	return address;
}

/* Convert an address for an IPv4 or IPv6 socket. Return false if that socket cannot reach it. */
static bool to_socket_address(const struct gossip_address *address, bool is_v6, struct address *out)
{
	size_t size = address->size - 2u;
	struct sockaddr_in v4 = { .sin_family = AF_INET };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6 };

	*out = (struct address){ .size = 0 };
	if (!is_v6 && size == IPV4_BYTES) {
		memcpy(&v4.sin_addr, address->bytes, size);
		memcpy(&v4.sin_port, address->bytes + size, 2);
		memcpy(out->bytes, &v4, sizeof(v4));
		out->size = sizeof(v4);
	} else if (is_v6) {
		memcpy(v6.sin6_addr.s6_addr, mapped, sizeof(mapped));
		memcpy(v6.sin6_addr.s6_addr + IPV6_BYTES - size, address->bytes, size);
		memcpy(&v6.sin6_port, address->bytes + size, 2);
		memcpy(out->bytes, &v6, sizeof(v6));
		out->size = sizeof(v6);
	}
	return out->size > 0;
}

const char *group_address_text(const struct gossip_address *address,
			       char text[static ADDRESS_TEXT_BYTES])
{
	struct address converted;

	if (address->size == 0)
		return "-";
	/* This cannot fail, because the socket family matches the address. */
	(void)to_socket_address(address, address->size > IPV4_BYTES + 2, &converted);
	return address_text(&converted, text);
}

/* --- Datagrams. */

static void send_message(void *arg, const struct gossip_address *to, struct span message)
{
	struct group *g = arg;
	struct heartbeat h = { .type = HEARTBEAT_GOSSIP,
			       .incarnation = swim_members(g->swim)->all[0].incarnation,
			       .number = ++g->number,
			       .output = message,
			       .name = span_str(g->config.name) };
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	struct address address;
	size_t size = heartbeat_sign(&h, keyring_use(g->config.keys, &g->key), frame);

	if (to_socket_address(to, g->is_v6, &address))
		(void)udp_send(g->fd, &address, span_of(frame, size)); /* SWIM tolerates loss */
}

static void on_change(void *arg, const struct membership_entry *e)
{
	const struct group *g = arg;

	g->config.on_change(g->config.arg, e);
}

static void arm(struct group *g)
{
	loop_timer_set(g->timer, swim_due_us(g->swim) / 1000 + 1);
}

static void receive_datagram(struct group *g, struct span frame, const struct address *from)
{
	struct swim_sender sender;
	struct keyring_key key;
	struct heartbeat h;

	if (heartbeat_read(&h, frame) < 0 || h.type != HEARTBEAT_GOSSIP ||
	    !keyring_find(g->config.keys, KEYRING_OBSERVER, h.name, h.key_number, &key) ||
	    !heartbeat_verify(keyring_use(g->config.keys, &key), frame))
		return;
	sender = (struct swim_sender){ .name = h.name,
				       .incarnation = h.incarnation,
				       .number = h.number,
				       .address = to_gossip_address(from) };
	if (swim_receive(g->swim, &sender, h.output, clock_now_us()) || g->is_duplicate_reported)
		return;
	g->is_duplicate_reported = true;
	log_warning("another member is also named %s; hint: give each member a unique --name",
		    g->config.name);
}

static void on_readable(void *arg, unsigned events)
{
	struct group *g = arg;
	int count = UDP_BATCH;

	(void)events;
	for (int i = 0; i < BATCHES_MAX && count == UDP_BATCH; i++) {
		count = udp_receive(g->fd, &g->batch);
		for (int j = 0; j < count; j++)
			receive_datagram(g, g->batch.datagrams[j], &g->batch.from[j]);
	}
	arm(g);
}

static void on_timer(void *arg)
{
	struct group *g = arg;

	swim_tick(g->swim, clock_now_us());
	arm(g);
}

/* --- Seed members. */

static void on_resolved(void *arg, const struct lookup *found)
{
	struct group *g = arg;

	g->is_resolving = false;
	if (g->has_left)
		return;
	if (found->result < 0 && !g->is_unknown_reported)
		log_warning("--join %s: %s; retrying", g->config.join, found->err.text);
	g->is_unknown_reported = found->result < 0;
	for (uint32_t i = 0; i < found->list.count; i++) {
		struct gossip_address address = to_gossip_address(&found->list.all[i]);

		swim_join(g->swim, &address);
	}
}

static void join(void *arg)
{
	struct group *g = arg;
	bool is_alone = swim_members(g->swim)->alive_count == 1;

	if (!g->is_resolving && (is_alone || g->wait_count == 0)) {
		g->is_resolving = true;
		g->wait_count = JOIN_INTERVALS;
		lookup_begin(g->config.loop, span_str(g->config.join), 0, on_resolved, g);
	}
	g->wait_count -= g->wait_count > 0;
	loop_timer_set(g->join_timer, loop_now_ms(g->config.loop) + g->config.interval_ms);
}

/* --- Lifecycle. */

int group_open(struct group **out, const struct group_config *config, const struct address *listen,
	       struct err *err)
{
	struct group *g = mem_zalloc(1, sizeof(*g));
	uint64_t now_us = clock_wall_ms() * 1000;
	struct swim_config swim = { .name = span_str(config->name),
				    .incarnation = now_us,
				    .interval_us = config->interval_ms * 1000,
				    .send = send_message,
				    .on_change = on_change,
				    .arg = g };
	int r = 0;

	g->config = *config;
	g->number = now_us;
	g->key = keyring_newest(config->keys, KEYRING_OBSERVER, swim.name);
	g->is_v6 = address_sockaddr(listen)->sa_family == AF_INET6;
	g->fd = udp_listen(listen, BUFFER_BYTES);
	if (g->fd < 0)
		r = err_set_errno(err, g->fd);
	random_fill(&swim.seed, sizeof(swim.seed));
	if (r < 0) {
		group_free(g);
		return r;
	}
	g->swim = swim_new(&swim);
	g->timer = loop_timer_new(config->loop, on_timer, g);
	g->join_timer = loop_timer_new(config->loop, join, g);
	g->poll = loop_poll_new(config->loop, g->fd, on_readable, g);
	loop_poll_set(g->poll, LOOP_READABLE);
	if (config->join != NULL)
		join(g);
	arm(g);
	*out = g;
	return 0;
}

void group_leave(struct group *g)
{
	if (g->has_left)
		return;
	g->has_left = true;
	swim_leave(g->swim);
	loop_timer_set(g->timer, UINT64_MAX);
	loop_timer_set(g->join_timer, UINT64_MAX);
	loop_poll_set(g->poll, 0);
}

void group_free(struct group *g)
{
	if (g == NULL)
		return;
	if (g->swim != NULL)
		group_leave(g);
	swim_free(g->swim);
	loop_timer_free(g->timer);
	loop_timer_free(g->join_timer);
	loop_poll_free(g->poll);
	(void)fd_close(g->fd);
	mem_free(g);
}
