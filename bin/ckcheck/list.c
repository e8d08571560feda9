/*
 * ckcheck list: prints the files of PAR2 sets as an MD5 manifest.
 */
#include "list.h"

#include "codec/manifest/manifest.h"
#include "integrity/par2/volumes.h"
#include "common_options.h"

#include "base/banned.h"

struct list_config {
	int is_zero;
	int is_json;
};

static enum exit_code list_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct list_config *c = config;
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; i < operands.count; i++) {
		const struct volumes_config opening = { .tree = &subtree_anywhere,
							.volume_tree = &subtree_own };
		struct volumes v;
		enum exit_code opened = volumes_open(&v, operands.items[i], &opening);

		code = exit_worse(code, opened);
		if (opened != EXIT_YES)
			continue;
		for (size_t f = 0; f < v.set->file_count; f++) {
			const struct par2_file *file = &v.set->files[f];
			const struct manifest_line line = {
				.name = span_str(file->name),
				.digest = span_of(file->md5.words, digest_alg(DIGEST_MD5)->size),
				.size = file->size
			};

			if (c->is_json)
				manifest_write_json(out, "md5", &line);
			else
				manifest_write_line(out, MANIFEST_UNTAGGED, c->is_zero != 0, &line);
		}
		volumes_release(&v);
	}
	return code;
}

static struct list_config list_config;

static const struct opt list_options[] = {
	ZERO(list_config, "end each record with NUL and do not escape names"),
	JSON(list_config),
	{ .name = NULL },
};

const struct opt_verb list_verb = {
	.name = "list",
	.summary = "List the files of a PAR2 set in md5sum format.",
	.operands = "PAR2_FILE...",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = list_options,
	.config = &list_config,
	.run = list_run,
};
