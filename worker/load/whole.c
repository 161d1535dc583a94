#include "worker/load/whole.h"

#include "platform/check.h"
#include "worker/load/upsert.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct making {
    const wk_whole *request;
    const wk_staged *staged;
    bool known;     /* the base has some of the rows, */
    bool rewritten; /* and there are unique tuples: a fragment of whole rows is written */
    wk_upsert upsert;
    wk_upsert_output out;
    bool *is_probed; /* per column */
    uint64_t low, high;
    wk_base *bases;
    uint64_t *places;
    wk_events weak;
    wk_spool_file bases_file;
} making;

static void bases_name(const char *stem, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "%s-bases", stem);
}

/* ---- one row ---- */

static sluice_status judge_new(making *m, uint64_t position, sluice_error *err)
{
    const uint32_t property = wk_upsert_missing(&m->upsert, position);
    const wk_event event = {
        .probe = WK_WEAK_LACKS, .item = m->request->item, .position = position, .other_item = property};
    return property == WK_UPSERT_NONE ? SLUICE_OK : wk_events_add(&m->weak, &event, err);
}

static sluice_status write_row(making *m, uint64_t position, sluice_error *err)
{
    wk_base *base = &m->bases[position - m->low];
    wk_upsert_change change = {0};

    PF_TRY(base->place == WK_MATCH_NONE ? wk_upsert_copy(&m->upsert, position, &m->out, err)
                                        : wk_upsert_complete(&m->upsert, position, base->place, &m->out, &change, err));
    base->changes = change.tuples;
    return wk_upsert_keep_row(&m->out, err);
}

/* ---- slices ---- */

static sluice_status make_slice(making *m, sluice_error *err)
{
    const wk_whole *request = m->request;
    uint64_t count = m->high - m->low, found = 0;

    PF_TRY(wk_upsert_select(&m->upsert, request->absent, m->low, m->high, err));
    memset(m->places, 0xff, count * sizeof *m->places);
    if (m->known)
        PF_TRY(wk_match_rows(&m->upsert.slice, m->places, &found, err));
    for (uint64_t i = 0; i < count; i++)
        m->bases[i] = (wk_base){.place = m->places[i]};
    for (uint64_t position = m->low; position < m->high; position++) {
        if (m->places[position - m->low] == WK_MATCH_NONE)
            PF_TRY(judge_new(m, position, err));
        if (m->rewritten)
            PF_TRY(write_row(m, position, err));
    }
    return m->known ? wk_spool_append(&m->bases_file, m->bases, count * sizeof *m->bases, err) : SLUICE_OK;
}

static sluice_status make_slices(making *m, sluice_error *err)
{
    uint64_t rows = m->staged->add.fragment.rows;

    for (m->low = 0; m->low < rows; m->low = m->high) {
        m->high = rows - m->low > m->request->slice ? m->low + m->request->slice : rows;
        PF_TRY(make_slice(m, err));
    }
    return m->rewritten ? wk_upsert_flush(&m->out, err) : SLUICE_OK;
}

/* ---- all of it ---- */

/* The probes read only keys and unique tuples, so the stored values of other columns are not copied. */
static sluice_status choose_columns(making *m, sluice_error *err)
{
    const st_type_def *type = m->request->type;
    wk_upsert *upsert = &m->upsert;

    PF_TRY(PF_NEW(m->is_probed, upsert->count, err));
    for (uint32_t i = 0; i < upsert->count; i++)
        m->is_probed[i] = upsert->in_key[i] || st_properties_needs(&upsert->stored_row, i);
    for (uint32_t u = 0; u < type->unique_count; u++)
        for (uint32_t i = 0; i < type->uniques[u].count; i++)
            m->is_probed[type->uniques[u].properties[i] + upsert->endpoints] = true;
    upsert->only = m->is_probed;
    return SLUICE_OK;
}

static sluice_status open_rewriting(making *m, sluice_error *err)
{
    wk_sink_setup setup = {
        .count = m->upsert.count, .number = m->request->number, .expected = m->staged->add.fragment.rows};

    for (uint32_t i = m->upsert.endpoints; i < m->upsert.count; i++)
        m->upsert.specs[i].nullable = true; /* of a weak row a value may be missing */
    PF_TRY(wk_upsert_open_rows(&m->upsert, err));
    PF_TRY(choose_columns(m, err));
    return wk_upsert_output_open(&m->out, &m->upsert, m->request->prefix, &setup, err);
}

