/*
 * ONCE_RUN is PID:FD:ID. The ID is repeated in the file, because a process that outlives its run
 * keeps the variable while the process ID may be reused. The file consists of:
 *
 *	the inode of the log's pipe, or 0; the ID; the size of the rest of the context
 *	the fields of struct step_context, and then the environment
 *	the steps' lines: "+STEP" for a start, "=STEP" for a success, and "-INODE" for a failure
 *	of a step whose standard output is that pipe; STEP is the fingerprint and then the name
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "step_context.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/num.h"
#include "codec/wire_buf.h"
#include "collections/map.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"
#include "os/trust.h"

#include "base/banned.h"

enum {
	HEADER_BYTES = 3 * 8,
	CONTEXT_BYTES = 16 << 20, /* more than the kernel allows for an environment */
	TEXTS = 9,
	PRINT_DIGITS = 16,
	PROC_PATH_BYTES = 64
};

static bool has_tried_to_join;

/* Return the address of a text field. They are stored in the order of their indexes. */
static const char **text_field(struct step_context *c, size_t index)
{
	const char **all[TEXTS] = {
		&c->key,          &c->path,         &c->claim_key,      &c->claim_line,
		&c->store.url,    &c->store.tls.ca, &c->store.tls.cert, &c->store.tls.key,
		&c->store.tls.crl
	};

	return all[index];
}

/* Return the inode of a descriptor if that is a pipe, and otherwise 0. */
static uint64_t pipe_of(int fd)
{
	struct stat st;

	return fd_stat(fd, &st) == 0 && S_ISFIFO(st.st_mode) ? st.st_ino : 0;
}

/* --- The enclosing once. */

static int encode(struct step_context context, struct buf *out)
{
	struct wire_writer w = wire_buf(out);
	uint32_t count = 0;

	for (size_t i = 0; i < TEXTS; i++) {
		const char *text = *text_field(&context, i);

		wire_put_bytes(&w, span_str(text == NULL ? "" : text));
	}
	wire_put_u64(&w, context.store.timeout_ms);
	wire_put_bool(&w, context.is_quiet);
	while (environ != NULL && environ[count] != NULL)
		count++;
	wire_put_u32(&w, count);
	for (uint32_t i = 0; i < count; i++)
		wire_put_bytes(&w, span_str(environ[i]));
	return wire_end(&w);
}

static int write_context(struct step_parent *p, const struct step_context *context, uint64_t id)
{
	struct buf body = BUF_INIT(CONTEXT_BYTES);
	char header[HEADER_BYTES];
	struct wire_writer w = wire_writer(header, sizeof(header));
	int r = encode(*context, &body);

	wire_put_u64(&w, 0);
	wire_put_u64(&w, id);
	wire_put_u64(&w, body.size);
	if (r == 0)
		r = fd_write(p->fd, span_of(header, sizeof(header)));
	if (r == 0)
		r = fd_write(p->fd, buf_span(&body));
	p->context_size = sizeof(header) + body.size;
	buf_release(&body);
	return r;
}

void step_parent_open(struct step_parent *p, const struct step_context *context)
{
	uint64_t id = clock_wall_us();

	*p = (struct step_parent){ .variable = STEP_VARIABLE,
				   .fd = memfd_create("once-run", MFD_CLOEXEC),
				   .has_log_output = context->has_log_output };
	if (p->fd >= 0 && write_context(p, context, id) == 0)
		(void)snprintf(p->variable, sizeof(p->variable), STEP_VARIABLE "=%d:%d:%" PRIu64,
			       (int)getpid(), p->fd, id);
}

void step_parent_note_output(const struct step_parent *p)
{
	char field[8];
	struct wire_writer w = wire_writer(field, sizeof(field));

	wire_put_u64(&w, pipe_of(STDOUT_FILENO));
	if (p->has_log_output && fd_write_at(p->fd, span_of(field, sizeof(field)), 0) < 0)
		return; /* steps then treat their output as a result, which is safe */
}

