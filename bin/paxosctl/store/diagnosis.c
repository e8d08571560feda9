/*
 * Judges the health of a local: store or a database for `paxosctl health`. It logs the store's
 * warnings about its configuration, and checks whether the store has lost data, accepts writes and
 * grants locks.
 */
#include "bin/paxosctl/store/diagnosis.h"

#include <inttypes.h>

#include "base/mem.h"
#include "client/database/database_store.h"
#include "client/open/store_url.h"
#include "client/postgres/postgres_driver.h"
#include "client/store_loss.h"
#include "os/log.h"

#include "base/banned.h"

int diagnosis_check_primaries(const char *url, uint64_t timeout_ms, struct err *err)
{
	struct store_url parsed = { .address = NULL };
	int r = store_url_parse(&parsed, url, err);

	if (r == 0)
		r = postgres_driver_check_primaries(parsed.address, timeout_ms, err);
	mem_free(parsed.address);
	return r;
}

/* Return whether the store accepts a write. The test grants a lease, which changes no key. */
static bool can_write(struct store *s, const struct store_info *info, struct err *err)
{
	/*
	 * A database grants a lease for STORE_KEYS even during a recovery period. A local: store
	 * would defer that grant, and so write nothing.
	 */
	enum store_owner owner = store_is_local(s) ? STORE_NOBODY : STORE_KEYS;
	uint64_t ttl_s = 1, lease;

	/* A database at revision 0 has no store yet, and the test must not create one. */
	if (store_has_failover_wait(s) && info->revision == 0)
		return database_store_can_create(s, err);
	if (store_lease_grant(s, owner, &ttl_s, &lease, err) != STORE_DONE)
		return false;
	(void)store_lease_revoke(s, lease, err); /* or it expires */
	return true;
}

const char *diagnosis_of_store(struct store *s, const struct store_info *info)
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
