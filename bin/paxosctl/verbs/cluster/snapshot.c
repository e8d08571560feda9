/*
 * paxosctl snapshot: streams the whole store from one server to a file.
 */
#include <sys/stat.h>

#include "bin/paxosctl/cluster/backup.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

static void print(const struct paxosctl_options *o, const char *path, uint64_t bytes,
		  struct out *out)
{
	struct row row;

	common_row(&row, o, out);
	row_text(&row, "path", span_str(path));
	row_number(&row, "size", bytes);
	row_close(&row);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *path = operands.items[0];
	const struct paxosctl_options *o = given;
	struct endpoints *cluster = NULL;
	enum exit_code code = common_open_cluster(o, &cluster);
	uint64_t size = 0;

	(void)umask(077); /* the file contains all keys and password hashes */
	if (code == EXIT_YES)
		code = backup_save(cluster, path, &size);
	if (code == EXIT_YES)
		print(o, path, size, out);
	endpoints_free(cluster);
	return code;
}

const struct opt_verb snapshot_verb = {
	.name = "snapshot",
	.summary = "Save a backup of the whole store to a file.",
	.page = "paxosctl-cluster",
	.operands = "FILE",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl snapshot backup.snap\n",
};
