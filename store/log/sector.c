/*
 * Encodes and decodes a checksummed sector of 512 bytes. A sector reaches the disk completely or not at all, so data of
 * this size can safely be overwritten in place. Integers are little-endian.
 *
 *     0  magic
 *     8  u64 `first`
 *    16  u64 `second`
 *    24  digest, 32 bytes
 *    56  zeros
 *   504  u64 XXH3-64 of the preceding 504 bytes
 */
#include "platform/bytes.h"
#include "store/log/internal.h"

#include <string.h>

#define AT_FIRST  8u
#define AT_SECOND 16u
#define AT_DIGEST 24u
#define AT_REST   56u
#define AT_CHECK  504u

void st_sector_encode(const char magic[8], const st_sector *sector, uint8_t bytes[ST_SECTOR])
{
    memset(bytes, 0, ST_SECTOR);
    memcpy(bytes, magic, 8);
    pf_put_u64(bytes + AT_FIRST, sector->first);
    pf_put_u64(bytes + AT_SECOND, sector->second);
    memcpy(bytes + AT_DIGEST, sector->digest.bytes, sizeof(sector->digest.bytes));
    pf_put_u64(bytes + AT_CHECK, pf_xxh64_of(bytes, AT_CHECK));
}

st_sector_state st_sector_decode(const char magic[8], const uint8_t bytes[ST_SECTOR], st_sector *ret_sector)
{
    *ret_sector = (st_sector){0};
    if (st_bytes_are_zero(bytes, ST_SECTOR))
        return ST_SECTOR_ZERO;
    if (memcmp(bytes, magic, 8) != 0 || pf_get_u64(bytes + AT_CHECK) != pf_xxh64_of(bytes, AT_CHECK) ||
        !st_bytes_are_zero(bytes + AT_REST, AT_CHECK - AT_REST))
        return ST_SECTOR_BAD;
    ret_sector->first = pf_get_u64(bytes + AT_FIRST);
    ret_sector->second = pf_get_u64(bytes + AT_SECOND);
    memcpy(ret_sector->digest.bytes, bytes + AT_DIGEST, sizeof(ret_sector->digest.bytes));
    return ST_SECTOR_VALID;
}

sluice_status st_sector_file_make(pf_volume *volume, const char *path, uint64_t size, uint64_t at,
                                  const uint8_t bytes[ST_SECTOR], sluice_error *err)
{
    pf_file *file = NULL;
    sluice_status status;

    PF_TRY(pf_create(volume, path, &file, err));
    PF_GOTO(status, done, pf_zero_fill(file, size, err));
    PF_GOTO(status, done, pf_write(file, at, bytes, ST_SECTOR, err));
    PF_GOTO(status, done, pf_sync(file, err));
    status = pf_close(file, err);
    file = NULL;
done:
    (void)pf_close(file, NULL);
    return status;
}
