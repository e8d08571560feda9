/*
 * hashring import converts another program's configuration to a ring file.
 */
#include <stddef.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/num.h"
#include "core/ring/import/import.h"
#include "os/log.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct import_config {
	int format; /* enum ring_import_format, or -1 */
	const char *section;
};

/*
 * Run `hashring import`: print the ring file, and warn about whatever the user must know to place
 * keys as the imported program does.
 */
static enum exit_code import_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct import_config *c = config;
	const char *path = operands.count > 0 ? operands.items[0] : "-";
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES), ring = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct ring_import_section section = { .name = span_str(c->section) };
	struct err err;
	int r;

	if (c->format < 0) {
		log_error("no format specified: use --from nginx, haproxy2, haproxy3, twemproxy, "
			  "redis, "
			  "cassandra or ketama");
		return EXIT_USAGE;
	}
	r = ring_read_text(path, &text, &err);
	if (r == 0)
		r = ring_import((enum ring_import_format)c->format, buf_span(&text), &section,
				&ring, &err);
	if (r == 0 && c->format == RING_IMPORT_HAPROXY && section.layout == RING_LAYOUT_HAPROXY) {
		log_error_hint(
			LOG_TEXT("%s: with hash-type consistent, haproxy 2 and 3 place keys "
				 "differently",
				 path),
			"use --from haproxy2 or --from haproxy3; haproxy -v prints the version");
		buf_release(&text);
		buf_release(&ring);
		return EXIT_USAGE;
	}
	if (r == 0)
		out_add(out, buf_span(&ring));
	else
		log_error_cause(&err, "%s", path);
	/* Without --section, the only section that places keys by hash was chosen. */
	if (r == 0 && c->section[0] == '\0' && section.skipped > 0)
		log_warning("%s: imported section %.*s, and skipped %u other%s that no ring "
			    "describes",
			    path, (int)section.name.len, section.name.data, section.skipped,
			    num_plural(section.skipped));
	if (r == 0 && section.key.len > 0)
		log_warning_hint(LOG_TEXT("%s: the configuration hashes only \"%.*s\"", path,
					  (int)section.key.len, section.key.data),
				 "give hashring that value as the key");
	for (size_t i = 0; r == 0 && i < section.warning_count; i++)
		log_warning_cause(&section.warnings[i], "%s", path);
	buf_release(&text);
	buf_release(&ring);
	return r < 0 ? exit_from_errno(r) : EXIT_YES;
}

static struct import_config import_config = { .format = -1, .section = "" };

static const struct opt import_options[] = {
	OPT_CHOICE("from", 0, import_config, format, "FORMAT", ring_import_names,
		   "nginx, haproxy2, haproxy3, twemproxy, redis, cassandra or ketama"),
	OPT_TEXT("section", 0, import_config, section, "NAME",
		 "upstream, backend, pool or datacenter to import, if there are several"),
	{ .name = NULL },
};

const struct opt_verb import_verb = {
	.name = "import",
	.summary = "Convert the configuration of a proxy or cluster to a ring file.",
	.page = "hashring-change",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.options = import_options,
	.config = &import_config,
	.run = import_run,
	.example = "hashring import --from nginx nginx.conf >ring.conf\n",
};
