/*
 * Holds of attempts (coord/files/hold.h).
 */
#include "coord/files/hold.h"
#include "coord/base/request.h"
#include "platform/bytes.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include <stdio.h>

#define PATH_BYTES 80
#define HOLD_BYTES (2 * sizeof(uint64_t))

typedef struct hold {
    int64_t expires_us;
    uint32_t seconds;
} hold;

/* It expires so many seconds from now. */
static void encode_hold(uint32_t seconds, uint8_t ret_bytes[HOLD_BYTES])
{
    pf_put_u64(ret_bytes, (uint64_t)pf_wall_us() + seconds * UINT64_C(1000000));
    pf_put_u64(ret_bytes + sizeof(uint64_t), seconds);
}

static sluice_status read_hold(pf_file *file, hold *ret_hold, sluice_error *err)
{
    uint8_t bytes[HOLD_BYTES];
    size_t got = 0;

    *ret_hold = (hold){0};
    PF_TRY(pf_read(file, 0, bytes, sizeof bytes, &got, err));
    if (got == sizeof bytes)
        *ret_hold = (hold){(int64_t)(pf_get_u64(bytes) & INT64_MAX), (uint32_t)pf_get_u64(bytes + sizeof(uint64_t))};
    return SLUICE_OK;
}

static sluice_status open_hold(pf_volume *volume, const pf_id *attempt, pf_access access, pf_file **ret_file,
                               sluice_error *err)
{
    char id[PF_ID_TEXT], path[PATH_BYTES];

    pf_id_text(attempt, id);
    (void)snprintf(path, sizeof path, "attempts/%s/" CO_HOLD_FILE, id);
    return pf_open(volume, path, access, ret_file, err);
}

sluice_status co_hold_create(pf_volume *volume, const pf_id *attempt, uint32_t seconds, sluice_error *err)
{
    char id[PF_ID_TEXT], folder[PATH_BYTES];
    uint8_t bytes[HOLD_BYTES];

    pf_id_text(attempt, id);
    (void)snprintf(folder, sizeof folder, "attempts/%s", id);
    encode_hold(seconds, bytes);
    PF_TRY(st_document_create(volume, folder, CO_HOLD_FILE, bytes, sizeof bytes, err));
    return PF_FAILPOINT(HOLD_AFTER_CREATE, err);
}

static sluice_status rewrite_hold(pf_volume *volume, const pf_id *attempt, bool renews, sluice_error *err)
{
    uint8_t bytes[HOLD_BYTES] = {0};
    pf_file *file = NULL;
    hold found;
    sluice_status status;

    PF_TRY(open_hold(volume, attempt, PF_WRITE, &file, err));
    PF_GOTO(status, done, pf_lock(file, 0, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_GOTO(status, done, read_hold(file, &found, err));
    if (renews && found.expires_us == 0)
        PF_GOTO(status, done, pf_fail(err, SLUICE_NOT_FOUND, "the attempt's hold was revoked"));
    if (renews)
        encode_hold(found.seconds, bytes);
    PF_GOTO(status, done, pf_write(file, 0, bytes, sizeof bytes, err));
    if (!renews) /* the loss of a renewal only brings the expiry forward */
        status = pf_sync(file, err);
done:
    (void)pf_close(file, NULL);
    return status;
}

sluice_status co_hold_renew(pf_volume *volume, const pf_id *attempt, sluice_error *err)
{
    return rewrite_hold(volume, attempt, true, err);
}

sluice_status co_hold_revoke(pf_volume *volume, const pf_id *attempt, sluice_error *err)
{
    PF_TRY(rewrite_hold(volume, attempt, false, err));
    return PF_FAILPOINT(HOLD_AFTER_REVOKE, err);
}

sluice_status co_hold_read_expiry(pf_volume *volume, const pf_id *attempt, int64_t *ret_us, sluice_error *err)
{
    pf_file *file = NULL;
    hold found = {.expires_us = CO_NO_HOLD};
    sluice_status status = open_hold(volume, attempt, PF_READ, &file, err);

    if (status == SLUICE_OK) {
        status = read_hold(file, &found, err);
    } else if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    (void)pf_close(file, NULL); /* only read */
    *ret_us = found.expires_us;
    return status;
}

sluice_status co_hold_evict(pf_volume *volume, const pf_id *attempt, bool dry_run, bool *ret_is_held, sluice_error *err)
{
    int64_t expires_us = 0;

    PF_TRY(co_hold_read_expiry(volume, attempt, &expires_us, err));
    *ret_is_held = expires_us > pf_wall_us();
    return *ret_is_held || expires_us == CO_NO_HOLD || dry_run ? SLUICE_OK : co_hold_revoke(volume, attempt, err);
}

typedef struct hold_walk {
    pf_volume *volume;
    co_hold_fn *each;
    void *context;
} hold_walk;

static sluice_status visit_attempt(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const hold_walk *walk = context;
    int64_t expires_us = 0;
    pf_id attempt;

    if (kind != PF_KIND_FOLDER || !pf_id_parse(name, &attempt))
        return SLUICE_OK;
    PF_TRY(co_hold_read_expiry(walk->volume, &attempt, &expires_us, err));
    return expires_us == CO_NO_HOLD ? SLUICE_OK : walk->each(walk->context, &attempt, expires_us, err);
}

sluice_status co_holds_list(pf_volume *volume, co_hold_fn *each, void *context, sluice_error *err)
{
    return pf_list_if_there(volume, "attempts", visit_attempt, &(hold_walk){volume, each, context}, err);
}
