/*
 * Files are read in the order of the manifest, round and round, so that the next one is always the
 * one that was read longest ago. What has to be remembered is small: the last file, and those that
 * were not OK. It is saved every few seconds: a scrub that is killed goes on from there.
 *
 * Files that were not OK are read first each time until they are, so that one lost mail does not
 * hide them. They may use half of the budget: the others go on in any case.
 */
#include "scrub.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/tsv.h"
#include "collections/map.h"
#include "integrity/manifest/verify.h"
#include "integrity/scan/sidecars.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"
#include "os/thread_pool.h"
#include "common_options.h"

#include "base/banned.h"

struct scrub_config {
	struct verify_config check; /* first: its options are rows of the same form */
	const char *budget; /* 5%, 20G or 2h; NULL: all files */
	const char *state; /* NULL: beside the manifest */
};

enum {
	SAVE_EVERY_MS = 5000,
	WAIT_BYTES = 64 << 20 /* in flight at most when time is short, but for large files */
};

enum budget_unit {
	UNIT_NONE,
	UNIT_SHARE, /* thousandths of a per cent */
	UNIT_BYTES,
	UNIT_MS
};

/* How often the manifest is gone through, and what for. */
enum pass {
	PASS_SIZES, /* and where the last file stands */
	PASS_DAMAGED, /* files that were not OK */
	PASS_AFTER_LAST,
	PASS_UP_TO_LAST
};

/* Of files that were not OK: a sum of these. */
enum damage {
	IS_DAMAGED = 1, /* at the latest look */
	IS_FIRST = 2, /* it is read before all others this time, with all of its lines */
	HAS_FAILED = 4, /* this time */
	UNCONFIRMED = 8 /* once for each of its lines that was not OK yet this time */
};

struct scrub {
	const struct scrub_config *config;
	const char *manifest;
	char *state; /* good in every folder */
	struct map damaged; /* names: enum damage */
	struct buf last; /* the name that was read last */
	uint64_t last_number; /* of it, for when its name is gone */
	enum pass pass;
	uint64_t number; /* of the entry in this pass, from 1 on */
	uint64_t begin; /* number of the first one to read */
	uint64_t bytes; /* of all files */
	bool has_existing_file;
	enum budget_unit unit;
	uint64_t budget, spent, files;
	uint64_t start_ms;
	uint64_t waiting_bytes, waiting_files;
	uint64_t saved_ms;
	enum exit_code code;
};

/* --- The budget. */

static enum budget_unit parse_budget(const char *text, uint64_t *out)
{
	struct span s = span_str(text);
	bool has_unit = s.len > 0 && (s.data[s.len - 1] < '0' || s.data[s.len - 1] > '9');

	if (span_ends(s, SPAN_LITERAL("%")))
		return num_parse_decimal(span_of(s.data, s.len - 1), 1, 100000, out) == 0
			       ? UNIT_SHARE
			       : UNIT_NONE;
	if (has_unit && num_parse_duration(s, 1, UINT64_MAX / 2, out) == 0)
		return UNIT_MS;
	return has_unit && num_parse_size(s, 1, UINT64_MAX / 2, out) == 0 ? UNIT_BYTES : UNIT_NONE;
}

static const char *validate_budget(const char *text)
{
	uint64_t ignored;

	return parse_budget(text, &ignored) == UNIT_NONE
		       ? "must be a percentage, size or duration, such as 5%, 20G or 2h"
		       : NULL;
}

/* At least one file is read each time, so that there is an end to it. */
static bool has_budget(const struct scrub *s)
{
	uint64_t spent = s->unit == UNIT_MS ? clock_now_ms() - s->start_ms : s->spent;

	if (s->unit == UNIT_NONE)
		return true;
	return s->pass == PASS_DAMAGED ? spent < (s->budget + 1) / 2
				       : spent < s->budget || s->files == 0;
}

/* --- What is remembered. */

