/*
 * Implements `paxosctl health` for a store that is not a cluster, such as a local: file or a
 * database: opens the store and prints its health.
 */
#include "bin/paxosctl/verbs/store/health.h"

#include <string.h>

#include "base/mem.h"
#include "base/redact.h"
#include "base/url.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/store/diagnosis.h"

#include "base/banned.h"

static void print_health(const struct paxosctl_options *o, const char *url, const char *health,
			 uint64_t took_ms, struct out *out)
{
	char *shown = mem_copy(url, strlen(url));
	struct row row;

	redact_urls(shown);
	common_table_row(&row, o, out);
	row_text(&row, "url", span_str(shown));
	row_text(&row, "health", span_str(health));
	row_number(&row, "took_ms", took_ms);
	row_nothing(&row, "cluster");
	row_close(&row);
	mem_free(shown);
}

enum exit_code health_of_store(const struct paxosctl_options *o, const char *url, struct out *out)
{
	uint64_t start_ms = clock_now_ms();
	const char *health = "down";
	struct store_info info;
	struct store *s = NULL;
	struct err err;
	enum exit_code code = common_open(o, &s);

	if (code == EXIT_USAGE) /* any other failure to open the store is printed as "down" */
		return code;
	/* A split brain: more than one of the PostgreSQL servers in the URL acts as the primary. */
	if (code == EXIT_YES && url_scheme(url) == URL_POSTGRES &&
	    diagnosis_check_primaries(url, o->store.timeout_ms, &err) < 0) {
		store_free(s);
		print_health(o, url, "split", clock_now_ms() - start_ms, out);
		log_failure(&err);
		return EXIT_NO;
	}
	if (code == EXIT_YES)
		code = store_report(store_inspect(s, &info, &err), &err);
	if (code == EXIT_YES) {
		health = diagnosis_of_store(s, &info);
		code = strcmp(health, "ok") == 0 ? EXIT_YES : EXIT_NO;
	}
	store_free(s);
	print_health(o, url, health, clock_now_ms() - start_ms, out);
	return code;
}
