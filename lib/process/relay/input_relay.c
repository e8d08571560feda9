/*
 * Relays standard input to a command through a pipe, so that a retry can get the same input, and
 * so that what the command has read can be hashed.
 *
 * The relay copies the next piece of input into the pipe without consuming it, with tee(2) or
 * MSG_PEEK. Only after the command has read the copy does the relay consume those bytes and save
 * them. A retry gets the saved bytes first.
 *
 * Each piece fills the pipe, whose capacity is set to match, so the pipe becomes writable when the
 * command reads. With a piece of one page, that means that it has read everything. Larger pieces
 * are cheaper, but if the command takes only a part of one, no event tells when it has taken the
 * rest. A timer then stands in for that event. It is late by at most an eighth of the time that the
 * command has needed for the piece.
 */
#include "process/relay/input_relay.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"

#include "base/banned.h"

constexpr size_t KEPT_BYTES = 1 << 20;
constexpr size_t PIECE_BYTES_MIN = PIPE_BUF;
constexpr size_t COPIED_BYTES = 1 << 16; /* the largest piece that passes through memory */
constexpr size_t PIECE_BYTES_MAX = 1 << 18; /* pipes count against a quota of the user */
constexpr uint64_t PAUSE_NS_MIN = 100'000;
constexpr uint64_t PAUSE_NS_MAX = 100'000'000;
constexpr uint64_t PAUSE_DIVISOR = 8;

static bool is_stream_socket(int fd)
{
	int type;
	socklen_t size = sizeof(type);

	return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) == 0 && type == SOCK_STREAM;
}

static size_t unread_bytes(int fd)
{
	int size;

	return ioctl(fd, FIONREAD, &size) == 0 && size > 0 ? (size_t)size : 0;
}

/* Set the capacity of the command's pipe. Return 0 or a negative errno. */
static int resize_pipe(struct input_relay *r, size_t capacity)
{
	const int error = fcntl(r->write_fd, F_SETPIPE_SZ, (int)capacity) < 0 ? -errno : 0;

	r->capacity = error < 0 ? 0 : capacity;
	return error;
}

static void end_input(struct input_relay *r, int error)
{
	fd_release(r->write_fd);
	fd_release(r->timer_fd);
	r->write_fd = r->timer_fd = -1;
	r->paused_ns = 0;
	if (r->error == 0)
		r->error = error;
}

/* Return whether the next piece comes from a file or from memory, rather than from a stream. */
static bool is_piece_stored(const struct input_relay *r)
{
	return r->kind == INPUT_RELAY_FILE || r->position < (int64_t)r->kept.size;
}

/* Return the largest capacity of a pipe that the available input fills. It is a power of two. */
static size_t choose_piece_size(const struct input_relay *r)
{
	size_t size = r->piece_max, available;

	if (r->kind != INPUT_RELAY_PIPE || is_piece_stored(r))
		size = num_min(size, COPIED_BYTES);
	if (size == PIECE_BYTES_MIN || r->kind == INPUT_RELAY_FILE)
		return size;
	if (is_piece_stored(r))
		available = r->kept.size - (size_t)r->position;
	else
		available = unread_bytes(STDIN_FILENO);
	while (size > PIECE_BYTES_MIN && size > available)
		size /= 2;
	return size;
}

/* Copy the next piece into the empty pipe. Return its size, 0 at the end, or a negative errno. */
static int64_t copy_piece(struct input_relay *r)
{
	char piece[COPIED_BYTES];
	const char *data = piece;
	size_t size = choose_piece_size(r);
	int64_t n;

	if (size != r->capacity && resize_pipe(r, size) < 0) {
		size = r->piece_max = PIECE_BYTES_MIN; /* the user's pipes are at their limit */
		(void)resize_pipe(r, size); /* a failure only costs time */
	}
	if (r->kind == INPUT_RELAY_FILE) {
		n = fd_read_at(STDIN_FILENO, piece, size, (uint64_t)(r->start + r->position));
	} else if (is_piece_stored(r)) { /* replay what an earlier attempt has read */
		data = r->kept.data + r->position;
		n = (int64_t)num_min(size, r->kept.size - (size_t)r->position);
	} else if (r->kind == INPUT_RELAY_SOCKET) {
		n = recv(STDIN_FILENO, piece, size, MSG_PEEK | MSG_DONTWAIT);
		if (n < 0)
			return -errno;
	} else {
		/* Standard input is a pipe, and tee(2) writes the copy itself. */
		n = tee(STDIN_FILENO, r->write_fd, size, SPLICE_F_NONBLOCK);
		return n < 0 ? -errno : n;
	}
	if (n <= 0)
		return n;
	n = fd_write_some(r->write_fd, span_of(data, (size_t)n));
	return n == 0 ? -EAGAIN : n;
}

