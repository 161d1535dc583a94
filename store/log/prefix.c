/*
 * Lets a writer skip the SHA-256 of records that an earlier writer has verified.
 *
 * A writer checks the entire active segment when it opens a log, and the SHA-256 of a full segment costs more than all
 * the rest of a small command. So a writer that closes the log stores an XXH3-64 sum of the records that it has
 * verified or written, and the next writer compares their bytes with that sum. These records are the verified prefix.
 * The sum is in the second sector of the file `acknowledged` (docs/internals/format.md "Durable watermark").
 *
 * The sector only states that bytes with this sum are intact records, which stays true whatever happens to the log. It
 * therefore needs no lock and no sync. If it is missing, torn, stale or from another history, the writer just computes
 * the digests again.
 */
#include "store/log/prefix.h"
#include "store/log/internal.h"

#include "platform/bytes.h"

static const char magic[8] = {'S', 'L', 'U', 'I', 'C', 'E', 'P', '1'};

uint64_t st_prefix_extend(st_segment *segment, uint64_t offset, const uint8_t *bytes, uint64_t size)
{
    const uint64_t check = pf_xxh64_of(bytes, size);
    st_prefix *verified = &segment->verified;
    uint8_t pair[16];
    if (verified->end != offset)
        return check;
    pf_put_u64(pair, verified->sum);
    pf_put_u64(pair + 8, check);
    *verified = (st_prefix){.end = offset + size, .sum = pf_xxh64_of(pair, sizeof pair)};
    if (verified->end == segment->claimed.end && verified->sum == segment->claimed.sum)
        segment->claimed = (st_prefix){0};
    return check;
}

/* Most first segments are small, but not those of a graph with many types. */
static bool is_stored(const st_log *log, uint64_t segment)
{
    return log->mark_file && (segment > 1 || log->mark.place.offset >= ST_SEGMENT_FIRST / 2);
}

sluice_status st_prefix_read(const st_log *log, st_prefix *ret_prefix, sluice_error *err)
{
    uint8_t bytes[ST_SECTOR];
    st_sector sector;
    size_t got = 0;
    *ret_prefix = (st_prefix){0};
    if (!is_stored(log, log->current.segment))
        return SLUICE_OK;
    PF_TRY(pf_read(log->mark_file, ST_SECTOR, bytes, sizeof bytes, &got, err));
    if (got == sizeof bytes && st_sector_decode(magic, bytes, &sector) == ST_SECTOR_VALID &&
        pf_sha256_equal(&sector.digest, &log->current.opening))
        *ret_prefix = (st_prefix){.end = sector.first, .sum = sector.second};
    return SLUICE_OK;
}

sluice_status st_log_store_prefix(const st_log *log, sluice_error *err)
{
    const st_segment *active = &log->active;
    uint8_t bytes[ST_SECTOR];
    if (!log->mark_unsynced || !is_stored(log, active->number) || active->verified.end != active->end)
        return SLUICE_OK;
    const st_sector sector = {.first = active->end, .second = active->verified.sum, .digest = active->opening};
    st_sector_encode(magic, &sector, bytes);
    return pf_write(log->mark_file, ST_SECTOR, bytes, sizeof bytes, err);
}
