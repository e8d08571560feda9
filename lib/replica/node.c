/*
 * Implements the basic services that all modules of a replica use: keeps the table of connections
 * (links) to the other members, sends messages (frames) over them, and stops the replica after a
 * fatal error.
 */
#include "replica/node.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/limit.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	WHY_BYTES = LIMIT_ERR_BYTES + 100
};

void replica_node_fail(struct replica_node *node, const char *what, int error)
{
	char why[WHY_BYTES];
	struct err err;

	if (node->has_failed)
		return;
	node->has_failed = true;
	err_set_errno(&err, error);
	(void)snprintf(why, sizeof(why), "%.90s: %s", what, err.text);
	node->config.on_failure(node->config.failure_arg, why);
}

void replica_node_report_duration(const struct replica_node *node, enum replica_duration what,
				  uint64_t duration_us)
{
	if (node->config.on_duration != NULL)
		node->config.on_duration(node->config.duration_arg, what, duration_us);
}

uint64_t replica_node_session(const struct replica_node *node, uint64_t peer)
{
	for (size_t i = 0; i < REPLICA_LINKS_MAX; i++)
		if (node->links[i].peer == peer)
			return node->links[i].session;
	return 0;
}

bool replica_node_set_link(struct replica_node *node, uint64_t peer, uint64_t session, bool is_up,
			   uint64_t *old_out)
{
	const size_t none = REPLICA_LINKS_MAX;
	size_t at, first_free = none;
	uint64_t old = 0;

	assert(peer != 0);
	/* Find the peer's slot, or else the first free one. A search that fails ends at `none`. */
	for (at = 0; at < REPLICA_LINKS_MAX && node->links[at].peer != peer; at++)
		if (node->links[at].peer == 0 && first_free == none)
			first_free = at;
	if (at == none)
		at = first_free;
	if (at == none)
		return false; /* the table is full */
	if (!is_up && node->links[at].session != session)
		return false; /* the session that closed is not the current one */
	if (node->links[at].peer == peer && node->links[at].session != 0)
		old = node->links[at].session;
	node->links[at].peer = is_up ? peer : 0;
	node->links[at].session = is_up ? session : 0;
	*old_out = old;
	return true;
}

void replica_node_send(struct replica_node *node, uint64_t peer, uint64_t session,
		       enum replica_frame type, const uint64_t *numbers, size_t count,
		       struct span bytes)
{
	uint8_t head[REPLICA_FRAME_NUMBERS_MAX * sizeof(uint64_t)];
	struct wire_writer w = wire_writer(head, sizeof(head));
	struct span parts[2];

	for (size_t i = 0; i < count; i++)
		wire_put_u64(&w, numbers[i]);
	parts[0] = span_of(head, w.used);
	parts[1] = bytes;
	node->config.send(node->config.send_arg, peer, session, (uint8_t)type, parts, 2);
}

void replica_node_request_read_index(struct replica_node *node, uint64_t id, struct span leases)
{
	replica_node_send(node, node->leader, replica_node_session(node, node->leader),
			  REPLICA_FRAME_READ, &id, 1, leases);
}
