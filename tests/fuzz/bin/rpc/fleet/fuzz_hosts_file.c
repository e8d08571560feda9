/*
 * Fuzzes the hosts file of rpc fleet. An accepted list must survive being written as a retry file,
 * and each of its names must yield a safe file name of its own.
 */
#include "bin/rpc/fleet/hosts_file.h"

#include <errno.h>
#include <string.h>

#include "bin/rpc/fleet/fleet_files.h"

#include "fuzz/fuzz.h"

static void check_names(const struct map *names)
{
	struct buf text = BUF_INIT(HOSTS_FILE_BYTES_MAX);
	struct map again, files, marks;

	map_init(&marks, 0);
	map_init(&again, 0);
	map_init(&files, 0);
	for (size_t i = 0; i < names->count; i++) {
		struct span name = names->entries[i].key;
		char file[FLEET_FILES_NAME_BYTES];

		fuzz_require(name.len > 0 && name.len <= HOSTS_FILE_NAME_BYTES_MAX);
		fuzz_require(strlen(name.data) == name.len && strchr(name.data, '\033') == NULL);
		(void)fleet_files_name(name.data, ".status", file);
		fuzz_require(file[0] != '.' && file[0] != '-' && strchr(file, '/') == NULL);
		fuzz_require(span_ends(span_str(file), SPAN_LITERAL(".status")));
		fuzz_require(map_add(&files, span_str(file), i));
		buf_addf(&text, "%s # failed\n# other # failed\n", name.data);
	}
	fuzz_require(hosts_file_parse(&again, &marks, buf_span(&text), "f", NULL) == 0);
	fuzz_require(again.count == names->count);
	for (size_t i = 0; i < names->count; i++)
		fuzz_require(span_equal(again.entries[i].key, names->entries[i].key));
	fuzz_require(marks.count == 0);
	map_release(&marks);
	map_release(&files);
	map_release(&again);
	buf_release(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct map names, marks;
	struct err err;
	int r;

	map_init(&names, 0);
	map_init(&marks, 0);
	r = hosts_file_parse(&names, &marks, span_of(data, size), "f", &err);
	if (r == 0)
		check_names(&names);
	else
		fuzz_require(r == -EBADMSG && strncmp(err.text, "f:", 2) == 0);
	map_release(&marks);
	map_release(&names);
	return 0;
}
