/* See platform/files/real_path.h. */
#include "platform/files/real_path.h"
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h> /* on Windows, it declares realpath */

sluice_status pf_real_path(const char *path, char **ret_path, sluice_error *err)
{
    char resolved[PATH_MAX];
    if (!realpath(path, resolved))
        return pf_fail_errno(err, errno, "resolving a path");
    *ret_path = strdup(resolved);
    return *ret_path ? SLUICE_OK : pf_fail_memory(err);
}
