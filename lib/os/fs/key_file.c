/*
 * Reads a key, a password or a token from a trusted file.
 *
 * A secret passes through a temporary buffer, which is erased afterwards.
 */
#include "os/fs/key_file.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "base/utf8.h"
#include "os/fs/file.h"
#include "os/fs/trust.h"
#include "os/log.h"

#include "base/banned.h"

/* The latest secret that starts with a byte order mark, until that has been reported. */
static struct {
	pthread_mutex_t lock;
	char path[PATH_MAX]; /* empty if there is none */
} marked = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void note_mark(const char *path, struct span key)
{
	const bool has_mark = utf8_skip_bom(key).len < key.len ||
			      span_starts(key, SPAN_LITERAL("\xff\xfe")) ||
			      span_starts(key, SPAN_LITERAL("\xfe\xff"));

	pthread_mutex_lock(&marked.lock);
	if (has_mark)
		(void)snprintf(marked.path, sizeof(marked.path), "%s", path);
	else if (strcmp(marked.path, path) == 0)
		marked.path[0] = '\0'; /* the file was corrected before a reload */
	pthread_mutex_unlock(&marked.lock);
}

void key_file_log_mark(void)
{
	pthread_mutex_lock(&marked.lock);
	if (marked.path[0] != '\0')
		log_warning_hint(
			LOG_TEXT("%s starts with a byte order mark, which is part of the secret",
				 marked.path),
			"if the other copy has none, save this file as ASCII");
	marked.path[0] = '\0';
	pthread_mutex_unlock(&marked.lock);
}

static bool is_padding(char c, bool is_text)
{
	return c == '\r' || c == '\n' || (is_text && (c == ' ' || c == '\t'));
}

/* Append the file to out, without trailing CR and LF bytes. Text also loses trailing blanks. */
static int read_contents(const char *path, bool is_text, struct buf *out, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = trust_read(path, TRUST_SECRET, &text, NULL, err);
	struct span key;

	if (r == 0 && is_text)
		r = text_decode(&text, err);
	key = buf_span(&text);
	if (r == 0)
		note_mark(path, key);
	while (key.len > 0 && is_padding(key.data[key.len - 1], is_text))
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
	int r = read_contents(path, /* is_text */ false, out, err);

	if (r == 0 && out->size == 0 && size_min == 1) /* a token, not a random key */
		r = err_set(err, -EBADMSG, "the file is empty");
	if (r == 0 && out->size < size_min)
		r = err_set_hinted(err, -EBADMSG,
				   ERR_TEXT("the key is shorter than %zu bytes", size_min),
				   "create one with " KEY_FILE_COMMAND("NEW-FILE"));
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

int key_file_read_text(const char *path, struct buf *out, struct err *err)
{
	int r = read_contents(path, /* is_text */ true, out, err);

	if (r == 0 && out->size == 0)
		r = err_set(err, -EBADMSG, "the file is empty");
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
