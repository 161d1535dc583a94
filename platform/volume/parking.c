/*
 * Which files are parked (platform/volume/parking.h). A parkable file with a descriptor is in volume->unparked, unless
 * all files there wait for their syncs; then it keeps its descriptor for good.
 */
#include "platform/check.h"
#include "platform/volume/volume_impl.h"
#include <sys/resource.h>

#define FEW_FILES 32u

static bool can_park(const pf_file *file)
{
    return file->parking == PF_PARK_ALWAYS || !file->unsynced;
}

void pf_parking_remove(pf_file *file)
{
    pf_volume *volume = file->volume;
    uint32_t at = 0;
    if (file->parking == PF_PARK_NEVER || file->parked)
        return;
    while (at < volume->unparked_count && volume->unparked[at] != file)
        at++;
    PF_ASSERT(at < volume->unparked_count);
    volume->unparked[at] = volume->unparked[--volume->unparked_count];
}

static void park(pf_file *file)
{
    PF_ASSERT(file->held_count == 0);
    pf_parking_remove(file);
    file->volume->ops->park(file);
    file->parked = true;
}

static void add(pf_file *file)
{
    pf_volume *volume = file->volume;
    pf_file *oldest = NULL;
    for (uint32_t i = 0; volume->unparked_count == PF_UNPARKED_MAX && i < PF_UNPARKED_MAX; i++)
        if (can_park(volume->unparked[i]) && (!oldest || volume->unparked[i]->used < oldest->used))
            oldest = volume->unparked[i];
    if (oldest)
        park(oldest);
    if (volume->unparked_count < PF_UNPARKED_MAX)
        volume->unparked[volume->unparked_count++] = file;
    else
        file->parking = PF_PARK_NEVER;
}

void pf_allow_parking(pf_file *file, pf_parking when)
{
    PF_ASSERT(file->parking == PF_PARK_NEVER && when != PF_PARK_NEVER);
    if (!file->volume->ops->park)
        return;
    file->parking = when;
    file->used = file->volume->counters.calls;
    add(file);
}

sluice_status pf_unpark(pf_file *file, sluice_error *err)
{
    pf_volume *volume = file->volume;
    file->used = volume->counters.calls;
    if (!file->parked)
        return SLUICE_OK;
    volume->counters.calls++;
    volume->counters.opens++;
    PF_TRY(volume->ops->unpark(file, err));
    file->parked = false;
    add(file);
    return SLUICE_OK;
}

void pf_volume_park(pf_volume *volume)
{
    for (uint32_t i = volume->unparked_count; i-- > 0;)
        if (can_park(volume->unparked[i]))
            park(volume->unparked[i]);
}

void pf_set_aside(pf_file *file)
{
    PF_ASSERT(file->parking == PF_PARK_NEVER);
    if (file->volume->ops->set_aside && file->volume->open_files > FEW_FILES)
        file->volume->ops->set_aside(file);
}

uint64_t pf_descriptor_limit(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}
