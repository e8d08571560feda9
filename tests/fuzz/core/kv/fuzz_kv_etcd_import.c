/*
 * Fuzzes the import of etcd's database, including the bbolt reader. An imported store must export
 * to a snapshot that survives another import and export unchanged. A failure must have an error
 * message.
 */
#include "core/kv/snapshot/bump_revision.h"
#include "core/kv/etcd/export.h"
#include "core/kv/etcd/import.h"

#include "fuzz/fuzz.h"

/* Import a file and export the store to out. Return false if the import fails. */
static bool convert(struct span file, struct buf *out)
{
	struct kv_etcd_import_report report;
	struct kv_etcd_export *e;
	struct err err = { .text = "" };
	struct kv *kv;
	int r = kv_etcd_import(file, &kv, &report, &err);

	fuzz_require((r == 0) == (err.text[0] == '\0'));
	if (r < 0)
		return false;
	e = kv_etcd_export_open(kv);
	while (kv_etcd_export_read(e, out, 1000))
		;
	fuzz_require(kv_etcd_export_remaining(e) == 0);
	kv_etcd_export_close(e);
	kv_bump_revision(kv, 1000000000, 0); /* as paxosctl restore does */
	kv_free(kv);
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf first = BUF_INIT((size_t)1 << 30), second = BUF_INIT((size_t)1 << 30);

	if (convert(span_of(data, size), &first)) {
		fuzz_require(convert(buf_span(&first), &second));
		fuzz_require(span_equal(buf_span(&first), buf_span(&second)));
	}
	buf_release(&first);
	buf_release(&second);
	return 0;
}
