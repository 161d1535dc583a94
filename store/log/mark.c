/*
 * Reads and writes the durable watermark, which is the first sector of the file `acknowledged`. It holds:
 *   - The highest acknowledged generation.
 *   - The segment that was active when the watermark was written. A CURRENT that names a newer segment may never have
 *     been synced. Only a watermark that names the same segment proves that it was.
 *   - The position of the generation's record, so that readers can start there (from_mark.c).
 *
 * A writer overwrites the sector after the record's flush has returned, and before it reports the commit. It does not
 * sync the sector for each commit, so the watermark may lag after a power loss.
 *
 * The watermark never selects the tail. It is a lower bound: a shorter chain or an older CURRENT is corrupt. A
 * watermark that is missing or fails its checksum reads as zero, and the next writer replaces it. But if it fails its
 * checksum and the tail is followed by an invalid record, log.c reports CORRUPT, since that record may have been
 * acknowledged.
 */
#include "store/log/internal.h"

#include "platform/bytes.h"
#include "platform/check.h"
#include <stdio.h>
#include <string.h>

#define READS_MAX 1000

static const char magic[8] = {'S', 'L', 'U', 'I', 'C', 'E', 'A', '1'};

static void mark_path(const char *folder, char path[128])
{
    int length = snprintf(path, 128, "%s/acknowledged", folder);
    PF_ALWAYS(length > 0 && length < 128);
}

static void encode(const st_mark *mark, uint8_t bytes[ST_SECTOR])
{
    st_sector sector = {.first = mark->number, .second = mark->segment};
    pf_put_u64(sector.digest.bytes, mark->place.offset);
    pf_put_u64(sector.digest.bytes + 8, mark->place.opening_check);
    memcpy(sector.digest.bytes + 16, mark->place.own, sizeof(mark->place.own));
    st_sector_encode(magic, &sector, bytes);
}

sluice_status st_mark_make(pf_volume *volume, const char *folder, const st_mark *mark, sluice_error *err)
{
    uint8_t bytes[ST_SECTOR];
    char path[128];
    mark_path(folder, path);
    encode(mark, bytes);
    return st_sector_file_make(volume, path, ST_MARK_SIZE, 0, bytes, err);
}

sluice_status st_mark_read(pf_volume *volume, const char *folder, pf_access access, pf_file **file, st_mark *ret_mark,
                           sluice_error *err)
{
    uint8_t bytes[ST_SECTOR], before[ST_SECTOR];
    char path[128];
    st_sector sector;
    size_t got;

    *ret_mark = (st_mark){0};
    if (*file && pf_unpark(*file, NULL) != SLUICE_OK) { /* a backup replaces the file */
        (void)pf_close(*file, NULL);
        *file = NULL;
    }
    if (!*file) {
        sluice_error local = {0};
        mark_path(folder, path);
        sluice_status status = pf_open(volume, path, access, file, &local);
        if (status == SLUICE_NOT_FOUND)
            return SLUICE_OK;
        if (status != SLUICE_OK) {
            if (err)
                *err = local;
            return status;
        }
        pf_allow_parking(*file, PF_PARK_ALWAYS);
    }
    for (int reads = 0; reads < READS_MAX; reads++) { /* a writer may be at work: until two reads agree */
        PF_TRY(pf_read(*file, 0, bytes, sizeof(bytes), &got, err));
        memset(bytes + got, 0, sizeof(bytes) - got);
        st_sector_state state = st_sector_decode(magic, bytes, &sector);
        if (state == ST_SECTOR_VALID) {
            *ret_mark = (st_mark){.number = sector.first,
                                  .segment = sector.second,
                                  .place = {.offset = pf_get_u64(sector.digest.bytes),
                                            .opening_check = pf_get_u64(sector.digest.bytes + 8)}};
            memcpy(ret_mark->place.own, sector.digest.bytes + 16, sizeof(ret_mark->place.own));
            return SLUICE_OK;
        }
        if (reads > 0 && memcmp(before, bytes, sizeof(bytes)) == 0) {
            ret_mark->damaged = state == ST_SECTOR_BAD;
            break;
        }
        memcpy(before, bytes, sizeof(bytes));
    }
    return SLUICE_OK;
}

sluice_status st_mark_write(pf_volume *volume, const char *folder, pf_file **file, const st_mark *mark,
                            sluice_error *err)
{
    char path[128];
    if (*file) {
        uint8_t bytes[ST_SECTOR];
        encode(mark, bytes);
        return pf_write(*file, 0, bytes, sizeof(bytes), err);
    }
    sluice_status status = st_mark_make(volume, folder, mark, err);
    if (status != SLUICE_OK)
        return status;
    PF_TRY(pf_sync_dir(volume, folder, err));
    mark_path(folder, path);
    PF_TRY(pf_open(volume, path, PF_WRITE, file, err));
    pf_allow_parking(*file, PF_PARK_ALWAYS);
    return SLUICE_OK;
}
