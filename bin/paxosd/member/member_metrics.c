/*
 * Collects and writes the metrics of a member's replica, store and peer links.
 *
 * A metric has etcd's name and labels if it has the same meaning, so that dashboards made for etcd
 * work. The etcd_debugging_* names are not used, because etcd does not keep them stable.
 */
#include "bin/paxosd/member/member_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/num.h"
#include "core/kv/lease.h"
#include "bin/paxosd/api/loss.h"

#include "base/banned.h"

/* Another member, with everything that its samples need. */
struct peer_row {
	const struct peer_metrics *measured;
	const char *name;
	char id[NUM_TEXT_BYTES];
};

void member_metrics_on_duration(void *arg, enum replica_duration what, uint64_t duration_us)
{
	struct member_metrics *m = arg;

	metrics_observe(what == REPLICA_DURATION_SYNC ? &m->syncs : &m->elections, duration_us);
}

static struct peer_metrics *find_peer(struct member_metrics *m, uint64_t id)
{
	for (size_t i = 0; i < CORE_MEMBERS_MAX; i++)
		if (m->peers[i].id == id)
			return &m->peers[i];
	return NULL;
}

void member_metrics_set_members(struct member_metrics *m, const struct cluster_members *members)
{
	struct peer_metrics kept[CORE_MEMBERS_MAX] = { { .id = 0 } };

	for (uint32_t i = 0; i < members->count; i++) {
		const struct peer_metrics *old = find_peer(m, members->all[i].id);

		if (old != NULL)
			kept[i] = *old;
		kept[i].id = members->all[i].id;
	}
	memcpy(m->peers, kept, sizeof(kept));
}

void member_metrics_on_round_trip(struct member_metrics *m, uint64_t peer, uint64_t duration_us)
{
	struct peer_metrics *p = find_peer(m, peer);

	if (p != NULL)
		metrics_observe(&p->round_trips, duration_us);
}

void member_metrics_on_disconnect(struct member_metrics *m, uint64_t peer)
{
	struct peer_metrics *p = find_peer(m, peer);

	if (p != NULL)
		p->disconnects++;
}

void member_metrics_on_received(struct member_metrics *m, uint64_t peer, size_t size)
{
	struct peer_metrics *p = find_peer(m, peer);

	if (p != NULL)
		p->received_bytes += size;
}

void member_metrics_on_sent(struct member_metrics *m, uint64_t peer, const struct span *parts,
			    size_t count)
{
	struct peer_metrics *p = find_peer(m, peer);

	for (size_t i = 0; p != NULL && i < count; i++)
		p->sent_bytes += parts[i].len;
}

/* Format a member ID in hexadecimal, as etcd does. */
static const char *id_text(uint64_t id, char text[static NUM_TEXT_BYTES])
{
	(void)snprintf(text, NUM_TEXT_BYTES, "%" PRIx64, id);
	return text;
}

/* Write this member's ID and role, and what it knows about the cluster. */
static void write_roles(const struct replica_status *s, struct metrics_writer *w)
{
	const struct cluster_member *self = cluster_members_find(s->members, s->self);
	char id[NUM_TEXT_BYTES];

	metrics_begin(w, "etcd_server_id", METRICS_GAUGE,
		      "Always 1; the label holds this member's ID.");
	metrics_sample(w, &(struct metrics_label){ "server_id", id_text(s->self, id) }, 1, 1);
	metrics_gauge(w, "etcd_server_has_leader", "Whether a leader is known.", s->leader != 0);
	metrics_gauge(w, "etcd_server_is_leader", "Whether this member is the leader.",
		      s->is_leader);
	metrics_gauge(w, "etcd_server_is_learner", "Whether this member is a learner.",
		      self != NULL && self->role != CORE_VOTER);
	metrics_gauge(w, "members", "Members of the cluster.", s->members->count);
	metrics_gauge(w, "epoch", "Epoch of the latest leader.", s->epoch);
}

static void write_consensus(const struct member_metrics *m, const struct replica *replica,
			    const struct replica_status *s, struct metrics_writer *w)
{
	struct replica_counts counts;

	replica_counts(replica, &counts);
	metrics_counter(w, "etcd_server_leader_changes_seen_total",
			"Leaders that this member has seen take office.", counts.leader_changes);
	metrics_histogram(w, "election_duration_seconds",
			  "Time from noticing the loss of a leader until one is known again.",
			  &m->elections);
	metrics_counter(w, "etcd_server_proposals_committed_total",
			"Last committed entry of the log.", s->commit);
	metrics_counter(w, "etcd_server_proposals_applied_total", "Last applied entry of the log.",
			s->applied);
	metrics_gauge(w, "etcd_server_proposals_pending", "Writes that wait to be committed.",
		      counts.pending_writes);
	metrics_counter(w, "etcd_server_proposals_failed_total",
			"Writes that timed out, or found no leader or a full queue.",
			counts.failed_writes);
	metrics_gauge(w, "reads_pending", "Linearizable reads that wait for the leader.",
		      counts.pending_reads);
	metrics_histogram(w, "etcd_disk_wal_fsync_duration_seconds",
			  "Time to sync the write-ahead log.", &m->syncs);
	metrics_gauge(w, "log_bytes", "Size of the log on disk.", s->log_bytes);
	metrics_gauge(w, "snapshot_index", "Last entry of the latest snapshot.", s->snapshot_index);
}

/* Write the store's size, history and alarms. */
static void write_store(const struct replica *replica, const struct replica_status *s,
			struct metrics_writer *w)
{
	struct kv_status kv;