static void find_unfinished(struct span lines, struct buf *out)
{
	struct span rest = lines, line;
	struct map succeeded;

	map_init(&succeeded, 0);
	while (span_cut(&rest, '\n', &line))
		if (span_starts(line, SPAN_LITERAL("=")))
			(void)map_add(&succeeded, span_from(line, 1), 0); /* it may be repeated */
	while (out->size == 0 && span_cut(&lines, '\n', &line))
		if (span_starts(line, SPAN_LITERAL("+")) &&
		    map_add(&succeeded, span_from(line, 1), 0))
			buf_add(out,
				span_from(line, line.len > PRINT_DIGITS ? 1 + PRINT_DIGITS : 0));
	map_release(&succeeded);
}

bool step_parent_close(struct step_parent *p, struct buf *unfinished)
{
	struct buf lines = BUF_INIT(SIZE_MAX / 2);
	bool has_steps;

	if (p->fd >= 0 && lseek(p->fd, (off_t)p->context_size, SEEK_SET) >= 0 &&
	    file_read_fd(p->fd, &lines, NULL) == 0 && lines.size > 0)
		find_unfinished(buf_span(&lines), unfinished);
	has_steps = lines.size > 0;
	buf_release(&lines);
	(void)fd_close(p->fd); /* it is only in memory */
	return has_steps;
}

/* --- A step. */

/* Decode the context, and return the run's environment, or NULL if the bytes are malformed. */
static char **decode(struct step_child *c, struct span body)
{
	struct wire w = wire_reader(body);
	char **environment;
	uint32_t count;

	for (size_t i = 0; i < TEXTS; i++) {
		struct span text = wire_bytes(&w, CONTEXT_BYTES);

		*text_field(&c->context, i) = text.len == 0 ? NULL : arena_copy(&c->texts, text);
	}
	c->context.store.timeout_ms = wire_u64(&w);
	c->context.is_quiet = wire_bool(&w);
	count = wire_u32(&w);
	if (count > body.len || c->context.key == NULL || c->context.claim_key == NULL ||
	    c->context.claim_line == NULL)
		return NULL;
	environment = arena_zalloc(&c->texts, (size_t)count + 1, sizeof(environment[0]));
	for (uint32_t i = 0; i < count; i++)
		environment[i] = arena_copy(&c->texts, wire_bytes(&w, CONTEXT_BYTES));
	return wire_done(&w) == 0 ? environment : NULL;
}

static char **read_context(struct step_child *c, uint64_t id)
{
	char header[HEADER_BYTES], *body;
	struct wire w = wire_reader(span_of(header, sizeof(header)));
	uint64_t log_pipe, size;

	if (fd_read_at(c->fd, header, sizeof(header), 0) != HEADER_BYTES)
		return NULL;
	log_pipe = wire_u64(&w);
	c->context.has_log_output = log_pipe != 0 && log_pipe == pipe_of(STDOUT_FILENO);
	if (wire_u64(&w) != id || (size = wire_u64(&w)) > CONTEXT_BYTES)
		return NULL;
	body = arena_alloc(&c->texts, size + 1, 1);
	if (fd_read_at(c->fd, body, size, HEADER_BYTES) != (int64_t)size)
		return NULL;
	c->context_size = HEADER_BYTES + size;
	return decode(c, span_of(body, size));
}

/* Parse PID:FD:ID. */
static bool parse_variable(struct span text, uint64_t numbers[static 3])
{
	struct span word;

	for (size_t i = 0; i < 3; i++)
		if (!span_cut(&text, ':', &word) || num_parse(word, 0, UINT64_MAX, &numbers[i]) < 0)
			return false;
	return true;
}

enum exit_code step_child_join(struct step_child *c)
{
	const char *variable = getenv(STEP_VARIABLE);
	char path[PROC_PATH_BYTES], **environment = NULL;
	uint64_t numbers[3];
	struct stat st;

