/*
 * Verifies container files, such as gzip and zip files, against their embedded checksums for
 * `ckcheck test`.
 *
 * Each thread decompresses one file at a time, and the results are printed in operand order. When a
 * directory is searched, files of unrecognized types are counted but not tested.
 */
#include "bin/ckcheck/container/container_test.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "cli/progress.h"
#include "codec/archive/container.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/scan/failure_sample.h"
#include "bin/ckcheck/scan/hash_source.h"
#include "bin/ckcheck/scan/walk.h"

#include "base/banned.h"

enum {
	WINDOW = 1024
};

enum verdict {
	OK,
	FAILED,
	TRAILING,
	UNKNOWN,
	UNREADABLE,
	UNSTABLE,
	SKIPPED, /* found in a directory, and of an unsupported type */
	VERDICTS
};

static const char *const verdict_names[VERDICTS] = { "OK",      "FAILED",     "TRAILING",
						     "UNKNOWN", "UNREADABLE", "UNSTABLE" };

struct test_job {
	char *path;
	bool is_from_directory;
	enum verdict verdict; /* result, together with err */
	struct err err;
};

/* Buffers that a thread reuses for every file. */
struct worker {
	struct inflater *inflater; /* NULL until the first file */
	struct byte_reader reader;
};

struct test {
	struct subtree tree; /* holds the files that the walks find */
	const struct verify_config *config;
	struct out *out;
	struct thread_pool *pool;
	struct progress progress;
	struct worker workers[LIMIT_JOBS]; /* one per thread */
	uint64_t counts[VERDICTS];
	struct failure_sample bad;
	enum exit_code code;
};

/* --- Testing one file, on a worker thread. */

struct test_source {
	int fd;
	uint64_t size; /* UINT64_MAX if the input is not seekable */
	const char *path;
	struct progress *progress;
};

static int64_t read_input(void *context, void *bytes, size_t size, uint64_t offset)
{
	struct test_source *source = context;
	int64_t n = source->size == UINT64_MAX ? fd_read_full(source->fd, bytes, size)
					       : fd_read_at(source->fd, bytes, size, offset);

	if (n > 0)
		progress_add(source->progress, source->path, (uint64_t)n);
	return n;
}

static enum verdict verdict_of(int r, uint64_t trailing, struct err *err)
{
	if (r == 0 && trailing == 0)
		return OK;
	if (r == 0) {
		(void)err_set(err, -EBADMSG, "%llu trailing bytes are not covered by any checksum",
			      (unsigned long long)trailing);
		return TRAILING;
	}
	if (r == -EBADMSG)
		return FAILED;
	return r == -ENOTSUP ? UNKNOWN : UNREADABLE;
}

/* Identify the type of an open input, verify its embedded checksums, and return the verdict. */
static enum verdict test_input(struct test_job *job, struct worker *w, struct test_source *input)
{
	const struct byte_reader_source source = { .load = read_input,
						   .context = input,
						   .size = input->size };
	enum container_kind kind;
	uint64_t trailing = 0;
	int r;

	if (w->inflater == NULL) { /* this is the worker's first file */
		w->inflater = inflater_new();
		byte_reader_open(&w->reader, &source, CONTAINER_ROOM_BYTES);
	}
	byte_reader_reset(&w->reader, &source);
	/*
	 * The first four bytes identify the type. Text can look like a zlib stream, so that type is
	 * guessed only for a file that the user has named.
	 */
	kind = container_kind(span_str(job->path), byte_reader_peek(&w->reader, 4),
			      !job->is_from_directory);
	if (w->reader.error < 0)
		r = err_set_errno(&job->err, w->reader.error);
	else
		r = container_test(kind, &w->reader, w->inflater, &trailing, &job->err);
	/* A file of an unknown type is no error if it was merely found in a directory. */
	if (kind == CONTAINER_OTHER && job->is_from_directory && r == -ENOTSUP)
		return SKIPPED;
	return verdict_of(r, trailing, &job->err);
}

/* Open the file of a job, test it, and return the verdict. job->err explains any failure. */
static enum verdict test_file(struct test *test, struct test_job *job, struct worker *worker)
{
	bool is_stdin = strcmp(job->path, "-") == 0 && !job->is_from_directory;

