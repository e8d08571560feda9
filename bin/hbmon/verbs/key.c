/*
 * `hbmon key` derives a secret from the monitor's key: either the key with which a sender signs its
 * heartbeats, or the ID in the URL at which a job reports over HTTP.
 */
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/log.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/ping/ping_ids.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

struct key_config {
	const char *key_file;
	int is_ping;
};

static struct key_config config;

static const struct opt options[] = {
	KEY_FILES_OPTION(key_config, "the monitor's key"),
	OPT_FLAG("ping", 0, key_config, is_ping,
		 "print the ID with which the job NAME reports over HTTP"),
	{ .name = NULL },
};

/*
 * If standard output is a file that its group can write or others can access, make it private. The
 * shell creates the file in `hbmon key NAME >FILE`, usually with a world-readable mode.
 */
static void restrict_output_file(void)
{
	struct stat st;

	if (fstat(STDOUT_FILENO, &st) < 0 || !S_ISREG(st.st_mode) || (st.st_mode & 0027) == 0)
		return;
	if (fchmod(STDOUT_FILENO, st.st_mode & 0700) < 0)
		log_warning("cannot restrict the mode of the output file; other users can read it");
}

static void write_sender_key(struct hmac *monitor_key, struct span name, struct out *out)
{
	char text[HEARTBEAT_KEY_TEXT_BYTES] = "";
	uint8_t key[HMAC_BYTES];

	heartbeat_key(monitor_key, name, key);
	out_add(out, span_of(text, heartbeat_key_write(name, key, text)));
}

static void write_ping_id(struct hmac *monitor_key, struct span name, struct out *out)
{
	char id[PING_IDS_UUID_BYTES] = "";

	ping_ids_derive(monitor_key, name, id);
	out_add(out, span_of(id, sizeof(id)));
}

/*
 * Derive a sender's key or a ping ID for the name in the operand from the monitor's key, and print
 * it.
 */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct key_config *c = given;
	struct span name = span_str(operands.items[0]);
	struct hmac *hmac = NULL;
	struct err err;
	int r;

	if (c->key_file == NULL) {
		log_error_hint("--key-file is required",
			       "specify the file that contains the monitor's key");
		return EXIT_USAGE;
	}
	if (!heartbeat_name_is_valid(name)) {
		log_error("NAME: must be 1 to 64 letters, digits and punctuation characters");
		return EXIT_USAGE;
	}
	r = key_files_open_monitor(c->key_file, &hmac, &err);
	if (r < 0) {
		log_failure(&err);
		return exit_from_errno(r);
	}
	restrict_output_file();
	if (c->is_ping)
		write_ping_id(hmac, name, out);
	else
		write_sender_key(hmac, name, out);
	hmac_free(hmac);
	out_char(out, '\n');
	return EXIT_YES;
}

const struct opt_verb key_verb = {
	.name = "key",
	.summary = "Derive a sender's key from the monitor's key.",
	.operands = "NAME",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "(umask 077; hbmon key -k hbmon.key web >web.key)\n",
};
