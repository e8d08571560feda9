/*
 * Reports that a database store may have lost data, and lets an operator accept the loss.
 */
#include "client/store_loss.h"

#include "base/shell_quote.h"
#include "client/backend.h"
#include "os/log.h"

#include "base/banned.h"

bool store_loss_is_pending(const struct store *s)
{
	return s->loss[0] != '\0';
}

enum exit_code store_loss_report(const struct store *s, const char *subject)
{
	log_error_hint(
		LOG_TEXT("%s: %s", subject, s->loss),
		"in every namespace, raise lost sequences with dcount set, and stop the callers of "
		"finished jobs that must not repeat; then run: paxosctl accept-loss --store %s",
		HINT_WORD(s->shown_url));
	return EXIT_UNAVAILABLE;
}

enum store_result store_loss_accept(struct store *s, struct err *err)
{
	if (s->backend->accept_loss != NULL)
		return s->backend->accept_loss(s, err);
	err_set(err, 0, "only PostgreSQL and Redis stores record a loss");
	return STORE_REFUSED;
}
