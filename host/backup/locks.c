/* The lock files of an archive and of a host's directory, in which each name has one byte (host/backup/archive.h). */
#include "host/backup/archive.h"
#include <string.h>

sluice_status host_lock_open(pf_volume *volume, const char *name, pf_file **ret_file, sluice_error *err)
{
    return pf_create(volume, name, ret_file, NULL) == SLUICE_OK ? SLUICE_OK
                                                                : pf_open(volume, name, PF_WRITE, ret_file, err);
}

uint64_t host_lock_byte(const char *name)
{
    return 1 + (pf_xxh64_of(name, strlen(name)) >> 2);
}