/* Hash bytes that were removed from the stream, and save them while there is room. */
static void keep(struct input_relay *r, struct span bytes)
{
	if (r->hash != NULL)
		xxh_add(r->hash, bytes);
	r->removed_size += bytes.len;
	if (r->is_lost)
		return;
	if (bytes.len <= buf_left(&r->kept)) {
		buf_add(&r->kept, bytes);
		return;
	}
	r->is_lost = true;
	/* The input is large, so let the producer get further ahead. A failure only costs time. */
	if (r->kind == INPUT_RELAY_PIPE && fcntl(STDIN_FILENO, F_GETPIPE_SZ) < (int)PIECE_BYTES_MAX)
		(void)fcntl(STDIN_FILENO, F_SETPIPE_SZ, (int)PIECE_BYTES_MAX);
}

/* Remove bytes from the stream. Do not wait if another process has taken them. */
static void remove_from_stream(struct input_relay *r, size_t size)
{
	char piece[COPIED_BYTES];

	while (size > 0) {
		const size_t part = num_min(size, sizeof(piece));

		if (unread_bytes(STDIN_FILENO) == 0 ||
		    fd_read(STDIN_FILENO, piece, part) != (int64_t)part) {
			end_input(r, -EIO);
			return;
		}
		keep(r, span_of(piece, part));
		size -= part;
	}
}

/* Record that the command has read the offered piece, except for its last `unread` bytes. */
static void consume(struct input_relay *r, size_t unread)
{
	const size_t size = r->offered_size - num_min(unread, r->offered_size);

	if (size > 0 && !is_piece_stored(r))
		remove_from_stream(r, size);
	r->offered_size -= size;
	r->position += (int64_t)size;
}

/* Start the timer. Without a timer, the caller polls without pause. */
static void start_pause(struct input_relay *r)
{
	const uint64_t pause_ns =
		num_min(num_max(r->paused_ns / PAUSE_DIVISOR, PAUSE_NS_MIN), PAUSE_NS_MAX);
	const struct itimerspec pause = { .it_value.tv_nsec = (long)pause_ns };

	if (r->timer_fd < 0)
		r->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	r->paused_ns =
		timerfd_settime(r->timer_fd, 0, &pause, NULL) < 0 ? 0 : r->paused_ns + pause_ns;
}

/*
 * Prepare to wait for a command whose pipe is neither full nor empty, because it has read only a
 * part of the piece, or has enlarged the pipe.
 */
static void await_rest(struct input_relay *r, size_t unread)
{
	if (unread <= PIECE_BYTES_MIN && resize_pipe(r, PIECE_BYTES_MIN) == 0)
		r->paused_ns = 0; /* the rest fills the pipe again */
	else
		start_pause(r);
}

static bool has_moved(const struct input_relay *r)
{
	return lseek(STDIN_FILENO, 0, SEEK_CUR) != r->start;
}

void input_relay_init(struct input_relay *r)
{
	struct stat st;

	*r = (struct input_relay){ .kept = BUF_INIT(KEPT_BYTES),
				   .start = lseek(STDIN_FILENO, 0, SEEK_CUR) };
	if (fd_stat(STDIN_FILENO, &st) < 0)
		return;
	if (S_ISFIFO(st.st_mode))
		r->kind = INPUT_RELAY_PIPE;
	else if (is_stream_socket(STDIN_FILENO))
		r->kind = INPUT_RELAY_SOCKET;
	else if ((S_ISREG(st.st_mode) || S_ISBLK(st.st_mode)) && r->start >= 0)
		r->kind = INPUT_RELAY_FILE;
}

void input_relay_start_digest(struct input_relay *r)
{
	struct stat st;

	if (fd_stat(STDIN_FILENO, &st) < 0)
		return;
	/* A shell passes a here-document either as a pipe or as a deleted file. */
	if (!S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode) && st.st_nlink > 0)
		return;
	input_relay_init(r); /* it has kept nothing yet */
	r->hash = xxh_new(XXH_3);
}

/* Hash the part of a file that the last attempt has read. */
static struct input_digest digest_file(const struct input_relay *r)
{
	char piece[COPIED_BYTES];
	struct input_digest digest = {};
	int64_t n;

	for (;;) {
		const int64_t left = r->position - (int64_t)digest.size;

		n = fd_read_at(STDIN_FILENO, piece, sizeof(piece),
			       (uint64_t)r->start + digest.size);
		if (n <= 0 || left <= 0)
			break;
		n = n < left ? n : left;
		xxh_add(r->hash, span_of(piece, (size_t)n));
		digest.size += (uint64_t)n;
	}
	digest.hash = xxh_value(r->hash);
	digest.has_ended = n == 0;
	return digest;
}

struct input_digest input_relay_digest(const struct input_relay *r)
{
	if (r->hash == NULL)
		return (struct input_digest){};
	if (r->kind == INPUT_RELAY_FILE)
		return digest_file(r);
	return (struct input_digest){ .size = r->removed_size,
				      .hash = xxh_value(r->hash),
				      .has_ended = r->has_ended };
}

void input_relay_release(struct input_relay *r)
{
	if (r->kind == INPUT_RELAY_FILE && r->position > 0 && !has_moved(r))
		(void)lseek(STDIN_FILENO, r->position, SEEK_CUR); /* the file is seekable */
	buf_release(&r->kept);
	xxh_free(r->hash);
}

