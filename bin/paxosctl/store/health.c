/*
 * Asks a local store or a database what it guarantees, and whether it grants locks.
 */
#include "health.h"

#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/redact.h"
#include "base/url.h"
#include "client/open/store_url.h"
#include "client/postgres/postgres_driver.h"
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

enum exit_code health_of_store(const struct paxosctl_options *c, const char *url, struct out *out)
{
	uint64_t start_ms = clock_now_ms();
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
		log_error("%s", err.text);
		return EXIT_NO;
	}
	if (code == EXIT_YES) {
		code = store_report(store_inspect(s, &info, &err), &err);
		store_free(s);
	}
	if (code != EXIT_YES) {
		print_health(c, url, "down", clock_now_ms() - start_ms, out);
		return code;
	}
	print_health(c, url, info.recovery_ms > 0 ? "recovering" : "ok", clock_now_ms() - start_ms,
		     out);
	for (size_t i = 0; i < info.warning_count; i++)
		log_warning("%s", info.warnings[i]);
	if (info.recovery_ms == 0)
		return EXIT_YES;
	log_error("the store grants no lock for another %" PRIu64 " s after a failover or restart; "
		  "unless a synchronous standby took over, it may have lost data",
		  (info.recovery_ms + 999) / 1000);
	return EXIT_NO;
}
