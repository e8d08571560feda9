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

static void test_daemon_metrics__established_names_have_no_prefix(void **state)
{
	struct buf out = BUF_INIT(1000);
	struct metrics_writer w = { .out = &out, .tool = "t" };

	(void)state;
	metrics_gauge(&w, "etcd_a", "A.", 1);
	metrics_gauge(&w, "processes", "B.", 2);
	assert_string_equal(out.data, "# HELP etcd_a A.\n# TYPE etcd_a gauge\netcd_a 1\n"
				      "# HELP t_processes B.\n# TYPE t_processes gauge\n"
				      "t_processes 2\n");
	buf_release(&out);
}

static void test_daemon_metrics__a_bucket_includes_its_bound(void **state)
{
	struct buf out = BUF_INIT(4000);
	struct metrics_writer w = { .out = &out, .tool = "t" };
	struct metrics_histogram h = { .sum_us = 0 };

	(void)state;
	metrics_observe(&h, 100);
	metrics_observe(&h, 101);
	metrics_observe(&h, 300000001);
	assert_int_equal(metrics_histogram_count(&h), 3);
	metrics_begin(&w, "s", METRICS_HISTOGRAM, "S.");
	metrics_histogram_sample(&w, &(struct metrics_label){ "a", "b" }, 1, &h);
	assert_non_null(strstr(out.data, "histogram\nt_s_bucket{a=\"b\",le=\"0.0001\"} 1\n"
					 "t_s_bucket{a=\"b\",le=\"0.00025\"} 2\n"));
	assert_non_null(strstr(out.data, "t_s_bucket{a=\"b\",le=\"300\"} 2\n"
					 "t_s_bucket{a=\"b\",le=\"+Inf\"} 3\n"
					 "t_s_sum{a=\"b\"} 300.000202\nt_s_count{a=\"b\"} 3\n"));
	buf_release(&out);
}

static void test_daemon_metrics__only_files_in_use_have_an_expiry(void **state)
{
	struct buf out = BUF_INIT(1000);
	struct metrics_writer w = { .out = &out, .tool = "t" };

	(void)state;
	metrics_tls_expiry(&w, (struct tls_expiry){ .cert_s = 5, .crl_s = 7 });
	assert_string_equal(strstr(out.data, "gauge\n"),
			    "gauge\nt_tls_expiry_timestamp_seconds{file=\"cert\"} 5\n"
			    "t_tls_expiry_timestamp_seconds{file=\"crl\"} 7\n");
	buf_release(&out);
}

static void test_daemon_metrics__invalid_utf8_in_a_label_is_escaped(void **state)
{
	const struct metrics_label labels[] = { { "a", "\xff" }, { "b", "\xc3\xa9" } };
	struct buf out = BUF_INIT(1000);
	struct metrics_writer w = { .out = &out, .tool = "t" };

	(void)state;
	metrics_begin(&w, "y", METRICS_GAUGE, "Y.");
	metrics_sample(&w, labels, 2, 1);
	assert_non_null(strstr(out.data, "t_y{a=\"\\\\xff\",b=\"\xc3\xa9\"} 1\n"));
	buf_release(&out);
}
