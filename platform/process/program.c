/*
 * Handing this process over to another program (see program.h).
 */
#include "platform/process/program.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

sluice_status pf_become_program(char *const *arguments, sluice_error *err)
{
    execvp(arguments[0], arguments);
    int problem = errno;
    return pf_fail_private(err, problem == ENOENT ? SLUICE_NOT_FOUND : SLUICE_IO, "a program cannot be started",
                           "cannot start %s: %s", arguments[0], strerror(problem));
}
