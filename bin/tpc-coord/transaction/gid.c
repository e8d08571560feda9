/*
 * Validates and generates the names of transactions, including those of dry runs.
 *
 * A random name has 16 hexadecimal digits.
 */
#include "bin/tpc-coord/transaction/gid.h"

#include <string.h>

#include "codec/hex.h"
#include "os/log.h"
#include "os/random.h"

#include "base/banned.h"

#define DRY_RUN_PREFIX "dry-run."

static void write_random(char *digits)
{
	uint64_t number;

	random_fill(&number, sizeof(number));
	hex_encode(span_of(&number, sizeof(number)), digits);
}

bool gid_validate(const char *gid)
{
	if (branch_gid_is_valid(span_str(gid)))
		return true;
	log_error("invalid name: expected 1 to %d letters, digits or .-_:", BRANCH_GID_BYTES);
	return false;
}

enum exit_code gid_choose(const char *given, char gid[static BRANCH_GID_BYTES + 1])
{
	memset(gid, 0, BRANCH_GID_BYTES + 1);
	if (given != NULL) {
		if (!gid_validate(given))
			return EXIT_USAGE;
		if (gid_is_dry_run(span_str(given))) {
			log_error("invalid name: the prefix '%s' is reserved", DRY_RUN_PREFIX);
			return EXIT_USAGE;
		}
		memcpy(gid, given, strlen(given));
		return EXIT_YES;
	}
	write_random(gid);
	return EXIT_YES;
}

void gid_choose_dry_run(char gid[static BRANCH_GID_BYTES + 1])
{
	memset(gid, 0, BRANCH_GID_BYTES + 1);
	memcpy(gid, DRY_RUN_PREFIX, sizeof(DRY_RUN_PREFIX));
	write_random(gid + strlen(DRY_RUN_PREFIX));
}

bool gid_is_dry_run(struct span gid)
{
	return span_starts(gid, SPAN_LITERAL(DRY_RUN_PREFIX));
}
