/*
 * Validates, merges and encodes the parameters of a transaction, and checks their declared types.
 *
 * Lists of parameters are short, so they are searched linearly.
 */
#include "core/txn/parameter.h"

#include <errno.h>

#include "base/num.h"
#include "base/utf8.h"

#include "base/banned.h"

/* The limits of MariaDB's DECIMAL. */
enum {
	PRECISION_MAX = 65,
	SCALE_MAX = 30
};

bool txn_parameter_name_is_valid(struct span name)
{
	for (size_t i = 0; i < name.len; i++) {
		char c = name.data[i];
		bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
		bool is_digit = c >= '0' && c <= '9';

		if (!is_letter && !(is_digit && i > 0))
			return false;
	}
	return name.len > 0 && name.len <= TXN_PARAMETER_NAME_BYTES;
}

const struct txn_parameter *txn_parameters_find(struct txn_parameters parameters, struct span name)
{
	for (size_t i = 0; i < parameters.count; i++)
		if (span_equal(parameters.items[i].name, name))
			return parameters.items + i;
	return NULL;
}

static bool is_within_limits(struct txn_parameters parameters)
{
	size_t size = 0;

	for (size_t i = 0; i < parameters.count; i++)
		size += parameters.items[i].value.len;
	return parameters.count <= TXN_PARAMETERS_MAX && size <= TXN_PARAMETERS_BYTES;
}

int txn_parameters_merge(struct txn_parameters base, struct txn_parameters added,
			 struct arena *arena, struct txn_parameters *out)
{
	struct txn_parameter *items = arena_alloc(arena, base.count + added.count, sizeof(*items));
	struct txn_parameters merged = { .items = items };

	for (size_t i = 0; i < base.count; i++)
		if (txn_parameters_find(added, base.items[i].name) == NULL)
			items[merged.count++] = base.items[i];
	for (size_t i = 0; i < added.count; i++)
		items[merged.count++] = added.items[i];
	if (!is_within_limits(merged))
		return -EMSGSIZE;
	/* Copy the names and values, so that the result does not point into the two lists. */
	for (size_t i = 0; i < merged.count; i++) {
		items[i].name.data = arena_copy(arena, items[i].name);
		items[i].value.data = arena_copy(arena, items[i].value);
	}
	*out = merged;
	return 0;
}

static bool parse_decimal_type(struct span text, uint64_t *precision, uint64_t *scale)
{
	const struct span prefix = SPAN_LITERAL("decimal(");
	struct span first;

	if (!span_starts(text, prefix) || !span_ends(text, SPAN_LITERAL(")")))
		return false;
	text = span_of(text.data + prefix.len, text.len - prefix.len - 1);
	return span_cut(&text, ',', &first) && num_parse(first, 1, PRECISION_MAX, precision) == 0 &&
	       num_parse(span_trim(text), 0, SCALE_MAX, scale) == 0 && *scale <= *precision;
}

bool txn_parameter_type_is_valid(struct span text)
{
	uint64_t precision, scale;

	return span_equal(text, SPAN_LITERAL("text")) || span_equal(text, SPAN_LITERAL("bytes")) ||
	       span_equal(text, SPAN_LITERAL("integer")) ||
	       parse_decimal_type(text, &precision, &scale);
}

/*
 * Return whether a value fits the type "integer", which has 64 bits, or "decimal(P,S)", which has
 * at most P - S digits before the point and S after it.
 */
