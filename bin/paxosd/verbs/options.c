/*
 * Defines the command-line options of paxosd and their help texts. bin/paxosd/member/settings.c
 * validates the values.
 */
#include "bin/paxosd/verbs/options.h"

#include <stddef.h>

#include "base/limit.h"
#include "core/kv/request/limit.h"
#include "replica/replica.h"
#include "bin/paxosd/member/config.h"
#include "bin/paxosd/member/settings.h"

#include "base/banned.h"

static const char *check_cluster(const char *text)
{
	static struct err err; /* the caller uses the reason before it validates another value */
	struct cluster_members members;

	return cluster_members_parse(&members, span_str(text), &err) < 0 ? err.text : NULL;
}

static const char *const auto_compact_names[] = {
	[REPLICA_COMPACT_YIELD] = "yield",
	[REPLICA_COMPACT_ALWAYS] = "always",
	[REPLICA_COMPACT_NEVER] = "never",
	NULL,
};

const struct opt run_options[] = {
	OPT_TEXT("name", 'n', paxosd_config, name, "NAME",
		 "name of this member (default: from the data directory or the member list)",
		 .validate = settings_check_name),
	OPT_TEXT("data", 'd', paxosd_config, data, "DIR", "data directory (default: ./NAME.paxosd)",
		 .hint = OPT_HINT_DIR),
	OPT_FLAG("new", 0, paxosd_config, is_new, "create a new cluster in an empty data directory",
		 .is_command_line_only = true),
	OPT_TEXTS("listen-client", 'l', paxosd_config, listen_client, "ADDRESS",
		  "listening address for clients; repeatable (default: 127.0.0.1:2379)", .max = 16,
		  .validate = settings_check_address, .access = OPT_ACCESS_ADDRESS),
	OPT_TEXTS("advertise", 0, paxosd_config, advertise, "ADDRESS",
		  "client address to advertise (default: listening address)",
		  .validate = settings_check_address, .is_reloadable = true),
	OPT_TEXTS("allow-origin", 0, paxosd_config, allow_origin, "ORIGIN",
		  "allow browsers from this origin, such as http://localhost:3000",
		  .validate = settings_check_origin, .is_reloadable = true,
		  .access = OPT_ACCESS_SETTING),
	OPT_NUMBER("max-txn-ops", 0, paxosd_config, txn_ops_max, "N", LIMIT_KV_TXN_OPS,
		   LIMIT_KV_TXN_OPS_CEILING,
		   "maximum operations in a transaction, up to 4096 (default: 128)"),
	OPT_SIZE("max-request-bytes", 0, paxosd_config, request_bytes_max, "SIZE",
		 LIMIT_REQUEST_BYTES, LIMIT_REQUEST_BYTES_CEILING,
		 "maximum size of a request, up to 4M (default: 1536K)"),
	TLS_OPTIONS(paxosd_config, tls),
	TLS_CLIENT_AUTH_OPTION(paxosd_config, tls_client_auth),
	OPT_FLAG("allow-plaintext", 0, paxosd_config, allows_plaintext,
		 "also serve clients without TLS, for a migration", .is_reloadable = true,
		 .access = OPT_ACCESS_SETTING),
	OPT_TEXT("listen-peer", 0, paxosd_config, listen_peer, "ADDRESS",
		 "address to listen on for peers (default: from the member list)",
		 .validate = settings_check_address, .access = OPT_ACCESS_ADDRESS),
	OPT_TEXT("cluster", 'c', paxosd_config, cluster, "NAME=ADDRESS,...",
		 "names and peer addresses of the members", .validate = check_cluster),
	OPT_TEXT("join-cert", 0, paxosd_config, join_cert, "FILE",
		 "client certificate for joining (default: this member's certificate)",
		 .hint = OPT_HINT_FILE),
	OPT_TEXT("join-key", 0, paxosd_config, join_key, "FILE", "private key for --join-cert",
		 .hint = OPT_HINT_FILE),
	OPT_TEXT("protocol", 0, paxosd_config, protocol, "PROTOCOL",
		 "consensus protocol: paxos (default), raft or zab",
		 .validate = settings_check_protocol,
		 .choices = (const char *const[]){ "paxos", "raft", "zab", NULL }),
	OPT_TEXTS("key-file", 'k', paxosd_config, key_files, "FILE",
		  "shared key that authenticates members and encrypts their traffic; repeatable",
		  .hint = OPT_HINT_FILE, .is_reloadable = true, .access = OPT_ACCESS_REVOKING),
	OPT_FLAG("insecure", 0, paxosd_config, is_insecure,
		 "serve remote clients even while authentication is disabled",
		 .is_reloadable = true, .access = OPT_ACCESS_SETTING),
	OPT_SIZE("quota", 0, paxosd_config, quota_bytes, "SIZE", 1 << 20, (uint64_t)1 << 50,
		 "store size at which writes are refused (default: 2G)", .is_reloadable = true),
	OPT_CHOICE("auto-compact", 0, paxosd_config, auto_compact, "MODE", auto_compact_names,
		   "automatic compaction: always, never, or yield to clients (the default)",
		   .is_reloadable = true),
	OPT_NUMBER("keep-revisions", 0, paxosd_config, keep_revisions, "N", 1, UINT64_MAX - 1,
		   "keep at most N revisions of history (default: 50000)", .is_reloadable = true),
	OPT_DURATION("keep-time", 0, paxosd_config, keep_ms, "TIME", 1, UINT64_MAX / 2,
		     "keep history for at most this time (default: 1h)", .is_reloadable = true),
	OPT_SIZE("keep-size", 0, paxosd_config, keep_bytes, "SIZE", 1 << 16, (uint64_t)1 << 50,
		 "keep at most this much history (default: an eighth of the quota)",
		 .is_reloadable = true),
	OPT_DURATION("watch-progress-notify-interval", 0, paxosd_config, watch_progress_ms, "TIME",
		     100, UINT64_MAX / 2,
		     "interval of progress notifications to idle watches (default: 10m)",
		     .is_reloadable = true),
	OPT_DURATION("election", 0, paxosd_config, election_ms, "TIME", 10, UINT64_MAX / 2,
		     "minimum election timeout (default: 300ms)", .is_reloadable = true),
	OPT_DURATION("heartbeat", 0, paxosd_config, heartbeat_ms, "TIME", 1, UINT64_MAX / 2,
		     "interval between the leader's heartbeats"),
	OPT_NUMBER("dev", 0, paxosd_config, dev_members, "N", 1, 9,
		   "run a development cluster of N members on this host",
		   .is_command_line_only = true, .conflicts = "config"),
	DAEMON_OPTIONS(paxosd_config, daemon),
	{ .name = NULL },
};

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
