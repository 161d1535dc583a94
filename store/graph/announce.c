/* See store/graph/announce.h. */
#include "store/graph/announce.h"
#include "locks/region.h"
#include "platform/join.h"
#include "platform/volume/region.h"

static sluice_status announce_on_branch(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    char path[320];
    lk_lockfile *locks = NULL;
    if (kind != PF_KIND_FOLDER)
        return SLUICE_OK;
    (void)PF_JOIN(path, sizeof path, "branches/", name, "/locks");
    sluice_status status = lk_lockfile_open(context, path, &locks, err);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) { /* no clearance is confirmed on such a file */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status == SLUICE_OK)
        status = lk_announce(locks, err);
    lk_lockfile_close(locks);
    return status;
}

sluice_status st_announce_to_writers(pf_volume *volume, sluice_error *err)
{
    if (!pf_volume_has_regions(volume))
        return SLUICE_OK;
    return pf_list_if_there(volume, "branches", announce_on_branch, volume, err);
}
