/*
 * The options that supply the values of parameters, such as :amount, to the SQL and other work of a
 * transaction: -v NAME=VALUE, -v NAME@FILE and --literal NAME=VALUE.
 */
#ifndef TPC_COORD_VERBS_PARAMETERS_H
#define TPC_COORD_VERBS_PARAMETERS_H

#include "base/arena.h"
#include "cli/opt.h"
#include "core/txn/parameter.h"

struct parameters_options {
	struct opt_texts variables, literals;
};

/* The option table rows. The config struct must have a struct parameters_options `parameters`. */
#define PARAMETERS_OPTIONS(config) \
	OPT_TEXTS("variable", 'v', config, parameters.variables, "NAME=VALUE", \
		  "set the parameter :NAME; NAME@FILE reads the value from a file", \
		  .max = TXN_PARAMETERS_MAX), \
		OPT_TEXTS("literal", 0, config, parameters.literals, "NAME=VALUE", \
			  "like -v, but the value may start with @", .max = TXN_PARAMETERS_MAX)

/*
 * Parse the options and read the files that they name. The parameters are sorted by name, and
 * point into argv or the arena. Return EXIT_YES, or log the reason and return the exit status.
 */
enum exit_code parameters_load(const struct parameters_options *options, struct arena *arena,
			       struct txn_parameters *parameters_out);

#endif
