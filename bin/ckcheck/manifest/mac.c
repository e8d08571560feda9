/*
 * Appends and verifies the HMAC line that authenticates a manifest.
 *
 * The HMAC covers the whole manifest, so it detects renamed, reordered, removed and truncated
 * entries. It does not prevent replay: an older authentic manifest remains valid.
 */
#include "bin/ckcheck/manifest/mac.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "base/mem.h"
#include "codec/digest/digest.h"
#include "codec/digest/hmac.h"
#include "codec/hex.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

#define REPLACE_HINT "to replace the key of a manifest, see Authentication in ckcheck-manifest(5)"

enum {
	PREFIX_BYTES = sizeof(MAC_LINE) - 1,
	LINE_BYTES = PREFIX_BYTES + 2 * HMAC_BYTES + 1, /* including the terminator */
	/*
	 * HMAC replaces a longer key with its SHA-256 (RFC 2104). Any manifest that listed the key
	 * file, or a copy of it, would thus reveal the key.
	 */
	KEY_BYTES_MAX = 64,
};

static enum exit_code read_any_key(const char *path, struct buf *key)
{
	struct err err;
	int r = path == NULL ? 0 : key_file_read(path, KEY_FILE_BYTES_MIN, key, &err);

	if (r < 0) {
		log_error_cause(&err, "--hmac");
		return exit_from_errno(r);
	}
	return EXIT_YES;
}

enum exit_code mac_read_key(const char *path, struct buf *key)
{
	const enum exit_code code = read_any_key(path, key);

	if (code != EXIT_YES || key->size <= KEY_BYTES_MAX)
		return code;
	key_file_log_mark(); /* a mark makes the usual key of 64 digits too long */
	log_error_hint(LOG_TEXT("--hmac: %s: the key is longer than %d bytes", path, KEY_BYTES_MAX),
		       "create one with " KEY_FILE_COMMAND("NEW-FILE") "; " REPLACE_HINT);
	return EXIT_MALFORMED;
}

enum exit_code mac_read_old_key(const char *path, struct buf *key)
{
	const enum exit_code code = read_any_key(path, key);

	if (code == EXIT_YES && key->size > KEY_BYTES_MAX)
		log_warning_hint(LOG_TEXT("--hmac: %s: the key is longer than %d bytes, so anyone "
					  "who knows its SHA-256 can forge a manifest",
					  path, KEY_BYTES_MAX),
				 REPLACE_HINT);
	return code;
}

bool mac_accepts(uint32_t algs)
{
	static const uint32_t strong =
		1u << DIGEST_SHA256 | 1u << DIGEST_SHA512 | 1u << DIGEST_SHA224 |
		1u << DIGEST_SHA384 | 1u << DIGEST_BLAKE2B | 1u << DIGEST_BLAKE3 | DIGEST_SHA3_ALGS;

	if ((algs & strong) == 0)
		log_error_hint("--hmac requires a collision-resistant algorithm", "use -a sha256");
	return (algs & strong) != 0;
}

void mac_log_unchecked(const char *manifest)
{
	log_warning("%s: HMAC not verified (use --hmac KEYFILE)", manifest);
}

/* Compute the HMAC of the first `size` bytes of fd. Return 0 or a negative errno. */
static int compute(int fd, uint64_t size, struct span key, uint8_t mac[static HMAC_BYTES])
{
	struct hmac *h = hmac_new(key);
	char *block = mem_alloc(LIMIT_BLOCK_BYTES);
	int64_t n = 1;

	for (uint64_t at = 0; at < size && n > 0; at += (uint64_t)n) {
		uint64_t left = size - at;

		n = fd_read_at(fd, block, left < LIMIT_BLOCK_BYTES ? left : LIMIT_BLOCK_BYTES, at);
		if (n > 0)
			hmac_add(h, span_of(block, (size_t)n));
	}
	hmac_end(h, mac);
	hmac_free(h);
	mem_free(block);
	if (n < 0)
		return (int)n;
	return n == 0 ? -EIO : 0; /* n is 0 if the file ended before `size` */
}

int mac_append(int fd, struct span key, bool is_zero, struct err *err)
{
	char line[LINE_BYTES];
	uint8_t mac[HMAC_BYTES];
	struct stat st;
	int r = fstat(fd, &st) < 0 ? -errno : compute(fd, (uint64_t)st.st_size, key, mac);

	if (r < 0)
		return err_set_errno(err, r);
	memcpy(line, MAC_LINE, PREFIX_BYTES);
	hex_encode(span_of(mac, sizeof(mac)), line + PREFIX_BYTES);
	line[LINE_BYTES - 1] = is_zero ? '\0' : '\n';
	r = fd_write_at(fd, span_of(line, sizeof(line)), (uint64_t)st.st_size);
	return r < 0 ? err_set_errno(err, r) : 0;
}

/*
 * Return -EKEYREJECTED unless the HMAC line at `offset` ends like the line before it.
 * The HMAC does not cover that last byte, and a NUL there would merge all lines into one entry.
 */
static int check_terminator(int fd, uint64_t offset, char terminator)
{
	char previous;
	int64_t n;

	if (offset == 0)
		return 0; /* there are no other lines */
	n = fd_read_at(fd, &previous, 1, offset - 1);
	if (n < 0)
		return (int)n;
	return n == 1 && previous == terminator ? 0 : -EKEYREJECTED;
}

/*
 * Verify the HMAC line at the end of the manifest in fd. Return 0 if it is valid, -ENODATA if it is
 * missing, -EKEYREJECTED if it is wrong, or the error of a read.
 */
static int compare(int fd, struct span key)
{
	uint8_t mac[HMAC_BYTES], stored[HMAC_BYTES];
	char line[LINE_BYTES];
	struct stat st;
	uint64_t size = fstat(fd, &st) < 0 ? 0 : (uint64_t)st.st_size;
	int64_t n = size < LINE_BYTES ? 0 : fd_read_at(fd, line, LINE_BYTES, size - LINE_BYTES);
	int r;

	if (n < 0)
		return (int)n;
	if (n < LINE_BYTES || memcmp(line, MAC_LINE, PREFIX_BYTES) != 0 ||
	    hex_decode(span_of(line + PREFIX_BYTES, 2 * HMAC_BYTES), stored) < 0)
		return -ENODATA;
	r = check_terminator(fd, size - LINE_BYTES, line[LINE_BYTES - 1]);
	if (r == 0)
		r = compute(fd, size - LINE_BYTES, key, mac);
	if (r < 0)
		return r;
	return hmac_equal(mac, stored, HMAC_BYTES) ? 0 : -EKEYREJECTED;
}

int mac_verify(int fd, struct span key, struct err *err)
{
	int r = compare(fd, key);

	if (r == -ENODATA)
		return err_set(err, -EKEYREJECTED,
			       "authentication failed: the manifest does not end with an HMAC");
	if (r == -EKEYREJECTED) {
		key_file_log_mark();
		return err_set(err, r,
			       "authentication failed: the manifest was modified, or "
			       "the key is wrong");
	}
	return r < 0 ? err_set_errno(err, r) : 0;
}
