/*
 * Both records start with the branch number and the participant's name. An input record continues
 * with is_verbatim, the work, the number of parameters, and the name and value of each. An output
 * record continues with the output.
 */
#include "core/txn/saga_data.h"

#include "codec/wire_buf.h"
#include "core/txn/branch_id.h"
#include "core/txn/txn.h"

#include "base/banned.h"

void saga_data_release(struct saga_data *d)
{
	arena_release(&d->arena);
	d->first = NULL;
}

bool saga_input_fits(const struct saga_input *input)
{
	size_t size = input->work.len;

	for (size_t i = 0; i < input->parameters.count; i++)
		size += input->parameters.items[i].name.len + input->parameters.items[i].value.len;
	return size <= SAGA_INPUT_BYTES;
}

void saga_write_input(uint32_t branch, struct span name, const struct saga_input *input,
		      struct buf *body)
{
	struct wire_writer w = wire_buf(body);

	wire_put_u32(&w, branch);
	wire_put_bytes(&w, name);
	wire_put_bool(&w, input->is_verbatim);
	wire_put_bytes(&w, input->work);
	wire_put_u32(&w, (uint32_t)input->parameters.count);
	for (size_t i = 0; i < input->parameters.count; i++) {
		wire_put_bytes(&w, input->parameters.items[i].name);
		wire_put_bytes(&w, input->parameters.items[i].value);
	}
	(void)!wire_end(&w); /* the buffer keeps the error */
}

void saga_write_output(uint32_t branch, struct span name, struct span output, struct buf *body)
{
	struct wire_writer w = wire_buf(body);

	wire_put_u32(&w, branch);
	wire_put_bytes(&w, name);
	wire_put_bytes(&w, output);
	(void)!wire_end(&w); /* the buffer keeps the error */
}

/* Start reading a record. The name is validated because it becomes the name of a file. */
static struct wire read_header(struct span body, struct saga_step *step)
{
	struct wire w = wire_reader(body);

	step->branch = wire_u32(&w);
	step->name = wire_bytes(&w, BRANCH_GID_BYTES);
	if (step->branch >= TXN_BRANCHES_MAX || !branch_gid_is_valid(step->name))
		wire_fail(&w);
	return w;
}

/* Decode an input record. `items` has room for its parameters, or is NULL to only validate it. */
static bool read_input(struct span body, struct saga_step *step, struct txn_parameter *items)
{
	struct wire w = read_header(body, step);
	uint32_t count;

	step->input.is_verbatim = wire_bool(&w);
	step->input.work = wire_bytes(&w, SAGA_INPUT_BYTES);
	count = wire_u32(&w);
	if (count > TXN_PARAMETERS_MAX)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		struct span name = wire_bytes(&w, TXN_PARAMETER_NAME_BYTES);
		struct span value = wire_bytes(&w, SAGA_INPUT_BYTES);

		if (items != NULL)
			items[i] = (struct txn_parameter){ .name = name, .value = value };
	}
	step->input.parameters = (struct txn_parameters){ .items = items, .count = count };
	return wire_done(&w) == 0;
}

static bool read_output(struct span body, struct saga_step *step)
{
	struct wire w = read_header(body, step);

	step->output = wire_bytes(&w, TXN_OUTPUT_BYTES);
	return wire_done(&w) == 0;
}

static struct saga_step *find_or_add(struct saga_data *d, uint32_t branch)
{
	struct saga_step **at = &d->first, *step;

	while (*at != NULL && (*at)->branch < branch)
		at = &(*at)->next;
	if (*at != NULL && (*at)->branch == branch)
		return *at;
	step = arena_zalloc(&d->arena, 1, sizeof(*step));
	step->branch = branch;
	step->next = *at;
	*at = step;
	return step;
}

bool saga_data_add_input(struct saga_data *d, struct span body)
{
	struct saga_step parsed, *step;

	if (!read_input(body, &parsed, NULL))
		return false;
	step = find_or_add(d, parsed.branch);
	if (step->input_record.len > 0)
		return true;
	step->input_record = span_of(arena_copy(&d->arena, body), body.len);
	return read_input(step->input_record, step,
			  arena_alloc(&d->arena, parsed.input.parameters.count,
				      sizeof(struct txn_parameter)));
}

bool saga_data_add_output(struct saga_data *d, struct span body)
{
	struct saga_step parsed, *step;

	if (!read_output(body, &parsed))
		return false;
	step = find_or_add(d, parsed.branch);
	if (step->output_record.len > 0)
		return true;
	step->output_record = span_of(arena_copy(&d->arena, body), body.len);
	return read_output(step->output_record, step);
}

void saga_data_copy(struct saga_data *d, const struct saga_data *from)
{
	/* Only a missing record is rejected, because the others have been validated. */
	for (const struct saga_step *step = from->first; step != NULL; step = step->next) {
		(void)saga_data_add_input(d, step->input_record);
		(void)saga_data_add_output(d, step->output_record);
	}
}

const struct saga_step *saga_data_find(const struct saga_data *d, uint32_t branch)
{
	const struct saga_step *step = d->first;

	while (step != NULL && step->branch != branch)
		step = step->next;
	return step;
}

struct txn_parameters saga_data_earlier_outputs(const struct saga_data *d, uint32_t branch,
						struct arena *arena)
{
	struct txn_parameter *items = arena_alloc(arena, branch, sizeof(items[0]));
	size_t count = 0;

	for (const struct saga_step *s = d->first; s != NULL && s->branch < branch; s = s->next)
		if (s->output_record.len > 0)
			items[count++] =
				(struct txn_parameter){ .name = s->name, .value = s->output };
	return (struct txn_parameters){ .items = items, .count = count };
}

struct span saga_record_name(struct span body)
{
	struct saga_step step;

	(void)read_header(body, &step);
	return step.name;
}
