/*
 * Shared libraries that few commands need, loaded when one does: every process pays at its start for each library that
 * the program is linked with.
 */
#ifndef PLATFORM_LIBRARY_H
#define PLATFORM_LIBRARY_H

#include "platform/fail.h"

/* Stores the address of `function` in the function pointer at `ret_pointer`. The library, named as the linker would
 * ("libx.so.1"), stays loaded. IO when either is missing. */
sluice_status pf_library_find(const char *library, const char *function, void *ret_pointer, sluice_error *err);

#endif
