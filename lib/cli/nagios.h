/*
 * What a plugin of Nagios, Icinga and others says: a line, and an exit status of its own.
 */
#ifndef CLI_NAGIOS_H
#define CLI_NAGIOS_H

enum nagios {
	NAGIOS_OK,
	NAGIOS_WARNING,
	NAGIOS_CRITICAL,
	NAGIOS_UNKNOWN
};

static inline const char *nagios_name(enum nagios state)
{
	static const char *const names[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };

	return names[state];
}

#endif
