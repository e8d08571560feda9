/*
 * Formats and parses index.tsv, which maps each PAR2 recovery set to the base directory of its file
 * names.
 *
 * An empty base directory is written as "./", so that every value can be passed to `par2 -B`.
 */
#include "bin/ckcheck/recovery/set_index.h"

#include "codec/tsv.h"
#include "bin/ckcheck/recovery/member_packet.h"

#include "base/banned.h"

void set_index_write(struct out *out, const char *name, const char *base)
{
	out_add(out, span_str(name));
	out_add(out, SPAN_LITERAL(".par2\t"));
	tsv_field(out, span_str(base[0] == '\0' ? "./" : base));
	out_char(out, '\n');
}

bool set_index_parse(struct span line, struct span *name_out, struct buf *base)
{
	const struct span suffix = SPAN_LITERAL(".par2");
	struct span file = span_of(line.data, span_find(line, '\t'));
	struct span field = span_from(line, file.len + 1);

	buf_reset(base);
	if (!span_ends(file, suffix) || field.len == 0)
		return false;
	if (!span_equal(field, SPAN_LITERAL("./")) && tsv_parse(base, field) < 0)
		return false;
	*name_out = span_of(file.data, file.len - suffix.len);
	return buf_error(base) == 0 && member_packet_is_base(buf_span(base));
}
