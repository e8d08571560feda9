/*
 * What has failed when a sender is silent: its process, its host, a link, a zone, or the monitor
 * itself? One monitor can rarely tell; several can, by what each of them hears. Pure: the caller
 * collects the facts, and acts on the verdict.
 *
 *	v = locate(&facts);
 *	if (v.is_down)
 *		...the sender is down by v.cause...
 *	else
 *		...it stays suspect; look again later...
 *
 * A wrong name would send somebody to the wrong place at night. So nothing is named that another
 * failure could look like.
 */
#ifndef CORE_DETECT_LOCATE_H
#define CORE_DETECT_LOCATE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/detect/peer.h"

enum {
	LOCATE_OBSERVERS_MAX = 15 /* besides the monitor itself */
};

/* What one observer knows of the sender. */
enum locate_view {
	LOCATE_NO_ANSWER, /* the observer does not answer */
	LOCATE_NEVER_SEEN, /* it has never heard of the sender */
	LOCATE_HEARS, /* it still hears the sender */
	LOCATE_SILENT, /* nothing comes from there */
	LOCATE_HUNG, /* the host answers, the process does not */
	LOCATE_CLOSED, /* its connection was closed, and it has not answered since */
	LOCATE_GONE, /* the process has ended */
	LOCATE_LEFT /* it has ended as planned */
};

enum locate_canary {
	LOCATE_NO_CANARY,
	LOCATE_CANARY_ANSWERS,
	LOCATE_CANARY_SILENT
};

struct locate_facts {
	enum locate_view own; /* LOCATE_SILENT, LOCATE_HUNG or LOCATE_CLOSED */
	enum locate_view others[LOCATE_OBSERVERS_MAX];
	uint32_t other_count;
	uint32_t quorum; /* observers, with the monitor itself, that must miss the sender */
	enum locate_canary canary; /* a place that answers whenever the network works */
	bool is_outbound_path_open; /* another observer relayed a reply to our ping */
	bool is_zone_silent; /* no host of its zone is heard, and there are two or more */
	bool are_most_silent; /* of all hosts that were heard: see locate_is_majority */
	bool is_own_zone_heard; /* hosts of the monitor's zone are heard, and no other ones */
	bool is_overdue; /* nothing has been heard from the sender for the whole detection time */
	bool has_waited; /* so long that the verdict must not wait any longer for a canary */
};

enum locate_blame {
	LOCATE_NOBODY,
	LOCATE_UNKNOWN,
	LOCATE_PROCESS,
	LOCATE_HOST,
	LOCATE_LINK, /* between the sender and the monitor */
	LOCATE_LINK_FROM, /* only the way from the sender */
	LOCATE_ZONE, /* of the sender */
	LOCATE_OWN_ZONE, /* of the monitor: it is cut off from all others */
	LOCATE_OBSERVER /* the monitor itself is cut off */
} __attribute__((packed));

struct locate_verdict {
	bool is_down; /* otherwise it is still suspect */
	enum peer_cause cause;
	enum locate_blame blame;
};

struct locate_verdict locate(const struct locate_facts *f);

/*
 * Whether so many hosts are silent at once that the monitor should doubt itself first: more than
 * half of them, and three or more.
 */
static inline bool locate_is_majority(uint32_t silent, uint32_t heard)
{
	return silent >= 3 && silent > heard;
}

/* What has failed where a sender is down or restarted by a cause that needs no others. */
enum locate_blame locate_by_cause(enum peer_state state, enum peer_cause cause);

#endif
