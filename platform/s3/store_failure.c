#include "platform/s3/store_failure.h"
#include <string.h>

bool pf_is_store_failure(sluice_status code, const char *message)
{
    static const struct {
        sluice_status code;
        const char *phrase;
    } failures[] = {{SLUICE_TIMEOUT, "the object store"},
                    {SLUICE_TIMEOUT, "credential"},
                    {SLUICE_PERMISSION, "the object store"},
                    {SLUICE_PERMISSION, "credential"},
                    {SLUICE_IO, "the object store"},
                    {SLUICE_IO, "the bucket"},
                    {SLUICE_NO_SPACE, "the object store"},
                    {SLUICE_NOT_FOUND, "the bucket"},
                    {SLUICE_USAGE, "the bucket"},
                    {SLUICE_USAGE, "AWS"},
                    {SLUICE_USAGE, "SLUICE_S3_"},
                    {SLUICE_USAGE, "the cache directory"}};

    for (size_t i = 0; i < sizeof failures / sizeof *failures; i++)
        if (failures[i].code == code && strstr(message, failures[i].phrase))
            return true;
    return false;
}
