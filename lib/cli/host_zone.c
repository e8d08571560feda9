/*
 * Finds and reads time zone files as tzset(3) does, except that a missing zone is an error.
 */
#include "cli/host_zone.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/path.h"
#include "os/fs/file.h"

#define BANNED_HOME_OF_ENVIRONMENT
#include "base/banned.h"

static const char default_path[] = "/etc/localtime";

static bool is_utc(const char *name)
{
	static const char *const names[] = {
		"UTC", "UCT", "Universal", "Zulu", "GMT", "Greenwich"
	};

	if (span_starts(span_str(name), SPAN_LITERAL("Etc/")))
		name += strlen("Etc/");
	for (size_t i = 0; i < ARRAY_COUNT(names); i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

static int load_utc(struct time_zone **out)
{
	return time_zone_parse_rule(out, SPAN_LITERAL("UTC0"));
}

static int load_file(struct time_zone **out, const char *path, struct err *err)
{
	struct buf file = BUF_INIT(TIME_ZONE_FILE_BYTES);
	int r = file_refuse_named_pipe(path, err);

	if (r == 0)
		r = file_read(path, &file, err);
	if (r == 0)
		r = time_zone_parse_file(out, buf_span(&file), err);
	buf_release(&file);
	return r < 0 ? err_wrap(err, r, "cannot load time zone %s", path) : 0;
}

int host_zone_load(struct time_zone **out, const char *name, struct err *err)
{
	const char *directory = getenv("TZDIR");
	struct buf path = BUF_INIT(PATH_MAX);
	int r = -ENOENT;

	if (is_utc(name))
		return load_utc(out);
	if (directory == NULL || directory[0] == '\0')
		directory = "/usr/share/zoneinfo";
	buf_addf(&path, "%s/%s", directory, name);
	/* A name that is too long, or could leave the directory, counts as unknown. */
	if (buf_error(&path) == 0 && strstr(name, "..") == NULL)
		r = load_file(out, path.data, err);
	buf_release(&path);
	if (r == 0)
		return 0;
	if (file_is_absent(r) || r == -EISDIR)
		r = err_set(err, -ENOENT, "unknown time zone '%s'", name);
	return err_hint(err, r, "use a name from %s, which the package tzdata provides", directory);
}

/* A dangling link, which remains if tzdata is removed from an image, still chooses a zone. */
static bool default_links_to_other_zone(void)
{
	char target[PATH_MAX] = "";

	return readlink(default_path, target, sizeof(target) - 1) > 0 && !is_utc(path_name(target));
}

static int load_path(struct time_zone **out, const char *path, struct err *err)
{
	int r = load_file(out, path, err);

	if (r == 0)
		return 0;
	if (r == -ENOENT && strcmp(path, default_path) == 0 && !default_links_to_other_zone())
		return load_utc(out);
	return err_hint(err, r, "install the package tzdata, and set TZ to the name of your zone");
}

int host_zone_load_local(struct time_zone **out, struct err *err)
{
	const char *name = getenv("TZ");
	int r;

	if (name == NULL)
		return load_path(out, default_path, err);
	if (name[0] == ':')
		name++; /* POSIX allows a colon before the name */
	if (name[0] == '\0')
		return load_utc(out);
	r = name[0] == '/' ? load_path(out, name, err) : host_zone_load(out, name, err);
	/* If no such zone can be loaded, TZ may still be a POSIX rule, such as "EST5". */
	if (r < 0 && time_zone_parse_rule(out, span_str(name)) < 0)
		return err_wrap(err, r, "invalid TZ variable");
	return 0;
}
