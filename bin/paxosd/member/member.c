/*
 * Runs one paxosd member from startup to shutdown, and connects its components: the replica, the
 * links (connections) to the other members, and the client API.
 *
 * Each component is opened after the components on which it depends. At shutdown, the member stops
 * accepting clients, waits for the pending responses to be sent, and then closes the remaining
 * connections.
 */
#include "bin/paxosd/member/member.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "base/num.h"
#include "base/version.h"
#include "codec/wire.h"
#include "core/consensus/core.h"
#include "daemon/audit.h"
#include "daemon/metrics_server.h"
#include "daemon/run.h"
#include "net/http/http_server.h"
#include "net/loop.h"
#include "net/peer/peer.h"
#include "os/log_queue.h"
#include "os/random.h"
#include "replica/replica.h"
#include "storage/quarantine.h"
#include "bin/paxosd/api/api.h"
#include "bin/paxosd/grpc/service.h"
#include "bin/paxosd/member/addresses.h"
#include "bin/paxosd/member/advertise.h"
#include "bin/paxosd/member/data_setup.h"
#include "bin/paxosd/member/hints.h"
#include "bin/paxosd/member/member_metrics.h"
#include "bin/paxosd/member/progress.h"

#include "base/banned.h"

enum {
	CHECK_MS = 500, /* interval for checking membership and leadership */
	CHECKS_BEFORE_HINT = 6, /* checks before logging the members that are still awaited */
	CHECKS_PER_REMINDER = 1200, /* checks between warnings that addresses still differ */
	ORIGIN_BYTES = 256, /* a longer HTTP Origin header is truncated in the log */
	SNAPSHOT_ERROR_MS = 10000, /* minimum interval between logged snapshot failures */
	FRAME_GENERATION = UINT8_MAX, /* a frame type that the replica does not use */
	DRAIN_STEP_MS = 10,
	DRAIN_MS = 3000,
	HAND_OVER_MS = 500 /* time before trying the next candidate for leader */
};

struct member_context {
	struct settings *settings;
	struct daemon_settings *source; /* loads and reloads settings->config */
	const struct daemon_log *log;
	struct loop *loop;
	struct data_setup data;
	struct replica *replica;
	struct peer_net *peers;
	struct api *api;
	struct http_server *http;
	struct api_grpc *grpc;
	struct member_metrics metrics;
	struct metrics_source metrics_source; /* for the client port and for --metrics */
	struct opt_texts origins; /* borrowed by http */
	struct audit *audit;
	struct metrics_server *metrics_server; /* NULL without --metrics */
	struct loop_timer *check_timer, *drain_timer;
	uint64_t drain_until_ms; /* 0 until a shutdown has begun */
	bool was_signaled; /* SIGTERM or SIGINT has arrived */
	uint64_t hand_over_ms; /* when to try the next candidate; 0: no transfer is pending */
	struct cluster_members members; /* the member list as last passed to `peers` */
	struct cluster_member self; /* this member; its client URLs derive from its peer address */
	uint32_t check_count; /* calls of check_periodically */
	uint64_t leader, epoch;
	uint64_t log_position; /* commit index plus epoch when the generations last advanced */
	enum incarnation_verdict verdict; /* result of the last check in on_evidence */
	bool has_unsaved_generations; /* the last attempt to save the generations failed */
	uint64_t next_progress_ms; /* see progress_report_lag */
	uint64_t snapshot_failures;
	uint64_t next_snapshot_error_ms; /* failures before this time are only counted */
	bool is_full; /* whether the store was last logged as full */
	bool is_stalled; /* whether the disk was last logged as stalled */
	enum exit_code code; /* exit status */
};

/* --- Callbacks between the components */

static const char *name_of(const struct member_context *m, uint64_t id)
{
	const struct cluster_member *found = cluster_members_find(&m->members, id);

	if (found == NULL)
		return "?";
	return found->name[0] != '\0' ? found->name : found->peer_urls; /* not joined yet */
}

/*
 * Tell the replica that the link to a peer is up or down. For a new link, also advance this data
 * directory's generation (its version counter), with which the peer can detect a rollback.
 */
