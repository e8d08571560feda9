/*
 * Declares the verbs of hashring, each defined in its own file, and the options that they share.
 */
#ifndef HASHRING_VERBS_H
#define HASHRING_VERBS_H

#include <stddef.h>

#include "cli/opt.h"
#include "core/ring/spec.h"
#include "engine/hashring/input.h"
#include "engine/hashring/keys.h"
#include "engine/hashring/zones.h"

extern const struct opt_verb map_verb, explain_verb, grep_verb, split_verb, stats_verb, plan_verb,
	node_verb, lint_verb, import_verb, export_verb, tune_verb, dump_verb, plot_verb;

/* The options that select a ring. */
struct ring_choice {
	const char *path; /* --ring, or NULL */
	const char *nodes; /* --nodes, or NULL */
	int layout; /* enum ring_layout, for --nodes or a server list; -1 if not specified */
	uint64_t vnodes; /* overrides the ring's value; 0 if not specified */
};

/* The options that select how many nodes store each key. */
struct replica_choice {
	uint64_t count;
	int spread; /* enum zones_rule; -1 if not specified */
};

#define REPLICA_DEFAULTS { .count = 1, .spread = -1 }

/*
 * The options that select a ring. struct config must have a struct ring_choice member named ring.
 */
#define RING_OPTIONS(config) \
	{ .name = "ring", \
	  .kind = OPT_TEXT, \
	  .argument = "RING", \
	  .hint = OPT_HINT_FILE, \
	  .offset = offsetof(struct config, ring.path), \
	  .help = "read a ring file, or a server list of ADDRESS [WEIGHT] lines" }, \
		{ .name = "nodes", \
		  .letter = 'N', \
		  .kind = OPT_TEXT, \
		  .argument = "NODES", \
		  .offset = offsetof(struct config, ring.nodes), \
		  .help = "specify the nodes inline: n1,n2:weight,10.0.0.1:11211:weight" }, \
		{ .name = "vnodes", \
		  .kind = OPT_NUMBER, \
		  .argument = "N", \
		  .min = 1, \
		  .max = LIMIT_RING_VNODES, \
		  .offset = offsetof(struct config, ring.vnodes), \
		  .help = "virtual nodes per unit of weight, for layout ring (default: 160)" }, \
		{ .name = "layout", \
		  .letter = 'l', \
		  .kind = OPT_CHOICE, \
		  .argument = "LAYOUT", \
		  .choices = ring_layout_names, \
		  .offset = offsetof(struct config, ring.layout), \
		  .help = "layout for -N or a server list (default: ring)" }

/*
 * The record terminator options. struct config must have a struct record_choice member named
 * records. -z is accepted because other tools use it for -0.
 */
#define RECORD_OPTIONS(config) \
	{ .name = "zero", \
	  .letter = '0', \
	  .kind = OPT_FLAG, \
	  .value = 1, \
	  .offset = offsetof(struct config, records.is_zero), \
	  .help = "use NUL instead of newline to terminate input and output records" }, \
		{ .name = "null", \
		  .letter = 'z', \
		  .kind = OPT_FLAG, \
		  .value = 1, \
		  .is_hidden = true, \
		  .offset = offsetof(struct config, records.is_zero), \
		  .help = "as --zero" }, \
		{ .name = "crlf", \
		  .kind = OPT_FLAG, \
		  .value = 1, \
		  .offset = offsetof(struct config, records.is_crlf), \
		  .help = "strip a trailing carriage return from each line" }

/*
 * The options --replicas and --spread. struct config must have a struct replica_choice member named
 * replicas, which is initially REPLICA_DEFAULTS.
 */
#define REPLICA_OPTIONS(config) \
	{ .name = "replicas", \
	  .letter = 'R', \
	  .kind = OPT_NUMBER, \
	  .argument = "R", \
	  .min = 1, \
	  .max = LIMIT_RING_REPLICAS, \
	  .offset = offsetof(struct config, replicas.count), \
	  .help = "place R replicas of each key, as map does (default: 1)" }, \
		{ .name = "spread", \
		  .kind = OPT_CHOICE, \
		  .argument = "RULE", \
		  .choices = zones_rule_names, \
		  .offset = offsetof(struct config, replicas.spread), \
		  .help = "put replicas in different zones: zone (best effort) or zone=strict" }

/*
 * The options --key, --separator and --manifest. struct config must have a struct key_choice member
 * named key, whose separator is initially '\t'.
 */
#define KEY_OPTIONS(config) \
	{ .name = "key", \
	  .letter = 'k', \
	  .kind = OPT_NUMBER, \
	  .argument = "FIELD", \
	  .min = 1, \
	  .max = 65535, \
	  .offset = offsetof(struct config, key.field), \
	  .help = "use this field as the key; the whole record is still printed" }, \
		{ .name = "separator", \
		  .letter = 't', \
		  .kind = OPT_CHAR, \
		  .argument = "SEP", \
		  .offset = offsetof(struct config, key.separator), \
		  .help = "field separator (default: tab)" }, \
		{ .name = "manifest", \
		  .kind = OPT_FLAG, \
		  .value = 1, \
		  .conflicts = "key separator", \
		  .offset = offsetof(struct config, key.is_manifest), \
		  .help = "read a checksum manifest, and use each line's path as the key" }

#endif
