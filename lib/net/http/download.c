/*
 * Each transfer has a thread that writes into a pipe. A transfer is resumed only with If-Range (RFC
 * 9110, 13.1.5), so that parts of two versions of a file are never joined.
 */
#include "net/http/download.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/url.h"
#include "net/http/curl_library.h"
#include "net/http/curl_tls.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/thread.h"

#include "base/banned.h"

enum {
	ATTEMPTS = 6, /* consecutive attempts without progress */
	PAUSE_MS = 100, /* before the second attempt; doubles with each further one */
	REDIRECTS = 10,
	CONNECT_MS = 30000,
	SILENCE_S = 60 /* a transfer that stalls this long counts as interrupted */
};

struct download {
	struct curl_transfer t;
	uint64_t size_max, size; /* size: bytes received */
	bool is_resumed; /* the current request asks for the remainder */
	pthread_t thread;
	int ends[2]; /* the pipe: read end, write end */
	struct curl_tls tls;
	struct buf version; /* ETag or Last-Modified; empty if the server sent neither */
	bool is_left; /* the reader has closed the pipe */
	int error; /* the result */
	struct err err;
};

void download_tls_release(struct download_tls *tls)
{
	tls_credentials_free(tls->credentials);
	tls->credentials = NULL;
	tls_options_release(&tls->files);
}

bool download_is_url(const char *text)
{
	return url_scheme_is_http(url_scheme(text));
}

char *download_url(const char *directory, struct span name)
{
	struct buf b = BUF_INIT(LIMIT_RECORD_BYTES);

	buf_add_str(&b, directory);
	if (b.size > 0 && b.data[b.size - 1] != '/')
		buf_add_char(&b, '/');
	url_encode(name, "-._~/", &b);
	return buf_detach(&b, NULL);
}

/* --- The transfer thread. */

static size_t on_header(char *data, size_t size, size_t count, void *arg)
{
	struct download *d = arg;
	struct span line = span_of(data, size * count), name;

	if (d->size > 0)
		return line.len; /* keep the version of the first part */
	if (span_starts(line, SPAN_LITERAL("HTTP/")))
		buf_reset(&d->version); /* a new response, after a redirect */
	name = span_of(line.data, span_find(line, ':'));
	/*
	 * Prefer the ETag to the date, but not a weak ETag, which does not promise identical bytes.
	 */
	if (span_case_equal(name, SPAN_LITERAL("ETag")) ||
	    (span_case_equal(name, SPAN_LITERAL("Last-Modified")) && d->version.size == 0)) {
		struct span value = span_from(line, name.len + 1);

		while (value.len > 0 && strchr("\r\n", value.data[value.len - 1]) != NULL)
			value.len--;
		value = span_trim(value);
		if (span_starts(value, SPAN_LITERAL("W/")))
			return line.len;
		buf_reset(&d->version);
		buf_add(&d->version, value);
	}
	return line.len;
}

/* libcurl treats every status below 400 as success, including partial content and choice lists. */
static bool is_file_status(struct download *d)
{
	long status = 0;

	d->t.curl->curl_easy_getinfo(d->t.easy, CURLINFO_RESPONSE_CODE, &status);
	if (status == 200 || status == 203 || (d->is_resumed && (status == 206 || status == 416)))
		return true;
	d->error = err_set(&d->err, -EIO, "unexpected HTTP status %ld", status);
	return false;
}

static size_t on_piece(char *data, size_t size, size_t count, void *arg)
{
	struct download *d = arg;
	struct span piece = span_of(data, size * count);
	char limit[NUM_TEXT_BYTES];

	if (!is_file_status(d))
		return 0;
	if (piece.len > d->size_max - d->size)
		d->error = err_set(&d->err, -EFBIG, "larger than %s",
				   num_size_text(d->size_max, limit));
	else if (fd_write(d->ends[1], piece) < 0)
		d->is_left = true;
	else
		d->size += piece.len;
	return d->error < 0 || d->is_left ? 0 : piece.len;
}

/* Make one request for the bytes that have not arrived yet. */
static CURLcode request_remainder(struct download *d)
{
	struct curl_slist *headers = NULL;
	CURLcode code = CURLE_OK;

	d->is_resumed = d->size > 0;
	if (d->is_resumed) {
		struct buf line = BUF_INIT(LIMIT_ERR_BYTES);

		buf_add_str(&line, "If-Range: ");
		buf_add(&line, buf_span(&d->version));
		headers = d->t.curl->curl_slist_append(NULL, line.data);
		buf_release(&line);
	}
	CURL_REQUIRE(&d->t, CURLOPT_HTTPHEADER, headers);
	CURL_REQUIRE(&d->t, CURLOPT_RESUME_FROM_LARGE, (curl_off_t)d->size);
	if (d->t.refusal != NULL)
		d->error = err_hint(&d->err, err_set(&d->err, -ELIBACC, "%s", d->t.refusal),
				    CURL_REFUSAL_HINT);
	else
		code = d->t.curl->curl_easy_perform(d->t.easy);
	d->t.curl->curl_slist_free_all(headers);
	return code;
}