static void on_link(void *arg, uint64_t peer, uint64_t session, bool is_up)
{
	struct member_context *m = arg;

	DAEMON_LOG(m->log, INFO, "peer", is_up ? "linked" : "link lost", "member",
		   name_of(m, peer));
	if (!is_up)
		member_metrics_on_disconnect(&m->metrics, peer);
	replica_on_link(m->replica, peer, session, is_up);
	if (is_up) {
		incarnations_advance(&m->data.incarnations.known, peer);
		m->data.incarnations.is_dirty = true;
		incarnation_file_flush(&m->data.incarnations);
	}
}

static void on_frame(void *arg, uint64_t peer, uint64_t session, uint8_t type, struct span payload)
{
	struct member_context *m = arg;
	struct wire w = wire_reader(payload);

	member_metrics_on_received(&m->metrics, peer, payload.len);
	if (type != FRAME_GENERATION)
		replica_on_frame(m->replica, peer, session, type, payload);
	else if (incarnations_observe(&m->data.incarnations.known, peer, wire_u64(&w)))
		m->data.incarnations.is_dirty = true;
}

static void on_moving(void *arg, uint64_t peer, uint64_t session)
{
	struct member_context *m = arg;

	replica_on_activity(m->replica, peer, session);
}

static void on_round_trip(void *arg, uint64_t peer, uint64_t duration_us)
{
	struct member_context *m = arg;

	member_metrics_on_round_trip(&m->metrics, peer, duration_us);
}

static uint64_t answer_ms(void *arg, uint64_t peer)
{
	const struct member_context *m = arg;

	return peer_answer_ms(m->peers, peer);
}

static bool is_proven(void *arg, uint64_t peer)
{
	const struct member_context *m = arg;

	return peer_is_authenticated(m->peers, peer);
}

/*
 * Log a problem with a link. peer is 0 if the other side is unidentified, and address is NULL if no
 * single connection is concerned. A refused connection of an unidentified peer goes to the audit
 * log.
 */
static void on_warning(void *arg, uint64_t peer, const struct address *address, const char *what)
{
	struct member_context *m = arg;
	char text[ADDRESS_TEXT_BYTES];

	if (peer == 0 && address != NULL)
		audit_auth_failure(m->audit, &(struct audit_event){ .what = "peer refused",
								    .address = address,
								    .detail = what });
	else if (address == NULL)
		DAEMON_LOG(m->log, WARNING, "peer", "no link", "member", name_of(m, peer), "why",
			   what);
	else
		DAEMON_LOG(m->log, WARNING, "peer", "no link", "member", name_of(m, peer),
			   "address", address_text(address, text), "why", what);
	if (peer != 0)
		hints_no_link(what, m->log);
}

static void send_frame(void *arg, uint64_t peer, uint64_t session, uint8_t type,
		       const struct span *parts, size_t count)
{
	struct member_context *m = arg;

	member_metrics_on_sent(&m->metrics, peer, parts, count);
	peer_send(m->peers, peer, session, type, parts, count);
}

/* Exit immediately: a member that does not know what is on its disk must not send anything. */
static void exit_after_failure(const struct member_context *m, const char *why, const char *hint)
{
	DAEMON_LOG(m->log, ERROR, "disk",
		   "exiting after a storage failure; check the disk, "
		   "then restart the member",
		   "why", why, "hint", hint);
	log_queue_flush();
	_exit(EXIT_IO);
}

static void on_failure(void *arg, const char *why)
{
	exit_after_failure(arg, why, "");
}

static void check_directory(struct member_context *m)
{
	struct err err;

	if (data_directory_check_unchanged(&m->data.directory, m->settings->data, &err) < 0)
		on_failure(m, err.text);
}

static void on_snapshot_failure(void *arg, int error)
{
	struct member_context *m = arg;
	struct err err;

	m->snapshot_failures++;
	if (loop_now_ms(m->loop) < m->next_snapshot_error_ms)
		return;
	m->next_snapshot_error_ms = loop_now_ms(m->loop) + SNAPSHOT_ERROR_MS;
	(void)err_set_errno(&err, error);
	DAEMON_LOG(m->log, ERROR, "disk", "cannot write or open a snapshot; will retry", "data",
		   m->settings->data, "why", err.text, "hint", err.hint);
}