/* A missing state file means that this is the first run. Any other error is reported. */
static enum exit_code read_state(struct scrub *s)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES), name = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span rest, line, kind, number;
	struct err err;
	int r = file_read(s->state, &text, &err);

	if (r < 0 && r != -ENOENT && r != -ENOTDIR) {
		log_error("cannot read %s: %s; hint: choose another location with --state FILE",
			  s->state, err.text);
		buf_release(&text);
		return exit_from_errno(r);
	}
	rest = buf_span(&text);
	while (rest.len > 0 && span_cut(&rest, '\n', &line)) {
		if (!span_cut(&line, '\t', &kind))
			continue;
		buf_reset(&name);
		if (span_equal(kind, SPAN_LITERAL("last")) && span_cut(&line, '\t', &number) &&
		    num_parse(number, 0, UINT64_MAX, &s->last_number) == 0) {
			buf_reset(&s->last);
			if (tsv_parse(&s->last, line) < 0) /* then the number tells */
				buf_reset(&s->last);
		} else if (span_equal(kind, SPAN_LITERAL("damaged")) &&
			   tsv_parse(&name, line) == 0) {
			(void)map_add(&s->damaged, buf_span(&name), IS_DAMAGED);
		}
	}
	buf_release(&name);
	buf_release(&text);
	return EXIT_YES;
}

static void write_state(const struct scrub *s, struct out *out)
{
	char digits[NUM_TEXT_BYTES];

	out_add(out, SPAN_LITERAL("last\t"));
	out_add(out, span_of(digits, num_put(s->last_number, digits)));
	out_char(out, '\t');
	tsv_field(out, buf_span(&s->last));
	out_char(out, '\n');
	for (size_t i = 0; i < s->damaged.count; i++)
		if ((s->damaged.entries[i].value & IS_DAMAGED) != 0) {
			out_add(out, SPAN_LITERAL("damaged\t"));
			tsv_field(out, s->damaged.entries[i].key);
			out_char(out, '\n');
		}
}

static bool save_state(struct scrub *s)
{
	struct file_replace file;
	struct out out;
	struct err err;
	int r = file_replace_open(&file, s->state, &err);

	if (r == 0) {
		out_open(&out, file.fd);
		write_state(s, &out);
		r = out_finish(&out);
		r = r < 0 ? err_set_errno(&err, r) : file_replace_commit(&file, &err);
	}
	file_replace_release(&file);
	s->saved_ms = clock_now_ms();
	if (r < 0) {
		log_error("cannot write %s: %s; hint: choose another location with --state FILE",
			  s->state, err.text);
		s->code = exit_not_written(r);
	}
	return r == 0;
}

/* --- The files. */

/* What is in memory says nothing of the disk: the system may forget it. */
static void drop_page_cache(const struct manifest_entry *e)
{
	char *path = mem_copy(e->name.data, e->name.len);
	int fd = fd_open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);

	mem_free(path);
	if (fd >= 0)
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* a hint */
	(void)fd_close(fd); /* it was not written */
}

static bool stat_file(const struct manifest_entry *e, struct stat *st)
{
	char *path = mem_copy(e->name.data, e->name.len);
	bool exists = stat(path, st) == 0;

	mem_free(path);
	return exists;
}

static enum verify_action read_file(struct scrub *s, const struct manifest_entry *e)
{
	struct stat st = { .st_size = 0 };

	if (stat_file(e, &st) && S_ISREG(st.st_mode))
		drop_page_cache(e);
	s->spent += (uint64_t)st.st_size;
	s->waiting_bytes += (uint64_t)st.st_size;
	s->waiting_files++;
	if (s->unit != UNIT_MS || s->waiting_bytes < WAIT_BYTES ||
	    s->waiting_files < thread_pool_threads(s->config->check.jobs))
		return VERIFY_READ;
	s->waiting_bytes = s->waiting_files = 0;
	return VERIFY_READ_AND_WAIT;
}

static uint64_t distance(uint64_t a, uint64_t b)
{
	return a > b ? a - b : b - a;
}

