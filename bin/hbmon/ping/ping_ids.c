/*
 * Derives the secret IDs in the URLs at which jobs report over HTTP (/ping/ID), and maps these IDs
 * to job names.
 *
 * To prevent timing attacks, the table is indexed by a cryptographic hash of each ID. The duration
 * of a lookup can reveal only parts of a hash, from which no ID can be computed.
 */
#include "bin/hbmon/ping/ping_ids.h"

#include <string.h>

#include "base/mem.h"
#include "codec/hex.h"
#include "collections/map.h"
#include "bin/hbmon/job/job_section.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/ping/ping_url.h"

#include "base/banned.h"

struct ping_ids {
	struct hmac *hasher;
	struct map jobs; /* from the hash of an ID to an index in names.entries */
	struct map names; /* from the name of a job to its ping-post-only */
};

void ping_ids_format_uuid(uint8_t bytes[static PING_IDS_UUID_BINARY_BYTES],
			  char out[static PING_IDS_UUID_BYTES])
{
	bytes[6] = (uint8_t)((bytes[6] & 0x0f) | 0x40);
	bytes[8] = (uint8_t)((bytes[8] & 0x3f) | 0x80);
	/* The hexadecimal digits form groups of 8, 4, 4, 4 and 12. */
	for (size_t i = 0; i < PING_IDS_UUID_BINARY_BYTES; i++) {
		if (i == 4 || i == 6 || i == 8 || i == 10)
			*out++ = '-';
		hex_encode(span_of(&bytes[i], 1), out);
		out += 2;
	}
}

void ping_ids_derive(struct hmac *monitor_key, struct span name,
		     char out[static PING_IDS_UUID_BYTES])
{
	uint8_t sum[HMAC_BYTES];

	hmac_add(monitor_key, SPAN_LITERAL("hbmon ping "));
	hmac_add(monitor_key, name);
	hmac_end(monitor_key, sum);
	/* Some clients accept only UUIDs of version 4, which leaves 122 secret bits. */
	ping_ids_format_uuid(sum, out);
}

static struct span hash_id(struct ping_ids *ids, struct span id, uint8_t sum[static HMAC_BYTES])
{
	hmac_add(ids->hasher, id);
	hmac_end(ids->hasher, sum);
	return span_of(sum, HMAC_BYTES);
}

/* Make a ping ID refer to a job. Return 0, or -EINVAL if another job has the same ID. */
static int add_id(struct ping_ids *ids, const struct config_section *job, struct span id,
		  struct err *err)
{
	const struct job_settings *settings = job->values;
	bool needs_post;
	const char *owner = ping_ids_find(ids, id, &needs_post);
	uint8_t sum[HMAC_BYTES] = { 0 };

	if (owner != NULL && strcmp(owner, job->name) != 0)
		return err_hint(err,
				config_section_error(job, "ping-id", err,
						     "job %s has the same ping ID", owner),
				"give each job its own ping-id");
	/* A job's IDs are added together, so its name is the last entry even if it existed. */
	map_add(&ids->names, span_str(job->name), settings->ping_needs_post != 0);
	map_add(&ids->jobs, hash_id(ids, id, sum), ids->names.count - 1);
	return 0;
}

/*
 * Add a job's ping IDs: its configured ping-id, or else one that is derived from each monitor key.
 * keys has the current and the previous key, either of which may be NULL.
 */
static int add_job(struct ping_ids *ids, const struct config_section *job,
		   struct hmac *const keys[static 2], struct err *err)
{
	const char *id = ((const struct job_settings *)job->values)->ping_id;
	char derived[PING_IDS_UUID_BYTES] = "";
	int r = 0;

	if (id != NULL && (strlen(id) < PING_IDS_BYTES_MIN || !ping_url_is_token(span_str(id))))
		return err_hint(
			err,
			config_section_error(job, "ping-id", err,
					     "ping-id must have %d to %d letters, digits, - and _",
					     PING_IDS_BYTES_MIN, PING_URL_TOKEN_BYTES),
			"create one with: openssl rand -hex 16");
	if (id != NULL)
		return add_id(ids, job, span_str(id), err);
	for (size_t i = 0; r == 0 && i < 2 && keys[i] != NULL; i++) {
		ping_ids_derive(keys[i], span_str(job->name), derived);
		r = add_id(ids, job, span_of(derived, sizeof(derived)), err);
	}
	return r;
}

int ping_ids_open(struct ping_ids **out, const struct config_sections *sections,
		  const char *const key_files[static 2], struct err *err)
{
	struct ping_ids *ids = mem_zalloc(1, sizeof(*ids));
	const struct config_section *job = config_sections_next(sections, &job_section, NULL);
	struct hmac *keys[2] = { NULL, NULL };
	int r = 0;

	ids->hasher = hmac_new(SPAN_LITERAL("hbmon ping lookup"));
	map_init(&ids->jobs, 0);
	map_init(&ids->names, 0);
	for (size_t i = 0; r == 0 && i < 2 && key_files[i] != NULL; i++)
		r = key_files_open_monitor(key_files[i], &keys[i], err);
	for (; r == 0 && job != NULL; job = config_sections_next(sections, &job_section, job))
		if (!job->is_pattern)
			r = add_job(ids, job, keys, err);
	hmac_free(keys[0]);
	hmac_free(keys[1]);
	if (r < 0) {
		ping_ids_free(ids);
		return r;
	}
	*out = ids;
	return 0;
}

void ping_ids_free(struct ping_ids *ids)
{
	if (ids == NULL)
		return;
	hmac_free(ids->hasher);
	map_release(&ids->jobs);
	map_release(&ids->names);
	mem_free(ids);
}

size_t ping_ids_count(const struct ping_ids *ids)
{
	return ids->jobs.count;
}

const char *ping_ids_find(struct ping_ids *ids, struct span id, bool *needs_post_out)
{
	uint8_t sum[HMAC_BYTES] = { 0 };
	const uint64_t *index = map_find(&ids->jobs, hash_id(ids, id, sum));

	if (index == NULL)
		return NULL;
	*needs_post_out = ids->names.entries[*index].value != 0;
	return ids->names.entries[*index].key.data;
}
