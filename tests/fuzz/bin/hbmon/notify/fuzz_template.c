/*
 * The input is a template, a NUL, and text that becomes the name and the output of an incident.
 * Whatever that text is, the expansion of an accepted template must keep its structure.
 */
#include <string.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "codec/json/json_pull.h"
#include "fuzz/fuzz.h"
#include "bin/hbmon/event/incident.h"
#include "bin/hbmon/notify/alertmanager.h"
#include "bin/hbmon/notify/mail.h"
#include "bin/hbmon/notify/template.h"
#include "bin/hbmon/notify/wording.h"

static size_t count_of(struct span text, const char *characters)
{
	size_t count = 0;

	for (size_t i = 0; i < text.len; i++)
		count += text.data[i] != '\0' && strchr(characters, text.data[i]) != NULL;
	return count;
}

static void require_json(struct span text)
{
	fuzz_require(json_pull_is_valid(text));
}

static void check_template(struct span text, enum template_syntax syntax, const struct message *m)
{
	/* A value must not add any of these. */
	static const char *const delimiters[] = { [TEMPLATE_PLAIN] = "\r",
						  [TEMPLATE_JSON] = "\r\n",
						  [TEMPLATE_FORM] = "&=+ \n",
						  [TEMPLATE_XML] = "<>\"'",
						  [TEMPLATE_HEADER] = "\r\n" };
	struct buf out = BUF_INIT(MESSAGE_BODY_BYTES);

	if (template_check(text, syntax, NULL, NULL) < 0)
		return;
	template_expand(&out, text, syntax, m);
	fuzz_require(count_of(buf_span(&out), delimiters[syntax]) <=
		     count_of(text, delimiters[syntax]));
	if (syntax == TEMPLATE_JSON)
		require_json(buf_span(&out));
	buf_release(&out);
}

static void check_formats(const struct notification *n, const struct message *m)
{
	struct buf out = BUF_INIT(MESSAGE_BODY_BYTES);
	struct span rest, line;

	fuzz_require(strlen(m->fields[MESSAGE_SUMMARY]) <= WORDING_SUMMARY_BYTES);
	fuzz_require(strlen(m->fields[MESSAGE_TEXT]) <= WORDING_TEXT_BYTES);
	for (size_t i = 0; i < MESSAGE_FIELDS; i++)
		fuzz_require(utf8_is_valid(span_str(m->fields[i])));
	message_write_json(m, n, &out);
	require_json(buf_span(&out));
	buf_reset(&out);
	alertmanager_write(n, &out);
	require_json(buf_span(&out));
	buf_reset(&out);
	mail_write(&(struct mail_settings){ "r", "to@example.org", "a@example.org" }, n, m, &out);
	for (rest = buf_span(&out); span_cut(&rest, '\n', &line) && line.len > 0;)
		fuzz_require(!span_starts(line, SPAN_LITERAL("Bcc")));
	while (span_cut(&rest, '\n', &line))
		fuzz_require(line.len <= 76 && !span_starts(line, SPAN_LITERAL(".")));
	buf_release(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span all = span_of(data, size), text = span_of(data, span_find(all, '\0'));
	struct span value = span_from(all, text.len + 1);
	char *name = mem_copy(value.data, value.len < 64 ? value.len : 64);
	const struct incident incident = { .id = "0123456789abcdef",
					   .type = size % 2 == 0 ? SUBJECT_JOB : SUBJECT_PROBE,
					   .name = name,
					   .state = "down",
					   .cause = "exit:1",
					   .blame = name,
					   .output = value };
	const struct incident incidents[] = { incident, incident, incident, incident };
	const struct notification n = { .monitor = name,
					.id = "0123456789abcdef",
					.incidents = incidents,
					.incident_count = 1 + size / 2 % 4 };
	struct message m;

	message_render(&m, &n);
	check_formats(&n, &m);
	for (int syntax = TEMPLATE_PLAIN; syntax <= TEMPLATE_HEADER; syntax++)
		check_template(text, (enum template_syntax)syntax, &m);
	message_release(&m);
	mem_free(name);
	return 0;
}
