/*
 * Locates the other executables of this installation.
 */
#ifndef PROCESS_TOOL_PATH_H
#define PROCESS_TOOL_PATH_H

/*
 * Return the path of the tool in this program's directory or, if it is not there, the bare name for
 * a PATH search. The caller frees the result with mem_free.
 */
char *tool_path(const char *name);

#endif
