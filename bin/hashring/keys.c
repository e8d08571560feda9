/*
 * Key extraction and pseudorandom sample keys.
 */
#include "keys.h"

#include "base/num.h"
#include "base/splitmix.h"
#include "os/log.h"
#include "input.h"

#include "base/banned.h"

static bool cut_field(const struct key_choice *choice, struct span record, struct span *key)
{
	struct span rest = record;

	*key = record;
	for (uint64_t i = 0; i < choice->field; i++)
		if (!span_cut(&rest, choice->separator, key))
			return false;
	return true;
}

size_t keys_cut(const struct key_choice *choice, const struct span *records, size_t count,
		uint64_t number, struct span *keys)
{
	for (size_t i = 0; i < count; i++)
		if (!cut_field(choice, records[i], &keys[i])) {
			log_error("input line %llu: field %llu is missing",
				  (unsigned long long)(number + i),
				  (unsigned long long)choice->field);
			return i;
		}
	return count;
}

static void warn_about_empty_key(const struct span *keys, size_t count)
{
	static bool has_warned;

	for (size_t i = 0; i < count && !has_warned; i++)
		if (keys[i].len == 0) {
			log_warning("the node of an empty key is unpredictable in this layout: the "
				    "original program selects one at random or by round robin");
			has_warned = true;
		}
}

size_t keys_check(const struct ring *ring, const struct span *keys, size_t count, uint64_t number)
{
	size_t good = ring_count_valid_keys(ring, keys, count);

	if (!ring_predicts_empty_key(ring))
		warn_about_empty_key(keys, good);
	if (good < count && number == 0)
		log_error("%.*s: not an IP address, which this ring needs", (int)keys[good].len,
			  keys[good].data);
	else if (good < count)
		log_error("input line %llu: the key is not an IP address, which this ring needs",
			  (unsigned long long)(number + good));
	return good;
}

bool keys_cut_bytes(struct span record, uint64_t number, struct span *key, uint64_t *bytes,
		    bool *has_bytes)
{
	size_t tab = span_find(record, '\t');

	*key = span_of(record.data, tab);
	*bytes = 0;
	if (tab == record.len)
		return true;
	*has_bytes = true;
	if (num_parse(span_from(record, tab + 1), 0, UINT64_MAX, bytes) == 0)
		return true;
	log_error("input line %llu: the text after the tab is not a number of bytes",
		  (unsigned long long)number);
	return false;
}

void keys_draw(keys_fn *fn, void *arg)
{
	uint64_t numbers[INPUT_BATCH], state = 0;
	struct span keys[INPUT_BATCH];

	for (size_t done = 0; done < KEYS_RANDOM; done += INPUT_BATCH) {
		for (size_t i = 0; i < INPUT_BATCH; i++) {
			numbers[i] = splitmix_next(&state);
			keys[i] = span_of(&numbers[i], sizeof(numbers[i]));
		}
		fn(arg, keys, INPUT_BATCH);
	}
}
