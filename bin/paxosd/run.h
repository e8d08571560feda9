/*
 * paxosd run: validates the options, then runs a member or a development cluster.
 */
#ifndef PAXOSD_RUN_H
#define PAXOSD_RUN_H

#include <stdint.h>

#include "cli/opt.h"

/* The default member name. */
#define RUN_NAME "default"

/*
 * The command-line options. main.c describes each. NULL and 0 select the defaults, except that name
 * must not be NULL.
 */
struct run_config {
	struct opt_texts listen_client, advertise, allow_origin, key_files;
	const char *name, *data, *listen_peer, *cluster, *join, *protocol, *trace;
	int is_insecure; /* serve remote clients even while authentication is disabled */
	int is_new; /* an empty directory may become a new store */
	int log_format; /* 0: text; 1: JSON */
	uint64_t trace_bytes; /* maximum size of all traces */
	/* The store's size limit, the limits on its history, and the consensus timing. */
	uint64_t quota_bytes, keep_revisions, keep_ms, keep_bytes, election_ms, heartbeat_ms;
	uint64_t dev_members; /* size of the development cluster; 0: run a single member */
	int ready_fd; /* gets a newline when clients can connect; 0: none */
	const char *temp_dir; /* value of TMPDIR, for --dev */
};

opt_run run;

#endif
