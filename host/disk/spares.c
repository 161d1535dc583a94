/* See host/disk/spares.h. */
#include "host/disk/spares.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/test_switch.h"
#include "platform/volume/free_space.h"
#include "platform/volume/full_disk.h"
#include "store/format/document.h"
#include "store/fragment/table_files.h"
#include <stdio.h>

#define FOLDER       ".spare"
#define PROBE        ".spare.new" /* the directory until an exchange has worked in it */
#define SPARES       24u
#define TIGHT_BYTES  (INT64_C(256) << 20) /* other writers may take so much during one replacement */
#define REFILL_BYTES (UINT64_C(4) << 20)  /* less free space may be the reserve that gc has released */
#define READ_TRIES   100u

enum { CONTENT_BYTE, OWNER_BYTE };

typedef struct spare {
    char path[32];
    pf_file *file; /* NULL: missing, or in use */
    pf_stat stat;
} spare;

static bool is_lost_race(sluice_status status)
{
    return status == SLUICE_LIVE_WRITER_CONTENTION || status == SLUICE_FENCED; /* a lock checks the file's name */
}

static sluice_status has_spares(pf_volume *volume, bool *ret_has, sluice_error *err)
{
    *ret_has = false;
    return pf_volume_is_sim(volume) ? SLUICE_OK : pf_is_there(volume, FOLDER, ret_has, err);
}

static void release_spare(spare *held)
{
    (void)pf_close(held->file, NULL); /* content that matters has been synced */
    held->file = NULL;
}

