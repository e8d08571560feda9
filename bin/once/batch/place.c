/*
 * Implements both sides of a place: its process, and the calls with which the batch directs it.
 *
 * The batch sends an order for each attempt. The place answers with any number of notices and
 * messages for the log, and then with a report. Its supervisor keeps the socket open too, so if the
 * place is killed, the batch sees the end of the socket only when the command's processes are gone.
 */
#include "bin/once/batch/place.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/log.h"
#include "process/reap.h"
#include "process/supervisor/supervisor.h"
#include "bin/once/batch/item_output.h"

#include "base/banned.h"

constexpr uint64_t START_POLL_MS = 1;

/* Shared memory that keeps live output and the line of progress apart. */
struct place_screen {
	atomic_bool has_output; /* from the current attempt */
	atomic_bool may_have_progress;
};

/* The start of an order, which the strings below follow. */
struct order_head {
	uint64_t attempt;
	bool is_probe;
};

enum order_string : uint8_t {
	ORDER_KEY,
	ORDER_ID,
	ORDER_ITEM,
	ORDER_ARGV
};

/* The first byte of an answer. A warning or an error continues with its text and its hint. */
enum answer_kind : char {
	ANSWER_WARNING,
	ANSWER_ERROR,
	ANSWER_STARTED,
	ANSWER_FAILED,
	ANSWER_REPORT
};

/* The captures of both streams and the spool follow. */
struct attempt_report {
	struct recorded_result result;
	int start_error;
	bool has_retry_text;
	bool is_last; /* the place exits */
};

/* --- The process of a place. */

struct place_process {
	const struct item_place_setup *setup;
	int socket;
	struct recorded_run run;
	int open_error; /* the negative errno with which run.lasting is missing, or 0 */
	struct err open_cause;
	/* Of the current attempt. */
	const char *key, *item;
	bool is_probe, has_sent_start, has_sent_failure;
	struct item_output output;
	struct spool spool;
	int open_stream; /* the stream of live output that has left a line incomplete, or 0 */
};

static void send_answer(const struct place_process *w, struct process_packet *answer)
{
	if (packet_send(w->socket, answer) < 0)
		_exit(1); /* the supervisor terminates any command */
}

/* Only the batch knows whether a message would block, or would cut into another item's output. */
static void send_message(const void *arg, const struct log_message *message)
{
	const struct place_process *w = arg;
	struct process_packet answer = PACKET_INIT;

	buf_add_char(&answer.bytes, message->is_error ? ANSWER_ERROR : ANSWER_WARNING);
	if (!span_starts(span_str(message->text), span_str(w->key)))
		buf_addf(&answer.bytes, "%s: ", w->key);
	packet_add_string(&answer, message->text);
	packet_add_string(&answer, message->hint == nullptr ? "" : message->hint);
	send_answer(w, &answer);
}

static void note_live_output(struct place_process *w, int stream, struct span piece)
{
	struct place_screen *screen = w->setup->screen;

	w->open_stream = piece.data[piece.len - 1] == '\n' ? 0 : stream;
	if (!atomic_exchange(&screen->has_output, true) &&
	    atomic_exchange(&screen->may_have_progress, false))
		(void)fd_write(STDERR_FILENO, SPAN_LITERAL("\r\033[K"));
}

static struct span route_output(void *arg, int stream, struct span piece)
{
	struct place_process *w = arg;
	const struct span live = item_output_add(&w->output, stream, piece);

	if (live.len > 0)
		note_live_output(w, stream, live);
	return live;
}

static void end_live_output(struct place_process *w, const struct once_command *c)
{
	const bool is_result = w->open_stream == STDOUT_FILENO && c->result.code == 0 &&
			       !w->setup->output->has_labels;

	if (c->output_error != -EINTR) /* otherwise, a signal has ended the wait for the reader */
		w->spool.write_error = c->output_error;
	if (w->open_stream != 0 && spool_ends_lines(is_result ? STDOUT_FILENO : STDERR_FILENO) &&
	    spool_is_writable(STDERR_FILENO))
		(void)fd_write(STDERR_FILENO, SPAN_LITERAL("\n"));
	w->open_stream = 0;
}

static void send_notice(const struct place_process *w, enum answer_kind kind)
{
	struct process_packet answer = PACKET_INIT;

	buf_add_char(&answer.bytes, kind);
	send_answer(w, &answer);
}

