/*
 * Removes resolved incidents from the Alertmanager silences that any monitor has created, before
 * their recovery is sent.
 *
 * Alertmanager sends no recovery notice for an alert that is silenced. Each monitor normally
 * updates its own silence, but a monitor that has crashed cannot do so. Silences that people have
 * created are never changed.
 */
#ifndef HBMON_NOTIFY_UNSILENCE_H
#define HBMON_NOTIFY_UNSILENCE_H

#include "bin/hbmon/notify/http_delivery.h"

struct unsilence;

/*
 * Remove the incidents of n from the silences at the URL of recovery, and then start that request.
 * A transient failure is passed to its on_done instead. Any other failure is logged under the name
 * receiver, and does not hold back the request. n and the struct recovery are copied; everything
 * else is borrowed.
 */
struct unsilence *unsilence_start(struct http_delivery *http, const char *receiver,
				  const struct notification *n,
				  const struct http_delivery_request *recovery);

/* Free u, which may be NULL. Its requests must have ended or been canceled. */
void unsilence_free(struct unsilence *u);

#endif
