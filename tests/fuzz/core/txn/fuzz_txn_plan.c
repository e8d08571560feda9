/*
 * Fuzzes the transaction plan parser. In an accepted plan, every participant has a valid name and
 * an address, and the work fits within the input. Each participant's work is also parsed as a list
 * of file changes.
 */
#include "core/txn/branch_id.h"
#include "core/txn/file_changes.h"
#include "core/txn/plan.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = ARENA_INIT;
	struct file_changes changes;
	struct txn_plan plan;
	size_t work = 0;

	if (txn_plan_read(&plan, span_of(data, size), &arena, NULL) == 0) {
		fuzz_require(plan.count > 0 && plan.count <= TXN_BRANCHES_MAX);
		for (uint32_t i = 0; i < plan.count; i++) {
			fuzz_require(branch_gid_is_valid(span_str(plan.parts[i].name)));
			fuzz_require(plan.parts[i].address[0] != '\0');
			work += plan.parts[i].work.len;
			if (file_changes_read(&changes, plan.parts[i].work, &arena, NULL) < 0)
				continue;
			for (size_t j = 0; j < changes.count; j++)
				fuzz_require(changes.items[j].name[0] != '/' &&
					     changes.items[j].name[0] != '\0');
		}
		fuzz_require(work <= size + 1);
	}
	arena_release(&arena);
	return 0;
}
