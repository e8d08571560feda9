/*
 * Defines the tables that DAEMON_OPTIONS refers to.
 */
#include "daemon/options.h"

#include "base/banned.h"

const char *const daemon_options_log_formats[] = { "text", "json", NULL };
