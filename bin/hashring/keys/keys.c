/*
 * Extracts keys from input records, and generates pseudorandom sample keys.
 */
#include "bin/hashring/keys/keys.h"

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "base/splitmix.h"
#include "codec/manifest/manifest.h"
#include "os/log.h"
#include "bin/hashring/keys/csv.h"

#include "base/banned.h"

struct key_reader {
	const struct key_choice *choice;
	const struct ring *ring;
	struct manifest_reader manifest;
	bool has_checked_separator;
	struct buf scratch; /* for manifest_read */
	char *copies[INPUT_BATCH]; /* storage for keys that are not a part of their record */
	struct span keys[INPUT_BATCH];
};

struct key_reader *key_reader_new(const struct key_choice *choice, bool is_zero,
				  const struct ring *ring)
{
	struct key_reader *reader = mem_zalloc(1, sizeof(*reader));

	reader->choice = choice;
	reader->ring = ring;
	reader->manifest.is_zero = is_zero;
	buf_init(&reader->scratch, LIMIT_RECORD_BYTES);
	return reader;
}

void key_reader_free(struct key_reader *reader)
{
	if (reader == NULL)
		return;
	for (size_t i = 0; i < INPUT_BATCH; i++)
		mem_free(reader->copies[i]);
	buf_release(&reader->scratch);
	mem_free(reader);
}

/* Store the key field of a record without quotes. Return 1, or 0 if it has too few fields. */
static int cut_field(const struct key_choice *choice, struct span record, struct span *key)
{
	struct span rest = record;

	*key = record;
	for (uint64_t i = 0; i < choice->field; i++)
		if (!span_cut(&rest, choice->separator, key))
			return 0;
	return 1;
}

/* Store the text of the key field of a CSV record as key i. Return as csv_cut does. */
static int cut_csv_field(struct key_reader *reader, struct span record, size_t i)
{
	struct span field = record;

	for (uint64_t k = 0; k < reader->choice->field; k++) {
		int r = csv_cut(&record, reader->choice->separator, &field);

		if (r <= 0)
			return r;
	}
	reader->keys[i] = csv_text(field, &reader->copies[i]);
	return 1;
}

/*
 * Log an error and return false if the first record that is not blank lacks the separator. Its
 * first field would be the whole record.
 */
static bool check_separator(struct key_reader *reader, const struct span *records, size_t count,
			    uint64_t first_line)
{
	const char separator = reader->choice->separator;

	for (size_t i = 0; i < count && !reader->has_checked_separator; i++) {
		if (span_trim(records[i]).len == 0)
			continue;
		reader->has_checked_separator = true;
		if (span_find(records[i], separator) < records[i].len)
			break;
		log_error_hint(LOG_TEXT("input line %llu: it has no %s, which separates the fields",
					(unsigned long long)(first_line + i),
					separator == '\t' ? "tab" : LOG_TEXT("'%c'", separator)),
			       "name the separator with -t, as in -t , or -t '|' (default: tab); "
			       "to hash whole lines, omit -k");
		return false;
	}
	return true;
}

/*
 * Store the key field of each record. Return the number of records before the first invalid one.
 * first_line is the input line of records[0].
 */
static size_t extract_fields(struct key_reader *reader, const struct span *records, size_t count,
			     uint64_t first_line)
{
	const struct key_choice *choice = reader->choice;
	bool has_quotes = csv_is_separator(choice->separator) && csv_has_quotes(records, count);

	if (!check_separator(reader, records, count, first_line))
		return 0;
	for (size_t i = 0; i < count; i++) {
		const char *problem = NULL, *hint = "";
		int r = has_quotes ? cut_csv_field(reader, records[i], i)
				   : cut_field(choice, records[i], &reader->keys[i]);

		if (r == 0) {
			problem = "missing";
		} else if (r < 0) {
			problem = "unclear, because a quoted field does not end with its closing "
				  "quote";
			hint = "inside a quoted field, write each quote twice";
		} else if (reader->keys[i].len == 0 && choice->separator == ' ') {
			/* This is probably padding, and all such records would go to one node. */
			problem = "empty, because every space ends a field";
			hint = "use --manifest for a checksum manifest, or tr -s ' ' for aligned "
			       "columns";
		}
		if (problem != NULL) {
			log_error_hint(LOG_TEXT("input line %llu: field %llu is %s",
						(unsigned long long)(first_line + i),
						(unsigned long long)choice->field, problem),
				       "%s", hint);
			return i;
		}
	}
	return count;
}

/* Parse a line of a manifest, and log an error if it is malformed. */
static enum manifest_kind read_entry(struct key_reader *reader, struct span record, uint64_t number,
				     struct manifest_entry *entry)
{
	const char *why;
	enum manifest_kind kind =
		manifest_read(&reader->manifest, record, &reader->scratch, entry, &why);

	if (kind == MANIFEST_ENTRY &&
	    (entry->style == MANIFEST_HASHDEEP || entry->style == MANIFEST_RELEASE)) {
		why = "cannot divide a manifest whose lines depend on its header";
		kind = MANIFEST_MALFORMED;
	}
	if (kind == MANIFEST_MALFORMED)
		log_error_hint(LOG_TEXT("input line %llu: %s", (unsigned long long)number, why),
			       "%s", manifest_signed_hint(record));
	return kind;
}

/*
 * Use the path in each line of a checksum manifest as its key. Lines without an entry, such as
 * comments, are removed from records. At the first invalid line, log an error and return the keys
 * so far with EXIT_MALFORMED. first_line is the input line of records[0].
 */
static struct key_batch extract_paths(struct key_reader *reader, struct span *records, size_t count,
				      uint64_t first_line)
{
	struct key_batch batch = { .keys = reader->keys, .code = EXIT_MALFORMED };

	for (size_t i = 0; i < count; i++) {
		struct manifest_entry entry;
		enum manifest_kind kind = read_entry(reader, records[i], first_line + i, &entry);
		char **path = &reader->copies[batch.count];

		if (kind == MANIFEST_NOTHING)
			continue;
		if (kind == MANIFEST_MALFORMED)
			return batch;
		mem_free(*path);
		*path = mem_copy(entry.name.data, entry.name.len);
		reader->keys[batch.count] = path_strip_dot(*path);
		if (keys_check(reader->ring, &reader->keys[batch.count], 1, first_line + i) == 0)
			return batch; /* the key is not valid for this ring */
		records[batch.count++] = records[i];
	}
	batch.code = EXIT_YES;
	return batch;
}

struct key_batch key_reader_extract(struct key_reader *reader, struct span *records, size_t count,
				    uint64_t number)
{
	struct key_batch batch = { .keys = records, .count = count };

	if (reader->choice->is_manifest)
		return extract_paths(reader, records, count, number);
	if (reader->choice->field > 0) {
		batch.keys = reader->keys;
		batch.count = extract_fields(reader, records, count, number);
	}
	batch.count = keys_check(reader->ring, batch.keys, batch.count, number);
	batch.code = batch.count == count ? EXIT_YES : EXIT_MALFORMED;
	return batch;
}

struct record_choice keys_record_choice(const struct key_choice *key, struct record_choice records)
{
	if (key->field > 0 && csv_is_separator(key->separator))
		records.csv_separator = key->separator;
	if (key->field > 1)
		records.needed_separator = key->separator;
	return records;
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
