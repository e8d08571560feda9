/*
 * Fuzzes depends-on. In a configuration that is accepted, some sender depends on no other sender.
 */
#include "bin/hbmon/alert/dependencies.h"

#include "fuzz/fuzz.h"
#include "bin/hbmon/heartbeat/inventory.h"
#include "bin/hbmon/probe/probe_settings.h"
#include "unit/sections.h"

static bool depends_on_sender(const struct config_sections *sections, const char *name)
{
	struct buf out = BUF_INIT(1 << 20);
	bool is_found = false;

	(void)dependencies_list(sections, &(struct incident){ .name = name }, &out);
	for (size_t i = 0; i < out.size; i += 1 + (size_t)out.data[i])
		is_found |= out.data[i + 1] == 'a' + SUBJECT_SENDER;
	buf_release(&out);
	return is_found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct config_section_type *const types[] = { &sender_section, &probe_section,
								   NULL };
	const struct config_section *s = NULL;
	struct config_sections *sections = NULL;
	size_t count = 0, dependents = 0;
	struct err err;

	if (sections_parse(&sections, types, span_of(data, size), &err) < 0)
		return 0;
	if (dependencies_check(sections, &err) == 0) {
		while ((s = config_sections_next(sections, &sender_section, s)) != NULL) {
			count += !s->is_pattern;
			dependents += !s->is_pattern && depends_on_sender(sections, s->name);
		}
		fuzz_require(count == 0 || dependents < count);
	}
	config_sections_free(sections);
	return 0;
}
