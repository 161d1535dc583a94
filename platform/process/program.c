/*
 * Handing this process over to another program (see program.h).
 */
#include "platform/process/program.h"
#include <errno.h>
#include <unistd.h>

sluice_status pf_become_program(char *const *arguments, sluice_error *err)
{
    execvp(arguments[0], arguments);
    if (errno != ENOENT)
        return pf_fail_errno(err, errno, "start of a program");
    return pf_fail_private(err, SLUICE_NOT_FOUND, "a program is not installed", "there is no program \"%s\"",
                           arguments[0]);
}