	struct test_source input = { .size = UINT64_MAX,
				     .path = job->path,
				     .progress = &test->progress };
	enum verdict verdict;
	struct stat before, after;
	int fd;

	/* Only an operand can be a named pipe, because the walk submits only regular files. */
	if (!is_stdin && !job->is_from_directory &&
	    file_refuse_named_pipe(job->path, &job->err) < 0)
		return UNREADABLE;
	if (is_stdin)
		fd = STDIN_FILENO;
	else if (job->is_from_directory)
		fd = subtree_open_regular(&test->tree, job->path, NULL);
	else
		fd = subtree_open(&subtree_anywhere, job->path, O_RDONLY | O_NOCTTY);
	input.fd = fd;
	if (fd < 0 || fstat(fd, &before) < 0) {
		(void)subtree_explain(&job->err, fd < 0 ? fd : -errno);
		return UNREADABLE;
	}
	/*
	 * A regular file is read by offset, unless it is standard input and already partly
	 * consumed. Any other input is a stream, whose size stays UINT64_MAX.
	 */
	if (S_ISREG(before.st_mode) && (!is_stdin || lseek(fd, 0, SEEK_CUR) == 0)) {
		input.size = (uint64_t)before.st_size;
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL); /* advisory */
	}
	verdict = test_input(job, worker, &input);
	/* The verdict on a regular file is void if the file has changed meanwhile. */
	if (input.size != UINT64_MAX && verdict != SKIPPED && fstat(fd, &after) == 0 &&
	    hash_source_has_changed(&before, &after, input.size)) {
		(void)err_set(&job->err, -EAGAIN, "changed while it was being read");
		verdict = UNSTABLE;
	}
	if (!is_stdin)
		fd_release(fd);
	return verdict;
}

static void work(void *context, void *arg, unsigned thread)
{
	struct test *t = context;
	struct test_job *job = arg;

	job->verdict = test_file(t, job, &t->workers[thread]);
	if (job->verdict == UNSTABLE) /* retry once, as hasher_run does */
		job->verdict = test_file(t, job, &t->workers[thread]);
}

/* --- Reporting results, in input order. */

static enum exit_code exit_code_of(enum verdict verdict)
{
	switch (verdict) {
	case OK:
	case SKIPPED:
	case VERDICTS:
		return EXIT_YES;
	case FAILED:
	case TRAILING:
		return EXIT_NO;
	case UNKNOWN:
		return EXIT_UNAVAILABLE;
	case UNREADABLE:
	case UNSTABLE:
		return EXIT_IO;
	}
	return EXIT_INTERNAL;
}

/* Count and print the result of a job. Results arrive in the order of the files. */
static void done(void *context, void *arg)
{
	struct test *t = context;
	struct test_job *job = arg;

	t->progress.files++;
	t->counts[job->verdict]++;
	t->code = exit_worse(t->code, exit_code_of(job->verdict));
	if (job->verdict != SKIPPED) {
		verify_write_result(t->config, t->out, verdict_names[job->verdict], job->path, NULL,
				    job->verdict == OK ? NULL : job->err.text);
		if (job->verdict != OK)
			failure_sample_add(&t->bad, job->path);
		if (job->verdict != OK && !t->config->is_status)
			log_error_cause(&job->err, "%s", job->path);
	}
	mem_free(job->path);
	job->path = NULL;
}

static void flush(void *context)
{
	struct test *t = context;

	(void)out_flush(t->out); /* errors are sticky and reported at exit */
}

/* --- Selecting files. */

static void submit(struct test *t, const char *path, bool is_from_directory)
{
	struct test_job *job = thread_pool_job(t->pool);

	job->path = mem_copy(path, strlen(path));
	job->is_from_directory = is_from_directory;
	thread_pool_submit(t->pool);
}

static bool submit_walked(void *context, const char *path, const struct stat *st)
{
	struct test *t = context;

	(void)st;
	submit(t, path, true);
	return t->out->error == 0;
}

