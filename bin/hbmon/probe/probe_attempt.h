/*
 * Checks one IP address of a health check's target, with a TCP connection, an ICMP ping, a dialog
 * with a database, a TLS handshake, or one HTTP request on a new connection. This module is
 * internal to the health checks of probe.c, which enforces the timeout.
 */
#ifndef HBMON_PROBE_PROBE_ATTEMPT_H
#define HBMON_PROBE_PROBE_ATTEMPT_H

#include "net/address.h"
#include "net/http/http_loop.h"
#include "net/stream.h"
#include "bin/hbmon/probe/probe_result.h"
#include "bin/hbmon/probe/probe_spec.h"

struct probe_attempt;

typedef void probe_attempt_fn(void *arg, struct probe_attempt *a);

/* What the attempts for the addresses of one URL have in common. It must outlive them. */
struct probe_step {
	struct loop *loop;
	const struct probe_spec *spec;
	struct url url;
	char *socket_path; /* NULL unless url names a Unix socket */
	struct http_loop *http; /* NULL if it could not be created */
	const char *method;
	struct span body;
	struct span cookies; /* borrowed from the attempt that redirected here */
	bool is_trusted; /* this URL and all that led to it may receive the credentials */
	bool is_redirected; /* the server has chosen the URL */
	int fd_max; /* higher descriptors are left to the rest of the process */
	probe_attempt_fn *on_done; /* may release the attempt */
	void *arg;
};

enum probe_phase {
	PROBE_PHASE_DONE,
	PROBE_PHASE_CONNECT, /* or wait for the reply to a ping */
	PROBE_PHASE_EXCHANGE /* the host has accepted the connection */
};

struct probe_attempt {
	struct address address;
	enum probe_phase phase;
	/* Valid in PROBE_PHASE_DONE. */
	struct probe_result result; /* without took_us */
	bool is_redirect; /* the status is not an expected one, but is a redirect to location */
	bool is_page; /* the response is an HTML document */
	struct buf location, cookies;
	/* private */
	const struct probe_step *step;
	struct stream *stream;
	uint64_t nonce;
	bool has_asked; /* for STARTTLS */
	size_t sent; /* bytes of the dialog with a database */
	struct http_exchange *exchange;
	size_t received; /* bytes of the response body */
	bool is_truncated; /* the body exceeds PROBE_HTTP_READ_BYTES */
	struct buf body;
};

/*
 * Start an attempt in a, which is uninitialized. If it ends at once, its phase is PROBE_PHASE_DONE
 * and on_done is not called. The outcome PROBE_UNCHECKED has the cause CAUSE_UNREACHABLE if this
 * host has no route to the address, or if a redirect has led to an unusable address.
 */
void probe_attempt_start(struct probe_attempt *a, const struct probe_step *step,
			 const struct address *address);

/* Return the result of a TCP connection that has failed with a negative errno. */
struct probe_result probe_attempt_explain(const struct address *address, int error,
					  bool is_from_network);

/* End an unfinished attempt as timed out, without calling on_done. */
void probe_attempt_expire(struct probe_attempt *a);

/* Close the connection, if it is still open, and free the buffers. */
void probe_attempt_release(struct probe_attempt *a);

#endif
