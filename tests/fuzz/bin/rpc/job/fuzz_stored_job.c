/*
 * Fuzzes the disk formats of jobs. A record that decodes must encode to the same bytes. The input
 * is also read as a result, with and without a valid checksum, and as pieces of output.
 */
#include "bin/rpc/job/stored_job.h"

#include <string.h>
#include <sys/mman.h>

#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "fuzz/fuzz.h"
#include "bin/rpc/job/job_spool.h"
#include "os/fd.h"

static void try_record(struct span bytes)
{
	struct buf again = BUF_INIT(JOB_RECORD_BYTES_MAX);
	struct stored_job job;

	if (stored_job_decode(bytes, &job) < 0)
		return;
	stored_job_encode(&job, &again);
	fuzz_require(span_equal(buf_span(&again), bytes));
	for (uint32_t i = 0; i < job.count; i++)
		(void)call_argument(&job.arguments);
	fuzz_require(job.arguments.len == 0);
	buf_release(&again);
}

static void try_result(struct span bytes)
{
	char sector[JOB_RESULT_BYTES] = "";
	const struct span checked = span_of(sector, sizeof(sector) - 4);
	struct wire_writer w = wire_writer(sector + checked.len, 4);
	struct job_info info = { .state = CALL_JOB_QUEUED };

	if (bytes.len > 0)
		memcpy(sector, bytes.data, bytes.len < checked.len ? bytes.len : checked.len);
	wire_put_u32(&w, crc32c(0, checked));
	if (job_result_decode(bytes, &info) == 0 ||
	    job_result_decode(span_of(sector, sizeof(sector)), &info) == 0)
		fuzz_require(strlen(info.reason) < sizeof(info.reason));
	fuzz_require(info.state >= CALL_JOB_QUEUED && info.state <= CALL_JOB_UNKNOWN);
}

static void try_output(struct span bytes)
{
	int fd = memfd_create("output", MFD_CLOEXEC);
	static char room[JOB_OUTPUT_PIECE_BYTES];
	struct job_cursor end = { 0, 0 };
	int stream;

	fuzz_require(fd >= 0 && fd_write_at(fd, bytes, JOB_OUTPUT_HEAD_BYTES) == 0);
	while (job_spool_read_piece(fd, &end, &stream, room) > 0)
		continue;
	fuzz_require(job_cursor_offset(&end) <= JOB_OUTPUT_HEAD_BYTES + bytes.len);
	fd_release(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	try_record(span_of(data, size));
	try_result(span_of(data, size));
	try_output(span_of(data, size));
	return 0;
}
