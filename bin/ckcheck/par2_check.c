/*
 * A set says of itself what its files must be; nothing else is needed to check them.
 */
#include "par2_check.h"

#include <errno.h>

#include "integrity/repair/repair_rules.h"
#include "integrity/scan/failure_sample.h"
#include "os/log.h"

#include "base/banned.h"

enum exit_code par2_open(struct volumes *v, const char *path, const char *folder,
			 struct progress *progress)
{
	struct err err;
	int r = volumes_open(v, path, folder, progress, &err);

	if (r == 0)
		return EXIT_YES;
	log_error("%s: %s", path, err.text);
	volumes_release(v);
	return r == -ELIBACC ? EXIT_UNAVAILABLE : exit_from_errno(r);
}

static const char *verdict_of(enum file_state state)
{
	switch (state) {
	case FILE_WHOLE:
		return "OK";
	case FILE_DAMAGED:
		return "FAILED";
	case FILE_MISSING:
		return "MISSING";
	case FILE_BROKEN:
	case FILE_UNREADABLE:
		return "UNREADABLE";
	}
	return "UNREADABLE";
}

void par2_write_verdict(const struct check_config *config, struct out *out, enum file_state state,
			const char *path)
{
	if (!config->is_status && !(config->is_quiet && state == FILE_WHOLE))
		check_write_row(config, out, verdict_of(state), path, NULL);
}

bool par2_is_newer(const struct blocks *b, size_t file)
{
	return (b->states[file] == FILE_DAMAGED || b->states[file] == FILE_BROKEN) &&
	       repair_is_newer(&b->stats[file], b->volumes->mtime);
}

void par2_log_no_recovery(const char *path)
{
	log_error("%s: no recovery blocks are left, so future damage cannot be repaired", path);
	log_error("hint: remove the set and write a new one with 'ckcheck protect'");
}

/* Whether a repair would do, in words. */
static void log_repair_advice(const struct blocks *b, const char *path,
			      const struct first_names *bad, size_t bad_files)
{
	const struct volumes *v = b->volumes;
	size_t there = v->recovery_count;

	if (bad_files == 0 && there == 0)
		par2_log_no_recovery(path);
	if (bad_files == 0)
		return;
	if (b->lost <= there)
		log_error("%s: %zu of %zu files are not OK: %zu blocks lost, %zu recovery blocks; "
			  "'ckcheck repair' restores them%s",
			  path, bad_files, v->set->file_count, b->lost, there,
			  first_names_text(bad));
	else
		log_error("%s: %zu of %zu files are not OK: %zu blocks lost, only %zu recovery "
			  "blocks: %zu too few for a repair%s",
			  path, bad_files, v->set->file_count, b->lost, there, b->lost - there,
			  first_names_text(bad));
}

enum exit_code par2_check(const struct check_config *config, const char *path,
			  struct progress *progress, struct out *out)
{
	struct volumes v;
	struct blocks b;
	struct err err;
	struct first_names bad = { .count = 0 };
	size_t bad_files = 0, newer = 0;
	enum exit_code code = par2_open(&v, path, config->directory, progress);

	if (code != EXIT_YES)
		return code;
	if (blocks_find(&b, &v, (struct opt_operands){ .count = 0 }, config->jobs, &err) < 0) {
		log_error("%s: %s", path, err.text);
		code = EXIT_IO;
	}
	for (size_t f = 0; f < v.set->file_count; f++) {
		par2_write_verdict(config, out, b.states[f], b.sources[f]);
		if (b.states[f] == FILE_WHOLE)
			continue;
		bad_files++;
		newer += par2_is_newer(&b, f);
		first_names_add(&bad, b.sources[f]);
		code = exit_worse(code, b.states[f] >= FILE_BROKEN ? EXIT_IO : EXIT_NO);
	}
	(void)out_flush(out); /* the verdicts stand before their sum; an error is told at the end */
	if (v.recovery_count == 0)
		code = exit_worse(code, EXIT_NO);
	if (!config->is_status) {
		log_repair_advice(&b, path, &bad, bad_files);
		repair_log_newer(path, newer);
	}
	first_names_release(&bad);
	blocks_release(&b);
	volumes_release(&v);
	return code;
}
