/*
 * The options that supply parameters: -v NAME=VALUE, -v NAME=@FILE and --literal NAME=VALUE.
 */
#ifndef TPC_COORD_PARAMETERS_H
#define TPC_COORD_PARAMETERS_H

#include "base/arena.h"
#include "cli/opt.h"
#include "core/txn/parameter.h"

struct parameters_options {
	struct opt_texts variables, literals;
};

/* The option table rows. The config struct must have a struct parameters_options `parameters`. */
/* clang-format off */
#define PARAMETERS_OPTIONS(config) \
	{ .name = "variable", .letter = 'v', \
	  OPT_BIND(OPT_TEXTS, struct config, parameters.variables), .argument = "NAME=VALUE", \
	  .max = TXN_PARAMETERS_MAX, \
	  .help = "set the parameter :NAME; NAME=@FILE reads the value from a file" }, \
	{ .name = "literal", OPT_BIND(OPT_TEXTS, struct config, parameters.literals), \
	  .argument = "NAME=VALUE", .max = TXN_PARAMETERS_MAX, \
	  .help = "like -v, but never read a file; use this for untrusted values" }
/* clang-format on */

/*
 * Parse the options and read the files that they name. The parameters are sorted by name, and
 * point into argv or the arena. Return EXIT_YES, or log the reason and return the exit status.
 */
enum exit_code parameters_load(const struct parameters_options *options, struct arena *arena,
			       struct txn_parameters *parameters_out);

#endif
