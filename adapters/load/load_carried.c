/*
 * Encoding and restoring what a part's result carries for a chunk (load_carried.h). Results come from the caller, so every
 * size and offset in them is checked.
 */
#include "adapters/load/load_carried.h"
#include "worker/load/absent.h"
#include <inttypes.h>

static void put_u64(st_json *json, const char *name, uint64_t value)
{
    st_json_name(json, name);
    st_json_u64(json, value);
}

/* ---- staging ---- */

typedef struct bad_rows {
    const load_job *job;
    const wk_staged *staged;
    uint64_t *skipped;
    st_json *json;
} bad_rows;

static sluice_status put_bad(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                             sluice_error *err)
{
    const bad_rows *rows = context;
    const uint64_t most = rows->job->spec->options->max_errors;

    (void)record, (void)ret_enough;
    if ((*rows->skipped)++ == most) {
        sluice_status status = load_fail(rows->job, fault, err);
        pf_hint(err, "this is bad row number %" PRIu64 " of the part, and --max-errors allows %" PRIu64, most + 1,
                most);
        return status;
    }
    st_json_object(rows->json);
    put_u64(rows->json, "offset", load_offset_of(rows->job, rows->staged, fault));
    put_u64(rows->json, "line", fault->line);
    put_u64(rows->json, "code", fault->code);
    st_json_named_text(rows->json, "text", fault->text);
    st_json_object_end(rows->json);
    return SLUICE_OK;
}

sluice_status load_carried_put(load_job *job, uint32_t item, uint64_t *skipped, st_json *json, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    pf_buffer absent = {0};
    uint64_t size = 0;

    st_json_object(json);
    st_json_name(json, "bad");
    st_json_array(json);
    PF_TRY(load_rejects_each(job, item, put_bad, &(bad_rows){job, &job->catalogue.items[item], skipped, json}, err));
    st_json_array_end(json);
    load_side_file(job, "absent", item, name);
    sluice_status status = wk_absent_export(&job->runner.spool, name, &absent, &size, err);
    if (status == SLUICE_OK && size > 0) {
        put_u64(json, "absent_bytes", size);
        st_json_name(json, "absent");
        st_json_bytes_text(json, absent.data, absent.length);
    }
    st_json_object_end(json);
    pf_buffer_free(&absent);
    return status;
}

/* ---- committing ---- */

static sluice_status malformed(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a part's result is malformed");
}

static sluice_status take_bad(const cJSON *carried, wk_staged *staged, sluice_error *err)
{
    const cJSON *list = NULL;

    PF_TRY(st_json_get_array(carried, "bad", &list, err));
    if (staged->bad_count > 0 || staged->records > UINT32_MAX)
        return malformed(err);
    PF_TRY(PF_NEW(staged->bad, (size_t)cJSON_GetArraySize(list) + 1, err));
    for (const cJSON *bad = list->child; bad; bad = bad->next) {
        uint64_t offset = 0;
        PF_TRY(load_fault_of_carried(bad, &(wk_fault){0}, err));
        PF_TRY(st_json_get_u64(bad, "offset", &offset, err));
        if (offset >= staged->records || (staged->bad_count > 0 && offset <= staged->bad[staged->bad_count - 1]))
            return malformed(err);
        staged->bad[staged->bad_count++] = (uint32_t)offset;
    }
    return staged->add.fragment.rows + staged->bad_count == staged->records ? SLUICE_OK : malformed(err);
}

static sluice_status take_absent(const load_job *job, uint32_t item, const cJSON *carried, sluice_error *err)
{
    const wk_staged *staged = &job->catalogue.items[item];
    const uint64_t columns = job->files[staged->argument].columns.type->property_count + 2;
    const char *text = NULL;
    char name[WK_SPOOL_NAME];
    uint64_t size = 0;

    PF_TRY(st_json_get_u64(carried, "absent_bytes", &size, err));
    PF_TRY(st_json_get_text(carried, "absent", &text, err));
    if (size > staged->add.fragment.rows * wk_rows_absent_stride((uint32_t)columns))
        return malformed(err);
    load_side_file(job, "absent", item, name);
    bool exists = false; /* the driver has restored it for its workers */
    PF_TRY(wk_spool_has(&job->runner.spool, name, &exists, err));
    return exists ? SLUICE_OK : wk_absent_import(&job->runner.spool, name, text, size, err);
}

sluice_status load_carried_take(load_job *job, uint32_t item, const cJSON *carried, sluice_error *err)
{
    wk_staged *staged = &job->catalogue.items[item];

    PF_TRY(take_bad(carried, staged, err));
    return job->spec->mode->lists_absent && staged->add.fragment.rows > 0 ? take_absent(job, item, carried, err)
                                                                          : SLUICE_OK;
}
