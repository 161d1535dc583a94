/* See host/copier/removals.h. */
#include "host/copier/removals.h"
#include "host/disk/entry.h"
#include "platform/check.h"
#include <string.h>

#define PAUSE_MS  3600000
#define PASS_KEYS 16u /* the task that publishes or reads changes waits for a pass */

typedef struct expiry_pass {
    host_transfer *transfer;
    uint64_t before; /* seconds since 1970 */
    unsigned expired;
} expiry_pass;

static sluice_status expire_if_unrecorded(expiry_pass *pass, const char *key, sluice_error *err)
{
    host_record record = {0};
    const sluice_status status = host_record_read(&pass->transfer->archive, key, &record, err);
    pf_buffer_free(&record.entry);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    pass->expired++;
    PF_ALWAYS(pass->transfer->lock && strlen(key) == PF_ID_TEXT - 1);
    return host_tombstones_expire(pass->transfer->catalog, key, pass->before, err);
}

static sluice_status visit_tombstone(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    expiry_pass *pass = context;
    char key[PF_ID_TEXT] = "";
    if (kind != PF_KIND_FILE || pass->expired == PASS_KEYS || !host_tombstone_is_older(name, pass->before))
        return SLUICE_OK;
    memcpy(key, name, sizeof key - 1);
    PF_TRY(host_transfer_lock(pass->transfer, key, err));
    const sluice_status status = expire_if_unrecorded(pass, key, err);
    host_transfer_unlock(pass->transfer, key);
    return status;
}

sluice_status host_removals_expire(host_transfer *transfer, pf_deadline *due, sluice_error *err)
{
    const int64_t before = pf_wall_us() / 1000000 - HOST_TOMBSTONE_SECONDS;
    expiry_pass pass = {.transfer = transfer, .before = (uint64_t)before};
    if (!pf_deadline_passed(*due) || before <= 0 || !transfer->archive.configuration) /* or there is no archive yet */
        return SLUICE_OK;
    *due = pf_deadline_in_ms(PAUSE_MS);
    PF_TRY(host_tombstones_each(transfer->catalog, visit_tombstone, &pass, err));
    if (pass.expired == PASS_KEYS)
        *due = PF_AT_ONCE;
    return SLUICE_OK;
}
