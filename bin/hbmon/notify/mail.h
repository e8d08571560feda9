/*
 * Formats a notification as a mail (RFC 5322 and MIME) for the standard input of sendmail -t.
 */
#ifndef HBMON_NOTIFY_MAIL_H
#define HBMON_NOTIFY_MAIL_H

#include "bin/hbmon/notify/message.h"

#define MAIL_SENDMAIL "/usr/sbin/sendmail -i -t"

struct mail_settings {
	const char *receiver; /* name of the section */
	const char *to; /* the value of the header, in printable ASCII */
	const char *from; /* likewise; NULL for hbmon at this host */
};

/* Append the mail for n, which m was rendered from. Its lines are ASCII and end with LF. */
void mail_write(const struct mail_settings *s, const struct notification *n,
		const struct message *m, struct buf *out);

#endif
