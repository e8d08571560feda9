/*
 * Defines the options of paxosd.
 *
 * settings.c validates the values.
 */
#include "options.h"

#include <stddef.h>

#include "base/limit.h"
#include "core/kv/limit.h"
#include "engine/paxosd/member/config.h"
#include "engine/paxosd/member/settings.h"
#include "replica/replica.h"

#include "base/banned.h"

static const char *check_cluster(const char *text)
{
	static struct err err; /* the caller uses the reason before it validates another value */
	struct cluster_members members;

	return cluster_members_parse(&members, span_str(text), &err) < 0 ? err.text : NULL;
}

#define TEXT(field) OPT_BIND(OPT_TEXT, struct paxosd_config, field)
#define TEXTS(field) OPT_BIND(OPT_TEXTS, struct paxosd_config, field)
#define FLAG(field) OPT_BIND(OPT_FLAG, struct paxosd_config, field), .value = 1
#define NUMBER(field, least, most) \
	OPT_BIND(OPT_NUMBER, struct paxosd_config, field), .min = (least), .max = (most)
#define SIZE(field, least) \
	OPT_BIND(OPT_SIZE, struct paxosd_config, field), .argument = "SIZE", .min = (least), \
		.max = (uint64_t)1 << 50
#define TIME(field, least) \
	OPT_BIND(OPT_DURATION, struct paxosd_config, field), .argument = "TIME", .min = (least), \
		.max = UINT64_MAX / 2
#define CHOICE(field, names) OPT_BIND(OPT_CHOICE, struct paxosd_config, field), .choices = (names)
#define RELOADABLE .is_reloadable = true

static const char *const auto_compact_names[] = {
	[REPLICA_COMPACT_YIELD] = "yield",
	[REPLICA_COMPACT_ALWAYS] = "always",
	[REPLICA_COMPACT_NEVER] = "never",
	NULL,
};

/* clang-format off */
const struct opt run_options[] = {
	{ .name = "name", .letter = 'n', .argument = "NAME", .validate = settings_check_name,
	  .help = "name of this member (default: from the data directory or the member list)",
	  TEXT(name) },
	{ .name = "data", .letter = 'd', .argument = "DIR", .hint = OPT_HINT_DIR,
	  .help = "data directory (default: ./NAME.paxosd)", TEXT(data) },
	{ .name = "new", .is_command_line_only = true,
	  .help = "create a new cluster in an empty data directory", FLAG(is_new) },
	{ .name = "listen-client", .letter = 'l', .argument = "ADDRESS",
	  .validate = settings_check_address,
	  .help = "listening address for clients; repeatable (default: 127.0.0.1:2379)",
	  TEXTS(listen_client) },
	{ .name = "advertise", .argument = "ADDRESS", .validate = settings_check_address,
	  .help = "client address to advertise (default: listening address)",
	  TEXTS(advertise), RELOADABLE },
	{ .name = "allow-origin", .argument = "ORIGIN", .validate = settings_check_origin,
	  .help = "allow browsers from this origin, such as http://localhost:3000",
	  TEXTS(allow_origin), RELOADABLE },
	{ .name = "max-txn-ops", .argument = "N",
	  .help = "maximum operations in a transaction, up to 4096 (default: 128)",
	  NUMBER(txn_ops_max, LIMIT_KV_TXN_OPS, LIMIT_KV_TXN_OPS_CEILING) },
	{ .name = "max-request-bytes", OPT_BIND(OPT_SIZE, struct paxosd_config, request_bytes_max),
	  .argument = "SIZE",
	  .help = "maximum size of a request, up to 4M (default: 1536K)",
	  .min = LIMIT_REQUEST_BYTES, .max = LIMIT_REQUEST_BYTES_CEILING },
	TLS_OPTIONS(struct paxosd_config, tls),
	TLS_CLIENT_AUTH_OPTION(struct paxosd_config, tls_client_auth),
	{ .name = "allow-plaintext", .help = "also serve clients without TLS, for a migration",
	  FLAG(allows_plaintext), RELOADABLE },
	{ .name = "listen-peer", .argument = "ADDRESS", .validate = settings_check_address,
	  .help = "address to listen on for peers (default: from the member list)",
	  TEXT(listen_peer) },
	{ .name = "cluster", .letter = 'c', .argument = "NAME=ADDRESS,...",
	  .validate = check_cluster,
	  .help = "names and peer addresses of the members",
	  TEXT(cluster) },
	{ .name = "join-cert", .argument = "FILE", .hint = OPT_HINT_FILE,
	  .help = "client certificate for joining (default: this member's certificate)",
	  TEXT(join_cert) },
	{ .name = "join-key", .argument = "FILE", .hint = OPT_HINT_FILE,
	  .help = "private key for --join-cert", TEXT(join_key) },
	{ .name = "protocol", .argument = "PROTOCOL", .validate = settings_check_protocol,
	  .choices = (const char *const[]){ "paxos", "raft", "zab", NULL },
	  .help = "consensus protocol: paxos (default), raft or zab", TEXT(protocol) },
	{ .name = "key-file", .letter = 'k', .argument = "FILE", .hint = OPT_HINT_FILE,
	  .help = "shared key that authenticates members and encrypts their traffic; repeatable",
	  TEXTS(key_files), RELOADABLE },
	{ .name = "insecure", .help = "serve remote clients even while authentication is disabled",
	  FLAG(is_insecure), RELOADABLE },
	{ .name = "quota",
	  .help = "store size at which writes are refused (default: 2G)",
	  SIZE(quota_bytes, 1 << 20), RELOADABLE },
	{ .name = "auto-compact", .argument = "MODE",
	  .help = "automatic compaction: always, never, or yield to clients (the default)",
	  CHOICE(auto_compact, auto_compact_names), RELOADABLE },
	{ .name = "keep-revisions", .argument = "N",
	  .help = "keep at most N revisions of history (default: 50000)",
	  NUMBER(keep_revisions, 1, UINT64_MAX - 1), RELOADABLE },
	{ .name = "keep-time", .help = "keep history for at most this time (default: 1h)",
	  TIME(keep_ms, 1), RELOADABLE },
	{ .name = "keep-size",
	  .help = "keep at most this much history (default: an eighth of the quota)",
	  SIZE(keep_bytes, 1 << 16), RELOADABLE },
	{ .name = "watch-progress-notify-interval",
	  .help = "interval of progress notifications to idle watches (default: 10m)",
	  TIME(watch_progress_ms, 100), RELOADABLE },
	{ .name = "election", .help = "minimum election timeout (default: 300ms)",
	  TIME(election_ms, 10), RELOADABLE },
	{ .name = "heartbeat", .help = "interval between the leader's heartbeats",
	  TIME(heartbeat_ms, 1) },
	{ .name = "dev", .argument = "N", .is_command_line_only = true, .conflicts = "config",
	  .help = "run a development cluster of N members on this host",
	  NUMBER(dev_members, 1, 9) },
	DAEMON_OPTIONS(struct paxosd_config, daemon),
	{ .name = NULL },
};
/* clang-format on */

const struct opt_group run_option_groups[] = {
	{ .title = "Member", .first = "name" },
	{ .title = "Clients", .first = "listen-client" },
	{ .title = "Cluster", .first = "listen-peer" },
	{ .title = "Storage", .first = "quota" },
	{ .title = "Timing", .first = "watch-progress-notify-interval" },
	{ .title = "Development", .first = "dev" },
	{ .title = "Daemon", .first = "config" },
	{ .title = NULL },
};