static void on_snapshot_rejected(void *arg, const char *path, const struct err *why)
{
	struct member_context *m = arg;

	m->snapshot_failures++;
	DAEMON_LOG(m->log, ERROR, "disk", "cannot load a snapshot", "file", path, "why", why->text,
		   "hint", why->hint);
}

/*
 * Exit immediately, because this member must neither vote nor respond any more. Mark the data
 * directory first, so that the member cannot be restarted with it.
 */
static void quarantine(struct member_context *m, const char *why, const char *reported_by,
		       enum exit_code code)
{
	struct err err;

	DAEMON_LOG(m->log, ERROR, "cluster", why, "reported_by", reported_by);
	hints_replace_member(&m->members, m->settings, m->log);
	if (quarantine_mark(m->settings->data, why, &err) < 0)
		DAEMON_LOG(m->log, ERROR, "disk", "do not restart this member", "why", err.text,
			   "hint", err.hint);
	log_queue_flush();
	_exit((int)code);
}

static void on_differs(void *arg)
{
	quarantine(arg, "exiting because this member's store differs from that of the majority",
		   "majority", EXIT_MALFORMED);
}

/* --- Detecting a lost or rolled-back data directory (core/cluster/incarnations) */

/*
 * Record the incarnation (the random ID) of a member's data directory. The record is made durable
 * at once, so that a crash cannot erase it after the link is up.
 */
static void record_incarnation(struct member_context *m, uint64_t id, uint64_t incarnation)
{
	struct err err;

	if (incarnations_put(&m->data.incarnations.known, &m->members, id, incarnation) &&
	    incarnation_file_save(&m->data.incarnations, &err) < 0)
		exit_after_failure(m, err.text, err.hint);
}

static struct peer_evidence on_hello(void *arg, uint64_t peer, uint64_t incarnation)
{
	struct member_context *m = arg;
	const struct incarnation_record *record;

	record_incarnation(m, peer, incarnation);
	record = incarnations_find(&m->data.incarnations.known, peer);
	return (struct peer_evidence){ record->incarnation, record->generation };
}

/*
 * Compare what a peer remembers about this member's data directory (the evidence) with the actual
 * directory, and return whether they are consistent. A new member starts to take part in consensus
 * once enough peers have confirmed it in this way.
 */
static bool on_evidence(void *arg, uint64_t peer, struct peer_evidence evidence)
{
	struct member_context *m = arg;
	const struct data_directory *own = &m->data.directory;

	m->verdict = incarnations_check(
		&m->data.incarnations.known, own->incarnation,
		(struct incarnation_evidence){ peer, evidence.incarnation, evidence.generation });
	if (m->verdict == INCARNATION_CURRENT && newcomer_confirm(&m->data.newcomer, peer)) {
		record_incarnation(m, own->member, own->incarnation);
		peer_net_begin(m->peers);
	}
	return m->verdict == INCARNATION_CURRENT;
}

static void on_lost(void *arg, uint64_t peer)
{
	struct member_context *m = arg;

	quarantine(m,
		   m->verdict == INCARNATION_LOST
			   ? "exiting because this member has lost its data directory"
			   : "exiting because the data directory was rolled back to an old copy",
		   name_of(m, peer), EXIT_DENIED);
}

/*
 * If the log has changed, advance this directory's generation (its version counter) for each linked
 * peer. The peers can then detect a rollback to a copy that was taken before the change.
 */
static void advance_generations(struct member_context *m, const struct replica_status *status)
{
	struct incarnation_file *file = &m->data.incarnations;
	bool has_log_changed = m->log_position != status->commit + status->epoch;

	m->log_position = status->commit + status->epoch;
	for (uint32_t i = 0; i < file->known.count && has_log_changed; i++)
		if (peer_is_linked(m->peers, file->known.all[i].peer)) {
			incarnations_advance(&file->known, file->known.all[i].peer);
			file->is_dirty = true;
		}
	incarnation_file_flush(file);
}

/*
 * Send each peer the generation (the version counter of this data directory) that has just become
 * durable, with which the peer can detect a rollback. If the save has failed, log that once; the
 * next periodic check retries it.
 */
