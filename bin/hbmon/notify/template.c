/*
 * Validates webhook templates, and replaces their placeholders with escaped values.
 *
 * Templates are short and rarely used, so each expansion parses the text again.
 */
#include "bin/hbmon/notify/template.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/invisible.h"
#include "codec/json/json_pull.h"
#include "codec/json/json_string.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	QUOTED_NAME_BYTES = 40 /* of an unknown placeholder in an error message */
};

/* Literal text, and the placeholder that follows it. */
struct piece {
	struct span literal;
	size_t field; /* MESSAGE_FIELDS at the end of the template */
	bool is_slack;
};

/* --- Parsing. */

static size_t find_pair(struct span text, char c)
{
	for (size_t i = 0; i + 1 < text.len; i++)
		if (text.data[i] == c && text.data[i + 1] == c)
			return i;
	return text.len;
}

/* Parse the text between {{ and }}, which is NAME or NAME|slack, into p's field and is_slack. */
static int parse_placeholder(struct span inside, struct piece *p, struct err *err)
{
	size_t bar = span_find(inside, '|');
	struct span name = span_trim(span_of(inside.data, bar));
	bool has_filter = bar != inside.len;

	p->is_slack = span_equal(span_trim(span_from(inside, bar + 1)), SPAN_LITERAL("slack"));
	for (p->field = 0; p->field < MESSAGE_FIELDS; p->field++)
		if (span_equal(name, span_str(message_field_names[p->field])) &&
		    (!has_filter || p->is_slack))
			return 0;
	inside = wording_head(inside, QUOTED_NAME_BYTES);
	return err_set_hinted(
		err, -EINVAL,
		ERR_TEXT("unknown placeholder {{%.*s}}", (int)inside.len, inside.data),
		"see PLACEHOLDERS in hbmon-receivers(5)");
}

/*
 * Consume the literal text at the start of *rest and the placeholder that follows it, if any.
 * p->field is MESSAGE_FIELDS if there is no placeholder.
 */
static int next_piece(struct span *rest, struct piece *p, struct err *err)
{
	size_t start = find_pair(*rest, '{');
	struct span inside = span_from(*rest, start + 2);
	size_t end = find_pair(inside, '}');

	*p = (struct piece){ .literal = span_of(rest->data, start), .field = MESSAGE_FIELDS };
	if (start == rest->len) { /* no "{{" remains */
		*rest = span_from(*rest, start);
		return 0;
	}
	if (end == inside.len)
		return err_set(err, -EINVAL, "a placeholder begins with {{ but lacks the final }}");
	*rest = span_from(inside, end + 2);
	return parse_placeholder(span_of(inside.data, end), p, err);
}

bool template_syntax_of(const char *content_type, enum template_syntax *out)
{
	static const struct {
		const char *suffix;
		enum template_syntax syntax;
	} types[] = {
		{ "/json", TEMPLATE_JSON },
		{ "+json", TEMPLATE_JSON },
		{ "/x-www-form-urlencoded", TEMPLATE_FORM },
		{ "/xml", TEMPLATE_XML },
		{ "+xml", TEMPLATE_XML },
		{ "text/html", TEMPLATE_XML },
		{ "text/plain", TEMPLATE_PLAIN },
	};
	struct span type = span_trim(span_of(content_type, strcspn(content_type, ";")));

	for (size_t i = 0; i < ARRAY_COUNT(types); i++)
		if (span_case_ends(type, span_str(types[i].suffix))) {
			*out = types[i].syntax;
			return true;
		}
	return false;
}

/* --- Checking. */

/* Return whether a placeholder before rest is in the name of a member, if it is in a string. */
static bool is_in_name(struct span rest)
{
	size_t i = 0;

	while (i < rest.len && rest.data[i] != '"')
		i += rest.data[i] == '\\' ? 2 : 1;
	for (i++; i < rest.len && isspace((unsigned char)rest.data[i]);)
		i++;
	return i < rest.len && rest.data[i] == ':';
}

/*
 * In the sample, each placeholder is replaced by a letter that is valid JSON only inside a string
 * and outside an escape sequence. If the sample parses, so does every expansion.
 */
static int check_json(struct span sample, struct err *err)
{
	const char *invisible = invisible_find(sample);
	struct json_pull p;
	struct span raw;
	enum json_pull_kind kind;

	json_pull_init(&p, sample);
	kind = json_pull_value(&p, &raw);
	if ((kind == JSON_PULL_OBJECT || kind == JSON_PULL_ARRAY) && json_pull_is_valid(sample))
		return 0;
	if (invisible != NULL)
		return err_set(err, -EINVAL, "not valid JSON; it contains %s", invisible);
	return err_set_hinted(err, -EINVAL, "not a valid JSON object or array",
			      "put each placeholder inside a string, or set content-type");
}

