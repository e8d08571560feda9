/*
 * Connects a `once step` command to its run (the `once` process that has started the script), and
 * exchanges messages with the run.
 *
 * The socket is blocking, because a step has nothing else to do while it waits: the run renews the
 * lease, and a separate supervisor process enforces the step's time limit.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "client/step/link.h"

#include <errno.h>
#include <poll.h>
#include <sys/signalfd.h>

#include "base/version.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child_run.h"

#include "base/banned.h"

enum {
	CONNECTS_MAX = 20, /* a flood of connections can evict ours before it has authenticated */
	PIECE_BYTES = 1 << 16
};

static void say_to_run(const void *arg, const struct log_message *message)
{
	struct step_message m = { .type = STEP_SAY,
				  .flags = message->is_error ? 0U : STEP_IS_WARNING };
	const char *hint = message->hint == NULL ? "" : message->hint;

	m.text = span_str(message->text);
	m.value = span_str(hint);
	if (step_link_send(arg, &m))
		return;
	log_redirect(NULL, NULL);
	log_error_hint(message->text, "%s", hint);
}

/* Return a connection on which both ends have authenticated, or -1. */
static int connect_to_run(const struct run_address *a)
{
	struct sockaddr_un name;
	socklen_t size = run_address_socket(a->socket, &name);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd >= 0 && connect(fd, (struct sockaddr *)&name, size) == 0 &&
	    run_address_peer(fd) >= 0 && run_secret_send(fd, &a->of_step) &&
	    run_secret_check(fd, &a->of_run) == 0)
		return fd;
	fd_release(fd);
	return -1;
}

void step_link_connect(struct step_link *l)
{
	const char *variable = getenv(RUN_VARIABLE);

	*l = (struct step_link){ .fd = -1, .reply = BUF_INIT(STEP_MESSAGE_BYTES + PIECE_BYTES) };
	if (variable == NULL || !run_address_parse(variable, &l->address) ||
	    fd_guard_standard() < 0)
		return;
	for (int i = 0; i < CONNECTS_MAX && l->fd < 0; i++)
		l->fd = connect_to_run(&l->address);
}

void step_link_open(struct step_link *l)
{
	step_link_connect(l);
	l->is_step = step_link_send(
		l, &(struct step_message){ .type = STEP_HELLO, .token = l->address.token });
	if (l->is_step)
		log_redirect(say_to_run, l);
	else
		step_link_close(l);
}

void step_link_close(struct step_link *l)
{
	if (l->is_step)
		log_redirect(NULL, NULL);
	fd_release(l->fd); /* the run can still read what was sent */
	l->fd = -1;
	buf_release(&l->reply);
}

enum exit_code step_link_check(const struct step_link *l)
{
	if (l->fd >= 0)
		return EXIT_YES;
	if (l->address.socket != 0) {
		log_error_hint("cannot reach the enclosing run: it has ended, or belongs to "
			       "another user or container",
			       "put sudo, su or ssh inside the step");
		return EXIT_UNAVAILABLE;
	}
	log_error_hint("a step must be part of a run",
		       "start the script with once KEY -- SCRIPT, or follow its #! line with: "
		       "[ \"${ONCE_RUN-}\" ] "
		       "|| exec once \"NAME-${1:?}\" -- \"$(realpath \"$0\")\" \"$@\"");
	return EXIT_USAGE;
}

bool step_link_send(const struct step_link *l, const struct step_message *m)
{
	struct buf bytes = BUF_INIT(STEP_MESSAGE_BYTES);
	bool is_good = l->fd >= 0 && step_message_encode(m, &bytes) == 0;

	for (size_t sent = 0; is_good && sent < bytes.size;) {
		ssize_t n = send(l->fd, bytes.data + sent, bytes.size - sent, MSG_NOSIGNAL);

		is_good = n >= 0 || errno == EINTR;
		sent += n < 0 ? 0 : (size_t)n;
	}
	buf_release(&bytes);
	return is_good;
}

/*
 * Wait for the run's reply, or for a signal on the signalfd `signals`. Return 0 once the reply is
 * complete, the number of the signal, or a negative errno.
 */
static int receive(struct step_link *l, int signals, struct step_message *out)
{
	struct pollfd fds[] = { { .fd = l->fd, .events = POLLIN },
				{ .fd = signals, .events = POLLIN } };
	struct signalfd_siginfo info;
	int r = -EAGAIN;

	buf_reset(&l->reply);
	while (r == -EAGAIN) {
		struct span input;
		int64_t n;

		if (poll(fds, 2, -1) < 0)
			continue;
		if (fds[1].revents != 0 && fd_read(signals, &info, sizeof(info)) == sizeof(info))
			return (int)info.ssi_signo;
		n = fd_read(l->fd, buf_room(&l->reply, PIECE_BYTES), PIECE_BYTES);
		if (n <= 0)
			return -ECONNRESET;
		buf_commit(&l->reply, (size_t)n);
		input = buf_span(&l->reply);
		r = step_message_decode(&input, out); /* -EAGAIN while the reply is incomplete */
	}
	return r;
}

static void report_version(const struct step_link *l, uint8_t version)
{
	struct err err;

	if (l->is_step)
		log_redirect(NULL, NULL); /* the run would not understand the message */
	if (version_check("step", version, STEP_VERSION, &err) < 0)
		log_error("the enclosing run %s", err.text);
}

struct step_message step_link_ask(struct step_link *l, const struct step_message *m)
{
	sigset_t set = child_termination_signals();
	int signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	struct step_message reply = { 0 };
	int r = -EPIPE;

	/*
	 * Read even if the run has closed the connection: a run of another version does that after
	 * it has sent its refusal.
	 */
	if (step_link_send(l, m) || step_link_is_lost(l))
		r = receive(l, signals, &reply);
	fd_release(signals);
	if (r == 0)
		return reply;
	if (r > 0) /* the number of a signal */
		return (struct step_message){ .type = STEP_RESULT, .code = (uint8_t)(128 + r) };
	if (r == -EPROTONOSUPPORT)
		report_version(l, reply.version);
	else
		log_error("the enclosing run has ended");
	/* After an END, the command has run, but its result may not have been stored. */
	return (struct step_message){ .type = STEP_RESULT,
				      .code = m->type == STEP_END ? EXIT_UNKNOWN
								  : EXIT_UNAVAILABLE };
}

bool step_link_is_lost(const struct step_link *l)
{
	return poll(&(struct pollfd){ .fd = l->fd }, 1, 0) > 0; /* POLLHUP is always reported */
}