static void on_generations_saved(void *arg, const struct incarnations *saved, const struct err *err)
{
	struct member_context *m = arg;

	if (err != NULL && !m->has_unsaved_generations)
		DAEMON_LOG(m->log, WARNING, "disk",
			   "cannot save the records that detect a rollback; will retry", "why",
			   err->text, "hint", err->hint);
	m->has_unsaved_generations = err != NULL;
	for (uint32_t i = 0; i < saved->count && err == NULL; i++) {
		uint64_t peer = saved->all[i].peer;
		uint8_t bytes[sizeof(uint64_t)];
		struct wire_writer w = wire_writer(bytes, sizeof(bytes));
		struct span part = span_of(bytes, sizeof(bytes));

		wire_put_u64(&w, saved->all[i].own_generation);
		peer_send(m->peers, peer, peer_session(m->peers, peer), FRAME_GENERATION, &part, 1);
	}
}

/* --- Callbacks of the HTTP server and the loop */

static void on_refused_origin(void *arg, const struct address *address, struct span origin)
{
	struct member_context *m = arg;
	char text[ORIGIN_BYTES];

	(void)snprintf(text, sizeof(text), "%.*s", (int)origin.len, origin.data);
	audit_refusal(m->audit, &(struct audit_event){ .what = "origin not allowed",
						       .address = address,
						       .detail = text });
}

static void on_loop_turn(void *arg)
{
	struct member_context *m = arg;

	if (m->replica != NULL)
		replica_turn(m->replica);
}

/* --- Monitoring */

/* Write all metrics of the member, for /metrics. */
static void write_metrics(void *arg, struct metrics_writer *w)
{
	const struct member_context *m = arg;
	const struct tls_credentials *tls = m->settings->credentials.clients;

	member_metrics_write(&m->metrics, m->replica, m->peers, w);
	metrics_counter(w, "snapshot_failures_total",
			"Snapshots that could not be written or opened.", m->snapshot_failures);
	api_write_metrics(m->api, w);
	metrics_gauge(w, "client_connections", "Open connections of clients.",
		      http_server_connections(m->http));
	metrics_counter(w, "etcd_network_client_grpc_received_bytes_total",
			"Bytes received from clients.", http_server_received_bytes(m->http));
	metrics_counter(w, "etcd_network_client_grpc_sent_bytes_total", "Bytes sent to clients.",
			http_server_sent_bytes(m->http));
	metrics_plaintext(w, http_server_plaintext_connections(m->http),
			  http_server_plaintext_requests(m->http));
	metrics_tls_issuers(w, tls);
	audit_write_metrics(m->audit, w);
	daemon_settings_write_metrics(m->source, w);
	metrics_tls_expiry(w, tls_credentials_expiry(tls));
}

/* Implement the health check named "serving". bin/paxosd/api/info.c has the other checks. */
static const char *why_not_ready(void *arg)
{
	const struct member_context *m = arg;
	const struct tls_credentials *tls = m->settings->credentials.clients;

	if (m->drain_until_ms != 0)
		return "shutting down";
	return tls == NULL ? NULL : tls_credentials_why_expired(tls_credentials_expiry(tls));
}

static bool serve_checks(void *arg, struct http_request *request)
{
	const struct member_context *m = arg;

	return api_serve_checks(m->api, request);
}

/* --- Shutdown */

/* Ask the next connected voter to take over, so that clients need not wait for an election. */
static void transfer_leadership(struct member_context *m)
{
	m->hand_over_ms = replica_hand_over(m->replica) ? loop_now_ms(m->loop) + HAND_OVER_MS : 0;
}

/* Return whether a leadership transfer is in progress. On a timeout, try the next candidate. */
static bool is_transfer_pending(struct member_context *m, const struct replica_status *status)
{
	if (m->hand_over_ms == 0)
		return false;
	if (!status->is_leader) {
		DAEMON_LOG(m->log, INFO, "cluster", "handed over", "leader",
			   name_of(m, status->leader));
		m->hand_over_ms = 0;
	} else if (loop_now_ms(m->loop) >= m->hand_over_ms) {
		transfer_leadership(m);
	}
	return m->hand_over_ms != 0;
}

/*
 * Poll during shutdown. Stop the event loop once all responses are sent and leadership has been
 * handed over, or when the time for that has run out.
 */
