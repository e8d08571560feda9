/*
 * Names and notes come from the store, so they are escaped like every diagnostic.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "display.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/printable.h"
#include "base/redact.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

static const struct label {
	const char *text, *color; /* the parameters of an ECMA-48 SGR sequence, or NULL */
} labels[] = {
	[DISPLAY_RUN] = { "once:", NULL },       [DISPLAY_HINT] = { "hint:", NULL },
	[DISPLAY_START] = { "==>", "1;34" },     [DISPLAY_UNDO] = { "<==", "1;33" },
	[DISPLAY_SKIPPED] = { "---", "2" },      [DISPLAY_OK] = { " ok", "32" },
	[DISPLAY_FAILED] = { "FAILED", "1;31" },
};

static void write_line(const struct display *d, struct label label, const char *text)
{
	struct buf line = BUF_INIT(LIMIT_RECORD_BYTES);
	bool has_color = d->has_color && label.color != NULL;

	if (has_color)
		buf_addf(&line, "\033[%sm", label.color);
	buf_addf(&line, "%s ", label.text);
	printable_add(&line, span_str(text), false);
	buf_add_str(&line, has_color ? "\033[0m\n" : "\n");
	if (d->command->is_running)
		output_relay_insert(&d->command->relay, buf_span(&line));
	else
		(void)!fd_write(STDERR_FILENO, buf_span(&line)); /* there is nowhere to report it */
	buf_release(&line);
}

static void write_message(const void *arg, const struct log_message *m)
{
	write_line(arg, (struct label){ .text = m->is_error ? "once:" : "once: warning:" },
		   m->text);
	if (m->hint != NULL)
		write_line(arg, labels[DISPLAY_HINT], m->hint);
}

void display_open(struct display *d)
{
	const char *no_color = getenv("NO_COLOR"), *terminal = getenv("TERM");

	d->has_color = isatty(STDERR_FILENO) && (no_color == NULL || no_color[0] == '\0') &&
		       terminal != NULL && strcmp(terminal, "dumb") != 0;
	d->is_open = true;
	log_redirect(write_message, d);
}

void display_close(struct display *d)
{
	if (d->is_open)
		log_redirect(NULL, NULL);
	d->is_open = false;
}

void display_line(const struct display *d, enum display_kind kind, const char *format, ...)
{
	char text[LIMIT_LOG_LINE_BYTES];
	va_list args;

	if (d->is_quiet && kind != DISPLAY_FAILED)
		return;
	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	redact_urls(text);
	write_line(d, labels[kind], text);
}
