/*
 * The absolute form of a user's path, for a path that is stored and used later from another working directory.
 */
#ifndef PLATFORM_FILES_REAL_PATH_H
#define PLATFORM_FILES_REAL_PATH_H

#include "platform/fail.h"

/* Follows links. NOT_FOUND if nothing has that path. The caller frees *ret_path. */
sluice_status pf_real_path(const char *path, char **ret_path, sluice_error *err);

#endif
