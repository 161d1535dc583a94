#include "worker/load/plain.h"

#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/memory.h"
#include "store/read/reader.h"
#include "store/state/layout.h"
#include "worker/sink/sink.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNPACKED_PART 8u /* of the process's memory */
#define COPY_WAIT_MS  30000

/* Which columns of a fragment are copied, by their indexes in it. */
typedef struct copied {
    uint32_t *columns;
    uint32_t count;
    st_column_spec *specs; /* borrowed insides */
    st_column *views;
} copied;

static void free_copied(copied *c)
{
    free(c->columns);
    free(c->specs);
    free(c->views);
}

static bool has_column(const copied *c, uint32_t column)
{
    for (uint32_t i = 0; i < c->count; i++)
        if (c->columns[i] == column)
            return true;
    return false;
}

static sluice_status choose_columns(const st_type_def *type, bool whole, const st_fragment *fragment, copied *c,
                                    sluice_error *err)
{
    uint32_t room = st_fragment_columns(fragment), plan_count = 0;
    wk_run_plan *plans = NULL;

    c->columns = calloc((size_t)room + 1, sizeof *c->columns);
    c->specs = calloc((size_t)room + 1, sizeof *c->specs);
    c->views = calloc((size_t)room + 1, sizeof *c->views);
    if (c->columns == NULL || c->specs == NULL || c->views == NULL)
        return pf_fail_memory(err);
    for (; whole && c->count < room; c->count++) {
        c->columns[c->count] = c->count;
        c->specs[c->count] = *st_fragment_spec(fragment, c->count);
    }
    PF_TRY(wk_run_plans(type, &plans, &plan_count, err));
    for (uint32_t p = 0; p < plan_count; p++) {
        for (uint32_t i = 0; i < plans[p].count; i++) {
            int at = st_layout_find(type, fragment, plans[p].columns[i]);
            if (at < 0 || has_column(c, (uint32_t)at))
                continue;
            c->columns[c->count] = (uint32_t)at;
            c->specs[c->count++] = *st_fragment_spec(fragment, (uint32_t)at);
        }
    }
    free(plans);
    return SLUICE_OK;
}

static sluice_status write_copy(const wk_spool *spool, const st_type_def *type, bool whole,
                                const st_fragment_info *from, const char *path, st_fragment_info *ret_info,
                                sluice_error *err)
{
    st_fragment *fragment = NULL;
    st_fragment_writer *writer = NULL, *finishing;
    copied c = {0};
    sluice_status status;

    PF_GOTO(status, done, st_fragment_open(spool->volume, type->table, from, &fragment, err));
    PF_GOTO(status, done, choose_columns(type, whole, fragment, &c, err));
    PF_GOTO(status, done, st_fragment_create_at(spool->volume, path, type->table, c.specs, c.count, &writer, err));
    for (uint32_t batch = 0, batches = st_fragment_batches(fragment); batch < batches; batch++) {
        for (uint32_t i = 0; i < c.count; i++)
            PF_GOTO(status, done, st_fragment_column(fragment, batch, c.columns[i], &c.views[i], err));
        PF_GOTO(status, done, st_fragment_write(writer, c.views, st_fragment_batch_rows(fragment, batch), err));
        st_fragment_drop_unpacked(fragment);
    }
    finishing = writer;
    writer = NULL;
    status = st_fragment_finish(finishing, ret_info, err);
done:
    st_fragment_abandon(writer);
    st_fragment_close(fragment);
    free_copied(&c);
    return status;
}

static sluice_status make_copy(const wk_spool *spool, const st_type_def *type, bool whole, const st_fragment_info *from,
                               const char *name, sluice_error *err)
{
    st_fragment_info info = {0};
    char path[WK_SPOOL_PATH], file[WK_SPOOL_NAME];
    bool first = false;

    (void)snprintf(file, sizeof file, "local-copy-%016" PRIx64, pf_random_u64());
    wk_spool_path(spool, file, path);
    sluice_status status = write_copy(spool, type, whole, from, path, &info, err);
    (void)snprintf(info.name, sizeof info.name, "%s", file);
    if (status == SLUICE_OK)
        status = PF_FAILPOINT(LOAD_AFTER_FRAGMENT_WRITE, err);
    if (status == SLUICE_OK)
        status = wk_spool_put(spool, name, &info, sizeof info, &first, err);
    if (!first) /* gives the space back; what stays is removed with the attempt */
        (void)pf_remove(spool->volume, path, NULL);
    return status;
}

