/*
 * A random name has 16 hexadecimal digits.
 */
#include "coordinator/transaction/gid.h"

#include <string.h>

#include "codec/hex.h"
#include "os/log.h"
#include "os/random.h"

#include "base/banned.h"

bool gid_validate(const char *gid)
{
	if (branch_gid_is_valid(span_str(gid)))
		return true;
	log_error("invalid name: expected 1 to %d letters, digits or .-_:", BRANCH_GID_BYTES);
	return false;
}

enum exit_code gid_choose(const char *given, char gid[static BRANCH_GID_BYTES + 1])
{
	uint64_t number;

	memset(gid, 0, BRANCH_GID_BYTES + 1);
	if (given != NULL) {
		if (!gid_validate(given))
			return EXIT_USAGE;
		memcpy(gid, given, strlen(given));
		return EXIT_YES;
	}
	random_fill(&number, sizeof(number));
	hex_encode(span_of(&number, sizeof(number)), gid);
	return EXIT_YES;
}
