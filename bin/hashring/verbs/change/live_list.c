/*
 * Applies a list of live nodes to a ring file, for `hashring node live`.
 */
#include "bin/hashring/verbs/change/live_list.h"

#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "codec/host_list.h"
#include "collections/map.h"
#include "core/ring/edit.h"

#include "base/banned.h"

/* Set is_live for each listed node. indexes maps an address to the index of its node. */
static int mark_listed(struct span list, const struct map *indexes, bool *is_live, struct err *err)
{
	struct host_list names = host_list_of(list);
	struct span line;
	bool is_empty = true;

	while (host_list_next(&names, &line)) {
		const struct span name = span_trim(ring_spec_without_comment(line));
		const uint64_t *index = map_find(indexes, name);

		if (index == nullptr)
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("line %" PRIu64 ": the ring has no node %.*s", names.line,
					 (int)name.len, name.data),
				"list one node per line, as the ring file spells its address");
		is_live[*index] = true;
		is_empty = false;
	}
	return is_empty ? err_set(err, -EBADMSG, "the list of live nodes is empty") : 0;
}

int live_list_apply(struct span list, struct span text, const struct ring_spec *spec,
		    struct buf *to, struct err *err)
{
	bool *is_live = mem_zalloc(spec->node_count, sizeof(is_live[0]));
	struct map indexes;
	int r;

	map_init(&indexes, /* seed */ 0);
	for (uint32_t i = 0; i < spec->node_count; i++) /* the addresses are distinct */
		(void)map_add(&indexes, span_str(spec->nodes[i].address), i);
	r = mark_listed(list, &indexes, is_live, err);
	if (r == 0)
		ring_edit_set_live(text, spec, is_live, to);
	map_release(&indexes);
	mem_free(is_live);
	return r;
}
