/*
 * Events of a history of operations in three formats:
 *
 *	tsv     PROCESS TYPE OPERATION KEY VALUE [TIME], separated by tabs, as tsv_field escapes
 *	json    {"process":0,"type":"invoke","op":"write","key":"x","value":1,"time":9}
 *	jepsen  INFO  jepsen.util - 0 <tab> :invoke <tab> :cas <tab> [3 2]
 *	        {:process 0, :type :invoke, :f :cas, :value [3 2], :time 9}
 *
 * Tabs may have become blanks. Objects may stand in an array, and anywhere in lines.
 *
 * Here is syntax alone: which operations there are, and which values they take, is known to
 * core/history. Views are valid until the next call on their reader, and as long as the line.
 *
 *	struct history_event_reader r = HISTORY_EVENT_READER_INIT;
 *	while ((outcome = history_event_next(&r, &line, &event, &why)) == HISTORY_EVENT_READ) ...
 *	history_event_reader_release(&r);
 */
#ifndef CORE_HISTORY_EVENT_H
#define CORE_HISTORY_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/span.h"
#include "codec/json/json_split.h"

enum history_event_type {
	HISTORY_EVENT_INVOKE, /* the process calls */
	HISTORY_EVENT_OK, /* it returns: it happened */
	HISTORY_EVENT_FAIL, /* it returns: it did not happen */
	HISTORY_EVENT_INFO /* it may have happened, or happen later */
};

/* A value; nil where there is none. */
struct history_event_word {
	bool is_nil;
	struct span text;
};

struct history_event {
	enum history_event_type type;
	bool is_pair; /* two values: what a compare-and-set expects, and what it sets */
	bool has_time;
	struct span process, op;
	struct history_event_word key, value, second;
	uint64_t time;
	/*
	 * What a store with revisions says of itself with its answer, in JSON "revision" and
	 * "changed": its own revision, and that of the last change of the key. 0 where nothing is
	 * said.
	 */
	uint64_t revision, changed;
};

/* For an option: history_event_format_names[f] is the name of format f, the last is NULL. */
enum history_event_format {
	HISTORY_EVENT_AUTO, /* as the first line looks that says something */
	HISTORY_EVENT_TSV,
	HISTORY_EVENT_JSON,
	HISTORY_EVENT_JEPSEN
};
extern const char *const history_event_format_names[];

struct history_event_reader {
	enum history_event_format format; /* may be set before the first line */
	struct buf text; /* private: unescaped fields */
	struct arena arena; /* private: unescaped strings of JSON */
	struct json_split objects; /* private */
	bool has_begun, has_objects; /* private */
};

/* A macro, so that a declaration can initialise. */
#define HISTORY_EVENT_READER_INIT \
	{ \
		.format = HISTORY_EVENT_AUTO, .text = BUF_INIT(4 * (size_t)LIMIT_RECORD_BYTES), \
		.objects = JSON_SPLIT_INIT \
	}

void history_event_reader_release(struct history_event_reader *r);

enum history_event_outcome {
	HISTORY_EVENT_NOTHING, /* empty, a comment, not of a client: nothing to see */
	HISTORY_EVENT_READ,
	HISTORY_EVENT_MALFORMED
};

/*
 * Consume the next event from line, which has no trailing newline. Return HISTORY_EVENT_NOTHING if
 * no event is left. On HISTORY_EVENT_MALFORMED, why holds the reason.
 */
enum history_event_outcome history_event_next(struct history_event_reader *r, struct span *line,
					      struct history_event *out, struct err *why);

/* At the end of the input: 0, or -EBADMSG where an object or array has no end. */
int history_event_end(const struct history_event_reader *r, struct err *why)
	__attribute__((warn_unused_result));

/* Reads a line, or an object, that is one event. */
enum history_event_outcome history_event_read(struct history_event_reader *r, struct span line,
					      struct history_event *out, struct err *why);

/* The name of a type, or a word behind a colon that is one; false where it is none. */
bool history_event_type_of(struct span name, enum history_event_type *out);

/* The formats; used by history_event_read alone. */
enum history_event_outcome history_event_read_tsv(struct history_event_reader *r, struct span line,
						  struct history_event *out, struct err *why);
enum history_event_outcome history_event_read_json(struct history_event_reader *r, struct span line,
						   struct history_event *out, struct err *why);
enum history_event_outcome history_event_read_jepsen(struct history_event_reader *r,
						     struct span line, struct history_event *out,
						     struct err *why);

#endif
