/*
 * Inputs whose names come from a less trusted party than the directory that holds them.
 */
#ifndef PLATFORM_FILES_CONFINED_H
#define PLATFORM_FILES_CONFINED_H

#include "platform/files/user_file.h"

/* Opens a regular file below `directory`; links and ".." may not lead out of it. A file outside gets the same USAGE as a
 * missing one. Only on Linux does this also hold while another process replaces links. If `directory` is the name of a
 * given input, that input is the socket of a lent directory (platform/net/lent_directory.h). (user_file.c) */
sluice_status pf_input_open_below(const char *directory, const char *name, pf_input **ret_input, sluice_error *err);

#endif
