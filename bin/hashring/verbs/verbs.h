/*
 * Declares the verbs of hashring, each defined in its own file, and the options that they share.
 */
#ifndef HASHRING_VERBS_VERBS_H
#define HASHRING_VERBS_VERBS_H

#include <stddef.h>

#include "cli/opt.h"
#include "core/ring/spec.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"

extern const struct opt_verb map_verb, explain_verb, grep_verb, split_verb, stats_verb, plan_verb,
	node_verb, lint_verb, import_verb, export_verb, tune_verb, dump_verb, plot_verb;

/* The options that select a ring. */
struct ring_choice {
	const char *path; /* --ring, or NULL */
	const char *nodes; /* --nodes, or NULL */
	int layout; /* enum ring_layout, for --nodes or a server list; -1 if not specified */
	uint64_t vnodes; /* overrides the ring's value; 0 if not specified */
};

/* The options that select how many nodes store each key. They override the ring file. */
struct replica_choice {
	uint64_t count; /* 0 if not specified */
	int spread; /* enum ring_spread_rule; -1 if not specified */
	bool may_lack_spread; /* the verb accepts a ring with zones although no rule is specified */
};

#define REPLICA_DEFAULTS { .spread = -1 }

/*
 * The options that select a ring. struct config must have a struct ring_choice member named ring.
 */
#define RING_OPTIONS(config) \
	OPT_TEXT("ring", 0, config, ring.path, "RING", \
		 "read a ring file, or a server list of ADDRESS [WEIGHT] lines", \
		 .hint = OPT_HINT_FILE), \
		OPT_TEXT("nodes", 'N', config, ring.nodes, "NODES", \
			 "specify the nodes inline: n1,n2:weight,10.0.0.1:11211,web:80:weight"), \
		OPT_NUMBER("vnodes", 0, config, ring.vnodes, "N", 1, LIMIT_RING_VNODES, \
			   "virtual nodes per unit of weight, for layout ring (default: 160)"), \
		OPT_CHOICE("layout", 'l', config, ring.layout, "LAYOUT", ring_layout_names, \
			   "layout for -N or a server list (default: ring)")

/*
 * The record terminator options. struct config must have a struct record_choice member named
 * records. -z is accepted because other tools use it for -0.
 */
#define RECORD_OPTIONS(config) \
	OPT_FLAG("zero", '0', config, records.is_zero, \
		 "use NUL instead of newline to terminate input and output records"), \
		OPT_FLAG("null", 'z', config, records.is_zero, "as --zero", .is_hidden = true)

/*
 * The options --replicas and --spread. struct config must have a struct replica_choice member named
 * replicas, which is initially REPLICA_DEFAULTS.
 */
#define REPLICA_OPTIONS(config) \
	OPT_NUMBER("replicas", 'R', config, replicas.count, "R", 1, LIMIT_RING_REPLICAS, \
		   "place each key on R nodes (default: as in the ring file, or 1)"), \
		OPT_CHOICE( \
			"spread", 0, config, replicas.spread, "RULE", ring_spread_names, \
			"put replicas in different zones: zone (best effort), zone=strict or none")

/*
 * The options --key, --separator and --manifest. struct config must have a struct key_choice member
 * named key, whose separator is initially '\t'.
 */
#define KEY_OPTIONS(config) \
	OPT_NUMBER("key", 'k', config, key.field, "FIELD", 1, 65535, \
		   "use this field as the key; the whole record is still printed"), \
		OPT_CHAR("separator", 't', config, key.separator, "SEP", \
			 "field separator (default: tab)"), \
		OPT_FLAG("manifest", 0, config, key.is_manifest, \
			 "read a checksum manifest, and use each line's path as the key", \
			 .conflicts = "key separator")

#endif
