/*
 * Makes a verification count only for the volume (the disk's file system) on which it was made.
 * This covers what the identity of the tree (state_tree.h) cannot: absolute names, and disks that
 * are mounted below the tree.
 */
#ifndef ENGINE_CKCHECK_MANIFEST_MANIFEST_VOLUMES_H
#define ENGINE_CKCHECK_MANIFEST_MANIFEST_VOLUMES_H

#include "engine/ckcheck/manifest/manifest_edit.h"

/*
 * Record the volume of each line, by examining one file of each directory in l->tree, or every file
 * if the archive follows links. Forget what earlier runs have verified on other volumes, and set
 * is_copied_state if there was anything. Also set on_unidentified_disk and has_absent_disk. Call it
 * again after files have been added or restored.
 */
void manifest_volumes_check(struct manifest_edit *l);

#endif
