/*
 * Loading a shared library (platform/library.h).
 */
#include "platform/library.h"

#include <dlfcn.h>
#include <string.h>

sluice_status pf_library_find(const char *library, const char *function, void *ret_pointer, sluice_error *err)
{
    void *handle = dlopen(library, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    void *address = handle ? dlsym(handle, function) : NULL;

    if (handle)
        (void)dlclose(handle); /* it stays */
    if (!address) {
        pf_fail(err, SLUICE_IO, "%s of the library %s cannot be loaded", function, library);
        pf_hint(err, "install the package that has %s", library);
        return SLUICE_IO;
    }
    memcpy(ret_pointer, &address, sizeof address);
    return SLUICE_OK;
}
