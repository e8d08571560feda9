/*
 * Downloads a snapshot of a running cluster's store to a file, for `paxosctl snapshot`.
 *
 * A server streams the snapshot as lines of JSON. If a server fails before it has sent any data,
 * the next server is tried. Once data has arrived, a failure ends the download.
 */
#include "bin/paxosctl/cluster/backup.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "client/open/options.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/paxosctl/cluster/backup_check.h"
#include "bin/paxosctl/cluster/member_list.h"

#include "base/banned.h"

enum {
	BUSY_MS_MAX = 600000 /* time to wait for a server that is writing another snapshot */
};

struct snapshot {
	int fd;
	struct buf input; /* an incomplete line */
	struct arena arena; /* holds the latest message */
	uint64_t bytes, remaining;
	size_t selected; /* index of the server that last proved to be up to date, or SIZE_MAX */
	bool has_new_data; /* data has arrived since this was last cleared */
	bool is_busy; /* a server is already writing a snapshot */
	bool is_done;
	enum store_result result;
	int write_error; /* of the file */
	struct err err;
};

/*
 * Append the data in one line of the stream to the file. Return false after a write error, or if
 * the line is an error message, which is then stored in s->err.
 */
static bool read_message(struct snapshot *s, struct span line)
{
	const Api__SnapshotResponse *piece;
	struct etcd_refusal refusal;

	arena_reset(&s->arena);
	piece = (const Api__SnapshotResponse *)message_read_answer(
		&api__snapshot_response__descriptor, line, &s->arena, NULL);
	if (piece == NULL) {
		etcd_refusal_of(&refusal, 200, line); /* the HTTP status of the stream */
		s->err = refusal.why;
		return false;
	}
	s->write_error = fd_write(s->fd, message_span(piece->blob));
	s->bytes += piece->blob.len;
	s->remaining = piece->remaining_bytes;
	return s->write_error == 0;
}

static bool on_piece(void *arg, struct span piece)
{
	struct snapshot *s = arg;
	size_t taken = 0;
	struct span line;

	s->has_new_data = true;
	buf_add(&s->input, piece);
	while (buf_cut_line(&s->input, &taken, &line))
		if (span_trim(line).len > 0 && !read_message(s, line))
			return false;
	return buf_error(&s->input) == 0;
}

/*
 * Set s->result when the download has ended. Unless the server gives a more specific reason, a
 * failure is STORE_UNAVAILABLE. answer->status is 0 if no HTTP response has arrived.
 */
static void on_done(void *arg, const struct http_answer *answer)
{
	struct snapshot *s = arg;
	struct etcd_refusal refusal;

	s->is_done = true;
	s->result = STORE_UNAVAILABLE;
	if (answer->status != 0 && answer->status != 200) { /* the server has refused */
		etcd_refusal_of(&refusal, answer->status, buf_span(&s->input));
		s->err = refusal.why;
		s->is_busy = s->is_busy || refusal.is_retryable; /* a later try may succeed */
		/* A read changes nothing, so an unknown outcome stays STORE_UNAVAILABLE. */
		if (refusal.result != STORE_UNKNOWN)
			s->result = refusal.result;
	} else if (s->err.text[0] != '\0' || s->write_error < 0) {
		return; /* on_piece has recorded the error */
	} else if (answer->outcome != HTTP_ANSWERED) { /* the connection has failed */
		http_answer_explain(answer, &s->err);
	} else if (s->bytes == 0 || s->remaining != 0) {
		err_set(&s->err, 0, "the snapshot is truncated");
	} else {
		s->result = STORE_DONE;
	}
}

/* Wait until the stream ends, or until no data has arrived for the request timeout. */
static void wait_for_pieces(struct endpoints *e, struct http_exchange *exchange, struct snapshot *s)
{
	uint64_t timeout_ms = endpoints_timeout_ms(e);
	uint64_t now_ms = clock_now_ms(), last_data_ms = now_ms;

	while (!s->is_done && now_ms - last_data_ms < timeout_ms) {
		s->has_new_data = false;
		if (http_client_run(endpoints_http(e), timeout_ms - (now_ms - last_data_ms)) < 0)
			break;
		now_ms = clock_now_ms();
		if (s->has_new_data)
			last_data_ms = now_ms; /* do not count the time spent writing */
	}
	if (s->is_done)
		return;
	http_client_cancel(endpoints_http(e), exchange);
	err_set(&s->err, 0, "%s: timed out waiting for data",
		endpoints_url(e, endpoints_current(e)));
	s->result = STORE_UNAVAILABLE;
}

/* Fetch from the current server. There is no overall timeout, because the store may be large. */
static void fetch_from_current(struct endpoints *e, struct snapshot *s)
{
	struct buf url = BUF_INIT(2 * LIMIT_URL_BYTES);
	struct http_exchange *exchange;

	s->is_done = false;
	s->err.text[0] = s->err.hint[0] = '\0';
	buf_reset(&s->input);
	buf_addf(&url, "%s/v3/maintenance/snapshot", endpoints_url(e, endpoints_current(e)));
	exchange = http_client_start(
		endpoints_http(e),
		&(struct http_call){ .url = url.data,
				     .body = SPAN_LITERAL("{}"),
				     .authorization = endpoints_authorization(e),
				     .connect_timeout_ms = endpoints_timeout_ms(e),
				     .on_body = on_piece,
				     .on_done = on_done,
				     .arg = s });
	wait_for_pieces(e, exchange, s);
	buf_release(&url);
}