static void on_drain(void *arg)
{
	struct member_context *m = arg;
	uint64_t now_ms = loop_now_ms(m->loop);
	struct replica_status status;
	bool is_handing_over, is_drained;

	replica_status(m->replica, &status);
	is_handing_over = is_transfer_pending(m, &status);
	is_drained = http_server_waiting(m->http) == 0 && !is_handing_over;
	if (is_drained || now_ms >= m->drain_until_ms) {
		api_stop(m->api);
		loop_stop(m->loop);
	} else {
		loop_timer_set(m->drain_timer, now_ms + DRAIN_STEP_MS);
	}
}

static void start_shutdown(struct member_context *m)
{
	m->drain_until_ms = loop_now_ms(m->loop) + DRAIN_MS;
	replica_abandon_snapshot(m->replica); /* or the loop would wait for it */
	incarnation_file_flush(&m->data.incarnations);
	http_server_drain(m->http);
	loop_timer_set(m->drain_timer, 0);
}

/* Handle SIGTERM or SIGINT: hand over the leadership, and start an orderly shutdown. */
static void on_signal(void *arg)
{
	struct member_context *m = arg;

	if (m->was_signaled) { /* second signal: do not wait for the disk */
		log_queue_flush();
		_exit((int)m->code);
	}
	m->was_signaled = true;
	DAEMON_LOG(m->log, INFO, "daemon", "ending");
	if (m->drain_until_ms != 0)
		return; /* the member's removal has already started the shutdown */
	transfer_leadership(m);
	start_shutdown(m);
}

/* --- Membership */

/* Update the peer links to match the membership in the log. */
static void set_members(struct member_context *m, const struct cluster_members *current)
{
	struct cluster_members before = m->members;

	if (memcmp(&before, current, sizeof(before)) == 0)
		return;
	m->members = *current;
	member_metrics_set_members(&m->metrics, current);
	for (uint32_t i = 0; i < before.count; i++)
		if (cluster_members_find(current, before.all[i].id) == NULL)
			peer_net_remove(m->peers, before.all[i].id);
	for (uint32_t i = 0; i < current->count; i++) {
		const struct cluster_member *member = &current->all[i];

		addresses_put(m->settings, member, m->peers);
		addresses_report(m->settings, cluster_members_find(&before, member->id), member,
				 m->log);
	}
}

/*
 * Run the periodic checks: follow changes of the membership and the leader, keep the records that
 * detect a rollback current, and log conditions that need the operator's attention.
 */
static void check_periodically(void *arg)
{
	struct member_context *m = arg;
	struct replica_status status;
	char epoch[NUM_TEXT_BYTES];

	check_directory(m);
	replica_status(m->replica, &status);
	set_members(m, status.peers);
	if (status.is_removed && m->drain_until_ms == 0) {
		DAEMON_LOG(m->log, ERROR, "cluster",
			   "exiting because this member was removed from the cluster", "name",
			   m->settings->name);
		m->code = EXIT_DENIED;
		start_shutdown(m);
	}
	if (status.leader != m->leader || status.epoch != m->epoch) {
		m->leader = status.leader;
		m->epoch = status.epoch;
		epoch[num_put(status.epoch, epoch)] = '\0';
		if (status.leader == 0)
			DAEMON_LOG(m->log, WARNING, "cluster", "no leader", "epoch", epoch);
		else
			DAEMON_LOG(m->log, INFO, "cluster", "leader", "member",
				   name_of(m, status.leader), "epoch", epoch);
	}
	advance_generations(m, &status);
	progress_report_lag(&m->next_progress_ms, &status, loop_now_ms(m->loop), m->log);
	hints_store_full(&m->is_full, status.no_space[0] != 0 /* any NOSPACE alarm */, m->log);
	hints_disk_stalled(&m->is_stalled, status.is_disk_stalled, m->log);
	/* Once, shortly after the start, say which members a new member still waits for. */
	if (m->check_count++ == CHECKS_BEFORE_HINT)
		hints_waiting_for_peers(&m->data.newcomer, m->log);
	/* At long intervals, repeat the warnings about differing peer addresses. */
	for (uint32_t i = 0; i < m->members.count && m->check_count % CHECKS_PER_REMINDER == 0; i++)
		addresses_report(m->settings, NULL, &m->members.all[i], m->log);
	loop_timer_set(m->check_timer, loop_now_ms(m->loop) + CHECK_MS);
}

