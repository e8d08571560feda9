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
	  OPT_BIND(OPT_TEXT, struct config, ring.path), \
	  .argument = "RING", \
	  .hint = OPT_HINT_FILE, \
	  .help = "read a ring file, or a server list of ADDRESS [WEIGHT] lines" }, \
		{ .name = "nodes", \
		  .letter = 'N', \
		  OPT_BIND(OPT_TEXT, struct config, ring.nodes), \
		  .argument = "NODES", \
		  .help = "specify the nodes inline: n1,n2:weight,10.0.0.1:11211:weight" }, \
		{ .name = "vnodes", \
		  OPT_BIND(OPT_NUMBER, struct config, ring.vnodes), \
		  .argument = "N", \
		  .min = 1, \
		  .max = LIMIT_RING_VNODES, \
		  .help = "virtual nodes per unit of weight, for layout ring (default: 160)" }, \
		{ .name = "layout", \
		  .letter = 'l', \
		  OPT_BIND(OPT_CHOICE, struct config, ring.layout), \
		  .argument = "LAYOUT", \
		  .choices = ring_layout_names, \
		  .help = "layout for -N or a server list (default: ring)" }

/*
 * The record terminator options. struct config must have a struct record_choice member named
 * records. -z is accepted because other tools use it for -0.
 */
#define RECORD_OPTIONS(config) \
	{ .name = "zero", \
	  .letter = '0', \
	  OPT_BIND(OPT_FLAG, struct config, records.is_zero), \
	  .value = 1, \
	  .help = "use NUL instead of newline to terminate input and output records" }, \
		{ .name = "null", \
		  .letter = 'z', \
		  OPT_BIND(OPT_FLAG, struct config, records.is_zero), \
		  .value = 1, \
		  .is_hidden = true, \
		  .help = "as --zero" }, \
		{ .name = "crlf", \
		  OPT_BIND(OPT_FLAG, struct config, records.is_crlf), \
		  .value = 1, \
		  .help = "strip a trailing carriage return from each line" }

/*
 * The options --replicas and --spread. struct config must have a struct replica_choice member named
 * replicas, which is initially REPLICA_DEFAULTS.
 */
#define REPLICA_OPTIONS(config) \
	{ .name = "replicas", \
	  .letter = 'R', \
	  OPT_BIND(OPT_NUMBER, struct config, replicas.count), \
	  .argument = "R", \
	  .min = 1, \
	  .max = LIMIT_RING_REPLICAS, \
	  .help = "place R replicas of each key, as map does (default: 1)" }, \
		{ .name = "spread", \
		  OPT_BIND(OPT_CHOICE, struct config, replicas.spread), \
		  .argument = "RULE", \
		  .choices = zones_rule_names, \
		  .help = "put replicas in different zones: zone (best effort) or zone=strict" }

/*
 * The options --key, --separator and --manifest. struct config must have a struct key_choice member
 * named key, whose separator is initially '\t'.
 */
#define KEY_OPTIONS(config) \
	{ .name = "key", \
	  .letter = 'k', \
	  OPT_BIND(OPT_NUMBER, struct config, key.field), \
	  .argument = "FIELD", \
	  .min = 1, \
	  .max = 65535, \
	  .help = "use this field as the key; the whole record is still printed" }, \
		{ .name = "separator", \
		  .letter = 't', \
		  OPT_BIND(OPT_CHAR, struct config, key.separator), \
		  .argument = "SEP", \
		  .help = "field separator (default: tab)" }, \
		{ .name = "manifest", \
		  OPT_BIND(OPT_FLAG, struct config, key.is_manifest), \
		  .value = 1, \
		  .conflicts = "key separator", \
		  .help = "read a checksum manifest, and use each line's path as the key" }

#endif
