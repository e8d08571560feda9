/*
 * Prints a cluster member's ID, name, role and URLs as one row of paxosctl's output.
 */
#include "bin/paxosctl/verbs/cluster/member_row.h"

#include "codec/json/json_write.h"

#include "base/banned.h"

/* Add the URLs as a JSON array, or else as one field in which commas separate them. */
static void add_urls(struct row *row, bool is_json, const char *name, char *const *urls,
		     size_t count)
{
	struct buf all = BUF_INIT(SIZE_MAX / 2); /* bounded by the size of one response */

	if (is_json) {
		struct json_write j = json_writer(&all, JSON_STYLE_GO);

		json_begin_array(&j, NULL);
		for (size_t i = 0; i < count; i++)
			json_text(&j, NULL, span_str(urls[i]));
		json_end_array(&j);
		json_raw(row_json(row), name, buf_span(&all));
	} else {
		for (size_t i = 0; i < count; i++)
			buf_addf(&all, "%s%s", i == 0 ? "" : ",", urls[i]);
		row_text(row, name, buf_span(&all));
	}
	buf_release(&all);
}

void member_print(const struct paxosctl_options *o, const Api__Member *member, const char *name,
		  struct out *out)
{
	struct row row;

	common_table_row(&row, o, out);
	row_id(&row, "member", member->id);
	/* In JSON, a member without any name gets null instead of an empty string. */
	if (member->name[0] == '\0' && name[0] == '\0' && o->is_json)
		row_nothing(&row, "name");
	else
		row_text(&row, "name", span_str(member->name[0] != '\0' ? member->name : name));
	row_text(&row, "role", span_str(member->islearner ? "learner" : "voter"));
	add_urls(&row, o->is_json, "client_urls", member->clienturls, member->n_clienturls);
	add_urls(&row, o->is_json, "peer_urls", member->peerurls, member->n_peerurls);
	row_close(&row);
}