static sluice_status claim_spare(pf_volume *volume, unsigned number, spare *ret_spare, sluice_error *err)
{
    sluice_status status;
    *ret_spare = (spare){0};
    (void)snprintf(ret_spare->path, sizeof ret_spare->path, FOLDER "/%u", number);
    PF_GOTO(status, failed, pf_open(volume, ret_spare->path, PF_WRITE, &ret_spare->file, err));
    PF_GOTO(status, failed, pf_lock(ret_spare->file, OWNER_BYTE, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    PF_GOTO(status, failed, pf_lock(ret_spare->file, CONTENT_BYTE, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    PF_GOTO(status, failed, pf_file_stat(ret_spare->file, &ret_spare->stat, err));
    return SLUICE_OK;
failed:
    release_spare(ret_spare);
    if (status != SLUICE_NOT_FOUND && !is_lost_race(status))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* ---- refilling ---- */

static sluice_status create_if_missing(pf_volume *volume, const char *folder, unsigned number, sluice_error *err)
{
    char path[32];
    pf_file *file = NULL;
    bool exists = false;
    (void)snprintf(path, sizeof path, "%s/%u", folder, number);
    PF_TRY(pf_is_there(volume, path, &exists, err));
    if (!exists)
        PF_TRY(pf_create(volume, path, &file, err));
    return pf_close(file, err);
}

static sluice_status create_folder(pf_volume *catalog, sluice_error *err)
{
    PF_TRY(st_directory_make(catalog, PROBE, err));
    PF_TRY(create_if_missing(catalog, PROBE, 0, err));
    PF_TRY(create_if_missing(catalog, PROBE, 1, err));
    PF_TRY(pf_exchange(catalog, PROBE "/0", PROBE "/1", err));
    return pf_publish(catalog, PROBE, FOLDER, err);
}

/* A used spare has a tenant's name, which must not outlast the tenant. */
static sluice_status restore_spare(pf_volume *catalog, const spare *held, uint64_t size, sluice_error *err)
{
    uint8_t first = 0;
    PF_TRY(pf_read(held->file, 0, &first, 1, &(size_t){0}, err));
    if (first != 0) {
        uint8_t *zeros = NULL;
        PF_TRY(pf_sync_dir(catalog, FOLDER, err));
        PF_TRY(PF_NEW(zeros, held->stat.size, err));
        const sluice_status status = pf_write(held->file, 0, zeros, held->stat.size, err);
        free(zeros);
        PF_TRY(status);
    }
    return held->stat.size < size ? pf_zero_fill(held->file, size, err) : SLUICE_OK;
}

/* Most documents fit into one block. The largest spare holds an entry with about 1,500 tokens. */
static uint64_t planned_size(unsigned number)
{
    return number == 0 ? 256u << 10 : number < 6 ? 32u << 10 : 4096;
}

sluice_status host_spares_refill(pf_volume *catalog, sluice_error *err)
{
    bool exists = false;
    if (pf_volume_free_bytes(catalog) < REFILL_BYTES)
        return SLUICE_OK;
    PF_TRY(has_spares(catalog, &exists, err));
    if (!exists)
        PF_TRY(create_folder(catalog, err));
    for (unsigned number = 0; number < SPARES; number++) {
        spare held;
        PF_TRY(create_if_missing(catalog, FOLDER, number, err));
        PF_TRY(claim_spare(catalog, number, &held, err));
        const sluice_status status = held.file ? restore_spare(catalog, &held, planned_size(number), err) : SLUICE_OK;
        release_spare(&held);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- replacing ---- */

/* Takes the smallest that fits, since the blocks after the text are lost. The caller releases it, also on failure. */
static sluice_status choose_spare(pf_volume *volume, size_t length, spare *best, sluice_error *err)
{
    for (unsigned number = 0; number < SPARES; number++) {
        spare next;
        PF_TRY(claim_spare(volume, number, &next, err));
        if (next.file && next.stat.allocated >= length && (!best->file || next.stat.allocated < best->stat.allocated)) {
            release_spare(best);
            *best = next;
        } else {
            release_spare(&next);
        }
    }
    return SLUICE_OK;
}

static sluice_status exchange_with(pf_volume *volume, const spare *held, const char *path, const pf_buffer *text,
                                   sluice_error *err)
{
    PF_ALWAYS(held->stat.links == 1 && held->stat.allocated >= text->length);
    PF_TRY(pf_sync_dir(volume, FOLDER, err));
    PF_TRY(pf_write(held->file, 0, text->data, text->length, err));
    PF_TRY(pf_truncate(held->file, text->length, err));
    PF_TRY(pf_sync(held->file, err));
    PF_TRY(pf_unlock(held->file, CONTENT_BYTE, 1, err));
    PF_TRY(PF_FAILPOINT(CATALOG_BEFORE_EXCHANGE, err));
    PF_TRY(pf_exchange(volume, held->path, path, err));
    PF_TRY(PF_FAILPOINT(CATALOG_AFTER_EXCHANGE, err));
    return pf_sync_dir(volume, FOLDER, err);
}

sluice_status host_spares_replace(pf_volume *volume, const char *path, const pf_buffer *text, bool *ret_replaced,
                                  sluice_error *err)
{
    spare held = {0};
    *ret_replaced = false;
    if (pf_volume_free_bytes(volume) >= (uint64_t)pf_test_switch("SLUICE_TEST_TIGHT_BYTES", TIGHT_BYTES))
        return SLUICE_OK;
    sluice_status status = choose_spare(volume, text->length, &held, err);
    if (status == SLUICE_OK && held.file)
        status = exchange_with(volume, &held, path, text, err);
    *ret_replaced = status == SLUICE_OK && held.file;
    release_spare(&held);
    return status;
}

/* ---- reading ---- */

/* The lock keeps this file from becoming a document again. So if it still has the name afterwards, it was the one read. */
static sluice_status read_locked(pf_volume *volume, const char *path, size_t max, pf_buffer *ret_text,
                                 sluice_error *err)
{
    pf_file *file = NULL;
    sluice_status status;
    ret_text->length = 0;
    PF_TRY(pf_open(volume, path, PF_READ, &file, err));
    PF_GOTO(status, done, pf_lock(file, CONTENT_BYTE, 1, PF_LOCK_SHARED, PF_AT_ONCE, err));
    status = st_document_read(volume, path, max, ret_text, err);
    const sluice_status named = pf_file_check_identity(file, err);
    status = named == SLUICE_OK ? status : named;
done:
    (void)pf_close(file, NULL); /* only locked */
    return status;
}

sluice_status host_spares_read(pf_volume *volume, const char *path, size_t max, pf_buffer *ret_text, sluice_error *err)
{
    bool exists = false;
    PF_TRY(has_spares(volume, &exists, err));
    if (!exists)
        return st_document_read(volume, path, max, ret_text, err);
    for (unsigned tries = 0; tries < READ_TRIES; tries++) {
        const sluice_status status = read_locked(volume, path, max, ret_text, err);
        if (!is_lost_race(status))
            return status;
        pf_error_clear(err);
    }
    return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "%s is locked, or changes too often to be read", path);
}
