/*
 * Asks a local store or a database what it guarantees, and whether it accepts writes and locks.
 */
#include "health.h"

#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/redact.h"
#include "base/url.h"
#include "client/open/store_url.h"
#include "client/database/database_store.h"
#include "client/postgres/postgres_driver.h"
#include "client/store_loss.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

static void print_health(const struct paxosctl_options *c, const char *url, const char *health,
			 uint64_t took_ms, struct out *out)
{
	char *shown = mem_copy(url, strlen(url));
	struct row row;

	redact_urls(shown);
	common_table_row(&row, c, out);
	row_text(&row, "url", span_str(shown));
	row_text(&row, "health", span_str(health));
	row_number(&row, "took_ms", took_ms);
	row_nothing(&row, "cluster");
	row_close(&row);
	mem_free(shown);
}

static int check_primaries(const char *url, uint64_t timeout_ms, struct err *err)
{
	struct store_url parsed = { .address = NULL };
	int r = store_url_parse(&parsed, url, err);

	if (r == 0)
		r = postgres_driver_check_primaries(parsed.address, timeout_ms, err);
	mem_free(parsed.address);
	return r;
}

/* Test a write that changes no key, and that does not create a store in PostgreSQL. */
static bool can_write(struct store *s, const struct store_info *info, struct err *err)
{
	uint64_t ttl_s = 1, lease;

	if (store_has_failover_wait(s) && info->revision == 0)
		return database_store_can_create(s, err);
	/* A recovery period allows leases with this owner. */
	if (store_lease_grant(s, STORE_KEYS, &ttl_s, &lease, err) != STORE_DONE)
		return false;
	(void)store_lease_revoke(s, lease, err); /* or it expires */
	return true;
}

/* Log what is wrong with a store that responds, and return its health. */
static const char *diagnose(struct store *s, const struct store_info *info)
{
	struct err err;

	for (size_t i = 0; i < info->warning_count; i++)
		log_warning("%s", info->warnings[i]);
	if (store_loss_is_pending(s)) {
		(void)store_loss_report(s, "sequences and jobs are stopped"); /* the status is 1 */
		return "lost";
	}
	if (!can_write(s, info, &err)) {
		log_error_cause(&err, "cannot write");
		return "unhealthy";
	}
	if (info->recovery_ms == 0)
		return "ok";
	log_error("the store grants no lock for another %" PRIu64 " s after a failover or restart; "
		  "unless a synchronous standby took over, it may have lost data",
		  (info->recovery_ms + 999) / 1000);
	return "recovering";
}

enum exit_code health_of_store(const struct paxosctl_options *c, const char *url, struct out *out)
{
	uint64_t start_ms = clock_now_ms();
	const char *health = "down";
	struct store_info info;
	struct store *s = NULL;
	struct err err;
	enum exit_code code = common_open(c, &s);

	if (code == EXIT_USAGE)
		return code;
	if (code == EXIT_YES && url_scheme(url) == URL_POSTGRES &&
	    check_primaries(url, c->store.timeout_ms, &err) < 0) {
		store_free(s);
		print_health(c, url, "split", clock_now_ms() - start_ms, out);
		log_failure(&err);
		return EXIT_NO;
	}
	if (code == EXIT_YES)
		code = store_report(store_inspect(s, &info, &err), &err);
	if (code == EXIT_YES) {
		health = diagnose(s, &info);
		code = strcmp(health, "ok") == 0 ? EXIT_YES : EXIT_NO;
	}
	store_free(s);
	print_health(c, url, health, clock_now_ms() - start_ms, out);
	return code;
}
