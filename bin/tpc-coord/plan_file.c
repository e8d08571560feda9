/*
 * Each file is read once, before the transaction begins, so the hash of a named transaction covers
 * exactly what the participants receive.
 */
#include "plan_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "codec/hash/xxh.h"
#include "codec/sql_scan.h"
#include "coordinator/participant/participant.h"
#include "core/txn/file_changes.h"
#include "core/txn/plan_work.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"
#include "os/safe_path.h"

#include "base/banned.h"

enum {
	READ_BYTES = 64 << 10
};

struct loader {
	struct txn_plan *plan;
	struct arena *arena;
	struct buf contents; /* of the file that was read last */
	size_t bytes_left; /* for all further files */
	struct err err;
};

int plan_file_read(const char *path, struct buf *contents, struct err *err)
{
	int fd, r;

	if (strcmp(path, "-") == 0)
		return file_read(path, contents, err);
	fd = safe_path_open(path, O_RDONLY | O_NOCTTY, 0, err);
	if (fd < 0)
		return fd;
	r = file_read_fd(fd, contents, NULL);
	(void)fd_close(fd); /* it was only read */
	return r < 0 ? err_set_errno(err, r) : 0;
}

static int read_file(struct loader *l, const char *path)
{
	int r;

	buf_reset(&l->contents);
	r = plan_file_read(path, &l->contents, &l->err);
	if (r == -EMSGSIZE || (r == 0 && l->contents.size > l->bytes_left))
		return err_set(&l->err, -EMSGSIZE, "a plan and its files are limited to 16 MiB");
	if (r == 0)
		l->bytes_left -= l->contents.size;
	return r;
}

static int read_named_file(struct loader *l, uint64_t line, const char *path)
{
	int r = read_file(l, path);

	return r < 0 ? err_wrap(&l->err, r, "line %" PRIu64 ": cannot read %s", line, path) : 0;
}

static int load_entry(struct loader *l, uint32_t index)
{
	struct txn_plan_participant *part = &l->plan->parts[index];
	int r;

	if (part->work_file != NULL) {
		r = read_named_file(l, part->line, part->work_file);
		if (r < 0)
			return r;
		txn_plan_set_work(part, buf_span(&l->contents), l->arena);
	}
	if (part->list_file == NULL)
		return 0;
	r = read_named_file(l, part->line, part->list_file);
	if (r < 0)
		return r;
	return txn_plan_expand(l->plan, index, buf_span(&l->contents), l->arena, &l->err);
}

/* Only a hook can take any bytes. A database would treat a NUL byte as the end of the work. */
static int check_work_file(const struct txn_plan_participant *part, struct err *err)
{
	const char *rest, *problem = NULL;
	const struct participant_type *type = participant_type_find(part->address, &rest);

	if (part->work_file == NULL || type == &participant_exec || type == &participant_rpc ||
	    type == &participant_saga)
		return 0;
	if (part->work.len == 0)
		problem = "the file is empty";
	else if (span_find(part->work, '\0') < part->work.len)
		problem = "the file contains a NUL byte";
	return problem == NULL ? 0
			       : err_set(err, -EBADMSG, "line %" PRIu64 ": %s: %s", part->line,
					 part->work_file, problem);
}

enum exit_code plan_file_load(const char *path, struct arena *arena, struct txn_plan *plan_out)
{
	struct loader l = { .plan = plan_out,
			    .arena = arena,
			    .contents = BUF_INIT(TXN_PLAN_BYTES),
			    .bytes_left = TXN_PLAN_BYTES };
	int r;

	if (strcmp(path, "-") == 0)
		log_if_stdin_is_terminal();
	r = read_file(&l, path);
	if (r == 0)
		r = txn_plan_read(l.plan, buf_span(&l.contents), arena, &l.err);
	for (uint32_t i = 0; r == 0 && i < l.plan->count; i++)
		if (!l.plan->parts[i].joins_previous)
			r = load_entry(&l, i);
	if (r == 0)
		r = participant_validate_plan(l.plan, &l.err);
	for (uint32_t i = 0; r == 0 && i < l.plan->count; i++)
		r = check_work_file(&l.plan->parts[i], &l.err);
	buf_release(&l.contents);
	if (r < 0) {
		log_error("%s: %s", path, l.err.text);
		return exit_from_errno(r);
	}
	l.plan->path = path;
	return EXIT_YES;
}

/* --- Sources. */

