/*
 * paxosd run: checks what was asked for, then is a member, or a whole cluster for trying out.
 */
#ifndef PAXOSD_RUN_H
#define PAXOSD_RUN_H

#include <stdint.h>

#include "cli/opt.h"

/* Of a member that was given no name. */
#define RUN_NAME "default"

/* As given; NULL and 0 are the defaults. */
struct run_config {
	struct opt_texts listen_client, advertise, allow_origin;
	const char *name, *data, *listen_peer, *cluster, *join, *protocol, *key_file, *trace;
	int is_insecure;
	int is_new; /* an empty folder may begin a store */
	int log_format; /* 1: json */
	uint64_t trace_bytes; /* 0: the standard */
	uint64_t quota_bytes, keep_revisions, keep_ms, keep_bytes, election_ms, heartbeat_ms;
	uint64_t dev_members; /* 0: be a member */
	int ready_fd; /* 0: none */
	const char *temp_dir; /* from the environment */
};

opt_run run;

#endif
