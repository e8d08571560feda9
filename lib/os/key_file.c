/*
 * Reads a key, a password or a token from a trusted file.
 *
 * A secret passes through a temporary buffer, which is erased afterwards.
 */
#include "os/key_file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "os/file.h"
#include "os/trust.h"

#include "base/banned.h"

/* Append the file to out, without trailing CR and LF bytes. */
static int read_contents(const char *path, struct buf *out, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = trust_read(path, TRUST_SECRET, &text, NULL, err);
	struct span key = buf_span(&text);

	while (key.len > 0 && (key.data[key.len - 1] == '\r' || key.data[key.len - 1] == '\n'))
		key.len--;
	if (r == 0)
		buf_add(out, key);
	if (text.size > 0)
		explicit_bzero(text.data, text.size);
	buf_release(&text);
	return r;
}

int key_file_read(const char *path, size_t size_min, struct buf *out, struct err *err)
{
	int r = read_contents(path, out, err);

	if (r == 0 && out->size == 0 && size_min == 1) /* a token or headers, not a random key */
		r = err_set(err, -EBADMSG, "the file is empty");
	if (r == 0 && out->size < size_min)
		r = err_set_hinted(err, -EBADMSG,
				   ERR_TEXT("the key is shorter than %zu bytes", size_min),
				   "create one with " KEY_FILE_COMMAND("NEW-FILE"));
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

int key_file_check_exists(const char *path, struct err *err)
{
	int r = strcmp(path, "-") == 0 || access(path, F_OK) == 0 ? 0 : -errno;

	if (!file_is_absent(r) && r != -ENAMETOOLONG)
		return 0; /* the caller reports other errors when it opens the file */
	return err_set_hinted(err, r, "no such file",
			      "specify the name of a file, not its content");
}
