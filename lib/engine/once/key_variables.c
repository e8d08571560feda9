/*
 * Records the variables of a key as hashes, and compares later calls with them.
 *
 * The value of holdfast/once-var/KEY has 16 bytes for each variable: once_run_hash of NAME, and
 * once_run_hash of NAME=VALUE or else SEVERAL_VALUES, both big-endian. The name is hashed because
 * what looks like $NAME may be part of a password. This format never changes.
 *
 * A variable without an entry was unset. Words such as $NF in an awk program therefore take no
 * space, and a record that has lost its hashes refuses a value instead of accepting every value. A
 * release that compares more variables must store those under another prefix.
 */
#include "engine/once/key_variables.h"

#include "codec/wire_buf.h"
#include "engine/once/variables.h"

#include "base/banned.h"

enum {
	HASH_BYTES = 8,
	ENTRY_BYTES = 2 * HASH_BYTES
};

struct stored_variable {
	bool has_entry;
	size_t offset; /* of that entry */
	uint64_t value; /* its second hash */
};

/* Look up a variable, given as NAME or NAME=VALUE, among the hashes in the key's record. */
static struct stored_variable find_stored(const struct once_run *run, struct span variable)
{
	struct span entries = buf_span(&run->record.variables);
	uint64_t name = once_run_hash(run, command_variable_name(variable));
	struct wire w = wire_reader(entries);

	for (size_t offset = 0; entries.len - offset >= ENTRY_BYTES; offset += ENTRY_BYTES) {
		uint64_t stored_name = wire_u64(&w);
		uint64_t value = wire_u64(&w);

		if (stored_name == name)
			return (struct stored_variable){ .offset = offset,
							 .has_entry = true,
							 .value = value };
	}
	return (struct stored_variable){ .has_entry = false };
}

static bool is_set(struct span variable)
{
	return command_variable_name(variable).len < variable.len;
}

static bool matches(const struct once_run *run, struct span variable, struct stored_variable stored)
{
	return stored.has_entry ? stored.value == once_run_hash(run, variable) : !is_set(variable);
}

bool key_variables_agree(const struct once_run *run, struct span variables,
			 struct variable_conflict *out)
{
	struct span variable;

	while (variables.len > 0 && span_cut(&variables, '\0', &variable)) {
		struct stored_variable stored = find_stored(run, variable);
		struct span name = command_variable_name(variable);

		if (matches(run, variable, stored) || once_run_exempts_variable(run, name))
			continue;
		out->name = name;
		out->has_several_values = stored.has_entry && stored.value == SEVERAL_VALUES;
		return false;
	}
	return true;
}

static void add_entry(struct once_run *run, struct span variable, uint64_t value)
{
	struct wire_writer w = wire_buf(&run->record.variables);

	wire_put_u64(&w, once_run_hash(run, command_variable_name(variable)));
	wire_put_u64(&w, value);
	(void)!wire_end(&w); /* the buffer holds more than a store accepts */
}

static void mark_several_values(struct once_run *run, size_t entry_offset)
{
	struct wire_writer w =
		wire_writer(run->record.variables.data + entry_offset + HASH_BYTES, HASH_BYTES);

	wire_put_u64(&w, SEVERAL_VALUES);
}

void key_variables_bind(struct once_run *run, struct span variables)
{
	struct span variable;

	buf_reset(&run->record.variables);
	while (variables.len > 0 && span_cut(&variables, '\0', &variable))
		if (is_set(variable))
			add_entry(run, variable, once_run_hash(run, variable));
}

/* An entry stays even if an edited function no longer names its variable. */
void key_variables_add_attempt(struct once_run *run, struct span variables)
{
	struct span variable;

	while (variables.len > 0 && span_cut(&variables, '\0', &variable)) {
		struct stored_variable stored = find_stored(run, variable);

		if (matches(run, variable, stored))
			continue;
		if (stored.has_entry)
			mark_several_values(run, stored.offset);
		else
			add_entry(run, variable, SEVERAL_VALUES);
	}
}