/* Return a read-only copy of a small input file, in memory, or -1. */
static int copy_file(void)
{
	char *data = mem_alloc(KEPT_BYTES + 1);
	int64_t size = fd_read_at(STDIN_FILENO, data, KEPT_BYTES + 1, 0);
	int fd = -1;

	if (size >= 0 && (size_t)size <= KEPT_BYTES)
		fd = memfd_create("input", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fd >= 0 && (fd_write_at(fd, span_of(data, (size_t)size), 0) < 0 ||
			fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK) < 0)) {
		fd_release(fd);
		fd = -1;
	}
	mem_free(data);
	return fd;
}

int input_relay_open(struct input_relay *r)
{
	int ends[2], error;

	r->write_fd = r->timer_fd = -1;
	r->piece_max = PIECE_BYTES_MAX;
	r->position = 0;
	r->error = 0;
	if (r->kind == INPUT_RELAY_NONE)
		return 0;
	if (r->kind == INPUT_RELAY_FILE) {
		int flags = fcntl(STDIN_FILENO, F_GETFL) & (O_ACCMODE | O_APPEND);
		int fd = fd_open("/proc/self/fd/0", flags, 0);

		/*
		 * This user may not be allowed to open the file again, as after sudo -u. Try a copy
		 * in memory then. The pipe below is the last resort, because a `once step` with
		 * --retries inside the command refuses a pipe as its input.
		 */
		if (fd < 0)
			fd = copy_file();
		if (fd >= 0) {
			r->child_fd = fd;
			return lseek(fd, r->start, SEEK_SET) < 0 ? -errno : 0;
		}
	}
	if (pipe2(ends, O_CLOEXEC) < 0)
		return -errno;
	r->child_fd = ends[0];
	r->write_fd = ends[1];
	if (fcntl(r->write_fd, F_SETFL, O_NONBLOCK) < 0) /* the command may shrink the pipe */
		return -errno;
	error = resize_pipe(r, PIECE_BYTES_MIN);
	if (error == 0) /* a command may test at its start whether input is waiting */
		input_relay_advance(r);
	return error;
}

struct pollfd input_relay_event(const struct input_relay *r)
{
	if (r->paused_ns > 0)
		return (struct pollfd){ .fd = r->timer_fd, .events = POLLIN };
	/* Wait for standard input only if the command needs a new piece from the stream. */
	if (r->write_fd < 0 || r->offered_size > 0 || is_piece_stored(r))
		return (struct pollfd){ .fd = r->write_fd, .events = POLLOUT };
	return (struct pollfd){ .fd = STDIN_FILENO, .events = POLLIN };
}

void input_relay_advance(struct input_relay *r)
{
	const size_t unread = unread_bytes(r->child_fd);
	int64_t n;

	consume(r, unread);
	if (r->write_fd < 0)
		return; /* another process has taken the input */
	if (unread > 0) {
		await_rest(r, unread);
		return;
	}
	r->paused_ns = 0;
	n = copy_piece(r);
	r->has_ended |= n == 0;
	if (n > 0)
		r->offered_size = (size_t)n;
	else if (n != -EAGAIN && n != -EINTR)
		end_input(r, (int)n);
}

bool input_relay_is_message_socket(void)
{
	struct stat st;

	return fd_stat(STDIN_FILENO, &st) == 0 && S_ISSOCK(st.st_mode) &&
	       !is_stream_socket(STDIN_FILENO);
}

bool input_relay_has_read(const struct input_relay *r)
{
	return r->position != 0;
}

bool input_relay_has_read_stream(const struct input_relay *r)
{
	return r->kept.size > 0;
}

/* Withdraw the rest of the piece, so that a background process cannot read it too. */
static void withdraw_piece(struct input_relay *r)
{
	int64_t unread = 0;

	end_input(r, 0);
	if (unread_bytes(r->child_fd) > 0) {
		char *piece = mem_alloc(PIECE_BYTES_MAX);

		unread = fd_read(r->child_fd, piece, r->offered_size);
		mem_free(piece);
	}
	consume(r, unread > 0 ? (size_t)unread : 0);
	r->offered_size = 0;
}

int input_relay_close(struct input_relay *r)
{
	int64_t offset;

	if (r->child_fd == STDIN_FILENO) {
		/*
		 * Nothing was relayed. If a device's offset has moved, input was lost for a retry.
		 */
		r->is_lost = r->is_lost || has_moved(r);
		return 0;
	}
	/* Find out how much the command has read: a file has an offset, but a pipe has none. */
	offset = lseek(r->child_fd, 0, SEEK_CUR);
	if (offset >= 0)
		r->position = offset - r->start;
	else
		withdraw_piece(r);
	fd_release(r->child_fd);
	r->child_fd = STDIN_FILENO;
	/* A broken connection does not concern a command that has ignored its input. */
	return r->kind == INPUT_RELAY_SOCKET && r->position == 0 ? 0 : r->error;
}
