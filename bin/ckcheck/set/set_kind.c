/*
 * Determines whether a file belongs to a PAR2 set, to a parity set, or to neither.
 *
 * PAR2 is tested first, because a volume may end in recovery data that looks like a parity header.
 */
#include "bin/ckcheck/set/set_kind.h"

#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/raid/raid_set.h"

#include "base/banned.h"

enum set_kind set_kind_of(const struct subtree *tree, const char *path)
{
	if (is_par2_file(tree, path))
		return SET_PAR2;
	return is_raid_file(tree, path) ? SET_PARITY : SET_NONE;
}