	kv_status(replica_kv(replica), &kv);
	metrics_gauge(w, "etcd_server_quota_backend_bytes", "Maximum size of the store.",
		      s->quota_bytes);
	metrics_gauge(w, "etcd_mvcc_db_total_size_in_bytes",
		      "Size of the store, as it counts toward the quota.", kv.bytes);
	metrics_gauge(w, "etcd_mvcc_db_total_size_in_use_in_bytes",
		      "The same size, because the store is never fragmented.", kv.bytes);
	metrics_gauge(w, "store_history_bytes", "Part of the store that compaction can free.",
		      kv.history_bytes);
	metrics_gauge(w, "store_revision", "Revision of the store.", kv.revision);
	metrics_gauge(w, "store_compact_revision", "Oldest readable revision.",
		      kv.compact_revision);
	metrics_gauge(w, "store_keys", "Number of keys.", kv.key_count);
	metrics_gauge(w, "store_versions", "Versions of all keys.", kv.version_count);
	metrics_gauge(w, "store_leases", "Number of active leases.", kv.lease_count);
	metrics_gauge(w, "store_lease_usage",
		      "Number of leases, counting those of the user with the most leases twice.",
		      kv_lease_usage(replica_kv(replica), NULL));
	metrics_gauge(w, "store_lease_usage_limit", "Usage at which long leases are refused.",
		      KV_LONG_LEASE_USAGE_MAX);
	metrics_gauge(w, "store_loss_pending",
		      "Whether the store was restored, and awaits paxosctl accept-loss.",
		      api_loss_is_pending(replica));
	metrics_begin(w, "alarm_active", METRICS_GAUGE, "Whether any member has this alarm.");
	/* Each array lists the members with that alarm. Unused elements are 0. */
	metrics_sample(w, &(struct metrics_label){ "alarm", "NOSPACE" }, 1, s->no_space[0] != 0);
	metrics_sample(w, &(struct metrics_label){ "alarm", "CORRUPT" }, 1, s->corrupt[0] != 0);
}

/* Fill a row for each other member, and return their number. */
static size_t list_peers(const struct member_metrics *m, const struct replica_status *s,
			 struct peer_row rows[static CORE_MEMBERS_MAX])
{
	size_t count = 0;

	for (const struct peer_metrics *p = m->peers; p < m->peers + CORE_MEMBERS_MAX; p++) {
		const struct cluster_member *member = cluster_members_find(s->peers, p->id);

		if (member == NULL || p->id == s->self)
			continue;
		rows[count] = (struct peer_row){ .measured = p, .name = member->name };
		(void)id_text(p->id, rows[count++].id);
	}
	return count;
}

static void write_link_sample(const struct metrics_writer *w, const char *self,
			      const struct peer_row *row, uint64_t value)
{
	const struct metrics_label labels[] = { { "Local", self },
						{ "Remote", row->id },
						{ "member", row->name } };

	metrics_sample(w, labels, 3, value);
}

/* direction is the name of the label that holds the peer's ID. */
static void write_traffic_sample(const struct metrics_writer *w, const char *direction,
				 const struct peer_row *row, uint64_t value)
{
	const struct metrics_label labels[] = { { direction, row->id }, { "member", row->name } };

	metrics_sample(w, labels, 2, value);
}

static void write_peers(const struct member_metrics *m, const struct peer_net *peers,
			const struct replica_status *s, struct metrics_writer *w)
{
	struct peer_row rows[CORE_MEMBERS_MAX];
	size_t count = list_peers(m, s, rows);
	char self[NUM_TEXT_BYTES];

	(void)id_text(s->self, self);
	metrics_begin(w, "etcd_network_active_peers", METRICS_GAUGE,
		      "Whether the link to another member is up.");
	for (size_t i = 0; i < count; i++)
		write_link_sample(w, self, &rows[i], peer_is_linked(peers, rows[i].measured->id));
	metrics_begin(w, "etcd_network_disconnected_peers_total", METRICS_COUNTER,
		      "Times that the link to another member was lost.");
	for (size_t i = 0; i < count; i++)
		write_link_sample(w, self, &rows[i], rows[i].measured->disconnects);
	metrics_begin(w, "etcd_network_peer_received_bytes_total", METRICS_COUNTER,
		      "Bytes received from another member.");
	for (size_t i = 0; i < count; i++)
		write_traffic_sample(w, "From", &rows[i], rows[i].measured->received_bytes);
	metrics_begin(w, "etcd_network_peer_sent_bytes_total", METRICS_COUNTER,
		      "Bytes sent to another member.");
	for (size_t i = 0; i < count; i++)
		write_traffic_sample(w, "To", &rows[i], rows[i].measured->sent_bytes);
	metrics_begin(w, "etcd_network_peer_round_trip_time_seconds", METRICS_HISTOGRAM,
		      "Round-trip time to another member.");
	for (size_t i = 0; i < count; i++) {
		const struct metrics_label labels[] = { { "To", rows[i].id },
							{ "member", rows[i].name } };

		metrics_histogram_sample(w, labels, 2, &rows[i].measured->round_trips);
	}
}

void member_metrics_write(const struct member_metrics *m, const struct replica *replica,
			  const struct peer_net *peers, struct metrics_writer *w)
{
	struct replica_status status;

	replica_status(replica, &status);
	write_roles(&status, w);
	write_consensus(m, replica, &status, w);
	write_store(replica, &status, w);
	write_peers(m, peers, &status, w);
}
