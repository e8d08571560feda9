/*
 * The scrub verb cycles through the files in manifest order, so the next file is always the least
 * recently verified. The only state it needs is the last file read and the list of files that
 * failed. That state is saved every few seconds, so a killed scrub resumes near where it stopped.
 *
 * Files that failed are rechecked first on every run until they pass, so that one lost report does
 * not hide the damage. They may use at most half of the budget, which guarantees progress on the
 * other files.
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
	struct verify_config check; /* must be first: shared option rows use its offsets */
	const char *budget; /* 5%, 20G or 2h; NULL: all files */
	const char *state; /* NULL: next to the manifest */
};

enum {
	SAVE_EVERY_MS = 5000,
	WAIT_BYTES = 64 << 20 /* with a time budget, wait for results after this many bytes */
};

enum budget_unit {
	UNIT_NONE,
	UNIT_SHARE, /* thousandths of a percent */
	UNIT_BYTES,
	UNIT_MS
};

/* The passes over the manifest, in order. */
enum pass {
	PASS_SIZES, /* add up the sizes, and find the resume position */
	PASS_DAMAGED, /* recheck the files that failed before */
	PASS_AFTER_LAST,
	PASS_UP_TO_LAST
};

/* The state of a file that has failed: three flags, and a counter in the bits above them. */
enum damage {
	IS_DAMAGED = 1, /* the most recent check failed */
	IS_FIRST = 2, /* this run reads it first, for all of its lines */
	HAS_FAILED = 4, /* it has failed in this run */
	UNCONFIRMED = 8 /* counter unit: lines that have not passed in this run */
};

struct scrub {
	const struct scrub_config *config;
	const char *manifest;
	char *state; /* absolute path of the state file */
	struct map damaged; /* name -> enum damage */
	struct buf last; /* name of the last file read */
	uint64_t last_number; /* its entry number, in case the name is no longer listed */
	enum pass pass;
	uint64_t number; /* current entry in this pass, starting at 1 */
	uint64_t begin; /* entry number at which to resume */
	uint64_t bytes; /* total size of the listed files */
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

/* Return whether another file may be read. Every run reads at least one, to ensure progress. */
static bool has_budget(const struct scrub *s)
{
	uint64_t spent = s->unit == UNIT_MS ? clock_now_ms() - s->start_ms : s->spent;

	if (s->unit == UNIT_NONE)
		return true;
	return s->pass == PASS_DAMAGED ? spent < (s->budget + 1) / 2
				       : spent < s->budget || s->files == 0;
}

/* --- The state file. */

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
			if (tsv_parse(&s->last, line) < 0) /* fall back on last_number */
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
	/* cppcheck-suppress uninitvar */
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

/* --- Reading the files. */

/* Evict the file from the page cache, because a cached copy would hide corruption on the disk. */
static void drop_page_cache(const struct manifest_entry *e)
{
	char *path = mem_copy(e->name.data, e->name.len);
	int fd = fd_open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);

	mem_free(path);
	if (fd >= 0)
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* advisory */
	(void)fd_close(fd); /* read-only descriptor */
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
	/*
	 * If the name appears on several lines, resume after the one closest to the saved number.
	 */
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

	(void)record; /* only the parsed entry is needed */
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
	/* A missing file uses no budget, so always report it again. */
	if (!is_first && !has_budget(s) && (s->pass != PASS_DAMAGED || stat_file(e, &st)))
		return VERIFY_SKIP;
	if (s->pass == PASS_DAMAGED && damage != NULL)
		*damage |= IS_FIRST;
	s->files += s->pass != PASS_DAMAGED;
	return read_file(s, e);
}

/*
 * Note that one line of a damaged file has passed. The file is intact once all of its lines have.
 */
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
		/* Cannot be a duplicate. */
		(void)map_add(&s->damaged, name, IS_DAMAGED | HAS_FAILED);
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
		(void)save_state(s); /* a failure is recorded in s->code */
	return false;
}

/*
 * Set the budget and the resume position after the first pass. Return false if the run cannot
 * proceed.
 */
static bool start_reading(struct scrub *s)
{
	if (!s->has_existing_file) {
		verify_log_no_files(s->manifest, "scrub");
		s->code = EXIT_NO;
		return false;
	}
	for (size_t i = 0; i < s->damaged.count; i++)
		if (s->damaged.entries[i].value < UNCONFIRMED) /* no longer in the manifest */
			s->damaged.entries[i].value = 0;
	if (s->begin == 0) /* the last file is no longer in the manifest */
		s->begin = s->last_number + 1;
	s->last_number = s->begin - 1;
	if (s->unit == UNIT_SHARE)
		s->budget = (uint64_t)((double)s->bytes * (double)s->budget / 100000);
	if (s->budget == 0) /* for example, all files are empty */
		s->budget = 1;
	return save_state(s); /* detect an unwritable state file before reading for hours */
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
	case UNIT_MS: /* the amount cannot be predicted */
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

/* Report the earlier failures that this run had no budget to recheck. They still fail the run. */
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
		(void)save_state(&s); /* a failure is recorded in s.code */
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
