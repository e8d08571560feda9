/*
 * Connects to a host by trying its addresses in turn, and collects their errors into one message.
 *
 * The position in the address list is remembered, so a reconnection starts with the address that
 * last succeeded.
 */
#include "net/dial.h"

#include <errno.h>
#include <string.h>

#include "cli/trace.h"
#include "net/socket.h"
#include "os/clock.h"

#include "base/banned.h"

void dial_begin(struct dial *d, const struct address_list *list)
{
	d->list = *list;
	d->at = list->count == 0 ? 0 : d->at % list->count;
	d->left = list->count;
	d->why.text[0] = d->why.hint[0] = '\0';
}

int dial_next(struct dial *d)
{
	while (d->left > 0) {
		int fd = socket_connect(&d->list.all[d->at]);

		if (fd >= 0)
			return fd;
		dial_failed(d, fd);
	}
	return -ENOENT;
}

const struct address *dial_address(const struct dial *d)
{
	return &d->list.all[d->at];
}

void dial_failed(struct dial *d, int error)
{
	const struct err earlier = d->why;
	char text[ADDRESS_TEXT_BYTES];
	struct err reason;

	if (d->left == 0)
		return; /* every address has already failed */
	TRACE("connect-failure reason=%s", strerror(-error));
	d->error = err_set_errno(&reason, error);
	/* Append "ADDRESS: REASON" to the errors of the earlier addresses. */
	(void)err_set(&d->why, error, "%s%s%s: %s", earlier.text,
		      earlier.text[0] == '\0' ? "" : ", ", address_text(&d->list.all[d->at], text),
		      reason.text);
	d->at = (d->at + 1) % d->list.count;
	d->left--;
}

uint64_t dial_deadline_ms(uint64_t deadline_ms, size_t left)
{
	uint64_t now_ms = clock_now_ms();

	if (left <= 1 || deadline_ms <= now_ms)
		return UINT64_MAX;
	return now_ms +
	       (deadline_ms == UINT64_MAX ? DIAL_ADDRESS_MS : (deadline_ms - now_ms) / left);
}
