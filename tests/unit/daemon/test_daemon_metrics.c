/*
 * Tests of the Prometheus text writer.
 */
#include "daemon/metrics.h"

#include "unit/unit.h"

static void test_daemon_metrics__names_are_prefixed_and_labels_escaped(void **state)
{
	const struct metrics_label labels[] = { { "a", "\"\\\n" }, { "b", "" } };
	struct buf out = BUF_INIT(1000);
	struct metrics_writer w = { .out = &out, .tool = "t" };

	(void)state;
	metrics_counter(&w, "x_total", "X.", UINT64_MAX);
	metrics_begin(&w, "y", METRICS_GAUGE, "Y.");
	metrics_sample(&w, labels, 2, 1);
	assert_string_equal(out.data, "# HELP t_x_total X.\n# TYPE t_x_total counter\n"
				      "t_x_total 18446744073709551615\n"
				      "# HELP t_y Y.\n# TYPE t_y gauge\n"
				      "t_y{a=\"\\\"\\\\\\n\",b=\"\"} 1\n");
	buf_release(&out);
}

static void test_daemon_metrics__histogram_buckets_are_cumulative(void **state)
{
	const uint64_t bounds_ms[] = { 50, 1000 }, counts[] = { 1, 2, 4 };
	struct buf out = BUF_INIT(1000);
	struct metrics_writer w = { .out = &out, .tool = "t" };

	(void)state;
	metrics_begin(&w, "s", METRICS_HISTOGRAM, "S.");
	metrics_durations(&w, bounds_ms, 2, counts, 123456789);
	assert_string_equal(out.data,
			    "# HELP t_s S.\n# TYPE t_s histogram\n"
			    "t_s_bucket{le=\"0.05\"} 1\nt_s_bucket{le=\"1\"} 3\n"
			    "t_s_bucket{le=\"+Inf\"} 7\nt_s_sum 123456.789\nt_s_count 7\n");
	buf_release(&out);
}
