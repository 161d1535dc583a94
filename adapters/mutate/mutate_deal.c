/*
 * Dealing the records of a large mutation into batches (mutate_bulk.h).
 *
 * A batch has consecutive records of one type, except that all records with the same key hash go into the batch of the
 * first. New rows therefore keep the order of the text. The pass over the sorted hashes also finds each key in the runs
 * of the base, so that a batch need not search for it.
 */
#include "adapters/mutate/mutate_bulk.h"
#include "adapters/mutate/mutate_pieces.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/sorter.h"
#include "worker/load/stream.h"
#include <stdlib.h>

#define MODEL_PART  4u   /* of the process's memory, for the model of a wide commit */
#define MODEL_BYTES 512u /* for each record, besides its values */
#define BATCH_BYTES (UINT32_C(16) << 20)

/* SLUICE_TEST_BULK=1 in builds with failpoints: every mutation is large, and has several batches. */
static uint32_t batch_records(const mut_text *text)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return text->count / 4 + 1;
#endif
    (void)text;
    return MUT_BATCH_RECORDS;
}

/* Reads records until they name enough tables for a wide commit. A single model will find a faulty one again. */
static sluice_status check_narrow(mut_job *job, bool *ret_narrow, sluice_error *err)
{
    uint32_t tables = 0;
    bool *named;
    PF_TRY(PF_ARENA_NEW(&job->write->arena, named, job->type_count, err));
    *ret_narrow = true;
    for (job->record = 1; job->record <= job->text->count && *ret_narrow; job->record++) {
        mut_record record;
        st_datum keys[ST_KEY_LEAVES_MAX];
        PF_TRY(job->text->source->read_identity(job, &record, keys, err));
        if (!mut_failed(job) && !named[record.type - job->types]) {
            named[record.type - job->types] = true;
            tables++;
        }
        *ret_narrow = !mut_failed(job) && mut_wide_bytes(job, tables) / MUT_LEAST_ROW_BYTES < job->text->count;
        if (job->record % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(job->watch, 0, err));
    }
    job->fault = (wk_fault){0};
    return SLUICE_OK;
}

sluice_status mut_check_large(mut_job *job, bool *ret_large, sluice_error *err)
{
    const mut_text *text = job->text;
    const bool forced = batch_records(text) != MUT_BATCH_RECORDS;
    *ret_large = text->count > (forced ? 0 : MUT_SMALL_RECORDS);
    if (!*ret_large || forced || mut_wide_bytes(job, job->type_count) / MUT_LEAST_ROW_BYTES < text->count)
        return SLUICE_OK;
    uint64_t bytes = 0;
    for (uint32_t i = 1; i <= text->count; i++)
        bytes += text->lines[i].length + MODEL_BYTES;
    return bytes > pf_memory_part(MODEL_PART, 0, UINT64_MAX) ? SLUICE_OK : check_narrow(job, ret_large, err);
}

typedef struct open_batch {
    uint32_t index, records, bytes;
} open_batch;

typedef struct dealer {
    mut_bulk *bulk;
    mut_line *lines; /* until the batches are linked, `next` is the index of the record's batch */
    uint32_t each, dealt;
    st_sorter *sorter; /* a run per type */
    open_batch *open;  /* per type */
    mut_type *type;    /* whose run is being read */
} dealer;

/* ---- hashing ---- */

static sluice_status deal_record(dealer *deal, sluice_error *err)
{
    mut_job *job = deal->bulk->job;
    pf_buffer *batches = &deal->bulk->batches;
    st_datum keys[ST_KEY_LEAVES_MAX];
    mut_record record;
    uint64_t hash = 0;
    PF_TRY(job->text->source->read_identity(job, &record, keys, err));
    if (mut_failed(job))
        return SLUICE_OK;
    const bool has_key = record.op != MUT_INSERT || record.type->key_count > 0;
    if (has_key)
        PF_TRY(mut_hash_key(job, &record, &hash, err));
    if (mut_failed(job))
        return SLUICE_OK;
    const uint32_t type = (uint32_t)(record.type - job->types);
    mut_line *line = &deal->lines[++deal->dealt];
    open_batch *batch = &deal->open[type];
    if (batch->records == 0 || batch->records == deal->each || batch->bytes >= BATCH_BYTES) {
        *batch = (open_batch){.index = (uint32_t)(batches->length / sizeof(mut_batch))};
        PF_TRY(pf_buffer_append(batches, &(mut_batch){.type = type}, sizeof(mut_batch), err));
    }
    batch->records++;
    batch->bytes += line->length;
    line->next = batch->index;
    line->place = MUT_NOT_JOINED;
    return has_key ? st_sorter_add(deal->sorter, type, &hash, 1, deal->dealt, err) : SLUICE_OK;
}

/* ---- joining ---- */

