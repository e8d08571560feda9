/*
 * Reads and writes the files that hold a job's input, output and result. They are in the
 * subdirectory "spool" of the server's state directory, and are named after the job's ID. The
 * "runner" is the process that supervises the job's command.
 *
 *	ID.in		the input, unless it is empty
 *	ID.out		the result (see stored_job.h), the progress, and pieces of output
 *	ID.events	a FIFO: the runner writes a byte after new output, and closes it by exiting
 *	ID.control	a FIFO: each byte is a request to the runner (enum job_runner_request)
 *
 * After the job has ended, ID.out remains if it has output, and ID.in unless the job has succeeded.
 * Each piece of output is stored as the number of its stream (u8), its size minus 1 (u16) and its
 * bytes.
 *
 * Functions that return int return 0 or a descriptor, or a negative errno.
 */
#ifndef RPC_JOB_JOB_SPOOL_H
#define RPC_JOB_JOB_SPOOL_H

#include "bin/rpc/job/stored_job.h"

enum job_file {
	JOB_FILE_INPUT,
	JOB_FILE_OUTPUT,
	JOB_FILE_EVENTS,
	JOB_FILE_CONTROL,
	JOB_FILES
};

enum {
	JOB_OUTPUT_HEAD_BYTES =
		JOB_RESULT_BYTES + 16, /* with the bytes spooled and dropped, as u64 */
	JOB_PIECE_HEAD_BYTES = 3
};

/* Open a file of a job with the flags of open(2). O_CREAT creates a FIFO where one is expected. */
[[nodiscard]] int job_spool_open(int spool_fd, const char *id, enum job_file file, int flags);

/* Remove a file if it exists, and return its size. */
uint64_t job_spool_remove(int spool_fd, const char *id, enum job_file file);

/* Return the size of a file, or 0 if it does not exist. */
uint64_t job_spool_size(int spool_fd, const char *id, enum job_file file);

/* Split the name of a file. Return false if it is not the name of a job's file. */
bool job_spool_parse_name(const char *name, char id[static JOB_ID_BYTES + 1], enum job_file *file);

/* Write the input of a job, and make it durable. This blocks, and may run on any thread. */
[[nodiscard]] int job_spool_write_input(int spool_fd, const char *id, struct span input);

/* Read the result from an output file, as job_result_decode does. */
[[nodiscard]] int job_spool_read_result(int fd, struct job_info *info);

/* Set output_bytes and dropped_bytes to the runner's counts so far. They may lag by one piece. */
void job_spool_read_progress(int spool_fd, struct job_info *info);

/* Publish the number of output bytes that have not been spooled. */
[[nodiscard]] int job_spool_write_dropped(int fd, uint64_t bytes);

struct job_space {
	uint64_t available; /* UINT64_MAX / 2 if it is unknown */
	uint64_t reserve; /* the part that output must leave for the database and for input */
};

/* Return the free space, in bytes, of the file system that contains the spool. */
struct job_space job_spool_space(int spool_fd);

/* A position between two pieces of an output file. It starts zeroed. */
struct job_cursor {
	uint64_t pieces, bytes; /* that precede it */
};

/* Return the file offset of a cursor. */
uint64_t job_cursor_offset(const struct job_cursor *at);

/* Write a piece of 1 to JOB_OUTPUT_PIECE_BYTES bytes at the cursor, and advance it if written. */
[[nodiscard]] int job_spool_write_piece(int fd, struct job_cursor *at, int stream,
					struct span piece);

/*
 * Read the piece at the cursor into room, which holds JOB_OUTPUT_PIECE_BYTES, and advance the
 * cursor. Return the piece's size, or 0 if there is no complete piece.
 */
size_t job_spool_read_piece(int fd, struct job_cursor *at, int *stream, char *room);

/* Remove the output of a job that has no runner, but keep its result. This does not sync. */
[[nodiscard]] int job_spool_discard_output(int spool_fd, const char *id);

#endif
