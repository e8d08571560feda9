/*
 * Rate-limited log lines about refused clients.
 */
#include "refusal_log.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/num.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	QUIET_MS = 10000
};

static struct refusal_reason *find_reason(struct refusal_log *log, const char *text)
{
	size_t i = 0;

	while (log->reasons[i].text != NULL && log->reasons[i].text != text) {
		i++;
		assert(i < REFUSAL_LOG_REASONS);
	}
	log->reasons[i].text = text;
	return &log->reasons[i];
}

void refusal_log_add(void *arg, const char *reason, const struct address *address, struct span user)
{
	struct refusal_log *log = arg;
	struct refusal_reason *entry = find_reason(log, reason);
	char from[ADDRESS_TEXT_BYTES], name[LIMIT_NAME_BYTES + 1] = "-", count[NUM_TEXT_BYTES];
	uint64_t now_ms = clock_now_ms();

	if (now_ms < entry->quiet_until_ms) {
		entry->suppressed++;
		return;
	}
	if (user.len > 0)
		(void)snprintf(name, sizeof(name), "%.*s", (int)user.len, user.data);
	count[num_put(entry->suppressed, count)] = '\0';
	DAEMON_LOG(log->log, WARNING, "client", reason, "address",
		   address == NULL ? "-" : address_text(address, from), "user", name, "suppressed",
		   count);
	entry->quiet_until_ms = now_ms + QUIET_MS;
	entry->suppressed = 0;
}

void refusal_log_full(void *arg, const struct address *address, bool is_evicted)
{
	refusal_log_add(arg,
			is_evicted ? "too many connections: closed an idle one"
				   : "too many connections: refused a new one",
			address, SPAN_LITERAL(""));
}
