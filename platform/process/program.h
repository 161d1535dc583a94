/*
 * Handing this process over to another program.
 */
#ifndef PLATFORM_PROCESS_PROGRAM_H
#define PLATFORM_PROCESS_PROGRAM_H

#include "platform/fail.h"

/* Runs arguments[0], searched in PATH, in place of this program, with its standard streams and environment. `arguments`
 * ends with NULL. Returns only on failure: NOT_FOUND if there is no such program. */
sluice_status pf_become_program(char *const *arguments, sluice_error *err);

#endif