/* Tell the batch what cannot wait for the report. Return the delay until the next call. */
static uint64_t send_notices(void *arg)
{
	struct place_process *w = arg;

	if (w->setup->reports_starts && !w->has_sent_start) {
		if (!supervisor_has_started(w->run.lasting))
			return START_POLL_MS;
		send_notice(w, ANSWER_STARTED);
		w->has_sent_start = true;
	}
	if (!w->has_sent_failure && supervisor_has_failed(w->run.lasting)) {
		send_notice(w, ANSWER_FAILED);
		w->has_sent_failure = true;
	}
	return UINT64_MAX;
}

/* Run the command, and return the negative errno with which it has not started, or 0. */
static int attempt(struct place_process *w, struct once_command *c)
{
	const struct batch_output *output = w->setup->output;
	struct supervisor_result ended;
	int r = 0;

	if (w->open_error < 0) {
		log_failure(&w->open_cause);
		c->result.code = EXIT_UNAVAILABLE;
		return w->open_error;
	}
	if (output->sink == SINK_DIRECTORY && !w->is_probe)
		r = item_output_open_file(&w->output, &output->directory, w->item);
	if (r < 0) {
		c->result.code = command_report_errno(w->key, "cannot create its output file", r);
		return r;
	}
	if (command_attempt(c))
		return 0;
	if (c->result.end_signal != 0)
		return -EINTR;
	/* If the supervisor was not asked, the place has run out of descriptors. */
	return supervisor_has_ended(w->run.lasting, &ended) ? ended.error : -EMFILE;
}

static void add_capture(struct process_packet *answer, const struct output_capture *c)
{
	buf_add(&answer->bytes, span_of(&c->total, sizeof(c->total)));
	packet_add_bytes(answer, buf_span(&c->kept));
}

/* Run the attempt, report it, and return whether the place can run another. */
static bool run_attempt(struct place_process *w, struct once_command *c)
{
	struct attempt_report report = { .start_error = attempt(w, c) };
	struct process_packet answer = PACKET_INIT;

	report.result = c->result;
	report.has_retry_text = c->has_retry_text;
	if (w->setup->is_live)
		end_live_output(w, c);
	if (c->relay.pipes.is_cut && w->spool.hold_error == 0)
		w->spool.hold_error = -EMSGSIZE;
	if (c->relay.pipes.is_stdout_held && w->output.file.fd >= 0) {
		w->output.file_error = SPOOL_UNFINISHED;
		output_capture_mark_cut(&c->out); /* a later call must not make a file of it */
	}
	item_output_finish(&w->output, c->result.end == RECORDED_EXITED && c->result.code == 0);
	/* A pipe that is still held has a reader now, which is a descendant of the place. */
	report.is_last = c->result.end_signal != 0 || c->relay.pipes.is_held ||
			 report.start_error < 0 || !supervisor_reuse(w->run.lasting);
	if (report.is_last)
		supervisor_free(w->run.lasting);
	buf_add_char(&answer.bytes, ANSWER_REPORT);
	buf_add(&answer.bytes, span_of(&report, sizeof(report)));
	add_capture(&answer, &c->out);
	add_capture(&answer, &c->err);
	spool_pack(&w->spool, &answer);
	send_answer(w, &answer);
	spool_reset(&w->spool);
	return !report.is_last;
}

static bool obey(struct place_process *w, const struct process_packet *order)
{
	char **strings = packet_strings(order, sizeof(struct order_head));
	struct order_head head;
	struct once_command c;
	bool may_go_on;

	memcpy(&head, order->bytes.data, sizeof(head));
	w->key = strings[ORDER_KEY];
	w->item = strings[ORDER_ITEM];
	w->is_probe = head.is_probe;
	w->has_sent_start = w->has_sent_failure = false;
	item_output_init(&w->output, w->item, w->setup->output->has_labels, w->setup->is_live,
			 &w->spool);
	command_init_without_input(&c, w->setup->options, w->key);
	c.attempt = head.attempt;
	c.key = w->key;
	c.id = strings[ORDER_ID];
	c.hides_user = w->setup->hides_user;
	c.run = w->run;
	c.run.argv = strings + ORDER_ARGV;
	if (!w->setup->is_live)
		c.output.out_fd = c.output.err_fd = -1;
	c.output.on_output = route_output;
	c.output.arg = w;
	may_go_on = run_attempt(w, &c);
	command_release(&c);
	mem_free(strings);
	return may_go_on;
}

