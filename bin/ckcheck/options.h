/*
 * The options of all verbs, and what the parser stores them in.
 */
#ifndef CKCHECK_OPTIONS_H
#define CKCHECK_OPTIONS_H

#include "cli/opt.h"
#include "integrity/manifest/verify.h"
#include "audit.h"
#include "par2_check.h"
#include "parity.h"
#include "pipe.h"
#include "protect.h"
#include "repair.h"
#include "scrub.h"
#include "sum.h"
#include "test.h"
#include "update.h"

extern struct sum_config sum_config;
extern struct check_config check_config;
extern struct check_config audit_config;
extern struct update_config update_config;
extern struct scrub_config scrub_config;
extern struct pipe_config pipe_config;
extern struct protect_config protect_config;
extern struct repair_config repair_config;
extern struct list_config list_config;
extern struct test_config test_config;
extern struct parity_config parity_config;

extern const struct opt sum_options[];
extern const struct opt check_options[];
extern const struct opt audit_options[];
extern const struct opt update_options[];
extern const struct opt scrub_options[];
extern const struct opt pipe_options[];
extern const struct opt protect_options[];
extern const struct opt repair_options[];
extern const struct opt list_options[];
extern const struct opt test_options[];
extern const struct opt parity_options[];

#endif