/* The participant reports a source that cannot be read. */
static uint64_t hash_source(const char *path)
{
	char block[READ_BYTES];
	struct stat st;
	struct xxh *x;
	uint64_t sum;
	int64_t n;
	int fd;

	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode))
		return 0; /* even opening a pipe would disturb its writer */
	fd = safe_path_open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, NULL);
	if (fd < 0 || fd_stat(fd, &st) < 0 || !S_ISREG(st.st_mode)) {
		(void)fd_close(fd); /* nothing was written */
		return 0;
	}
	x = xxh_new(XXH_3);
	while ((n = fd_read(fd, block, sizeof(block))) > 0)
		xxh_add(x, span_of(block, (size_t)n));
	sum = xxh_value(x);
	xxh_free(x);
	(void)fd_close(fd); /* it was only read */
	return sum;
}

uint64_t plan_file_hash_sources(const struct txn_plan *plan)
{
	struct arena arena = ARENA_INIT;
	uint64_t sum = 0;

	for (uint32_t i = 0; i < plan->count; i++) {
		const struct txn_plan_participant *part = &plan->parts[i];
		const char *rest;
		const struct participant_type *type = participant_type_find(part->address, &rest);
		struct file_changes changes;
		struct err err;

		if ((type != &participant_file && type != &participant_remote_file) ||
		    part->joins_previous ||
		    file_changes_read(&changes, part->work, &arena, &err) < 0)
			continue;
		for (size_t k = 0; k < changes.count; k++)
			if (changes.items[k].kind == FILE_PUT)
				sum = xxh64(span_str(changes.items[k].source), sum) ^
				      hash_source(changes.items[k].source);
	}
	arena_release(&arena);
	return sum;
}

/* --- Unused parameters. */

static bool is_parameter(const void *arg, struct span name)
{
	return txn_parameters_find(*(const struct txn_parameters *)arg, name) != NULL;
}

/* Set is_used[i] for each parameter that the participant can use. */
static void mark_used(const struct txn_plan_participant *part, struct txn_parameters parameters,
		      bool *is_used)
{
	struct sql_scan scan = { .work = part->work,
				 .is_verbatim = part->work_file != NULL,
				 .is_parameter = is_parameter,
				 .arg = &parameters };
	struct sql_statement statement;
	const char *rest;
	int r = -1; /* a program may use any parameter, and malformed SQL is reported later */

	if (participant_type_find(part->address, &rest) == &participant_file)
		return;
	if (txn_plan_work_is_sql(part->address, &scan.kind))
		while ((r = sql_scan_next(&scan, &statement, NULL)) > 0)
			for (struct sql_reference ref = { 0 };
			     sql_scan_next_reference(&scan, &statement, &ref);)
				is_used[txn_parameters_find(parameters, ref.name) -
					parameters.items] = true;
	for (size_t i = 0; r < 0 && i < parameters.count; i++)
		is_used[i] = true;
}

static bool is_undefined(const void *arg, struct span name)
{
	return !is_parameter(arg, name) && txn_parameter_name_is_valid(name);
}

/* Log an error and return false if inline SQL has a :NAME that is not a parameter. */
static bool check_defined(const char *path, const struct txn_plan_participant *part,
			  struct txn_parameters parameters)
{
	struct sql_scan scan = { .work = part->work,
				 .is_verbatim = part->work_file != NULL,
				 .is_parameter = is_undefined,
				 .arg = &parameters };
	struct sql_statement statement;

	if (!txn_plan_work_is_sql(part->address, &scan.kind))
		return true;
	while (sql_scan_next(&scan, &statement, NULL) > 0) {
		struct sql_reference ref = { 0 };

		if (sql_scan_next_reference(&scan, &statement, &ref)) {
			log_error("%s: %s: no value for :%.*s; hint: check the names given with -v",
				  path, part->name, (int)ref.name.len, ref.name.data);
			return false;
		}
	}
	return true;
}

bool plan_file_check_parameters(const struct txn_plan *plan, struct txn_parameters parameters)
{
	bool is_used[TXN_PARAMETERS_MAX] = { false }, has_unused = false;

	for (uint32_t i = 0; parameters.count > 0 && i < plan->count; i++)
		mark_used(&plan->parts[i], parameters, is_used);
	for (size_t i = 0; i < parameters.count; i++) {
		has_unused = has_unused || !is_used[i];
		if (!is_used[i])
			log_warning("%s: no participant uses the parameter %.*s; hint: :NAME is "
				    "recognized only in inline SQL, outside quotes and comments",
				    plan->path, (int)parameters.items[i].name.len,
				    parameters.items[i].name.data);
	}
	for (uint32_t i = 0; has_unused && i < plan->count; i++)
		if (!check_defined(plan->path, &plan->parts[i], parameters))
			return false;
	return true;
}