int template_check(struct span text, enum template_syntax syntax, size_t *count_out,
		   struct err *err)
{
	struct buf sample = BUF_INIT(TEMPLATE_BYTES);
	size_t count = 0;
	bool is_in_member_name = false;
	struct piece piece;
	int r = 0;

	if (text.len > TEMPLATE_BYTES)
		return err_set(err, -EINVAL, "longer than %d bytes", TEMPLATE_BYTES);
	/* Build a sample expansion, with "x" for each placeholder, to check the JSON syntax. */
	while (r == 0 && text.len > 0) {
		r = next_piece(&text, &piece, err);
		buf_add(&sample, piece.literal);
		/* The last piece may have no placeholder. */
		if (piece.field < MESSAGE_FIELDS) {
			buf_add_char(&sample, 'x');
			is_in_member_name =
				is_in_member_name || (syntax == TEMPLATE_JSON && is_in_name(text));
			count++;
		}
	}
	if (r == 0 && syntax == TEMPLATE_JSON)
		r = check_json(buf_span(&sample), err);
	if (r == 0 && is_in_member_name) /* its value could duplicate another name */
		r = err_set(err, -EINVAL, "a placeholder cannot be in the name of a JSON member");
	buf_release(&sample);
	if (r == 0 && count_out != NULL)
		*count_out = count;
	return r;
}

/* --- Expanding. */

/*
 * Return the XML entity for c, or NULL. Slack decodes no entities for quotes, so they are optional.
 */
static const char *entity_of(char c, bool escapes_quotes)
{
	switch (c) {
	case '&':
		return "&amp;";
	case '<':
		return "&lt;";
	case '>':
		return "&gt;";
	case '"':
		return escapes_quotes ? "&quot;" : NULL;
	case '\'':
		return escapes_quotes ? "&#39;" : NULL;
	default:
		return NULL;
	}
}

/* Append one byte of a placeholder's value, escaped for the syntax that surrounds it. */
static void add_escaped(struct buf *out, char c, enum template_syntax syntax)
{
	char scratch[JSON_ESCAPE_BYTES];
	const char *escape = NULL;
	unsigned char byte = (unsigned char)c;

	switch (syntax) {
	case TEMPLATE_PLAIN:
		break;
	case TEMPLATE_JSON:
		escape = json_string_escape(byte, scratch);
		break;
	case TEMPLATE_FORM:
		if (byte < 0x80 && (isalnum(byte) || c == '-' || c == '.' || c == '_'))
			break;
		buf_addf(out, "%%%02X", byte);
		return;
	case TEMPLATE_XML:
		escape = entity_of(c, /* escapes_quotes */ true);
		break;
	case TEMPLATE_HEADER:
		escape = byte < ' ' ? " " : NULL; /* a newline would end the header */
		break;
	}
	buf_add(out, escape != NULL ? span_str(escape) : span_of(&c, 1));
}

/*
 * Append the value of a placeholder: escaped first for Slack if p asks for that, then for syntax.
 */
static void add_value(struct buf *out, const struct piece *p, enum template_syntax syntax,
		      const char *field)
{
	struct buf text = BUF_INIT(MESSAGE_BODY_BYTES);
	struct span value;

	for (const char *c = field; *c != '\0'; c++) {
		const char *entity = p->is_slack ? entity_of(*c, /* escapes_quotes */ false) : NULL;

		buf_add(&text, entity != NULL ? span_str(entity) : span_of(c, 1));
	}
	value = buf_span(&text);
	if (syntax == TEMPLATE_HEADER)
		value = wording_head(value, TEMPLATE_HEADER_VALUE_BYTES);
	for (size_t i = 0; i < value.len; i++)
		add_escaped(out, value.data[i], syntax);
	buf_release(&text);
}

void template_expand(struct buf *out, struct span text, enum template_syntax syntax,
		     const struct message *m)
{
	while (text.len > 0) {
		struct piece p;
		int r = next_piece(&text, &p, NULL);

		assert(r == 0);
		buf_add(out, p.literal);
		if (p.field < MESSAGE_FIELDS)
			add_value(out, &p, syntax, m == NULL ? "" : m->fields[p.field]);
	}
}