/* Close the components, each before those on which it depends. */
static void close_all(struct member_context *m)
{
	metrics_server_free(m->metrics_server);
	api_grpc_free(m->grpc);
	http_server_free(m->http);
	api_free(m->api);
	audit_free(m->audit);
	replica_close(m->replica);
	peer_net_free(m->peers);
	loop_timer_free(m->check_timer);
	loop_timer_free(m->drain_timer);
	data_setup_close(&m->data);
	if (loop_has_background(m->loop)) { /* do not wait for a stalled name lookup */
		log_queue_flush();
		_exit((int)m->code);
	}
	loop_free(m->loop);
}

/* --- Reloading */

/* Apply the reloadable settings that decide which clients are served. */
static void set_client_policy(struct member_context *m)
{
	const struct settings *settings = m->settings;
	char urls[CORE_ADDRESS_BYTES_MAX + 1];

	advertise_urls(settings, settings->config, &m->self, urls);
	advertise_check_certificate(settings, urls, m->log);
	m->origins = settings->config->allow_origin;
	http_server_set_tls(m->http, settings->credentials.clients,
			    settings->config->allows_plaintext);
	api_set_needs_passwords(m->api, settings_needs_passwords(settings));
	api_set_watch_progress_ms(m->api, settings->config->watch_progress_ms);
}

/* Pass the reloadable settings of c, and the advertised client URLs, to the replica. */
static int reconfigure_replica(struct member_context *m, const struct paxosd_config *c,
			       struct err *err)
{
	char urls[CORE_ADDRESS_BYTES_MAX + 1];

	advertise_urls(m->settings, c, &m->self, urls);
	return replica_reconfigure(
		m->replica,
		&(struct replica_settings){ .client_urls = urls,
					    .election_ms = c->election_ms,
					    .quota_bytes = c->quota_bytes,
					    .keep_revisions = c->keep_revisions,
					    .keep_ms = c->keep_ms,
					    .keep_bytes = c->keep_bytes,
					    .auto_compact =
						    (enum replica_auto_compact)c->auto_compact },
		err);
}

static bool has_peer_key(const struct credentials *credentials)
{
	return credentials->peers != NULL;
}

/*
 * Adopt new settings and credentials, after SIGHUP. A reload that fails changes nothing, because
 * reconfiguring the replica is both the last step that can fail and the first step that has an
 * effect.
 */
static int on_reload(void *arg, const void *values, struct err *err)
{
	struct member_context *m = arg;
	struct settings *settings = m->settings;
	/* A --dev member has no configuration file, and keeps the settings from its parent. */
	const struct paxosd_config *config =
		settings->config->dev_members != 0 ? settings->config : values;
	struct credentials fresh;
	int r = credentials_open(&fresh, config, err);

	if (r == 0 && has_peer_key(&fresh) != has_peer_key(&settings->credentials))
		r = err_set(
			err, -EINVAL,
			"--key-file: adding the first key or removing the last requires a restart");
	if (r == 0)
		r = reconfigure_replica(m, config, err);
	if (r == 0) {
		settings->config = config;
		credentials_replace(&settings->credentials, &fresh);
		set_client_policy(m);
		http_server_close_revoked(m->http);
		if (has_peer_key(&settings->credentials))
			peer_net_renew(m->peers); /* reconnect with the new key */
	}
	credentials_release(&fresh);
	return r;
}

/* --- Startup */

