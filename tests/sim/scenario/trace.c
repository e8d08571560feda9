/*
 * Prints the trace: one tab-indented line for each action of a member.
 */
#include <stdarg.h>
#include <stdio.h>

#include "sim/scenario/world.h"

static void say_line(const char *format, va_list args)
{
	putchar('\t');
	vprintf(format, args);
	putchar('\n');
}

void say(struct world *w, const char *format, ...)
{
	va_list args;

	if (w->is_quiet)
		return;
	va_start(args, format);
	say_line(format, args);
	va_end(args);
}

void say_broken(struct world *w, const char *format, ...)
{
	va_list args;

	w->is_broken = true;
	fputs("\tBROKEN:", stdout);
	va_start(args, format);
	say_line(format, args);
	va_end(args);
}

static void members_text(const struct core_blob *blob, char *text, size_t cap)
{
	struct core_members members = { .count = 0 };
	int used = snprintf(text, cap, "members");

	(void)core_members_decode(blob->data, blob->size, &members);
	for (uint32_t i = 0; i < members.count; i++)
		used += snprintf(text + used, cap - (size_t)used, " %llu%s",
				 (unsigned long long)members.all[i].id,
				 members.all[i].role == CORE_LEARNER ? " (learner)" : "");
}

const char *entry_text(const struct core_entry *entry, char *text, size_t cap)
{
	int used = snprintf(text, cap, "%llu/%llu ", (unsigned long long)entry->index,
			    (unsigned long long)entry->epoch);

	text += used;
	cap -= (size_t)used;
	if (entry->blob == NULL)
		snprintf(text, cap, "(damaged)");
	else if (entry->kind == CORE_NOOP)
		snprintf(text, cap, "noop");
	else if (entry->kind == CORE_CONFIG)
		members_text(entry->blob, text, cap);
	else
		snprintf(text, cap, "%.*s", (int)entry->blob->size,
			 (const char *)entry->blob->data);
	return text - used;
}

void say_message(struct world *w, const char *what, const struct packet *p)
{
	char text[256], entry[256];

	if (w->is_quiet)
		return;
	printf("\t%llu>%llu:%s ", (unsigned long long)p->from, (unsigned long long)p->to, what);
	if (p->is_snapshot) {
		printf("snapshot %llu/%llu\n", (unsigned long long)p->snapshot.index,
		       (unsigned long long)p->snapshot.epoch);
		return;
	}
	(void)w->ops->describe(p->head, p->head_size, text, sizeof(text));
	fputs(text, stdout);
	for (uint32_t i = 0; i < p->entry_count; i++)
		printf("%s%s", i == 0 ? ": " : ", ",
		       entry_text(&p->entries[i], entry, sizeof(entry)));
	putchar('\n');
}

void say_log(struct world *w, const struct member *m)
{
	uint64_t epoch = m->snapshot.epoch, first = m->snapshot.index + 1;
	char text[256];

	if (w->is_quiet)
		return;
	printf("\t%llu: applied %llu; log", (unsigned long long)m->id,
	       (unsigned long long)m->state.index);
	if (m->snapshot.index != 0)
		printf(" [snapshot %llu/%llu]", (unsigned long long)m->snapshot.index,
		       (unsigned long long)m->snapshot.epoch);
	for (uint64_t i = first; i < WORLD_LOG_MAX && m->log[i].index == i; i++) {
		/*
		 * Records are never removed, so entries that were logically truncated are still
		 * there.
		 */
		bool is_old = i > m->state.index && m->log[i].epoch < epoch;

		printf("%s %s%s", i == first ? "" : ",", entry_text(&m->log[i], text, sizeof(text)),
		       is_old ? " (old)" : "");
		if (!is_old)
			epoch = m->log[i].epoch;
	}
	putchar('\n');
}