/*
 * Make a server that has every acknowledged write the current one, by means of a linearizable read.
 * Unlike paxosd, etcd sends a snapshot even if it is stale. Return false if the read fails.
 */
static bool select_server(struct endpoints *cluster, struct snapshot *s)
{
	struct member_list list = { .count = 0 };
	struct err cause;

	s->result = member_list_read(&list, cluster, &cause);
	/*
	 * Log in if that has not been done yet. If the login moves on to another server, check that
	 * one too.
	 */
	if (s->result == STORE_DONE && endpoints_authorization(cluster) == NULL) {
		size_t checked = endpoints_current(cluster);

		/* Any other failure is harmless, or shows up as a refusal later. */
		if (endpoints_log_in(cluster, &cause) == STORE_DENIED)
			s->result = STORE_DENIED;
		else if (endpoints_current(cluster) != checked)
			s->result = member_list_read(&list, cluster, &cause);
	}
	member_list_release(&list);
	if (s->result == STORE_DONE)
		return true;
	/*
	 * Add a hint about a lost majority, unless the read was denied or the servers belong to
	 * different clusters (a split).
	 */
	if (s->result == STORE_DENIED || endpoints_is_split(cluster))
		s->err = cause;
	else
		err_set_hinted(
			&s->err, 0, ERR_TEXT("cannot take a snapshot: %s", cause.text),
			"%s%sif a majority's data is permanently lost, stop all members and use "
			"'paxosctl restore'",
			cause.hint, cause.hint[0] == '\0' ? "" : "; ");
	return false;
}

/*
 * Try the up-to-date servers in turn until one sends data. s->selected is the server that last
 * proved to be up to date, which need not prove it again.
 */
static void fetch_from_any(struct endpoints *e, struct snapshot *s)
{
	s->result = STORE_UNAVAILABLE;
	s->is_busy = false;
	for (size_t i = 0; i < endpoints_count(e) && s->result == STORE_UNAVAILABLE; i++) {
		if (i > 0)
			endpoints_skip(e);
		if (endpoints_current(e) != s->selected && !select_server(e, s))
			break;
		s->selected = endpoints_current(e);
		fetch_from_current(e, s);
		if (s->bytes > 0 || s->write_error < 0)
			break; /* writing has begun, so another server cannot take over */
	}
}

/* Return whether no data has been received, and a server was busy with another snapshot. */
static bool was_turned_away(const struct snapshot *s)
{
	return s->result == STORE_UNAVAILABLE && s->bytes == 0 && s->is_busy;
}

/*
 * Fetch a snapshot, and wait for up to BUSY_MS_MAX if the servers are busy with another one.
 * Without a quorum, fail, so that a stale copy never replaces a backup.
 */
static enum exit_code fetch(struct endpoints *e, struct snapshot *s)
{
	uint64_t end_ms = clock_now_ms() + BUSY_MS_MAX;

	fetch_from_any(e, s);
	for (unsigned rounds = 0; was_turned_away(s) && clock_now_ms() < end_ms; rounds++) {
		if (rounds == 0)
			log_warning_cause(&s->err, "snapshot: waiting for the server");
		endpoints_wait(e, endpoints_pause_ms(e, rounds));
		fetch_from_any(e, s);
	}
	if (s->write_error < 0) {
		err_set_errno(&s->err, s->write_error);
		log_error_cause(&s->err, "cannot write the snapshot");
		return EXIT_IO;
	}
	return store_report_answer(s->result, &s->err);
}

static enum exit_code verify(const struct snapshot *s, const char *path)
{
	struct err err;
	int r = backup_check(s->fd, s->bytes, &err);

	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s: not written, because the snapshot %s", path,
			r == -EBADMSG ? "is damaged" : "cannot be read back");
	return r == -EBADMSG ? EXIT_UNAVAILABLE : EXIT_IO;
}

/* FAT and SMB give every file the mode of the mount, even if chmod succeeds. */
static void warn_if_public(const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0 && (st.st_mode & S_IROTH) != 0)
		log_warning_hint(
			LOG_TEXT("%s has mode %03o, but contains all keys and password hashes",
				 path, (unsigned)st.st_mode & 0777),
			"run chmod 600, or mount with file_mode=0600 (SMB) or fmask=077 (FAT)");
}

enum exit_code backup_save(struct endpoints *cluster, const char *path, uint64_t *size_out)
{
	struct snapshot s = { .input = BUF_INIT(LIMIT_RECORD_BYTES), .selected = SIZE_MAX };
	struct file_replace file = FILE_REPLACE_INIT;
	enum exit_code code = EXIT_YES;
	struct err err;
	int r = file_replace_open_secret(&file, path, &err);

	s.fd = file.fd;
	if (r == 0)
		code = fetch(cluster, &s);
	if (code == EXIT_YES && r == 0)
		code = verify(&s, path);
	if (code == EXIT_YES && r == 0)
		r = file_replace_commit(&file, &err);
	if (r < 0) {
		log_error_cause(&err, "%s", path);
		code = exit_not_written(r);
	}
	if (code == EXIT_YES) {
		*size_out = s.bytes;
		warn_if_public(path);
	}
	file_replace_release(&file);
	buf_release(&s.input);
	arena_release(&s.arena);
	return code;
}
