/*
 * All budgets share one period, which starts with the first event and ends by a timer. An idle
 * daemon therefore never wakes up for the audit log.
 */
#include "daemon/audit.h"

#include <stdio.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"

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

struct text_budget {
	char what[WHAT_BYTES];
	uint64_t events; /* in this period; 0: unused */
};

struct audit {
	const struct daemon_log *log;
	struct loop *loop;
	struct loop_timer *period_end;
	bool is_in_period;
	struct text_budget budgets[KIND_COUNT][AUDIT_TEXTS_MAX + 1]; /* the last is for the rest */
	uint64_t totals[KIND_COUNT];
	struct address plaintext_hosts[AUDIT_LINES_MAX]; /* logged in this period */
	size_t plaintext_host_count;
};

static void log_suppressed(const struct audit *a, enum audit_kind kind, const struct text_budget *b)
{
	char count[NUM_TEXT_BYTES];
	const char *words[] = { "audit", b->what,          "suppressed", count,
				"kind",  kinds[kind].name, NULL };

	if (b->events <= kinds[kind].lines_max)
		return;
	count[num_put(b->events - kinds[kind].lines_max, count)] = '\0';
	daemon_log_line(a->log, DAEMON_LOG_WARNING, words);
}

static void end_period(void *arg)
{
	struct audit *a = arg;

	for (enum audit_kind kind = 0; kind < KIND_COUNT; kind++) {
		for (size_t i = 0; i <= AUDIT_TEXTS_MAX; i++) {
			log_suppressed(a, kind, &a->budgets[kind][i]);
			a->budgets[kind][i].events = 0;
		}
	}
	a->plaintext_host_count = 0;
	a->is_in_period = false;
}

struct audit *audit_new(const struct daemon_log *log, struct loop *loop)
{
	struct audit *a = mem_zalloc(1, sizeof(*a));

	a->log = log;
	a->loop = loop;
	a->period_end = loop_timer_new(loop, end_period, a);
	return a;
}

void audit_free(struct audit *a)
{
	if (a == NULL)
		return;
	end_period(a);
	loop_timer_free(a->period_end);
	mem_free(a);
}

static struct text_budget *find_budget(struct text_budget *budgets, const char *what)
{
	size_t i = 0;

	while (i < AUDIT_TEXTS_MAX && budgets[i].events > 0 &&
	       strncmp(budgets[i].what, what, WHAT_BYTES - 1) != 0)
		i++;
	if (budgets[i].events == 0)
		(void)snprintf(budgets[i].what, WHAT_BYTES, "%s",
			       i < AUDIT_TEXTS_MAX ? what : "other events");
	return &budgets[i];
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

static void log_event(const struct audit *a, enum audit_kind kind, const struct audit_event *e)
{
	char address[ADDRESS_TEXT_BYTES], identity[LIMIT_NAME_BYTES + 1], detail[DETAIL_BYTES];
	bool has_address = e->address != NULL && e->address->size > 0;
	const char *words[11] = { "audit",    e->what,
				  "address",  has_address ? address_text(e->address, address) : "-",
				  "identity", identity_text(e->identity, identity) };
	size_t count = 6;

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
	struct text_budget *budget = find_budget(a->budgets[kind], e->what);

	if (!a->is_in_period)
		loop_timer_set(a->period_end, loop_now_ms(a->loop) + AUDIT_PERIOD_MS);
	a->is_in_period = true;
	a->totals[kind]++;
	budget->events++;
	if (budget->events <= kinds[kind].lines_max)
		log_event(a, kind, e);
}

void audit_auth_failure(struct audit *a, const struct audit_event *e)
{
	record(a, KIND_AUTH_FAILURE, e);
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
		       const char *reason)
{
	const char *what = span_starts(span_str(reason), SPAN_LITERAL("the client's certificate"))
				   ? "certificate refused"
				   : "TLS connection failed";

	audit_auth_failure(audit, &(struct audit_event){ .what = what,
							 .address = address,
							 .identity = span_str(claimed_name),
							 .detail = reason });
}

void audit_plaintext(void *audit, const struct address *address)
{
	struct audit *a = audit;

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
