/*
 * Loads the ring that the command line specifies. On failure, these functions log an error and
 * return the exit status.
 */
#ifndef HASHRING_VERBS_RING_LOAD_H
#define HASHRING_VERBS_RING_LOAD_H

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "bin/hashring/placement/loaded_ring.h"
#include "bin/hashring/verbs/verbs.h"

/* Read and decode a ring or a configuration. Return 0 or a negative errno, and log nothing. */
[[nodiscard]] int ring_read_text(const char *path, struct buf *text, struct err *err);

/*
 * Parse either the file path ("-" for standard input) or the inline list nodes; exactly one must be
 * non-NULL. layout is an enum ring_layout, or -1 for the default. With a Kafka layout, either
 * may be a number of partitions instead. On success, the caller calls ring_spec_release.
 */
enum exit_code ring_load(const char *path, const char *nodes, int layout, struct ring_spec *spec);

/*
 * Load the ring that choice selects, and build it with one node per key. Set reads_keys if the verb
 * reads keys from standard input; a ring path of "-" is then a usage error. After a failure there
 * is nothing to release.
 */
enum exit_code loaded_ring_open(struct loaded_ring *l, const struct ring_choice *choice,
				bool reads_keys);

/*
 * Load a ring like loaded_ring_open, but with the replicas that the options or the ring file
 * specify. Fail if zones_need_rule is true and neither specifies a rule.
 */
enum exit_code loaded_ring_open_replicated(struct loaded_ring *l, const struct ring_choice *choice,
					   bool reads_keys, const struct replica_choice *replicas);

/*
 * Build l->ring from l->spec, and apply --replicas and --spread. name identifies the ring in
 * messages. After a failure, only l->spec remains to be released.
 */
enum exit_code loaded_ring_build(struct loaded_ring *l, const char *name,
				 const struct replica_choice *replicas);

/*
 * Load a ring like loaded_ring_open_replicated, but build it lazily. Only ring_map_some may be used
 * for lookups.
 */
enum exit_code loaded_ring_begin(struct loaded_ring *l, const struct ring_choice *choice,
				 bool reads_keys, const struct replica_choice *replicas);

/* Load a ring like loaded_ring_open_replicated, and fail unless it has as many replicas as old. */
enum exit_code loaded_ring_open_next(struct loaded_ring *l, const struct loaded_ring *old,
				     const struct ring_choice *choice, bool reads_keys,
				     const struct replica_choice *replicas);

/* Warn if a key's list of replicas could be mistaken for its failover order. */
void loaded_ring_check_order(const struct loaded_ring *l);

#endif
