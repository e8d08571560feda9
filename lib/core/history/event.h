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
 *	struct event_reader r = EVENT_READER_INIT;
 *	while ((outcome = event_next(&r, &line, &event, &why)) == EVENT_READ) ...
 *	event_reader_release(&r);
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

enum event_type {
	EVENT_INVOKE, /* the process calls */
	EVENT_OK, /* it returns: it happened */
	EVENT_FAIL, /* it returns: it did not happen */
	EVENT_INFO /* it may have happened, or happen later */
};

/* A value; nil where there is none. */
struct event_word {
	bool is_nil;
	struct span text;
};

struct event {
	enum event_type type;
	bool is_pair; /* two values: what a compare-and-set expects, and what it sets */
	bool has_time;
	struct span process, op;
	struct event_word key, value, second;
	uint64_t time;
	/*
	 * What a store with revisions says of itself with its answer, in JSON "revision" and
	 * "changed": its own revision, and that of the last change of the key. 0 where nothing is
	 * said.
	 */
	uint64_t revision, changed;
};

/* For an option: event_format_names[f] is the name of format f, the last is NULL. */
enum event_format {
	EVENT_AUTO, /* as the first line looks that says something */
	EVENT_TSV,
	EVENT_JSON,
	EVENT_JEPSEN
};
extern const char *const event_format_names[];

struct event_reader {
	enum event_format format; /* may be set before the first line */
	struct buf text; /* private: unescaped fields */
	struct arena arena; /* private: unescaped strings of JSON */
	struct json_split objects; /* private */
	bool has_begun, has_objects; /* private */
};

/* A macro, so that a declaration can initialise. */
#define EVENT_READER_INIT \
	{ \
		.format = EVENT_AUTO, .text = BUF_INIT(4 * (size_t)LIMIT_RECORD_BYTES), \
		.objects = JSON_SPLIT_INIT \
	}

void event_reader_release(struct event_reader *r);

enum event_outcome {
	EVENT_NOTHING, /* empty, a comment, not of a client: nothing to see */
	EVENT_READ,
	EVENT_MALFORMED
};

/*
 * Takes the next event off the front of a line, which comes without its newline; EVENT_NOTHING when
 * there is no more in it. EVENT_MALFORMED comes with a reason.
 */
enum event_outcome event_next(struct event_reader *r, struct span *line, struct event *out,
			      struct err *why);

/* At the end of the input: 0, or -EBADMSG where an object or array has no end. */
int event_end(const struct event_reader *r, struct err *why) __attribute__((warn_unused_result));

/* Reads a line, or an object, that is one event. */
enum event_outcome event_read(struct event_reader *r, struct span line, struct event *out,
			      struct err *why);

/* The name of a type, or a word behind a colon that is one; false where it is none. */
bool event_type_of(struct span name, enum event_type *out);

/* The formats; used by event_read alone. */
enum event_outcome event_read_tsv(struct event_reader *r, struct span line, struct event *out,
				  struct err *why);
enum event_outcome event_read_json(struct event_reader *r, struct span line, struct event *out,
				   struct err *why);
enum event_outcome event_read_jepsen(struct event_reader *r, struct span line, struct event *out,
				     struct err *why);

#endif
