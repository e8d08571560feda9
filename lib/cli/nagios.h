/*
 * Exit statuses and state names of the Nagios plugin interface, which Icinga and others also use.
 */
#ifndef CLI_NAGIOS_H
#define CLI_NAGIOS_H

enum nagios {
	NAGIOS_OK,
	NAGIOS_WARNING,
	NAGIOS_CRITICAL,
	NAGIOS_UNKNOWN
};

/* Return the name with which a plugin reports state. */
static inline const char *nagios_name(enum nagios state)
{
	static const char *const names[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };

	return names[state];
}

#endif