/* Submit an operand for testing: standard input, a file or, with -r, a directory's files. */
static void test_operand(struct test *t, const char *path)
{
	struct walk_config config = {
		.tree = &t->tree, .fn = submit_walked, .context = t, .limits = &t->config->limits
	};
	struct stat st;
	struct err err;
	int error;

	if (strcmp(path, "-") == 0) {
		log_if_stdin_is_terminal();
		submit(t, path, /* is_from_directory */ false);
		return;
	}
	error = subtree_stat(&subtree_anywhere, path, &st);
	if (error < 0) {
		(void)err_set_errno(&err, error);
		log_error_cause(&err, "%s", path);
		t->code = exit_worse(t->code, exit_from_errno(error));
	} else if (!S_ISDIR(st.st_mode)) {
		submit(t, path, /* is_from_directory */ false);
	} else if (!t->config->is_recursive) {
		log_error_hint(LOG_TEXT("%s: is a directory", path), "use -r to include its files");
		t->code = exit_worse(t->code, EXIT_IO);
	} else {
		walk(path, &config);
		if (config.links_skipped > 0 && !t->config->is_quiet)
			log_warning("%s: symbolic links skipped: %llu", path,
				    (unsigned long long)config.links_skipped);
		if (config.failures > 0)
			t->code = exit_worse(t->code, EXIT_IO);
	}
}

/*
 * Log the number of files with each verdict if one of several has failed, and report skipped files
 * and an empty search.
 */
static void log_summary(const struct test *t)
{
	struct buf text = BUF_INIT(LIMIT_ERR_BYTES);
	uint64_t files = 0;

	for (unsigned v = 0; v < SKIPPED; v++) { /* all verdicts but SKIPPED, which is the last */
		files += t->counts[v];
		if (t->counts[v] > 0)
			buf_addf(&text, "%s%llu %s", text.size == 0 ? "" : ", ",
				 (unsigned long long)t->counts[v], verdict_names[v]);
	}
	if (t->counts[SKIPPED] > 0 && !t->config->is_quiet)
		log_warning("files of unsupported types skipped: %llu",
			    (unsigned long long)t->counts[SKIPPED]);
	/* Name some of the failed files only if their rows are mixed with OK rows. */
	if (files > 1 && files > t->counts[OK])
		log_error("%llu files: %s%s", (unsigned long long)files, text.data,
			  t->config->is_quiet || t->counts[OK] == 0 ? ""
								    : failure_sample_text(&t->bad));
	if (files == 0 && t->code == EXIT_YES)
		log_error("no gzip, zlib, zip or PNG files found");
	buf_release(&text);
}

enum exit_code container_test_files(const struct verify_config *config,
				    struct opt_operands operands, struct out *out)
{
	char *const default_operands[] = { (char[]){ "-" }, (char[]){ "." } };
	struct test test = { .config = config, .out = out, .code = EXIT_YES };
	struct walk_sizes sizes = { .tree = &test.tree, .limits = &test.config->limits };
	const struct thread_pool_config pool = { .threads = thread_pool_threads(test.config->jobs),
						 .window = WINDOW,
						 .job_size = sizeof(struct test_job),
						 .work = work,
						 .done = done,
						 .idle = flush,
						 .context = &test };

	/* The default is standard input, or "." with -r. */
	if (operands.count == 0)
		operands = (struct opt_operands){
			.items = &default_operands[test.config->is_recursive != 0], .count = 1
		};
	subtree_init(&test.tree, SUBTREE_NO_LINKS);
	walk_add_operands(&test.tree, operands);
	sizes.paths = operands;
	test.progress.count = walk_count;
	test.progress.context = &sizes;
	test.pool = thread_pool_open(&pool);
	progress_start(&test.progress, (enum progress_mode)test.config->progress);
	for (size_t i = 0; i < operands.count && out->error == 0; i++)
		test_operand(&test, operands.items[i]);
	thread_pool_drain(test.pool);
	thread_pool_free(test.pool);
	progress_end(&test.progress);
	subtree_release(&test.tree);
	for (unsigned i = 0; i < LIMIT_JOBS; i++) {
		inflater_free(test.workers[i].inflater);
		byte_reader_release(&test.workers[i].reader);
	}
	flush(&test); /* print rows before the summary */
	if (!test.config->is_status)
		log_summary(&test);
	if (test.code == EXIT_YES && test.counts[OK] == 0)
		return EXIT_NO_INPUT; /* no file was tested */
	return test.code;
}
