/*
 * paxosctl restore: creates the data directories of a new cluster from a snapshot, from a surviving
 * member's directory, or from etcd's data.
 */
#include <errno.h>
#include <stddef.h>

#include "base/assert.h"
#include "base/mem.h"
#include "os/log.h"
#include "bin/paxosctl/offline/new_cluster.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct restore_config {
	struct paxosctl_options common;
	const char *cluster;
	int protocol; /* an index into protocols, or -1 for the default */
	uint64_t raise;
	int may_lack_hash;
};

static_assert(offsetof(struct restore_config, common) == 0, "shared options use its offsets");

static struct restore_config config = { .common = COMMON_DEFAULTS, .protocol = -1 };

static const char *const protocols[] = { "paxos", "raft", "zab", NULL };

static const struct opt options[] = {
	OPT_TEXT("cluster", 'c', restore_config, cluster, "NAME=ADDRESS,...",
		 "names and peer addresses of the members of the new cluster"),
	OPT_CHOICE("protocol", 0, restore_config, protocol, "PROTOCOL", protocols,
		   "paxos, raft or zab (default: as in the source, if known)"),
	OPT_NUMBER("raise", 0, restore_config, raise, "N", 0, INT64_MAX,
		   "advance every 'dcount next' sequence by N"),
	OPT_FLAG("skip-hash-check", 0, restore_config, may_lack_hash,
		 "accept an etcd database file that has no checksum"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

struct restore_printer {
	const struct paxosctl_options *options;
	struct out *out;
};

static void print_member(void *arg, const char *name, const char *path,
			 const struct kv_status *status)
{
	const struct restore_printer *p = arg;
	struct row row;

	common_table_row(&row, p->options, p->out);
	row_text(&row, "name", span_str(name));
	row_text(&row, "path", span_str(path));
	row_number(&row, "revision", status->revision);
	row_time(&row, "time", status->time_ms / 1000);
	row_close(&row);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct restore_config *c = given;
	struct restore_printer printer = { &c->common, out };
	struct new_cluster wanted = { .cluster = c->cluster,
				      .protocol = c->protocol < 0 ? NULL : protocols[c->protocol],
				      .raise = c->raise,
				      .may_lack_hash = c->may_lack_hash,
				      .on_member = print_member,
				      .arg = &printer };
	struct span dir = span_str(operands.items[1]);
	struct err err;
	char *path;
	int r;

	/* Remove trailing slashes, except for the root directory. */
	while (dir.len > 1 && dir.data[dir.len - 1] == '/')
		dir.len--;
	path = mem_copy(dir.data, dir.len);
	r = new_cluster_create(&wanted, operands.items[0], path, &err);
	mem_free(path);
	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	if (r == -EBUSY)
		return EXIT_RETRY; /* the source is in use by a running server */
	return r == -EINVAL ? EXIT_USAGE : exit_from_errno(r);
}

const struct opt_verb restore_verb = {
	.name = "restore",
	.summary = "Create a new cluster's data from a snapshot, a member or etcd.",
	.page = "paxosctl-cluster",
	.operands = "FILE DIR",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = 2,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl restore backup.snap restored\n",
};
