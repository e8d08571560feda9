/*
 * Tests the definition of health against the table in hbmon-status(1).
 */
#include "bin/hbmon/event/health.h"
#include "unit/unit.h"

static void check(struct event e, const char *name, enum nagios level, enum availability_state time)
{
	enum health health = health_of(&e);

	assert_string_equal(health_names[health], name);
	assert_int_equal(health_parse(span_str(name)), health);
	assert_int_equal(health_level(health, SEVERITY_CRITICAL), level);
	assert_int_equal(health_availability(health), time);
}

static void test_health__follows_the_documented_table(void **state)
{
	(void)state;
	check((struct event){ .state = PEER_DOWN }, "down", NAGIOS_CRITICAL, AVAILABILITY_DOWN);
	check((struct event){ .state = PEER_UNKNOWN }, "unknown", NAGIOS_UNKNOWN,
	      AVAILABILITY_NONE);
	check((struct event){ .state = PEER_DOWN, .is_acknowledged = true }, "acknowledged",
	      NAGIOS_WARNING, AVAILABILITY_DOWN);
	check((struct event){ .state = PEER_SUSPECT }, "suspect", NAGIOS_WARNING,
	      AVAILABILITY_NONE);
	check((struct event){ .state = PEER_UP, .condition = SUPPRESSION_CONDITION_DEGRADED },
	      "degraded", NAGIOS_WARNING, AVAILABILITY_UP);
	check((struct event){ .state = PEER_UP, .condition = SUPPRESSION_CONDITION_FLAPPING },
	      "degraded", NAGIOS_WARNING, AVAILABILITY_UP);
	check((struct event){ .state = PEER_DOWN,
			      .condition = SUPPRESSION_CONDITION_MAINTENANCE,
			      .is_acknowledged = true },
	      "maintenance", NAGIOS_OK, AVAILABILITY_NONE);
	check((struct event){ .state = PEER_UP }, "up", NAGIOS_OK, AVAILABILITY_UP);
	check((struct event){ .state = PEER_LEFT }, "left", NAGIOS_OK, AVAILABILITY_NONE);
	check((struct event){ .state = PEER_UP, .reason = { .kind = CAUSE_PENDING } }, "unknown",
	      NAGIOS_UNKNOWN, AVAILABILITY_NONE);
	check((struct event){ .state = PEER_LEFT, .is_declared = true }, "unknown", NAGIOS_UNKNOWN,
	      AVAILABILITY_NONE);
	assert_int_equal(health_level(HEALTH_DOWN, SEVERITY_WARNING), NAGIOS_WARNING);
}

static void test_health__critical_outranks_unknown_which_outranks_warning(void **state)
{
	(void)state;
	assert_int_equal(health_worse_level(NAGIOS_UNKNOWN, NAGIOS_CRITICAL), NAGIOS_CRITICAL);
	assert_int_equal(health_worse_level(NAGIOS_UNKNOWN, NAGIOS_WARNING), NAGIOS_UNKNOWN);
	assert_int_equal(health_worse_level(NAGIOS_OK, NAGIOS_WARNING), NAGIOS_WARNING);
}