/* Load the replica from the data directory. At the first start, record that its log exists. */
static int open_replica(struct member_context *m, struct err *err)
{
	const struct paxosd_config *options = m->settings->config;
	int r;
	struct replica_config config = {
		.loop = m->loop,
		.dir = m->settings->data,
		.protocol = m->data.directory.protocol,
		.cluster = m->data.directory.cluster,
		.self = m->data.directory.member,
		.secret = m->data.directory.secret,
		.boot = m->data.directory.boot,
		.had_log = m->data.directory.has_log,
		.members = m->data.first,
		.send = send_frame,
		.answer_ms = answer_ms,
		.is_proven = is_proven,
		.send_arg = m,
		.on_failure = on_failure,
		.on_differs = on_differs,
		.on_snapshot_failure = on_snapshot_failure,
		.on_snapshot_rejected = on_snapshot_rejected,
		.failure_arg = m,
		.on_duration = member_metrics_on_duration,
		.duration_arg = &m->metrics,
		.election_ms = options->election_ms,
		.heartbeat_ms = options->heartbeat_ms,
		.quota_bytes = options->quota_bytes,
		.keep_revisions = options->keep_revisions,
		.keep_ms = options->keep_ms,
		.keep_bytes = options->keep_bytes,
		.auto_compact = (enum replica_auto_compact)options->auto_compact,
	};

	r = progress_open_replica(&m->replica, &config, m->log, err);
	if (r == 0 && !m->data.directory.has_log)
		r = data_directory_mark_log_created(&m->data.directory, m->settings->data, err);
	return r;
}

/* Create the network of links to the other members. Sessions wait for peer_net_begin. */
static void open_peers(struct member_context *m)
{
	struct peer_config config = { .loop = m->loop,
				      .cluster = m->data.directory.cluster,
				      .self = m->data.directory.member,
				      .boot = m->data.directory.boot,
				      .incarnation = m->data.directory.incarnation,
				      .protocol = m->data.directory.protocol,
				      .keys = m->settings->credentials.peers,
				      .on_link = on_link,
				      .on_frame = on_frame,
				      .on_moving = on_moving,
				      .on_warning = on_warning,
				      .on_hello = on_hello,
				      .on_evidence = on_evidence,
				      .on_lost = on_lost,
				      .on_round_trip = on_round_trip,
				      .begins_later = true,
				      .arg = m };

	/*
	 * Register the replica's hook before the hook of peer_net, so that the replica's messages
	 * are sent in the same iteration of the loop.
	 */
	loop_before_sleep(m->loop, on_loop_turn, m);
	m->peers = peer_net_new(&config);
	m->data.incarnations.loop = m->loop;
	m->data.incarnations.on_saved = on_generations_saved;
	m->data.incarnations.arg = m;
}

/* Listen for peers, and advertise the client URLs, which can depend on the peer address. */
static int listen_to_peers(struct member_context *m, struct err *err)
{
	const struct cluster_member *recorded =
		cluster_members_find(&m->members, m->data.directory.member);
	int r;

	if (recorded != NULL)
		memcpy(m->self.peer_urls, recorded->peer_urls, sizeof(m->self.peer_urls));
	r = addresses_check_vacated(m->settings, &m->self, &m->data.directory, err);
	if (r == 0)
		r = addresses_listen(m->settings, &m->self, m->peers, m->log, err);
	if (r < 0)
		return err_wrap(err, r, "members");
	return reconfigure_replica(m, m->settings->config, err);
}

static void do_nothing(void *arg)
{
	(void)arg;
}

/*
 * Create the API and its HTTP and gRPC servers, listen for clients, and log that the member is
 * ready.
 */
