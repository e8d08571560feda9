/*
 * Implements a daemon's audit log, which logs and counts authentication failures, refused requests
 * and administrative actions.
 *
 * daemon/log_limit limits the rate of lines. It has numbered slots, each with its own quota of
 * lines. Each kind of event gets a fixed range of those slots, and each distinct message occupies
 * one slot of that range until the limiter's period ends.
 */
#include "daemon/audit.h"

#include <stdio.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "daemon/log_limit.h"
#include "os/fs/key_file.h"

#include "base/banned.h"

enum {
	WHAT_BYTES = 96,
	DETAIL_BYTES = 400 /* fits into a line beside an identity, even if both are all escapes */
};

enum audit_kind {
	KIND_AUTH_FAILURE,
	KIND_REFUSAL,
	KIND_ADMIN,
	KIND_PLAINTEXT,
	KIND_COUNT
};

static const struct {
	const char *name;
	enum daemon_log_level level;
	uint64_t lines_max;
} kinds[KIND_COUNT] = {
	[KIND_AUTH_FAILURE] = { "auth_failure", DAEMON_LOG_WARNING, AUDIT_LINES_MAX },
	[KIND_REFUSAL] = { "refusal", DAEMON_LOG_WARNING, AUDIT_LINES_MAX },
	[KIND_ADMIN] = { "admin", DAEMON_LOG_INFO, AUDIT_ADMIN_LINES_MAX },
	[KIND_PLAINTEXT] = { "plaintext", DAEMON_LOG_WARNING, AUDIT_LINES_MAX },
};

enum {
	KIND_SLOTS = AUDIT_TEXTS_MAX + 1, /* the last is for all further texts */
	SLOTS = KIND_COUNT * KIND_SLOTS
};

struct audit {
	const struct daemon_log *log;
	struct log_limit *limit;
	char texts[SLOTS][WHAT_BYTES];
	uint64_t totals[KIND_COUNT];
	struct address plaintext_hosts[AUDIT_LINES_MAX]; /* logged in this period */
	size_t plaintext_host_count;
};

static void log_suppressed(void *arg, size_t slot, const char *count)
{
	const struct audit *a = arg;

	DAEMON_LOG(a->log, WARNING, "audit", a->texts[slot], "suppressed", count, "kind",
		   kinds[slot / KIND_SLOTS].name);
}

struct audit *audit_new(const struct daemon_log *log, struct loop *loop)
{
	struct audit *a = mem_zalloc(1, sizeof(*a));

	a->log = log;
	a->limit = log_limit_new(loop, AUDIT_PERIOD_MS, SLOTS, log_suppressed, a);
	return a;
}

void audit_free(struct audit *a)
{
	if (a == NULL)
		return;
	log_limit_free(a->limit);
	mem_free(a);
}

/*
 * Return the limiter's slot for a message: the one with this text, or else an unused one. If there
 * is none, return the kind's last slot, which all further messages share.
 */
static size_t find_slot(struct audit *a, enum audit_kind kind, const char *what)
{
	size_t i = (size_t)kind * KIND_SLOTS, last = i + AUDIT_TEXTS_MAX;

	while (i < last && log_limit_is_used(a->limit, i) &&
	       strncmp(a->texts[i], what, WHAT_BYTES - 1) != 0)
		i++;
	if (!log_limit_is_used(a->limit, i))
		(void)snprintf(a->texts[i], WHAT_BYTES, "%s", i < last ? what : "other events");
	return i;
}

/* Copy an identity. A NUL is replaced, so that "root\0x" cannot appear as "root". */
static const char *identity_text(struct span identity, char text[static LIMIT_NAME_BYTES + 1])
{
	size_t size = identity.len < LIMIT_NAME_BYTES ? identity.len : LIMIT_NAME_BYTES;

	for (size_t i = 0; i < size; i++)
		text[i] = identity.data[i] == '\0' ? '?' : identity.data[i];
	text[size] = '\0';
	return size == 0 ? "-" : text;
}

