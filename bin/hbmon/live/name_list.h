/*
 * The list of the names (such as URLs or senders) that the user has given to `hbmon live` or
 * `hbmon wait`, each with its latest result: live, not live or undecided. Other names are never
 * added, even if a monitor reports them.
 */
#ifndef HBMON_LIVE_NAME_LIST_H
#define HBMON_LIVE_NAME_LIST_H

#include "base/buf.h"
#include "base/err.h"
#include "collections/tree.h"
#include "core/detect/live.h"

enum {
	LIVE_NAMES_MAX = 65536,
	LIVE_NAMES_BYTES = 16 << 20 /* of all names, each with a newline */
};

/* Where the verdicts come from, which determines what a valid name is. */
enum live_source {
	LIVE_BY_FIRST_NAME, /* becomes LIVE_BY_URL if the first name is a URL, or LIVE_BY_MONITOR */
	LIVE_BY_URL,
	LIVE_BY_TEMPLATE,
	LIVE_BY_MONITOR
};

struct live_name {
	size_t index; /* in the list */
	char *text;
	char *shown; /* without the secrets of a URL */
	char *cause; /* why it is not live; never NULL */
	uint16_t http_status; /* if its latest check has failed for its status; otherwise 0 */
	bool is_expanded; /* the user wrote HOST:PORT, and text is tcp://HOST:PORT */
	struct live_health health;
	bool has_verdict; /* in the latest round */
	enum live_state logged; /* the state that the user was last told */
};

/* Zero it, and set source and expands_addresses. */
struct live_names {
	enum live_source source;
	bool expands_addresses; /* add HOST:PORT as tcp://HOST:PORT; needs LIVE_BY_FIRST_NAME */
	struct live_name **items; /* in the user's order, without duplicates */
	size_t count;
	/* private */
	size_t capacity, bytes;
	bool is_source_inferred;
	struct tree by_text;
};

/* Add a copy of a name, unless the list has it. Return 0, or -EINVAL for a bad name or too many. */
[[nodiscard]] int live_names_add(struct live_names *names, struct span text, struct err *err);

/* Add the names in a list (codec/host_list.h). Return 0, or -EBADMSG, also if there is none. */
[[nodiscard]] int live_names_parse(struct live_names *names, struct span lines, struct err *err);

/* Return the entry of a name, or NULL. */
struct live_name *live_names_find(const struct live_names *names, struct span text);

/* Append the live names, one per line. They take at most LIVE_NAMES_BYTES. */
void live_names_write(const struct live_names *names, struct buf *out);

/* Log the names that were dropped or have returned, and return whether any verdict has changed. */
bool live_names_log_changes(struct live_names *names);

void live_names_release(struct live_names *names);

/* Return whether the latest round has listed the name. */
bool live_name_is_live(const struct live_name *name);

/* Replace the name's cause with a copy of text. */
void live_name_set_cause(struct live_name *name, const char *text);

#endif