static sluice_status open_all(making *m, sluice_error *err)
{
    const wk_whole *request = m->request;
    uint64_t rows = m->staged->add.fragment.rows, room = rows < request->slice ? rows : request->slice;
    const wk_match match = {.spool = request->spool,
                            .plan = request->plan,
                            .schema = request->schema,
                            .type = request->type,
                            .base = request->base,
                            .staged = request->staged,
                            .high = rows,
                            .has_few_rows = request->has_few_rows};
    char name[WK_SPOOL_NAME];
    uint64_t found = 0;

    PF_TRY(wk_upsert_open(&m->upsert, &match, err));
    m->places = malloc((room + 1) * sizeof *m->places);
    m->bases = malloc((room + 1) * sizeof *m->bases);
    if (m->places == NULL || m->bases == NULL)
        return pf_fail_memory(err);
    if (wk_type_has_key(request->type)) /* else the rows are edges that move, which are all new */
        PF_TRY(wk_match_rows(&match, NULL, &found, err));
    m->known = found > 0;
    m->rewritten = m->known && request->type->unique_count > 0;
    PF_TRY(wk_events_begin(request->spool, request->weak, &m->weak, err));
    bases_name(request->stem, name);
    if (m->known)
        PF_TRY(wk_spool_begin(request->spool, name, &m->bases_file, err));
    return m->rewritten ? open_rewriting(m, err) : SLUICE_OK;
}

static sluice_status finish(making *m, wk_staged *whole, sluice_error *err)
{
    pf_buffer buffer = {0};
    sluice_status status = SLUICE_OK;

    if (m->bases_file.file)
        PF_TRY(wk_spool_end(&m->bases_file, NULL, err));
    PF_TRY(wk_events_end(&m->weak, err));
    PF_GOTO(status, done, wk_staged_encode(m->staged, &buffer, err));
    PF_GOTO(status, done, wk_staged_decode(buffer.data, buffer.length, whole, err));
    if (m->rewritten) {
        free(whole->add.runs);
        whole->add = (st_edit_add){0};
        status = wk_sink_finish(m->out.sink, &whole->add, err);
    }
done:
    pf_buffer_free(&buffer);
    return status;
}

static void close_all(making *m)
{
    if (m->bases_file.file)
        wk_spool_abandon(&m->bases_file);
    if (m->weak.file.file)
        wk_events_abandon(&m->weak);
    free(m->is_probed);
    free(m->places);
    free(m->bases);
    wk_upsert_output_close(&m->out);
    wk_upsert_close(&m->upsert);
}

sluice_status wk_whole_make(const wk_whole *request, wk_staged *ret_whole, sluice_error *err)
{
    making m = {.request = request, .staged = request->staged};
    sluice_status status;

    *ret_whole = (wk_staged){0};
    PF_GOTO(status, done, open_all(&m, err));
    PF_GOTO(status, done, make_slices(&m, err));
    PF_GOTO(status, done, finish(&m, ret_whole, err));
done:
    close_all(&m);
    if (status != SLUICE_OK)
        wk_staged_free(ret_whole);
    return status;
}

void wk_weak_fault(const st_type_def *type, const wk_event *event, wk_fault *ret_fault)
{
    PF_ASSERT(event->probe == WK_WEAK_LACKS);
    wk_upsert_fault_missing(type, event->other_item, ret_fault);
}

/* ---- where the base has the rows ---- */

sluice_status wk_bases_open(const wk_spool *spool, const char *stem, pf_file **ret_file, sluice_error *err)
{
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
    sluice_error error;

    *ret_file = NULL;
    bases_name(stem, name);
    wk_spool_path(spool, name, path);
    sluice_status status = pf_open(spool->volume, path, PF_READ, ret_file, &error);
    if (status == SLUICE_NOT_FOUND)
        return SLUICE_OK;
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

sluice_status wk_bases_read(pf_file *file, uint64_t position, uint64_t count, wk_base *ret_bases, sluice_error *err)
{
    return pf_read_exact(file, position * sizeof *ret_bases, ret_bases, count * sizeof *ret_bases, err);
}
