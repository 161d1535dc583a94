/*
 * The system's time zone database (zoneinfo.h).
 */
#include "platform/files/zoneinfo.h"
#include "platform/files/user_file.h"
#include "platform/linux/kernel.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZONE_BYTES_MAX ((size_t)1 << 20)

const char *pf_zoneinfo_directory(void)
{
    const char *directory = getenv("TZDIR");
    return directory && directory[0] ? directory : pf_default_zone_directory();
}

sluice_status pf_zoneinfo_read(const char *name, pf_buffer *buffer, sluice_error *err)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof path, "%s/%s", pf_zoneinfo_directory(), name);
    /* Zones start with a capital; "localtime" and "right/..." do not. */
    bool valid = name[0] >= 'A' && name[0] <= 'Z' && !strchr(name, '.') && length > 0 && (size_t)length < sizeof path;
    sluice_status status = valid ? pf_input_read_all(path, ZONE_BYTES_MAX, buffer, err) : SLUICE_USAGE;
    return status == SLUICE_USAGE ? pf_fail(err, SLUICE_NOT_FOUND, "no such time zone") : status;
}