static void set_options(struct download *d, const char *url)
{
	struct curl_transfer *t = &d->t;

	if (url_scheme(url) == URL_HTTPS) /* this also limits redirects */
		CURL_REQUIRE(t, CURLOPT_PROTOCOLS, (long)CURLPROTO_HTTPS);
	CURL_REQUIRE(t, CURLOPT_FOLLOWLOCATION, 1L);
	CURL_REQUIRE(t, CURLOPT_MAXREDIRS, (long)REDIRECTS);
	CURL_REQUIRE(t, CURLOPT_FAILONERROR, 1L);
	CURL_REQUIRE(t, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
	CURL_REQUIRE(t, CURLOPT_LOW_SPEED_LIMIT, 1L);
	CURL_REQUIRE(t, CURLOPT_LOW_SPEED_TIME, (long)SILENCE_S);
	CURL_REQUIRE(t, CURLOPT_HEADERFUNCTION, on_header);
	CURL_REQUIRE(t, CURLOPT_HEADERDATA, d);
	CURL_REQUIRE(t, CURLOPT_WRITEFUNCTION, on_piece);
	CURL_REQUIRE(t, CURLOPT_WRITEDATA, d);
}

/* Return whether a retry might succeed. */
static bool is_transient(const struct download *d, CURLcode code)
{
	static const CURLcode broken[] = { CURLE_COULDNT_CONNECT,    CURLE_PARTIAL_FILE,
					   CURLE_OPERATION_TIMEDOUT, CURLE_GOT_NOTHING,
					   CURLE_SEND_ERROR,         CURLE_RECV_ERROR };
	long status = 0;

	if (curl_tls_failure(&d->tls, code, "", NULL) == -EKEYREJECTED)
		return false;
	if (d->size > 0 && d->version.size == 0)
		return false; /* no way to verify that the file is unchanged */
	for (size_t i = 0; i < sizeof(broken) / sizeof(broken[0]); i++)
		if (code == broken[i])
			return true;
	d->t.curl->curl_easy_getinfo(d->t.easy, CURLINFO_RESPONSE_CODE, &status);
	return code == CURLE_HTTP_RETURNED_ERROR &&
	       (status == 429 || status == 502 || status == 503 || status == 504);
}

static void check_result(struct download *d, CURLcode code)
{
	const char *reason = curl_transfer_reason(&d->t, code);
	int tls_error = curl_tls_failure(&d->tls, code, reason, &d->err);
	long status = 0;

	d->t.curl->curl_easy_getinfo(d->t.easy, CURLINFO_RESPONSE_CODE, &status);
	if (tls_error < 0)
		d->error = tls_error == -EKEYREJECTED ? -EACCES : -EIO;
	else if (code == CURLE_RANGE_ERROR)
		d->error = err_set(&d->err, -EAGAIN,
				   "cannot resume the interrupted transfer: the file has "
				   "changed, or the server does not support ranges");
	else if (code == CURLE_UNSUPPORTED_PROTOCOL)
		d->error = err_set(&d->err, -EIO, "cannot follow a redirect to another protocol");
	else if (code == CURLE_HTTP_RETURNED_ERROR && (status == 404 || status == 410))
		d->error = err_set(&d->err, -ENOENT, "no such file on the server");
	else
		d->error = err_set(&d->err, -EIO, "%s", reason);
}

static void *run(void *arg)
{
	struct download *d = arg;
	CURLcode code = CURLE_OK;
	unsigned vain = 0;

	do {
		uint64_t before = d->size;

		if (vain > 0)
			clock_pause(backoff_ms(PAUSE_MS, UINT64_MAX, vain - 1));
		code = request_remainder(d);
		vain = d->size > before ? 1 : vain + 1;
	} while (code != CURLE_OK && d->error == 0 && !d->is_left && vain < ATTEMPTS &&
		 is_transient(d, code));
	if (code != CURLE_OK && d->error == 0 && !d->is_left)
		check_result(d, code);
	if (code == CURLE_OK && d->error == 0)
		(void)is_file_status(d); /* also for an empty body; sets d->error */
	(void)fd_close(d->ends[1]); /* signals the end of file */
	return NULL;
}

/* --- The reader's side. */

int download_open(struct download **out, const char *url, uint64_t size_max,
		  const struct download_tls *tls, struct err *err)
{
	const struct curl_library *curl = curl_library_load(err);
	struct download *d;
	int r;

	if (curl == NULL)
		return -ELIBACC;
	d = mem_zalloc(1, sizeof(*d));
	d->size_max = size_max;
	buf_init(&d->version, LIMIT_ERR_BYTES / 2);
	curl_transfer_open(&d->t, curl, url, NULL);
	set_options(d, url);
	d->tls.credentials = tls->credentials;
	r = pipe2(d->ends, O_CLOEXEC) < 0 ? -errno : 0;
	if (r == 0) {
		curl_tls_apply(&d->tls, &d->t, &tls->files);
		r = thread_start(&d->thread, NULL, run, d);
		if (r == 0) {
			*out = d;
			return 0;
		}
		(void)fd_close(d->ends[0]); /* nothing was written */
		(void)fd_close(d->ends[1]);
	}
	d->t.curl->curl_easy_cleanup(d->t.easy);
	mem_free(d);
	return err_set_errno(err, r);
}

int download_fd(const struct download *d)
{
	return d->ends[0];
}

int download_close(struct download *d, struct err *err)
{
	int r;

	if (d == NULL)
		return 0;
	(void)fd_close(d->ends[0]); /* the thread's next write fails */
	(void)pthread_join(d->thread, NULL); /* cannot fail for a valid thread */
	r = d->error < 0 ? err_copy(err, d->error, &d->err) : 0;
	d->t.curl->curl_easy_cleanup(d->t.easy);
	curl_tls_release(&d->tls);
	buf_release(&d->version);
	mem_free(d);
	return r;
}