static bool is_number_of_type(struct span value, struct span type)
{
	bool is_negative = span_starts(value, SPAN_LITERAL("-"));
	bool has_sign = is_negative || span_starts(value, SPAN_LITERAL("+"));
	struct span digits = span_from(value, has_sign ? 1 : 0);
	size_t point = span_find(digits, '.'); /* digits.len if there is none */
	size_t leading_zeros = 0;
	uint64_t precision, scale, magnitude;

	if (point == 0 || point + 1 == digits.len)
		return false; /* there is no digit before the point, or none after it */
	if (digits.len > PRECISION_MAX + 1)
		return false; /* it is longer than the widest decimal with its point */
	/* The magnitude of a negative integer may exceed INT64_MAX by 1. */
	if (span_equal(type, SPAN_LITERAL("integer")))
		return num_parse(digits, 0, (uint64_t)INT64_MAX + (is_negative ? 1 : 0),
				 &magnitude) == 0;
	for (size_t i = 0; i < digits.len; i++)
		if (i != point && (digits.data[i] < '0' || digits.data[i] > '9'))
			return false;
	while (leading_zeros < point && digits.data[leading_zeros] == '0')
		leading_zeros++;
	/* The length of the fraction, digits.len - point, includes the point itself. */
	return parse_decimal_type(type, &precision, &scale) &&
	       point - leading_zeros <= precision - scale && digits.len - point <= scale + 1;
}

/* Give the parameter the type of this name, and return whether its value fits. */
static bool set_type(struct txn_parameter *p, struct span type)
{
	if (span_equal(type, SPAN_LITERAL("bytes"))) {
		p->type = TXN_PARAMETER_BINARY;
		return true;
	}
	if (span_equal(type, SPAN_LITERAL("text"))) {
		p->type = TXN_PARAMETER_TEXT;
		return utf8_is_valid(p->value) && span_find(p->value, '\0') == p->value.len;
	}
	p->type = TXN_PARAMETER_NUMBER;
	return is_number_of_type(p->value, type);
}

int txn_parameters_set_types(struct txn_parameters *parameters, struct txn_parameters declarations,
			     struct arena *arena, struct err *err)
{
	struct txn_parameter *items = arena_alloc(arena, parameters->count + 1, sizeof(*items));

	for (size_t i = 0; i < parameters->count; i++) {
		struct txn_parameter p = parameters->items[i];
		const struct txn_parameter *declaration = txn_parameters_find(declarations, p.name);

		if (declaration != NULL && !set_type(&p, declaration->value))
			return err_set(err, -EBADMSG,
				       "the value of :%.*s does not fit its type, %.*s",
				       (int)p.name.len, p.name.data, (int)declaration->value.len,
				       declaration->value.data);
		items[i] = p;
	}
	parameters->items = items;
	return 0;
}

int txn_parameter_check_declared(const struct txn_parameter *parameter, struct err *err)
{
	if (parameter->type != TXN_PARAMETER_UNDECLARED)
		return 0;
	return err_set(err, -EBADMSG,
		       ":%.*s is not declared at the top of the plan as integer, "
		       "decimal(P,S), text or bytes",
		       (int)parameter->name.len, parameter->name.data);
}

void txn_parameters_write(struct wire_writer *w, struct txn_parameters parameters)
{
	wire_put_u16(w, (uint16_t)parameters.count);
	for (size_t i = 0; i < parameters.count; i++) {
		wire_put_bytes(w, parameters.items[i].name);
		wire_put_bytes(w, parameters.items[i].value);
	}
}

struct txn_parameters txn_parameters_read(struct wire *w, struct arena *arena)
{
	size_t count = wire_u16(w);
	struct txn_parameters parameters = { .count = 0 };
	struct txn_parameter *items;

	if (count > TXN_PARAMETERS_MAX)
		wire_fail(w);
	if (count == 0 || wire_error(w) < 0)
		return parameters;
	parameters.items = items = arena_alloc(arena, count, sizeof(*items));
	for (; parameters.count < count; parameters.count++) {
		struct txn_parameter *p = &items[parameters.count];

		*p = (struct txn_parameter){ .name = wire_bytes(w, TXN_PARAMETER_NAME_BYTES) };
		p->value = wire_bytes(w, TXN_PARAMETERS_BYTES);
		/* Reject an invalid name, and one that an earlier parameter already has. */
		if (!txn_parameter_name_is_valid(p->name) ||
		    txn_parameters_find(parameters, p->name) != NULL)
			wire_fail(w);
	}
	if (!is_within_limits(parameters))
		wire_fail(w);
	return parameters;
}