	has_tried_to_join = true;
	*c = (struct step_child){ .fd = -1, .directory_fd = -1, .environment = environ };
	if (variable == NULL || !parse_variable(span_str(variable), numbers)) {
		log_error("a step must be part of a run; hint: start its script with: once KEY -- "
			  "SCRIPT");
		return EXIT_USAGE;
	}
	(void)snprintf(path, sizeof(path), "/proc/%" PRIu64 "/fd/%" PRIu64, numbers[0], numbers[1]);
	if (stat(path, &st) == 0 && S_ISREG(st.st_mode) && trust_has_owner(&st))
		c->fd = fd_open(path, O_RDWR | O_APPEND, 0);
	if (c->fd >= 0)
		environment = read_context(c, numbers[2]);
	if (environment == NULL) {
		log_error("cannot reach the enclosing run (process %" PRIu64 "): it has ended, or "
			  "belongs to another user or container",
			  numbers[0]);
		return EXIT_UNAVAILABLE;
	}
	environ = environment;
	/* Relative paths work only if both directories can be searched. */
	(void)snprintf(path, sizeof(path), "/proc/%" PRIu64 "/cwd", numbers[0]);
	c->directory_fd = fd_open(".", O_PATH, 0);
	if (c->directory_fd >= 0)
		(void)!chdir(path);
	return EXIT_YES;
}

void step_child_release(struct step_child *c)
{
	environ = c->environment;
	(void)fd_close(c->fd); /* it is only in memory */
	(void)fd_close(c->directory_fd);
	arena_release(&c->texts);
}

int step_child_restore(const struct step_child *c)
{
	environ = c->environment;
	return c->directory_fd >= 0 && fchdir(c->directory_fd) < 0 ? -errno : 0;
}

enum exit_code step_child_report(const struct step_child *c, const char *name, uint64_t print,
				 bool has_succeeded)
{
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	struct err err;
	int r;

	buf_addf(&line, "%c%0*" PRIx64 "%s\n", has_succeeded ? '=' : '+', PRINT_DIGITS, print,
		 name);
	r = fd_write(c->fd, buf_span(&line));
	buf_release(&line);
	if (r == 0)
		return EXIT_YES;
	err_set_errno(&err, r);
	log_error("cannot report step %s to its run: %s", name, err.text);
	return EXIT_IO;
}

void step_child_report_failure(const struct step_child *c)
{
	char line[NUM_TEXT_BYTES + 2];

	(void)snprintf(line, sizeof(line), "-%" PRIu64 "\n", pipe_of(STDOUT_FILENO));
	if (c->fd >= 0 && fd_write(c->fd, span_str(line)) < 0)
		log_error("cannot report the failure of a step to its run");
}

void step_child_report_misuse(void)
{
	struct step_child c;

	if (has_tried_to_join || getenv(STEP_VARIABLE) == NULL)
		return;
	if (step_child_join(&c) == EXIT_YES &&
	    step_child_report(&c, "with a usage error", 0, false) == EXIT_YES)
		step_child_report_failure(&c);
	step_child_release(&c);
}

bool step_child_has_bad_input(const struct step_child *c)
{
	uint64_t input = pipe_of(STDIN_FILENO);
	struct buf lines = BUF_INIT(SIZE_MAX / 2);
	char wanted[NUM_TEXT_BYTES + 1];
	struct span rest, line;
	bool is_bad;

	if (input == 0)
		return false;
	(void)snprintf(wanted, sizeof(wanted), "-%" PRIu64, input);
	is_bad = lseek(c->fd, (off_t)c->context_size, SEEK_SET) < 0 ||
		 file_read_fd(c->fd, &lines, NULL) < 0;
	rest = buf_span(&lines);
	while (!is_bad && lines.size > 0 && span_cut(&rest, '\n', &line))
		is_bad = span_equal(line, span_str(wanted));
	buf_release(&lines);
	return is_bad;
}
