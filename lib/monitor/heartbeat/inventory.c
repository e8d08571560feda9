/*
 * All strings point into one copy of the file, in which each word is terminated with a NUL.
 */
#include "monitor/heartbeat/inventory.h"

#include <errno.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/protocol/heartbeat.h"
#include "collections/map.h"
#include "os/file.h"

#include "base/banned.h"

struct inventory {
	char *text;
	struct inventory_entry *all;
	size_t count, cap;
	struct map names, zones; /* name -> index in all; zone -> zone_index */
};

/* Terminate and return the next word of a line. Return an empty span at its end or at a comment. */
static struct span next_word(char *text, size_t *at, size_t end)
{
	size_t start;

	while (*at < end && (text[*at] == ' ' || text[*at] == '\t' || text[*at] == '\r'))
		(*at)++;
	start = *at;
	while (*at < end && text[*at] != ' ' && text[*at] != '\t' && text[*at] != '\r')
		(*at)++;
	if (start == *at || text[start] == '#') {
		*at = end;
		return span_of(NULL, 0);
	}
	text[*at] = '\0';
	return span_of(text + start, (*at)++ - start);
}

static const char *check_word(struct inventory_entry *p, struct span word)
{
	bool is_zone = span_starts(word, SPAN_LITERAL("zone="));
	bool is_group = span_starts(word, SPAN_LITERAL("group="));
	struct span value = span_from(word, is_zone ? 5 : is_group ? 6 : 0);

	if (p->name == NULL)
		p->name = word.data;
	else if (is_zone)
		p->zone = value.data;
	else if (is_group)
		p->group = value.data;
	else
		return "expected zone=NAME or group=NAME";
	return heartbeat_name_is_valid(value)
		       ? NULL
		       : "a name must be 1 to 64 letters, digits and punctuation characters";
}

static size_t index_of_zone(struct inventory *p, const char *zone)
{
	if (zone == NULL)
		return 0;
	/* No effect if the zone is known. */
	(void)map_add(&p->zones, span_str(zone), p->zones.count + 1);
	return *map_find(&p->zones, span_str(zone));
}

static int read_line(struct inventory *p, size_t start, size_t end, struct err *err)
{
	struct inventory_entry entry = { .name = NULL };
	struct span word;
	const char *wrong;

	while ((word = next_word(p->text, &start, end)).len > 0) {
		wrong = check_word(&entry, word);
		if (wrong != NULL)
			return err_set(err, -EBADMSG, "%s: %s", word.data, wrong);
	}
	if (entry.name == NULL)
		return 0;
	if (!map_add(&p->names, span_str(entry.name), p->count))
		return err_set(err, -EBADMSG, "%s is listed twice", entry.name);
	p->all = mem_room(p->all, p->count, &p->cap, sizeof(p->all[0]));
	entry.zone_index = index_of_zone(p, entry.zone);
	p->all[p->count++] = entry;
	return 0;
}

int inventory_read(struct inventory **out, struct span text, struct err *err)
{
	struct inventory *p = mem_zalloc(1, sizeof(*p));
	int r = 0;

	map_init(&p->names, 1);
	map_init(&p->zones, 1);
	p->text = mem_zalloc(text.len + 1, 1);
	if (text.len > 0)
		memcpy(p->text, text.data, text.len);
	for (size_t at = 0, number = 1; r == 0 && at < text.len; number++) {
		size_t end = at + span_find(span_from(text, at), '\n');

		r = read_line(p, at, end, err);
		if (r < 0)
			(void)err_wrap(err, r, "line %zu", number);
		at = end + 1;
	}
	if (r < 0)
		inventory_free(p);
	else
		*out = p;
	return r;
}

int inventory_open(struct inventory **out, const char *path, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	int r = file_read(path, &text, err);

	if (r == 0)
		r = inventory_read(out, buf_span(&text), err);
	buf_release(&text);
	return r < 0 ? err_wrap(err, r, "--peers %s", path) : 0;
}

void inventory_free(struct inventory *p)
{
	if (p == NULL)
		return;
	map_release(&p->names);
	map_release(&p->zones);
	mem_free(p->all);
	mem_free(p->text);
	mem_free(p);
}

const struct inventory_entry *inventory_find(const struct inventory *p, struct span name)
{
	const uint64_t *index = p == NULL ? NULL : map_find(&p->names, name);

	return index == NULL ? NULL : &p->all[*index];
}

size_t inventory_zone_count(const struct inventory *p)
{
	return p == NULL ? 0 : p->zones.count;
}

size_t inventory_count(const struct inventory *p)
{
	return p == NULL ? 0 : p->count;
}

const struct inventory_entry *inventory_at(const struct inventory *p, size_t index)
{
	return &p->all[index];
}
