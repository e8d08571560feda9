/*
 * Formats an alert as a MIME mail for sendmail, with headers that make related mails form a thread.
 *
 * The References header lists a made-up message ID for each incident in the mail, up to
 * REFERENCES_MAX. No real mail has such an ID, but mail readers put all mails that refer to the
 * same ID into one thread. If a recovery notice or a reminder covers the same incidents as the
 * original alert, it is also a reply to that alert.
 *
 * All monitors give the same alert the same Message-ID, so a duplicate can be recognized.
 */
#include "bin/hbmon/notify/mail.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "codec/base64.h"
#include "os/clock.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	REFERENCES_MAX = 20,
	WORD_BYTES = 39, /* of text in an encoded word, so that its line has at most 76 columns */
	LINE_COLUMNS = 75, /* of the body, before the = of a soft line break */
	HOST_BYTES = 256
};

static void add_date(struct buf *out)
{
	time_t now = (time_t)(clock_wall_ms() / 1000);
	struct tm t;

	(void)gmtime_r(&now, &t);
	buf_addf(out, "Date: %.3s, %d %.3s %d %02d:%02d:%02d +0000\n",
		 &"SunMonTueWedThuFriSat"[3 * t.tm_wday], t.tm_mday,
		 &"JanFebMarAprMayJunJulAugSepOctNovDec"[3 * t.tm_mon], t.tm_year + 1900, t.tm_hour,
		 t.tm_min, t.tm_sec);
}

static void add_author(struct buf *out, const char *from)
{
	char host[HOST_BYTES] = "localhost";

	if (from != NULL) {
		buf_addf(out, "From: %s\n", from);
		return;
	}
	(void)gethostname(host, sizeof(host) - 1); /* keeps the default on failure */
	buf_addf(out, "From: hbmon <hbmon@%s>\n", host);
}

/*
 * Append the Subject header. Text that is not ASCII is written as encoded words (RFC 2047), one per
 * line. So is text that resembles an encoded word, so that it is shown literally.
 */
static void add_subject(struct buf *out, const char *subject)
{
	bool is_plain = strstr(subject, "=?") == NULL;
	char encoded[WORD_BYTES / 3 * 4];

	for (const char *c = subject; *c != '\0'; c++)
		is_plain = is_plain && (unsigned char)*c < 0x80;
	buf_add_str(out, "Subject:");
	if (is_plain)
		buf_addf(out, " %s\n", subject);
	/* Otherwise, encode it in pieces that keep UTF-8 characters whole. */
	for (struct span rest = span_str(subject); !is_plain && rest.len > 0;) {
		struct span word = wording_head(rest, WORD_BYTES);

		base64_encode(word, encoded);
		buf_addf(out, " =?UTF-8?B?%.*s?=\n", (int)base64_size(word.len), encoded);
		rest = span_from(rest, word.len);
	}
}

static void add_message_id(struct buf *out, const struct notification *n, const char *receiver)
{
	buf_addf(out, " <%s.%016" PRIx64 "@hbmon.invalid>\n",
		 n->is_resolved ? "resolved" : "firing", message_key(n, receiver));
}

/* Append the headers that put the mails about the same incidents into one thread. */
static void add_thread(struct buf *out, const struct notification *n, const char *receiver)
{
	struct notification original = *n;

	original.is_resolved = false;
	original.reminder = 0;
	buf_add_str(out, "Message-ID:");
	add_message_id(out, n, receiver);
	buf_add_str(out, "References:");
	for (size_t i = 0; i < n->incident_count && i < REFERENCES_MAX; i++)
		buf_addf(out, " <%s@hbmon.invalid>\n", n->incidents[i].id);
	if (!n->is_resolved && n->reminder == 0)
		return; /* this is the original alert */
	/* A recovery notice or a reminder also refers to the original alert, and replies to it. */
	add_message_id(out, &original, receiver);
	buf_add_str(out, "In-Reply-To:");
	add_message_id(out, &original, receiver);
}

/* Return whether a byte other than a newline must be written as =XX. */
static bool needs_escape(unsigned char byte, bool is_first_in_line, bool is_last_in_line)
{
	if (byte < ' ' || byte > '~' || byte == '=')
		return true;
	if (byte == ' ')
		return is_last_in_line; /* decoders remove trailing spaces */
	return byte == '.' && is_first_in_line; /* it could end sendmail's input */
}

/* Append text in the quoted-printable encoding (RFC 2045, section 6.7), with a final newline. */
static void add_quoted_printable(struct buf *out, const char *text)
{
	size_t column = 0;

	for (const char *c = text; *c != '\0'; c++) {
		unsigned char byte = (unsigned char)*c;
		bool is_last_in_line = c[1] == '\n' || c[1] == '\0';

		/* Insert a soft line break if an escape, which takes 3 columns, might not fit. */
		if (byte != '\n' && column + 3 > LINE_COLUMNS) {
			buf_add_str(out, "=\n");
			column = 0;
		}
		if (byte == '\n') {
			buf_add_char(out, '\n');
			column = 0;
		} else if (needs_escape(byte, column == 0, is_last_in_line)) {
			buf_addf(out, "=%02X", byte);
			column += 3;
		} else {
			buf_add_char(out, *c);
			column++;
		}
	}
	if (column > 0)
		buf_add_char(out, '\n');
}

void mail_write(const struct mail_settings *s, const struct notification *n,
		const struct message *m, struct buf *out)
{
	add_date(out);
	add_author(out, s->from);
	buf_addf(out, "To: %s\n", s->to);
	add_subject(out, m->fields[MESSAGE_SUMMARY]);
	add_thread(out, n, s->receiver);
	buf_add_str(out, "Auto-Submitted: auto-generated\n"
			 "MIME-Version: 1.0\n"
			 "Content-Type: text/plain; charset=UTF-8\n"
			 "Content-Transfer-Encoding: quoted-printable\n\n");
	add_quoted_printable(out, m->fields[MESSAGE_TEXT]);
}