static void inspect_entry(struct scrub *s, const struct manifest_entry *e, uint64_t *damage)
{
	struct stat st;

	if (damage != NULL)
		*damage += UNCONFIRMED;
	/* Of several lines with this name it was the nearest. */
	if (span_equal(e->name, buf_span(&s->last)) &&
	    (s->begin == 0 ||
	     distance(s->number, s->last_number) <= distance(s->begin - 1, s->last_number)))
		s->begin = s->number + 1;
	if ((s->unit == UNIT_SHARE || !s->has_existing_file) && stat_file(e, &st)) {
		s->has_existing_file = true;
		s->bytes += (uint64_t)st.st_size;
	}
}

static enum verify_action on_record(void *context, struct span record,
				    const struct manifest_entry *e)
{
	struct scrub *s = context;
	struct stat st;
	uint64_t *damage;
	bool is_next = false, is_first;

	(void)record; /* the entry says all */
	if (e == NULL)
		return VERIFY_SKIP;
	s->number++;
	damage = map_find(&s->damaged, e->name);
	switch (s->pass) {
	case PASS_SIZES:
		inspect_entry(s, e, damage);
		return VERIFY_SKIP;
	case PASS_DAMAGED:
		is_next = damage != NULL;
		break;
	case PASS_AFTER_LAST:
		is_next = s->number >= s->begin;
		break;
	case PASS_UP_TO_LAST:
		is_next = s->number < s->begin;
		break;
	}
	is_first = damage != NULL && (*damage & IS_FIRST) != 0;
	if (!is_next || (is_first && s->pass != PASS_DAMAGED))
		return VERIFY_SKIP;
	/* To say again that a file is missing costs nothing. */
	if (!is_first && !has_budget(s) && (s->pass != PASS_DAMAGED || stat_file(e, &st)))
		return VERIFY_SKIP;
	if (s->pass == PASS_DAMAGED && damage != NULL)
		*damage |= IS_FIRST;
	s->files += s->pass != PASS_DAMAGED;
	return read_file(s, e);
}

/* A line of a damaged file is OK. The file is whole again once all of its lines are. */
static void confirm_line(uint64_t *damage)
{
	if (*damage >= UNCONFIRMED)
		*damage -= UNCONFIRMED;
	if (*damage < UNCONFIRMED && (*damage & HAS_FAILED) == 0)
		*damage &= ~(uint64_t)IS_DAMAGED;
}

static bool on_verdict(void *context, const struct hash_job *job)
{
	struct scrub *s = context;
	struct span name = span_str(job->path);
	bool is_good = job->verdict == HASH_DONE && hash_match_name(job) != NULL;
	uint64_t *damage = map_find(&s->damaged, name);

	if (damage == NULL && !is_good)
		(void)map_add(&s->damaged, name, IS_DAMAGED | HAS_FAILED); /* it is new */
	else if (damage != NULL && !is_good)
		*damage |= IS_DAMAGED | HAS_FAILED;
	else if (damage != NULL)
		confirm_line(damage);
	if (s->pass != PASS_DAMAGED) {
		buf_reset(&s->last);
		buf_add(&s->last, name);
		s->last_number++;
	}
	if (s->code == EXIT_YES && clock_now_ms() - s->saved_ms >= SAVE_EVERY_MS)
		(void)save_state(s); /* the code says it */
	return false;
}

/* What is known once the manifest was gone through. False where nothing can be read. */
static bool start_reading(struct scrub *s)
{
	if (!s->has_existing_file) {
		verify_log_no_files(s->manifest, "scrub");
		s->code = EXIT_NO;
		return false;
	}
	for (size_t i = 0; i < s->damaged.count; i++)
		if (s->damaged.entries[i].value < UNCONFIRMED) /* it is not listed any more */
			s->damaged.entries[i].value = 0;
	if (s->begin == 0) /* the last file is not in the manifest any more */
		s->begin = s->last_number + 1;
	s->last_number = s->begin - 1;
	if (s->unit == UNIT_SHARE)
		s->budget = (uint64_t)((double)s->bytes * (double)s->budget / 100000);
	if (s->budget == 0) /* all files are empty */
		s->budget = 1;
	return save_state(s); /* better told now than after hours */
}

