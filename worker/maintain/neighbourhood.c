#include "worker/maintain/neighbourhood.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/fragment.h"
#include "store/fragment/key.h"
#include "store/fragment/sorter.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEMORY_PART 2u
#define EDGES_LEAST UINT64_C(65536)

uint64_t wk_neighbourhood_edges(uint64_t most)
{
    return pf_memory_part(MEMORY_PART, EDGES_LEAST * WK_EDGE_BYTES, most * WK_EDGE_BYTES) / WK_EDGE_BYTES;
}

typedef struct building {
    const wk_neighbourhood *work;
    st_adjacency_cover *covers;
    st_sorter *near;
    uint64_t **far; /* per fragment, by position */
    st_run_info *info;
} building;

static sluice_status end_column(st_fragment *fragment, uint32_t batch, const char *name, uint64_t table,
                                st_column *ret_column, sluice_error *err)
{
    int at = st_fragment_find_name(fragment, name);
    if (at < 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %" PRIu64 " lacks an endpoint", table);
    return st_fragment_column(fragment, batch, (uint32_t)at, ret_column, err);
}

static sluice_status hash_batch(building *b, st_fragment *fragment, uint32_t batch, uint32_t ordinal, uint64_t first,
                                sluice_error *err)
{
    const wk_neighbourhood *work = b->work;
    bool out = work->direction == ST_ADJACENCY_OUT;
    uint64_t rows = st_fragment_batch_rows(fragment, batch);
    st_column near, far;
    const st_column *key[1] = {&near};
    PF_TRY(end_column(fragment, batch, out ? "from" : "to", work->table, &near, err));
    PF_TRY(end_column(fragment, batch, out ? "to" : "from", work->table, &far, err));
    uint64_t *hashes = b->far[ordinal] + first;
    st_key_hash_rows(key, 1, rows, hashes);
    PF_TRY(st_sorter_add(b->near, 0, hashes, rows, (uint64_t)ordinal << 32 | first, err));
    key[0] = &far;
    st_key_hash_rows(key, 1, rows, hashes);
    return SLUICE_OK;
}

static sluice_status hash_fragment(building *b, uint32_t ordinal, sluice_error *err)
{
    const wk_neighbourhood *work = b->work;
    const st_fragment_info *info = &work->fragments[ordinal]->fragment;
    st_fragment *fragment = NULL;
    uint64_t first = 0;
    sluice_status status = SLUICE_OK;
    (void)snprintf(b->covers[ordinal].fragment, sizeof b->covers[ordinal].fragment, "%s", info->name);
    b->covers[ordinal].rows = info->rows;
    b->far[ordinal] = malloc((info->rows + 1) * sizeof(uint64_t));
    if (!b->far[ordinal])
        return pf_fail_memory(err);
    pf_memory_to_fill(b->far[ordinal], info->rows * sizeof(uint64_t));
    PF_TRY(st_fragment_open(work->volume, work->table, info, &fragment, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment) && status == SLUICE_OK; batch++) {
        status = hash_batch(b, fragment, batch, ordinal, first, err);
        first += st_fragment_batch_rows(fragment, batch);
        st_fragment_drop_unpacked(fragment);
    }
    st_fragment_close(fragment);
    if (status == SLUICE_OK && work->advance)
        work->advance(work->advance_context, info->rows, info->bytes);
    return status;
}

/* A handle may be older than an upgrade; a run that is adjacency proves one, and needs a successor. */
static unsigned format_of(const wk_neighbourhood *work)
{
    for (uint32_t i = 0; i < work->count && work->graph_format < 2; i++)
        for (uint32_t r = 0; r < work->fragments[i]->run_count; r++)
            if (st_run_is_adjacency(&work->fragments[i]->runs[r].info, NULL))
                return 2;
    return work->graph_format;
}

/* Under the first name that no earlier try has taken. */
static sluice_status write_file(void *context, const st_run_source *near, uint64_t edges, sluice_error *err)
{
    const building *b = context;
    const wk_neighbourhood *work = b->work;
    sluice_error error = {0};
    sluice_status status = SLUICE_ALREADY_EXISTS;
    for (uint32_t i = 0; i < work->tries && status == SLUICE_ALREADY_EXISTS; i++) {
        char name[sizeof b->info->name];
        (void)snprintf(name, sizeof name, "%s%" PRIu64 ".%s", work->prefix, work->number + i,
                       work->direction == ST_ADJACENCY_OUT ? "out" : "in");
        status = st_adjacency_write(work->volume, format_of(work), work->table, name, work->direction, b->covers,
                                    work->count, near, edges, (const uint64_t *const *)b->far, b->info, &error);
    }
    if (status == SLUICE_ALREADY_EXISTS)
        return pf_fail(err, SLUICE_INTERNAL, "an adjacency file was tried %u times without success", work->tries);
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

sluice_status wk_neighbourhood_write(const wk_neighbourhood *work, st_run_info *ret_info, sluice_error *err)
{
    building b = {.work = work, .info = ret_info};
    uint64_t edges = 0;
    sluice_status status;
    for (uint32_t i = 0; i < work->count; i++) {
        const st_fragment_info *info = &work->fragments[i]->fragment;
        if (info->rows > UINT32_MAX || !pf_add_u64(edges, info->rows, &edges))
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "adjacency of too many edges");
    }
    b.covers = calloc((size_t)work->count + 1, sizeof *b.covers);
    b.far = calloc((size_t)work->count + 1, sizeof *b.far);
    if (!b.covers || !b.far) {
        status = pf_fail_memory(err);
        goto done;
    }
    PF_GOTO(status, done,
            st_sorter_open(work->volume, work->spool ? work->spool->folder : NULL, 1, edges, &b.near, err));
    for (uint32_t i = 0; i < work->count; i++)
        PF_GOTO(status, done, hash_fragment(&b, i, err));
    status = st_sorter_read(b.near, 0, write_file, &b, err);
done:
    for (uint32_t i = 0; b.far && i < work->count; i++)
        free(b.far[i]);
    free(b.far);
    free(b.covers);
    st_sorter_close(b.near);
    return status;
}

bool wk_neighbourhood_is_runs(uint64_t rows)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_TEST_ADJACENCY_RUNS");
    if (text && strcmp(text, "1") == 0)
        return true;
#endif
    return rows >= WK_COVER_EDGES / 16;
}

