/*
 * Tests an incident that stays open while its monitor is replaced more often than a key of the
 * shared table has room for writers.
 */
#include "core/alert/alert.h"

#include <stdio.h>

#include "core/shared/shared_table.h"
#include "unit/unit.h"

static const uint64_t epoch_ms = 1800000000000;

struct fixture {
	struct shared_table table;
	struct alert_core *core;
	char name[16];
	struct alert_time now;
	bool is_sending;
	size_t firing_count, resolved_count;
	struct alert_summary last; /* of the latest message */
};

static size_t get(void *arg, enum alert_table table, struct span key,
		  struct alert_entry out[static ALERT_MONITORS_MAX])
{
	const struct fixture *f = arg;
	size_t count = 0;

	for (const struct shared_item *i = shared_table_find(&f->table, (uint8_t)table, key);
	     i != NULL && count < ALERT_MONITORS_MAX; i = i->next) {
		bool is_own = strcmp(i->record.writer.data, f->name) == 0;

		out[count++] = (struct alert_entry){ i->record.writer.data, is_own, is_own,
						     i->record.value };
	}
	return count;
}

static void put(void *arg, enum alert_table table, struct span key, struct span value,
		uint64_t expires_ms)
{
	struct fixture *f = arg;
	struct shared_record r = { .topic = (uint8_t)table,
				   .key = key,
				   .writer = span_str(f->name),
				   .value = value,
				   .expires_ms = expires_ms };

	(void)shared_table_put(&f->table, &r, f->now.wall_ms);
}

static bool always(void *arg)
{
	(void)arg;
	return true;
}

static struct alert_view view(void *arg)
{
	(void)arg;
	return (struct alert_view){ 1, 1, true };
}

static struct alert_routing route(void *arg, struct span details)
{
	(void)arg;
	(void)details;
	return (struct alert_routing){ .receivers = 1 };
}

static void send_message(void *arg, size_t receiver, const struct alert_message *m)
{
	struct fixture *f = arg;

	(void)receiver;
	f->is_sending = true;
	f->last = m->incidents[0];
	f->firing_count += f->last.ended_ms == 0;
	f->resolved_count += f->last.ended_ms != 0;
}

static void notice(void *arg, const struct shared_item *item)
{
	alert_notice(arg, item->record.key, item->record.value);
}

/* Start a monitor under a new name, and let it observe the subject for a minute. */
static void run_monitor(struct fixture *f, unsigned generation, enum alert_health health)
{
	struct alert_observation o = { .health = health,
				       .since_ms = f->now.wall_ms,
				       .failure = { .subject = SPAN_LITERAL("web1"),
						    .details = SPAN_LITERAL("down") } };

	(void)snprintf(f->name, sizeof(f->name), "mon%02u", generation);
	f->core = alert_new(&(struct alert_host){ .name = f->name,
						  .history_max = SIZE_MAX,
						  .arg = f,
						  .get = get,
						  .put = put,
						  .is_durable = always,
						  .is_replicated = always,
						  .view = view,
						  .route = route,
						  .send = send_message });
	alert_set_receivers(f->core, &(struct alert_route){ .key = 1, .timeout_ms = 1000 }, 1);
	alert_set_grace_period(f->core, 10000);
	shared_table_each(&f->table, ALERT_TABLE_INCIDENTS, span_of(NULL, 0), notice, f->core);
	alert_observe(f->core, &o, f->now);
	for (int second = 0; second < 60; second++) {
		f->now.now_ms += 1000;
		f->now.wall_ms += 1000;
		if (f->is_sending)
			alert_sent(f->core, 0, ALERT_DELIVERED, f->now);
		f->is_sending = false;
		alert_tick(f->core, f->now);
	}
	alert_free(f->core);
}

static void test_alert__an_incident_outlasts_the_records_of_its_first_monitors(void **state)
{
	struct fixture f = { .now = { 1000, epoch_ms } };

	(void)state;
	for (unsigned i = 0; i < 40; i++)
		run_monitor(&f, i, ALERT_FAILING);
	run_monitor(&f, 40, ALERT_HEALTHY);
	assert_int_equal(f.firing_count, 1);
	assert_int_equal(f.resolved_count, 1);
	assert_int_equal(f.last.started_ms, epoch_ms);
	shared_table_release(&f.table);
}
