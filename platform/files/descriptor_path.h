/*
 * Open files for a library that takes only paths.
 */
#ifndef PLATFORM_FILES_DESCRIPTOR_PATH_H
#define PLATFORM_FILES_DESCRIPTOR_PATH_H

#include "platform/files/user_file.h"

/* A path by which this process can open the file again. False if the library might take it for a pattern or for partitions,
 * or find it too long. */
bool pf_descriptor_path(int fd, char ret_path[PF_SPILL_PATH]);
/* A scratch file that the library writes. Of pf_scratch's functions, it can only be read and closed. */
sluice_status pf_scratch_open_for_library(pf_scratch **ret_scratch, sluice_error *err);

#endif
