/*
 * Logs the summary line after the files of one manifest have been verified.
 *
 * The summary repeats the names of the first few files that failed, because their own output lines
 * may be buried among thousands of others.
 */
#include "bin/ckcheck/manifest/tally.h"

#include "base/array.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/num.h"
#include "os/log.h"

#include "base/banned.h"

uint64_t tally_file_count(const struct verify_tally *t)
{
	return t->good + t->mismatched + t->edited + t->unknown + t->missing + t->unreadable +
	       t->unstable;
}

void tally_log(const struct verify_tally *t, const char *manifest, bool has_names)
{
	const struct {
		uint64_t count;
		const char *name;
	} parts[] = {
		{ t->good, "OK" },
		{ t->mismatched, "FAILED" },
		{ t->edited, "EDITED" },
		{ t->unknown, "UNKNOWN" },
		{ t->missing, "MISSING" },
		{ t->unreadable, "UNREADABLE" },
		{ t->unstable, "UNSTABLE" },
		{ t->malformed, t->malformed == 1 ? "malformed line" : "malformed lines" },
	};
	struct buf text = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
		if (parts[i].count > 0)
			buf_addf(&text, "%s%llu %s", text.size == 0 ? "" : ", ",
				 (unsigned long long)parts[i].count, parts[i].name);
	log_error("%s: %llu file%s: %s%s", manifest, (unsigned long long)tally_file_count(t),
		  num_plural(tally_file_count(t)), text.data,
		  has_names && t->good > 0 ? failure_sample_text(&t->bad) : "");
	buf_release(&text);
}

void tally_hint_at_algorithm(const struct verify_tally *t, const char *manifest)
{
	if (t->untagged > 1 && t->untagged == tally_file_count(t))
		log_error_hint(LOG_TEXT("%s: no file matches", manifest),
			       "the lines do not name their algorithm, and it may be one that is "
			       "not supported");
}
