/*
 * Maps ping IDs to job names. A job can report to a monitor by requesting the URL /ping/ID, in
 * which the secret ID identifies and authenticates the job.
 *
 * A job's ID is its ping-id setting or, by default, a UUID that is derived from the monitor's key
 * and the job's name. During key rotation there are two monitor keys, so a job without a ping-id
 * has two valid IDs.
 */
#ifndef HBMON_PING_PING_IDS_H
#define HBMON_PING_PING_IDS_H

#include "base/err.h"
#include "codec/digest/hmac.h"
#include "daemon/config_sections.h"

enum {
	PING_IDS_UUID_BINARY_BYTES = 16,
	PING_IDS_UUID_BYTES = 36,
	PING_IDS_BYTES_MIN = 22 /* of a ping-id: 128 bits in base64 */
};

struct ping_ids;

/* Make `bytes` a UUID of version 4 (RFC 9562), and write its text, without a NUL. */
void ping_ids_format_uuid(uint8_t bytes[static PING_IDS_UUID_BINARY_BYTES],
			  char out[static PING_IDS_UUID_BYTES]);

/* Write the derived ID of a job, without a NUL. It reveals nothing about the job's sender key. */
void ping_ids_derive(struct hmac *monitor_key, struct span name,
		     char out[static PING_IDS_UUID_BYTES]);

/*
 * Collect the IDs of all declared jobs. Either key file may be NULL. Return 0, -EINVAL for a
 * ping-id that is invalid or belongs to two jobs, or an error from reading a key.
 */
[[nodiscard]] int ping_ids_open(struct ping_ids **out, const struct config_sections *sections,
				const char *const key_files[static 2], struct err *err);

/* Free the table, which may be NULL. */
void ping_ids_free(struct ping_ids *ids);

/* Return the number of IDs. */
size_t ping_ids_count(const struct ping_ids *ids);

/*
 * Return the name of the job with this ID and store its ping-post-only, or return NULL. The time
 * that this takes does not reveal how similar id is to a valid ID.
 */
const char *ping_ids_find(struct ping_ids *ids, struct span id, bool *needs_post_out);

#endif