/*
 * Leave the batch's process group, and keep only the descriptors that the commands need. Stay in
 * its session, or an enclosing dlock would take a place that outlives the batch for a daemon.
 */
static void detach(const struct item_place_setup *setup, int socket)
{
	const int null = fd_open("/dev/null", O_RDONLY, 0);

	(void)setpgid(0, 0); /* cannot fail in a new process */
	(void)prctl(PR_SET_NAME, "holdfast-place");
	(void)dup2(null, STDIN_FILENO);
	setup->kept_fds[0] = socket;
	fd_close_others(setup->kept_fds, setup->kept_count);
}

/*
 * The batch alone answers SIGINT, even if pkill sends it here too, and ends a command with SIGTERM.
 * The place writes to the terminal from the background, which `stty tostop` answers with SIGTTOU.
 * The commands are not affected, because their supervisor has already been started.
 */
static void choose_signals(void)
{
	(void)sigaction(SIGINT, &(struct sigaction){ .sa_handler = SIG_IGN }, nullptr);
	(void)sigaction(SIGTTOU, &(struct sigaction){ .sa_handler = SIG_IGN }, nullptr);
	(void)sigaction(SIGTERM, &(struct sigaction){ .sa_handler = SIG_DFL }, nullptr);
	command_block_signals(nullptr);
}

[[noreturn]] static void serve(const struct item_place_setup *setup, int socket, pid_t batch)
{
	struct place_process w = { .setup = setup,
				   .socket = socket,
				   .run = { .grace_ms = setup->grace_ms,
					    .liveness_fd = setup->liveness_fd,
					    .skips_flush = true, /* the jobs share their flushes */
					    .on_wait = send_notices,
					    .arg = &w } };
	struct process_packet order = PACKET_INIT;

	/* Die with the batch, so that the supervisor terminates the command. */
	if (prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL) < 0 || getppid() != batch)
		_exit(1);
	detach(setup, socket);
	spool_init(&w.spool);
	/*
	 * Only the supervisor and its commands get the caller's limit. The limit of a place also
	 * bounds the descriptors that all places together have sent and the batch has not received.
	 */
	(void)setrlimit(RLIMIT_NOFILE, &setup->open_files); /* lowering cannot fail */
	w.open_error = recorded_run_open_lasting(&w.run, socket, &w.open_cause);
	fd_raise_limit();
	choose_signals();
	log_redirect(send_message, &w);
	while (packet_receive(socket, &order))
		if (!obey(&w, &order))
			_exit(0);
	supervisor_free(w.run.lasting);
	_exit(0);
}

/* --- The batch's side. */

static void keep_fd(struct item_place_setup *setup, size_t *cap, int fd)
{
	setup->kept_fds = mem_room(setup->kept_fds, setup->kept_count, cap, sizeof(int));
	setup->kept_fds[setup->kept_count++] = fd;
}

