/*
 * Fuzzes the plan parser, the expansion of lists and the encoding of plans. The input is a plan,
 * optionally followed by a NUL byte and the contents of all files that the plan names.
 *
 * In an accepted plan, names are valid and unique, and each line of inline work is the end of the
 * line that the map points to. The plan survives encoding. Its work is also parsed as a list of
 * file changes, and the whole input is also decoded as an encoded plan.
 */
#include <string.h>

#include "codec/wire_buf.h"
#include "base/text.h"
#include "core/txn/branch_id.h"
#include "core/txn/file_changes.h"
#include "core/txn/plan_wire.h"

#include "fuzz/fuzz.h"

static void check_lines(const struct txn_plan *plan, uint32_t index, struct span text)
{
	struct span work = plan->parts[index].work, line, source = { 0 };
	uint64_t source_number = 0;

	for (uint64_t number = 1; work.len > 0 && span_cut(&work, '\n', &line); number++) {
		for (; source_number < txn_plan_locate(plan, index, number).line; source_number++)
			fuzz_require(span_cut(&text, '\n', &source));
		source = text_line(source);
		fuzz_require(span_ends(source, line));
		fuzz_require(span_trim(span_of(source.data, source.len - line.len)).len == 0);
	}
}

static void check_participant(const struct txn_plan *plan, uint32_t index, struct arena *arena)
{
	const struct txn_plan_participant *part = &plan->parts[index];
	struct file_changes changes;

	fuzz_require(branch_gid_is_valid(span_str(part->name)));
	fuzz_require(part->address[0] != '\0' && part->list_file == NULL);
	for (uint32_t i = 0; i < index; i++)
		fuzz_require(strcmp(plan->parts[i].name, part->name) != 0);
	if (part->joins_previous || span_find(part->work, '\0') < part->work.len ||
	    file_changes_read(&changes, part->work, arena, NULL) < 0)
		return;
	for (size_t i = 0; i < changes.count; i++)
		fuzz_require(changes.items[i].name[0] != '/' && changes.items[i].name[0] != '\0');
	fuzz_require(changes.unchecked_count <= FILE_UNCHECKED_MAX);
	for (size_t i = 0; i < changes.unchecked_count; i++) {
		fuzz_require(changes.unchecked[i][0] != '\0');
		fuzz_require(strlen(changes.unchecked[i]) <= FILE_NAME_BYTES);
	}
}

static void check_encoding(const struct txn_plan *plan, struct arena *arena)
{
	struct buf bytes = BUF_INIT(SIZE_MAX / 2);
	struct wire_writer w = wire_buf(&bytes);
	struct txn_plan copy;

	txn_plan_wire_write(&w, plan);
	fuzz_require(wire_end(&w) == 0);
	fuzz_require(txn_plan_wire_read(&copy, buf_span(&bytes), arena, NULL) == 0);
	fuzz_require(copy.count == plan->count &&
		     copy.declarations.count == plan->declarations.count);
	for (uint32_t i = 0; i < copy.count; i++) {
		fuzz_require(strcmp(copy.parts[i].address, plan->parts[i].address) == 0);
		fuzz_require(span_equal(copy.parts[i].work, plan->parts[i].work));
		fuzz_require(copy.parts[i].joins_previous == plan->parts[i].joins_previous);
		fuzz_require(txn_plan_locate(&copy, i, 2).line == txn_plan_locate(plan, i, 2).line);
	}
	buf_release(&bytes);
}

/* A value that is accepted as a number is safe to send as one. */
static void check_types(const struct txn_plan *plan, struct span value, struct arena *arena)
{
	for (size_t i = 0; i < plan->declarations.count; i++) {
		const struct txn_parameter p = { .name = plan->declarations.items[i].name,
						 .value = value };
		struct txn_parameters list = { &p, 1 };

		if (txn_parameters_set_types(&list, plan->declarations, arena, NULL) == 0 &&
		    list.items[0].type == TXN_PARAMETER_NUMBER)
			fuzz_require(strspn(arena_copy(arena, value), "+-.0123456789") ==
				     value.len);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span input = span_of(data, size), text = span_of(data, span_find(input, '\0'));
	struct span contents = span_from(input, text.len + 1);
	struct span list = span_of(contents.data, span_find(contents, '\0'));
	struct arena arena = ARENA_INIT;
	struct txn_plan plan;
	int r = txn_plan_read(&plan, text, &arena, NULL);

	for (uint32_t i = 0; r == 0 && i < plan.count; i++) {
		if (plan.parts[i].joins_previous)
			continue;
		if (plan.parts[i].work_file != NULL)
			txn_plan_set_work(&plan.parts[i], contents, &arena);
		else
			check_lines(&plan, i, text);
		if (plan.parts[i].list_file != NULL)
			r = txn_plan_expand(&plan, i, list, &arena, NULL);
	}
	if (r == 0)
		check_encoding(&plan, &arena);
	else
		r = txn_plan_wire_read(&plan, input, &arena, NULL);
	for (uint32_t i = 0; r == 0 && i < plan.count; i++)
		check_participant(&plan, i, &arena);
	if (r == 0)
		check_types(&plan, contents, &arena);
	arena_release(&arena);
	return 0;
}
