/*
 * Opens the data directory of a stopped member for reading.
 */
#ifndef PAXOSCTL_OFFLINE_STOPPED_MEMBER_H
#define PAXOSCTL_OFFLINE_STOPPED_MEMBER_H

#include "storage/data_directory.h"

/*
 * Like data_directory_inspect, but retry for up to a second while the directory is locked (-EBUSY),
 * because a killed member takes a moment to release its lock.
 */
int stopped_member_inspect(struct data_directory *directory, const char *dir, struct err *err);

#endif
