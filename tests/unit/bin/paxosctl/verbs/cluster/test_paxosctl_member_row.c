/*
 * Tests that a member's row is complete however many URLs it has.
 */
#include "bin/paxosctl/verbs/cluster/member_row.h"

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "unit/unit.h"

enum {
	URLS = 200
};

static void test_member_row__a_row_has_every_url_of_a_member(void **state)
{
	char url[] = "http://member-with-a-long-name.example.org:2380";
	char *urls[URLS];
	Api__Member member = API__MEMBER__INIT;
	const struct paxosctl_options options = { .is_json = 0 };
	struct buf want = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span row;
	struct out out;

	(void)state;
	buf_add_str(&want, "7\tm\tvoter\t");
	for (size_t i = 0; i < URLS; i++) {
		urls[i] = url;
		buf_addf(&want, "%s%s", i == 0 ? "" : ",", url);
	}
	buf_add_str(&want, "\t\n");
	assert_true(want.size > 2 * (size_t)LIMIT_LOG_LINE_BYTES);
	member.id = 7;
	member.clienturls = urls;
	member.n_clienturls = URLS;
	out_open(&out, -1);
	member_print(&options, &member, "m", &out);
	row = out_drain(&out);
	assert_int_equal(row.len, want.size);
	assert_memory_equal(row.data, want.data, want.size);
	out_release(&out);
	buf_release(&want);
}