/* The lock only saves work, so a process that has waited too long makes the copy too. */
static sluice_status make_copy_once(const wk_spool *spool, const st_type_def *type, bool whole,
                                    const st_fragment_info *from, const char *name, sluice_error *err)
{
    char path[WK_SPOOL_PATH];
    pf_file *locks = NULL;
    bool found = false;

    wk_spool_path(spool, "local-copies.lock", path);
    sluice_status status = pf_create(spool->volume, path, &locks, err);
    if (status == SLUICE_ALREADY_EXISTS) {
        pf_error_clear(err);
        status = pf_open(spool->volume, path, PF_WRITE, &locks, err);
    }
    PF_TRY(status);
    status = pf_lock(locks, pf_xxh64_of(name, strlen(name)) >> 2, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(COPY_WAIT_MS),
                     err);
    if (status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION) {
        pf_error_clear(err);
        status = wk_spool_has(spool, name, &found, err);
    }
    if (status == SLUICE_OK && !found)
        status = make_copy(spool, type, whole, from, name, err);
    (void)pf_close(locks, NULL); /* only locked */
    return status;
}

static sluice_status open_copy(const wk_spool *spool, const st_type_def *type, bool whole, const st_fragment_info *info,
                               st_fragment **ret_copy, sluice_error *err)
{
    st_fragment_info copy;
    pf_buffer buffer = {0};
    char name[sizeof "local-plain-" + 20 + sizeof info->name], path[WK_SPOOL_PATH];
    bool found = false;
    sluice_status status;

    (void)snprintf(name, sizeof name, "local-%s-%" PRIu64 "-%s", whole ? "whole" : "plain", type->table, info->name);
    PF_GOTO(status, done, wk_spool_get(spool, name, &buffer, &found, err));
    if (!found) {
        PF_GOTO(status, done, make_copy_once(spool, type, whole, info, name, err));
        PF_GOTO(status, done, wk_spool_get(spool, name, &buffer, &found, err));
    }
    if (!found || buffer.length != sizeof copy) {
        status = pf_fail(err, SLUICE_INTERNAL, "the copy of a fragment is missing");
        goto done;
    }
    memcpy(&copy, buffer.data, sizeof copy);
    wk_spool_path(spool, copy.name, path);
    status = st_fragment_open_at(spool->volume, path, type->table, &copy, ret_copy, err);
done:
    pf_buffer_free(&buffer);
    return status;
}

sluice_status wk_plain_open(const wk_spool *spool, const st_type_def *type, const st_fragment_info *info,
                            st_fragment **ret_copy, sluice_error *err)
{
    const sluice_status status = open_copy(spool, type, false, info, ret_copy, err);

    if (status != SLUICE_QUOTA && status != SLUICE_NO_SPACE)
        return status;
    pf_error_clear(err);
    *ret_copy = NULL;
    return SLUICE_OK;
}

sluice_status wk_plain_open_whole(const wk_spool *spool, const st_type_def *type, const st_fragment_info *info,
                                  st_fragment **ret_copy, sluice_error *err)
{
    return open_copy(spool, type, true, info, ret_copy, err);
}

static void drop_unpacked(st_table_reader *reader)
{
    for (uint32_t i = 0; i < reader->list.count; i++)
        if (reader->opened[i].fragment) {
            st_fragment_drop_unpacked(reader->opened[i].fragment);
            (void)st_table_reader_unpacked(reader, i);
        }
}

sluice_status wk_plain_relieve(const wk_spool *spool, const st_type_def *type, st_table_reader *reader,
                               uint32_t fragment, bool has_few_rows, sluice_error *err)
{
    uint64_t unpacked = st_table_reader_unpacked(reader, fragment);
    st_fragment *copy = NULL;

    if (unpacked == 0 || unpacked <= pf_memory_part(UNPACKED_PART, 0, UINT64_MAX))
        return SLUICE_OK;
    if (has_few_rows) {
        drop_unpacked(reader);
        return SLUICE_OK;
    }
    st_table_reader_replace(reader, fragment, NULL); /* copying needs the room */
    PF_TRY(open_copy(spool, type, true, &st_table_reader_list(reader)->fragments[fragment].fragment, &copy, err));
    st_table_reader_replace(reader, fragment, copy);
    return SLUICE_OK;
}
