/* See host/disk/spares.h. */
#include "host/disk/spares.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/test_switch.h"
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
    pf_file *file; /* NULL: missing, or not available */
    pf_stat stat;
    uint8_t first_byte; /* 0 unless it has held a document */
} spare;

static bool is_lost_race(sluice_status status)
{
    return status == SLUICE_LIVE_WRITER_CONTENTION || status == SLUICE_FENCED; /* a lock checks the file's name */
}

static bool has_less_space(pf_volume *volume, uint64_t bytes)
{
    const pf_disk_space disk = pf_disk_space_of(volume);
    return bytes == UINT64_MAX || (disk.size_bytes > 0 && disk.free_bytes < bytes);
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
    PF_GOTO(status, failed, pf_stat_path(volume, ret_spare->path, &ret_spare->stat, err));
    if (ret_spare->stat.links != 1) /* a snapshot shares it */
        return SLUICE_OK;
    PF_GOTO(status, failed, pf_open(volume, ret_spare->path, PF_WRITE, &ret_spare->file, err));
    PF_GOTO(status, failed, pf_lock(ret_spare->file, OWNER_BYTE, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    PF_GOTO(status, failed, pf_lock(ret_spare->file, CONTENT_BYTE, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    PF_GOTO(status, failed, pf_file_stat(ret_spare->file, &ret_spare->stat, err));
    PF_GOTO(status, failed, pf_read(ret_spare->file, 0, &ret_spare->first_byte, 1, &(size_t){0}, err));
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

/* A used spare has a tenant's name and token hashes. It is not zeroed, because another program may still have it open. */
static sluice_status delete_if_used(pf_volume *catalog, unsigned number, sluice_error *err)
{
    spare held;
    sluice_status status = claim_spare(catalog, number, &held, err);
    if (held.file && held.first_byte != 0) {
        PF_ALWAYS(strncmp(held.path, FOLDER "/", sizeof FOLDER) == 0);
        status = pf_remove(catalog, held.path, err);
    }
    release_spare(&held);
    return status;
}

/* Most documents fit into one block. The largest spare holds an entry with about 1,500 tokens. */
static uint64_t planned_size(unsigned number)
{
    return number == 0 ? 256u << 10 : number < 6 ? 32u << 10 : 4096;
}

sluice_status host_spares_refill(pf_volume *catalog, sluice_error *err)
{
    bool exists = false;
    if (has_less_space(catalog, REFILL_BYTES))
        return SLUICE_OK;
    PF_TRY(pf_is_there(catalog, FOLDER, &exists, err));
    if (!exists)
        PF_TRY(create_folder(catalog, err));
    for (unsigned number = 0; number < SPARES; number++) {
        spare held;
        PF_TRY(delete_if_used(catalog, number, err));
        PF_TRY(create_if_missing(catalog, FOLDER, number, err));
        PF_TRY(claim_spare(catalog, number, &held, err));
        const bool is_short = held.file && held.first_byte == 0 && held.stat.size < planned_size(number);
        const sluice_status status = is_short ? pf_zero_fill(held.file, planned_size(number), err) : SLUICE_OK;
        release_spare(&held);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- replacing ---- */

/* The smaller one, since the blocks after the text are lost. Of equal ones, no other program has the unused one open. */
static bool is_better(const spare *one, const spare *other)
{
    if (one->stat.allocated != other->stat.allocated)
        return one->stat.allocated < other->stat.allocated;
    return one->first_byte == 0 && other->first_byte != 0;
}

/* The caller releases it, also on failure. */
static sluice_status choose_spare(pf_volume *volume, size_t length, spare *best, sluice_error *err)
{
    for (unsigned number = 0; number < SPARES; number++) {
        spare next;
        PF_TRY(claim_spare(volume, number, &next, err));
        if (next.file && next.stat.allocated >= length && (!best->file || is_better(&next, best))) {
            release_spare(best);
            *best = next;
        } else {
            release_spare(&next);
        }
    }
    return SLUICE_OK;
}

/* The other directories are graphs, which hold no documents. */
static sluice_status sync_if_hidden(void *volume, const char *name, pf_kind kind, sluice_error *err)
{
    const sluice_status status = kind == PF_KIND_FOLDER && name[0] == '.' ? pf_sync_dir(volume, name, err) : SLUICE_OK;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status exchange_with(pf_volume *volume, const spare *held, const char *path, const pf_buffer *text,
                                   sluice_error *err)
{
    PF_ALWAYS(held->stat.allocated >= text->length);
    PF_TRY(pf_sync_dir(volume, "", err));
    if (held->first_byte != 0)
        PF_TRY(pf_list(volume, "", sync_if_hidden, volume, err));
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
    if (!has_less_space(volume, (uint64_t)pf_test_switch("SLUICE_TEST_TIGHT_BYTES", TIGHT_BYTES)))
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
    PF_TRY(pf_is_there(volume, FOLDER, &exists, err));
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