static uint64_t estimate_bytes(const void *context, uint64_t bytes)
{
	const struct scrub *s = context;
	uint64_t budget = 0;

	switch (s->config->budget == NULL ? UNIT_NONE : parse_budget(s->config->budget, &budget)) {
	case UNIT_NONE:
		return bytes;
	case UNIT_SHARE:
		return (uint64_t)((double)bytes * (double)budget / 100000);
	case UNIT_BYTES:
		return budget < bytes ? budget : bytes;
	case UNIT_MS: /* nobody knows how far it gets */
		break;
	}
	return 0;
}

static bool begin_pass(void *context)
{
	struct scrub *s = context;

	if (s->number == 0 || s->pass == PASS_UP_TO_LAST ||
	    (s->pass == PASS_SIZES && !start_reading(s)))
		return false;
	if (s->pass == PASS_AFTER_LAST && !has_budget(s))
		return false;
	if (s->pass == PASS_AFTER_LAST)
		s->last_number = 0;
	s->number = 0;
	s->pass++;
	return true;
}

/* Damage that nobody has looked at this time is still damage. */
static void report_unread(struct scrub *s)
{
	uint64_t unread = 0;

	for (size_t i = 0; i < s->damaged.count; i++)
		unread += (s->damaged.entries[i].value & (IS_DAMAGED | HAS_FAILED)) == IS_DAMAGED;
	if (unread == 0)
		return;
	log_error("%s: %llu more files failed in an earlier run and will be rechecked in a "
		  "later one",
		  s->manifest, (unsigned long long)unread);
	s->code = exit_worse(s->code, EXIT_NO);
}

static enum exit_code scrub_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct scrub_config *c = config;
	struct scrub s = { .config = c,
			   .manifest = operands.items[0],
			   .last = BUF_INIT(LIMIT_RECORD_BYTES),
			   .start_ms = clock_now_ms() };
	const struct verify_listener listener = {
		.record = on_record,
		.entry = on_verdict,
		.again = begin_pass,
		.share = estimate_bytes,
		.context = &s,
	};
	enum exit_code code;

	if (strcmp(s.manifest, "-") == 0) {
		log_error("cannot scrub standard input: the manifest must be a file, because "
			  "it is read several times");
		return EXIT_USAGE;
	}
	if (c->state != NULL && !sidecars_may_hold_state(c->state, "last\t"))
		return EXIT_USAGE;
	map_init(&s.damaged, 0);
	s.state = c->state == NULL ? sidecars_path(s.manifest, SIDECAR_SCRUB_STATE)
				   : sidecars_path(c->state, "");
	if (c->budget != NULL)
		s.unit = parse_budget(c->budget, &s.budget);
	code = read_state(&s);
	if (code == EXIT_YES)
		code = verify_with_listener(&c->check, operands, out, &listener);
	if (s.files > 0 && s.code == EXIT_YES)
		(void)save_state(&s); /* the code says it */
	if (s.files > 0)
		report_unread(&s);
	mem_free(s.state);
	map_release(&s.damaged);
	buf_release(&s.last);
	return exit_worse(code, s.code);
}

static struct scrub_config scrub_config = { .check.alg = -1 };

static const struct opt scrub_options[] = {
	{ .name = "budget",
	  .letter = 'b',
	  .kind = OPT_TEXT,
	  .argument = "BUDGET",
	  .validate = validate_budget,
	  .offset = offsetof(struct scrub_config, budget),
	  .help = "amount to read in this run, such as 5%, 20G or 2h (default: all files)" },
	QUIET(verify_config),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	STATE(scrub_config, SIDECAR_SCRUB_STATE),
	VERIFYING,
	HASHING(verify_config),
	{ .name = NULL },
};

const struct opt_verb scrub_verb = {
	.name = "scrub",
	.summary = "Verify part of a manifest on each run, to detect bit rot over time.",
	.operands = "MANIFEST",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = scrub_options,
	.config = &scrub_config,
	.run = scrub_run,
};