/* Several rows with one hash, and positions of a damaged run, are left to the batch's own lookup. */
static sluice_status find_place(const mut_type *type, wk_lookup *lookup, uint64_t hash, wk_places *found,
                                uint64_t *ret_place, sluice_error *err)
{
    found->count = 0;
    PF_TRY(wk_lookup_find(lookup, hash, false, found, err));
    const wk_place *only = found->count == 1 ? found->items : NULL;
    if (found->count == 0)
        *ret_place = ST_NOWHERE;
    else if (only && only->position < type->reader->list.fragments[only->fragment].fragment.rows)
        *ret_place = ST_PLACE(only->fragment, only->position);
    return SLUICE_OK;
}

static sluice_status join_keys(void *context, const st_run_source *source, uint64_t total, sluice_error *err)
{
    const dealer *deal = context;
    const mut_job *job = deal->bulk->job;
    const st_run_entry *entries = NULL;
    const mut_line *first = NULL; /* with the hash at hand */
    uint64_t hash = 0;
    wk_side *base = NULL;
    wk_lookup *lookup = NULL;
    wk_places found = {0};
    sluice_status status = SLUICE_OK;
    if (deal->type->key_count > 0) {
        PF_TRY(wk_side_of_base(job->write->base, deal->type->def, &base, err));
        PF_GOTO(status, done, wk_lookup_open(base, ST_RUN_KEY, 0, (wk_range){0, UINT64_MAX}, total, &lookup, err));
    }
    for (uint64_t count = 1; count > 0;) {
        PF_GOTO(status, done, source->next(source->context, &entries, &count, err));
        for (uint64_t i = 0; i < count; i++) {
            mut_line *line = &deal->lines[entries[i].position];
            if (i % ST_WATCH_ROWS == 0)
                PF_GOTO(status, done, st_watch_step(job->watch, 0, err));
            if (first && entries[i].hash == hash) {
                line->next = first->next;
                line->place = first->place;
                continue;
            }
            first = line;
            hash = entries[i].hash;
            if (lookup)
                PF_GOTO(status, done, find_place(deal->type, lookup, hash, &found, &line->place, err));
        }
    }
done:
    wk_places_free(&found);
    wk_lookup_close(lookup);
    wk_side_close(base);
    return status;
}

static sluice_status deal_all(dealer *deal, sluice_error *err)
{
    mut_job *job = deal->bulk->job;
    for (job->record = 1; job->record <= job->text->count && !mut_failed(job); job->record++) {
        PF_TRY(deal_record(deal, err));
        if (job->record % ST_WATCH_ROWS == 0)
            PF_TRY(st_watch_step(job->watch, ST_WATCH_ROWS / 2, err));
    }
    for (uint32_t i = 0; i < job->type_count; i++) {
        st_table_reader *reader = NULL;
        if (deal->open[i].records == 0)
            continue;
        deal->type = &job->types[i];
        PF_TRY(mut_reader(job, deal->type, &reader, err));
        PF_TRY(st_sorter_read(deal->sorter, i, join_keys, deal, err));
    }
    mut_batch *batches = (void *)deal->bulk->batches.data;
    for (uint32_t record = deal->dealt; record > 0; record--) {
        mut_batch *batch = &batches[deal->lines[record].next];
        deal->lines[record].next = batch->first;
        batch->first = record;
        batch->records++;
    }
    return SLUICE_OK;
}

sluice_status mut_deal(mut_bulk *bulk, sluice_error *err)
{
    mut_job *job = bulk->job;
    dealer deal = {.bulk = bulk, .lines = job->text->lines, .each = batch_records(job->text)};
    PF_TRY(co_write_need_attempt(job->write, err));
    PF_TRY(st_sorter_open(st_graph_volume(job->graph), job->write->attempt->folder, job->type_count, 0, &deal.sorter,
                          err));
    deal.open = calloc((size_t)job->type_count + 1, sizeof *deal.open);
    sluice_status status = deal.open ? deal_all(&deal, err) : pf_fail_memory(err);
    st_sorter_close(deal.sorter);
    free(deal.open);
    return status;
}

sluice_status mut_deal_pieces(mut_bulk *bulk, sluice_error *err)
{
    const mut_spool *spool = bulk->job->text->spool;
    mut_batch *batch = NULL;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < spool->pieces.count; i++) {
        const mut_piece *piece = &spool->pieces.items[i];
        if (piece->fragment != MUT_INSERTS)
            continue;
        if (!batch || batch->type != piece->type || batch->records + piece->rows > 2 * spool->piece_rows ||
            bytes >= BATCH_BYTES) {
            PF_TRY(mut_reader(bulk->job, &bulk->job->types[piece->type], &(st_table_reader *){0}, err));
            PF_TRY(pf_buffer_append(&bulk->batches, &(mut_batch){.type = piece->type, .first = i}, sizeof *batch, err));
            batch = (mut_batch *)(void *)(bulk->batches.data + bulk->batches.length) - 1;
            bytes = 0;
        }
        batch->records += piece->rows;
        bytes += piece->length + piece->rows * mut_insert_bytes(&spool->schema->types[piece->type]);
    }
    return SLUICE_OK;
}
