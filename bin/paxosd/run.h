/*
 * paxosd run: validates the options, then runs a member or a development cluster.
 */
#ifndef PAXOSD_RUN_H
#define PAXOSD_RUN_H

#include <stdint.h>

#include "cli/opt.h"

/* The default member name. */
#define RUN_NAME "default"

/* The command-line options. NULL and 0 select the defaults. */
struct run_config {
	struct opt_texts listen_client, advertise, allow_origin;
	const char *name, *data, *listen_peer, *cluster, *join, *protocol, *key_file, *trace;
	int is_insecure;
	int is_new; /* an empty directory may become a new store */
	int log_format; /* 1: json */
	uint64_t trace_bytes; /* 0: the default */
	uint64_t quota_bytes, keep_revisions, keep_ms, keep_bytes, election_ms, heartbeat_ms;
	uint64_t dev_members; /* 0: run a single member */
	int ready_fd; /* 0: none */
	const char *temp_dir; /* TMPDIR */
};

opt_run run;

#endif