static int listen_to_clients(struct member_context *m, struct err *err)
{
	struct api_config config = { .loop = m->loop,
				     .replica = m->replica,
				     .metrics = &m->metrics_source,
				     .needs_passwords = settings_needs_passwords(m->settings),
				     .txn_ops_max = (uint32_t)m->settings->config->txn_ops_max,
				     .request_bytes_max =
					     (uint32_t)m->settings->config->request_bytes_max,
				     .connections_max = http_default_connections_max(),
				     .audit = m->audit };
	char text[ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES];
	struct address_list bound;
	int r;

	random_fill(config.random_bytes, sizeof(config.random_bytes));
	m->api = api_new(&config);
	m->http = http_server_new(
		&(struct http_server_config){ .loop = m->loop,
					      .handler = api_serve,
					      .on_too_large = node_api_too_large,
					      .body_bytes_max = api_body_bytes_max(m->api),
					      .arg = m->api,
					      .origins = &m->origins,
					      .on_warning = hints_accept_failed,
					      .warning_arg = &m->log,
					      .on_tls_failure = audit_tls_failure,
					      .on_plaintext = audit_plaintext,
					      .tls_failure_arg = m->audit,
					      .on_refused_origin = on_refused_origin,
					      .origin_arg = m,
					      .on_full = audit_connection_limit,
					      .full_arg = m->audit });
	m->grpc = api_grpc_new(m->api, m->http);
	set_client_policy(m);
	r = http_server_listen(m->http, &m->settings->clients, &bound, err);
	if (r < 0)
		return err_wrap(err, r, "clients");
	if (config.needs_passwords)
		DAEMON_LOG(m->log, INFO, "daemon", "remote clients must authenticate");
	/*
	 * Start the thread pool, which syncs the log, by giving it an empty job. If its threads
	 * cannot be created, the process then ends before it reports that it is ready.
	 */
	loop_background(m->loop, do_nothing, do_nothing, NULL);
	DAEMON_LOG(m->log, INFO, "daemon", "ready", "name", m->settings->name, "clients",
		   address_list_text(&bound, text), "tls",
		   m->settings->credentials.clients == NULL ? "no" : "yes", "tls_client_auth",
		   tls_client_auth_names[m->settings->credentials.client_auth], "protocol",
		   m->data.directory.protocol, "data", m->settings->data, "version",
		   HOLDFAST_VERSION);
	return 0;
}

/*
 * Take this member's name from the data directory rather than from the options, because a member
 * that has joined a cluster may have learned its name from that cluster.
 */
static void adopt_name(struct member_context *m)
{
	const struct cluster_member *self =
		cluster_members_find(&m->data.first, m->data.directory.member);

	if (self == NULL)
		return;
	m->self = *self;
	memcpy(m->settings->name, self->name, sizeof(self->name));
}

/* Open the member's components in the order of their dependencies, and start listening. */
static int open_all(struct member_context *m, struct err *err)
{
	struct replica_status status;
	int r = quarantine_check(m->settings->data, err); /* refuse data that was marked as bad */

	if (r == 0)
		r = data_setup_open(&m->data, m->settings, m->log, err);
	if (r < 0)
		return r;
	adopt_name(m);
	open_peers(m);
	r = open_replica(m, err);
	if (r < 0)
		return r;
	check_directory(m);
	replica_status(m->replica, &status);
	set_members(m, status.peers);
	hints_corrupt_records(status.damaged, m->log);
	/* A new member starts no sessions until enough peers have confirmed that it is new. */
	if (data_setup_is_known(&m->data, status.commit))
		peer_net_begin(m->peers);
	r = listen_to_peers(m, err);
	if (r == 0)
		r = metrics_server_open(&m->metrics_server, m->loop,
					m->settings->config->daemon.metrics, &m->metrics_source,
					m->log, err);
	return r < 0 ? r : listen_to_clients(m, err);
}

enum exit_code member_run(struct settings *settings, struct daemon_settings *source,
			  struct daemon_log *log)
{
	struct member_context m = {
		.settings = settings, .source = source, .log = log, .data.directory.lock_fd = -1
	};
	struct err err;
	int r;

	/* Keep running if the reader of the log or of --ready-fd has gone. */
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	m.metrics_source = (struct metrics_source){ .tool = "paxosd",
						    .write_metrics = write_metrics,
						    .why_not_ready = why_not_ready,
						    .serve_checks = serve_checks,
						    .arg = &m };
	m.loop = loop_new();
	m.audit = audit_new(log, m.loop);
	m.check_timer = loop_timer_new(m.loop, check_periodically, &m);
	m.drain_timer = loop_timer_new(m.loop, on_drain, &m);
	r = open_all(&m, &err);
	if (r < 0) {
		DAEMON_LOG(m.log, ERROR, "daemon", "cannot start", "why", err.text, "hint",
			   err.hint);
		hints_start_failed(r, &m.data, settings, log);
		m.code = daemon_exit_status(r);
	} else {
		loop_timer_set(m.check_timer, 0);
		daemon_run(&(struct daemon_config){ .loop = m.loop,
						    .on_shutdown = on_signal,
						    .arg = &m,
						    .ready_fd = settings->config->daemon.ready_fd,
						    .settings = source,
						    .apply = on_reload,
						    .log = log });
	}
	close_all(&m);
	return m.code;
}
