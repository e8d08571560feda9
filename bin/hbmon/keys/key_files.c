/*
 * Reads the secret key files of monitors and senders, and determines a sender's name.
 *
 * A monitor rejects a sender's key file, and a sender rejects a monitor's key file. All sender keys
 * are derived from the monitor's key, so a sender that held that key could impersonate every other
 * sender.
 */
#include "bin/hbmon/keys/key_files.h"

#include <errno.h>
#include <sys/utsname.h>

#include "base/array.h"
#include "base/invisible.h"
#include "base/mem.h"
#include "base/shell_quote.h"
#include "os/fs/file.h"
#include "os/fs/key_file.h"
#include "os/fs/user_path.h"

#include "base/banned.h"

int key_files_check_line(struct span line, struct err *err)
{
	const char *invisible = invisible_find(line);

	return invisible == NULL ? 0 : err_set(err, -EBADMSG, "a line contains %s", invisible);
}

int key_files_open_monitor(const char *path, struct hmac **out, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	uint8_t key[HMAC_BYTES];
	struct span name;
	int r = key_file_read(path, KEY_FILE_BYTES_MIN, &text, err);

	if (r == 0 && heartbeat_key_read(buf_span(&text), &name, key))
		r = err_set(err, -EBADMSG,
			    "%s: expected a monitor key, but this is the key of "
			    "sender %.*s",
			    path, (int)name.len, name.data);
	if (r == 0)
		*out = hmac_new(buf_span(&text));
	buf_release(&text);
	return r;
}

/*
 * Read a sender key into a new HMAC, which the caller frees. text receives the file, and *name
 * points into it. Return 0 or a negative errno, which is -EBADMSG if it is not a sender key.
 */
static int key_files_open_sender(const char *path, struct hmac **out, struct buf *text,
				 struct span *name, struct err *err)
{
	uint8_t key[HMAC_BYTES];
	int r = key_file_read_text(path, text, err);

	if (r < 0)
		return r;
	if (key_files_check_line(span_trim(buf_span(text)), err) < 0)
		return err_wrap(err, -EBADMSG, "%s", path);
	if (!heartbeat_key_read(span_trim(buf_span(text)), name, key))
		return err_set_hinted(
			err, -EBADMSG, ERR_TEXT("%s: not a sender key", path),
			"derive one on the monitor's host with: hbmon key -k MONITOR-KEY NAME");
	*out = hmac_new(span_of(key, HMAC_BYTES));
	return 0;
}

char *key_files_locate_job(const char *name, struct err *err)
{
	char *user = user_path("XDG_CONFIG_HOME", ".config", "holdfast");
	const char *const directories[] = { user, "/etc/holdfast" };
	struct buf path = BUF_INIT(SIZE_MAX / 2);
	bool is_found = false;

	for (size_t i = 0; i < ARRAY_COUNT(directories) && !is_found; i++) {
		buf_reset(&path);
		buf_addf(&path, "%s/%s.key", directories[i], name);
		/* A file that cannot be examined counts, so that reading it reports the cause. */
		is_found = file_exists(path.data, NULL) != 0 && !file_is_hidden(path.data);
	}
	if (!is_found)
		(void)err_set(err, -ENOENT, "found no %s.key in %s or %s", name, directories[0],
			      directories[1]);
	mem_free(user);
	if (is_found)
		return buf_detach(&path, NULL);
	buf_release(&path);
	return NULL;
}

int key_files_find_name(const char *given, char out[static HEARTBEAT_NAME_BYTES + 1],
			struct err *err)
{
	struct utsname host = { .nodename = "" };
	struct span name;

	if (given == NULL)
		(void)uname(&host); /* on failure, the empty name is rejected */
	name = span_str(given == NULL ? host.nodename : given);
	if (!heartbeat_name_is_valid(name))
		return err_set(err, -EINVAL,
			       "the name must be 1 to %d letters, digits and punctuation "
			       "characters",
			       HEARTBEAT_NAME_BYTES);
	memcpy(out, name.data, name.len + 1);
	return 0;
}

int key_files_find_sender(const char *key_file, const char *name, struct buf *text,
			  struct hmac **hmac, struct span *out, struct err *err)
{
	char own[HEARTBEAT_NAME_BYTES + 1];
	int r;

	if (key_file == NULL) {
		r = key_files_find_name(name, own, err);
		if (r == 0)
			buf_add_str(text, own);
		*out = buf_span(text);
		return r;
	}
	r = key_files_open_sender(key_file, hmac, text, out, err);
	if (r == 0 && name != NULL && !span_equal(*out, span_str(name)))
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("--name %s: the key belongs to %.*s", name,
					       (int)out->len, out->data),
				      "derive another with: hbmon key -k MONITOR-KEY %s",
				      HINT_OPERAND(name));
	return r;
}