bool wk_lacks_end_runs(const st_edit_add *add)
{
    for (uint32_t i = 0; i < add->run_count; i++)
        if (add->runs[i].use == ST_RUN_FROM)
            return false;
    return true;
}

/* Empty ones, in the order of wk_run_plans. */
static sluice_status insert_end_runs(st_edit_add *add, sluice_error *err)
{
    const uint32_t at = add->run_count > 0 && add->runs[0].use == ST_RUN_KEY;

    PF_TRY(PF_RESIZE(add->runs, (size_t)add->run_count + 2, err));
    memmove(add->runs + at + 2, add->runs + at, (add->run_count - at) * sizeof *add->runs);
    add->runs[at] = (st_run_ref){.use = ST_RUN_FROM};
    add->runs[at + 1] = (st_run_ref){.use = ST_RUN_TO};
    add->run_count += 2;
    return SLUICE_OK;
}

sluice_status wk_neighbourhood_replace_runs(pf_volume *volume, uint64_t table, st_edit_add *add, sluice_error *err)
{
    const bool lacks = wk_lacks_end_runs(add);

    if (lacks)
        PF_TRY(insert_end_runs(add, err));
    for (uint32_t i = 0; i < add->run_count; i++) {
        st_run_ref *run = &add->runs[i];
        bool in = run->use == ST_RUN_TO;
        const st_run_info *file = in ? &add->index.in : &add->index.out;
        st_adjacency *adjacency = NULL;
        st_run_info shared;
        if ((!in && run->use != ST_RUN_FROM) ||
            !(lacks || wk_neighbourhood_is_runs(add->fragment.rows) || st_run_is_adjacency(&run->info, NULL)))
            continue;
        PF_TRY(st_adjacency_open(volume, table, file, in ? ST_ADJACENCY_IN : ST_ADJACENCY_OUT, &adjacency, err));
        if (st_adjacency_as_run(adjacency, file, add->index.ordinal, &shared))
            run->info = shared;
        st_adjacency_close(adjacency);
        PF_ALWAYS(run->info.name[0] != '\0');
    }
    return SLUICE_OK;
}
