/*
 * Chooses the verifier for each operand of ckcheck check.
 */
#include "check.h"

#include "integrity/manifest/verify.h"
#include "integrity/parity/volumes.h"
#include "par2_check.h"
#include "parity_repair.h"

#include "base/banned.h"

static enum exit_code check_set(const struct check_config *config, const char *path,
				struct progress *progress, struct out *out)
{
	return volumes_are_meant(path) ? par2_check(config, path, progress, out)
				       : parity_check(config, path, progress, out);
}

enum exit_code check_run(const void *config, struct opt_operands operands, struct out *out)
{
	return check_all(config, operands, out, check_set);
}
