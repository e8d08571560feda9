/*
 * Compares the block checksums of a new parity set with those of the set that it replaces. This
 * needs no further read of the data files.
 */
#include "bin/ckcheck/standalone/parity_guard.h"

#include <string.h>

#include "base/num.h"
#include "os/log.h"
#include "bin/ckcheck/scan/failure_sample.h"

#include "base/banned.h"

void parity_guard_open(struct parity_guard *guard, const struct subtree *tree,
		       const struct parity_set *set)
{
	struct err err;

	for (size_t i = 0; i < set->parity_count && guard->set == NULL; i++) {
		const char *path = set->files[set->data_count + i].name;

		if (raid_set_load(&guard->old, tree, path, /* progress */ NULL, &err) == 0)
			guard->set = set;
		else
			raid_set_release(&guard->old);
	}
	if (guard->set == NULL || guard->old.set->block_size == set->block_size)
		return;
	guard->regrouped = parity_new();
	guard->regrouped->block_size = guard->old.set->block_size;
	for (size_t f = 0; f < set->data_count; f++)
		parity_add(guard->regrouped, span_str(set->files[f].name), set->files[f].size,
			   /* is_parity */ false);
}

void parity_guard_release(struct parity_guard *guard)
{
	if (guard->set != NULL)
		raid_set_release(&guard->old);
	parity_free(guard->regrouped);
}

void parity_guard_add(struct parity_guard *guard, size_t file, uint64_t at, struct span bytes)
{
	if (guard->regrouped != NULL)
		parity_add_crc(&guard->regrouped->files[file], guard->regrouped->block_size, at,
			       bytes);
}

static bool differs_from_old_set(const struct parity_set *old, const struct parity_file *file)
{
	for (const struct parity_file *then = old->files; then < old->files + old->data_count;
	     then++)
		if (strcmp(then->name, file->name) == 0)
			return then->size != file->size ||
			       (file->size > 0 &&
				memcmp(then->crcs, file->crcs,
				       file->block_count * sizeof(*file->crcs)) != 0);
	return false;
}

bool parity_guard_allows(const struct parity_guard *guard, const struct stat *stats)
{
	const struct parity_set *set = guard->regrouped != NULL ? guard->regrouped : guard->set;
	const struct timespec set_time = guard->old.oldest.st_mtim;
	struct failure_sample corrupt = { .count = 0 };

	for (size_t f = 0; set != NULL && f < set->data_count; f++)
		if (!repair_is_newer(&stats[f], set_time) &&
		    !repair_may_be_edited(&stats[f], set_time) &&
		    differs_from_old_set(guard->old.set, &set->files[f]))
			failure_sample_add(&corrupt, set->files[f].name);
	if (corrupt.count == 0)
		return true;
	log_error_hint(LOG_TEXT("cannot replace %s: %llu file%s changed without being written%s",
				guard->set->files[guard->set->data_count].name,
				(unsigned long long)corrupt.count, num_plural(corrupt.count),
				failure_sample_text(&corrupt)),
		       "run 'ckcheck repair' first; to keep a file as it is, touch it");
	return false;
}