int item_place_setup_open(struct item_place_setup *setup)
{
	void *screen = mmap(nullptr, sizeof(struct place_screen), PROT_READ | PROT_WRITE,
			    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	struct directory fds;
	size_t cap = 0;
	uint64_t fd;

	if (screen == MAP_FAILED)
		return -errno;
	setup->screen = screen;
	keep_fd(setup, &cap, -1); /* for the socket of a place */
	keep_fd(setup, &cap, setup->liveness_fd);
	keep_fd(setup, &cap, setup->output->directory.fd);
	fds = directory_open(AT_FDCWD, "/proc/self/fd");
	while (directory_next(&fds))
		if (num_parse(span_str(fds.name), STDERR_FILENO + 1, INT32_MAX, &fd) == 0 &&
		    fcntl((int)fd, F_GETFD) == 0)
			keep_fd(setup, &cap, (int)fd);
	(void)directory_close(&fds); /* without /proc, the supervisor refuses to run a command */
	return 0;
}

void item_place_setup_close(struct item_place_setup *setup)
{
	if (setup->screen != nullptr)
		(void)munmap(setup->screen, sizeof(*setup->screen)); /* it was mapped */
	mem_free(setup->kept_fds);
}

bool item_place_setup_admits_progress(const struct item_place_setup *setup)
{
	setup->screen->may_have_progress = true;
	return !setup->screen->has_output;
}

void item_place_init(struct item_place *p, const struct item_place_setup *setup)
{
	*p = (struct item_place){ .socket = -1,
				  .setup = setup,
				  .messages = BUF_INIT(SIZE_MAX / 2) };
}

void item_place_dismiss(struct item_place *p)
{
	fd_release(p->socket);
	p->socket = -1;
}

static void end_process(struct item_place *p)
{
	item_place_dismiss(p);
	if (p->pid > 0)
		reap_helper(p->pid);
	p->pid = 0;
}

void item_place_release(struct item_place *p)
{
	end_process(p);
	buf_release(&p->messages);
}

static int start_process(struct item_place *p)
{
	const pid_t batch = getpid();
	int ends[2], r = packet_open_pair(ends);

	if (r < 0)
		return r;
	p->pid = fork();
	if (p->pid == 0)
		serve(p->setup, ends[1], batch);
	r = p->pid < 0 ? -errno : 0;
	fd_release(ends[1]);
	p->socket = ends[0];
	return r;
}

static int send_order(const struct item_place *p, const struct once_command *c, const char *item,
		      bool is_probe)
{
	struct process_packet order = PACKET_INIT;
	struct order_head head = {}; /* this also clears the padding */

	head.attempt = c->attempt;
	head.is_probe = is_probe;
	buf_add(&order.bytes, span_of(&head, sizeof(head)));
	packet_add_string(&order, c->key);
	packet_add_string(&order, c->id);
	packet_add_string(&order, item);
	packet_add_strings(&order, c->run.argv);
	return packet_send(p->socket, &order);
}

int item_place_start(struct item_place *p, const struct once_command *c, const char *item,
		     bool is_probe)
{
	int r;

	p->has_started = p->has_failed = false;
	p->start_error = 0;
	p->setup->screen->has_output = false;
	if (p->socket >= 0 && send_order(p, c, item, is_probe) == 0)
		return 0;
	end_process(p); /* if there is one, it was killed while it was idle */
	r = start_process(p);
	if (r == 0)
		r = send_order(p, c, item, is_probe);
	if (r < 0)
		end_process(p);
	return r;
}

void item_place_signal(const struct item_place *p, int number)
{
	(void)kill(p->pid, number); /* not reaped yet, so the process ID is still valid */
}

static void unpack_capture(struct span *rest, struct output_capture *c)
{
	packet_consume(rest, &c->total, sizeof(c->total));
	buf_reset(&c->kept);
	buf_add(&c->kept, packet_consume_bytes(rest));
}

static void unpack_report(struct item_place *p, const struct process_packet *answer,
			  struct once_command *c, struct spool *spool)
{
	struct span rest = span_from(buf_span(&answer->bytes), 1);
	struct attempt_report report;

	packet_consume(&rest, &report, sizeof(report));
	unpack_capture(&rest, &c->out);
	unpack_capture(&rest, &c->err);
	spool_unpack(spool, answer, &rest);
	c->result = report.result;
	c->has_retry_text = report.has_retry_text;
	p->start_error = report.start_error;
	if (report.is_last)
		end_process(p);
}

bool item_place_read(struct item_place *p, struct once_command *c, struct spool *spool)
{
	struct process_packet answer = PACKET_INIT;
	bool has_ended = true;

	if (!packet_receive(p->socket, &answer)) { /* the place was killed */
		end_process(p);
		output_capture_reset(&c->out);
		output_capture_reset(&c->err);
		c->result =
			(struct recorded_result){ .end = RECORDED_KILLED, .code = 128 + SIGKILL };
	} else if (answer.bytes.data[0] == ANSWER_REPORT) {
		unpack_report(p, &answer, c, spool);
	} else if (answer.bytes.data[0] == ANSWER_STARTED) {
		p->has_started = true;
		has_ended = false;
	} else if (answer.bytes.data[0] == ANSWER_FAILED) {
		p->has_failed = true;
		has_ended = false;
	} else {
		buf_add(&p->messages, buf_span(&answer.bytes));
		has_ended = false;
	}
	buf_release(&answer.bytes);
	return has_ended;
}

bool item_place_has_messages(const struct item_place *p)
{
	return p->messages.size > 0;
}

void item_place_log_messages(struct item_place *p)
{
	for (size_t offset = 0; offset < p->messages.size;) {
		const char *kind = p->messages.data + offset;
		const char *text = kind + 1, *hint = text + strlen(text) + 1;

		if (*kind == ANSWER_ERROR)
			log_error_hint(text, "%s", hint);
		else
			log_warning_hint(text, "%s", hint);
		offset = (size_t)(hint - p->messages.data) + strlen(hint) + 1;
	}
	buf_reset(&p->messages);
}
