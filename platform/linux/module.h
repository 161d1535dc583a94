/*
 * Files that are installed with the program or library that holds this code.
 */
#ifndef PLATFORM_LINUX_MODULE_H
#define PLATFORM_LINUX_MODULE_H

#include <limits.h>

/* The path of `name` in its directory. False if that is unknown, or too long. */
bool pf_beside_module(const char *name, char ret_path[PATH_MAX]);

#endif