/* Write an event to the daemon's log, with its peer's address and identity. */
static void log_event(const struct audit *a, enum audit_kind kind, const struct audit_event *e)
{
	char address[ADDRESS_TEXT_BYTES], identity[LIMIT_NAME_BYTES + 1], detail[DETAIL_BYTES];
	bool has_address = e->address != NULL && e->address->size > 0;
	/* The area and the text, up to four keys with their values, and a final NULL. */
	const char *words[2 + 4 * 2 + 1] = {
		"audit",    e->what,
		"address",  has_address ? address_text(e->address, address) : "-",
		"identity", identity_text(e->identity, identity)
	};
	size_t count = 6; /* the words above */

	if (e->detail != NULL) {
		(void)snprintf(detail, sizeof(detail), "%s", e->detail);
		words[count++] = "detail";
		words[count++] = detail;
	}
	words[count++] = "kind";
	words[count] = kinds[kind].name;
	daemon_log_line(a->log, kinds[kind].level, words);
}

static void record(struct audit *a, enum audit_kind kind, const struct audit_event *e)
{
	a->totals[kind]++;
	if (log_limit_admit(a->limit, find_slot(a, kind, e->what), kinds[kind].lines_max))
		log_event(a, kind, e);
}

void audit_auth_failure(struct audit *a, const struct audit_event *e)
{
	record(a, KIND_AUTH_FAILURE, e);
	key_file_log_mark();
}

void audit_refusal(struct audit *a, const struct audit_event *e)
{
	record(a, KIND_REFUSAL, e);
}

void audit_admin(struct audit *a, const struct audit_event *e)
{
	record(a, KIND_ADMIN, e);
}

void audit_connection_limit(void *audit, const struct address *address, bool is_evicted)
{
	const char *what = is_evicted ? "too many connections: closed an idle one"
				      : "too many connections: refused a new one";

	audit_refusal(audit, &(struct audit_event){ .what = what, .address = address });
}

void audit_refused_origin(void *audit, const struct address *address, struct span origin)
{
	char *text = mem_copy(origin.data, origin.len);

	audit_refusal(audit, &(struct audit_event){ .what = "origin not allowed",
						    .address = address,
						    .detail = text });
	mem_free(text);
}

void audit_tls_failure(void *audit, const struct address *address, const char *claimed_name,
		       const char *reason, bool is_certificate_refused)
{
	const char *what = is_certificate_refused ? "certificate refused" : "TLS connection failed";

	audit_auth_failure(audit, &(struct audit_event){ .what = what,
							 .address = address,
							 .identity = span_str(claimed_name),
							 .detail = reason });
}

void audit_plaintext(void *audit, const struct address *address)
{
	struct audit *a = audit;

	/* Log each host once in a period. An unused first slot means that the period is new. */
	if (!log_limit_is_used(a->limit, (size_t)KIND_PLAINTEXT * KIND_SLOTS))
		a->plaintext_host_count = 0;
	for (size_t i = 0; address != NULL && i < a->plaintext_host_count; i++)
		if (address_is_same_host(address, &a->plaintext_hosts[i]))
			return;
	if (address != NULL && a->plaintext_host_count < AUDIT_LINES_MAX)
		a->plaintext_hosts[a->plaintext_host_count++] = *address;
	record(a, KIND_PLAINTEXT,
	       &(struct audit_event){ .what = "client uses plain text", .address = address });
}

void audit_write_metrics(const struct audit *a, struct metrics_writer *w)
{
	metrics_counter(w, "auth_failures_total", "Failed attempts to authenticate.",
			a->totals[KIND_AUTH_FAILURE]);
	metrics_counter(w, "refusals_total",
			"Requests and connections refused because of a permission or a limit.",
			a->totals[KIND_REFUSAL]);
}
