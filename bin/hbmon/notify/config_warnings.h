/*
 * Warns about sections of hbmon.conf that are valid, but are probably not what their author wants.
 */
#ifndef HBMON_NOTIFY_CONFIG_WARNINGS_H
#define HBMON_NOTIFY_CONFIG_WARNINGS_H

struct config_sections;

/* Warn once for each world-readable file with a ping-id, a password or an authorization header. */
void config_warnings_log_secrets(const struct config_sections *all);

/* Warn about each pattern for jobs, probes or receivers that matches no section. */
void config_warnings_log_patterns(const struct config_sections *all);

/* Warn about a receiver's groups that no section has, and about subjects without a receiver. */
void config_warnings_log_routes(const struct config_sections *all);

#endif
