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
#define CHOICE_ROWS 1024u

uint64_t wk_neighbourhood_edges(uint64_t most)
{
    return pf_memory_part(MEMORY_PART, EDGES_LEAST * WK_EDGE_BYTES, most * WK_EDGE_BYTES) / WK_EDGE_BYTES;
}

typedef struct building {
    const wk_neighbourhood *work;
    st_adjacency_cover *covers;
    st_sorter *near;
    uint64_t **far; /* per fragment, by position */
    uint64_t edges;
    uint32_t piece, piece_count;
    const pf_map *pieces; /* to be joined */
    st_run_info *info;
    const char *name; /* of a piece */
} building;

static sluice_status end_column(st_fragment *fragment, uint32_t batch, const char *name, uint64_t table,
                                st_column *ret_column, sluice_error *err)
{
    int at = st_fragment_find_name(fragment, name);
    if (at < 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %" PRIu64 " lacks an endpoint", table);
    return st_fragment_column(fragment, batch, (uint32_t)at, ret_column, err);
}

/* Gives the sorter the hashes in the piece's range. Without a branch, since the outcomes are random. */
static sluice_status add_near(building *b, const uint64_t *hashes, uint64_t rows, uint64_t position, sluice_error *err)
{
    st_run_entry chosen[CHOICE_ROWS];

    if (b->piece_count == 1)
        return st_sorter_add(b->near, 0, hashes, rows, position, err);
    for (uint64_t row = 0; row < rows;) {
        const uint64_t end = rows - row < CHOICE_ROWS ? rows : row + CHOICE_ROWS;
        uint64_t count = 0;
        for (; row < end; row++) {
            chosen[count] = (st_run_entry){.hash = hashes[row], .position = position + row};
            count += (hashes[row] >> 32) * b->piece_count >> 32 == b->piece;
        }
        PF_TRY(st_sorter_add_entries(b->near, 0, chosen, count, err));
    }
    return SLUICE_OK;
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
    PF_TRY(add_near(b, hashes, rows, (uint64_t)ordinal << 32 | first, err));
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

bool wk_neighbourhood_serves_as_runs(const wk_neighbourhood *work)
{
    return format_of(work) > 1;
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
        if (b->pieces)
            status = st_adjacency_join(work->volume, format_of(work), work->table, name, work->direction, b->covers,
                                       work->count, b->pieces, b->piece_count, b->info, &error);
        else
            status = st_adjacency_write(work->volume, format_of(work), work->table, name, work->direction, b->covers,
                                        work->count, near, edges, (const uint64_t *const *)b->far, b->info, &error);
    }
    if (status == SLUICE_ALREADY_EXISTS)
        return pf_fail(err, SLUICE_INTERNAL, "an adjacency file was tried %u times without success", work->tries);
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

static sluice_status write_piece(void *context, const st_run_source *near, uint64_t edges, sluice_error *err)
{
    const building *b = context;
    wk_spool_file file;
    st_output output = {0};

    PF_TRY(wk_spool_begin(b->work->spool, b->name, &file, err));
    sluice_status status = st_output_borrow(file.file, &output, err);
    if (status == SLUICE_OK)
        status = st_adjacency_write_piece(&output, b->covers, b->work->count, near, edges,
                                          (const uint64_t *const *)b->far, err);
    st_output_abandon(&output);
    if (status == SLUICE_OK)
        return wk_spool_end(&file, NULL, err);
    wk_spool_abandon(&file);
    return status;
}

static sluice_status list_covers(building *b, sluice_error *err)
{
    PF_TRY(PF_NEW(b->covers, (size_t)b->work->count + 1, err));
    for (uint32_t i = 0; i < b->work->count; i++) {
        const st_fragment_info *info = &b->work->fragments[i]->fragment;
        if (info->rows > UINT32_MAX || !pf_add_u64(b->edges, info->rows, &b->edges))
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "adjacency of too many edges");
        (void)snprintf(b->covers[i].fragment, sizeof b->covers[i].fragment, "%s", info->name);
        b->covers[i].rows = info->rows;
    }
    return SLUICE_OK;
}

/* Hashes and sorts the edges of b->piece for `use`. */
static sluice_status build(building *b, st_sorted_fn *use, sluice_error *err)
{
    const wk_neighbourhood *work = b->work;
    sluice_status status;

    PF_GOTO(status, done, list_covers(b, err));
    PF_GOTO(status, done, PF_NEW(b->far, (size_t)work->count + 1, err));
    /* Nodes of high degree make ranges unequal. Room that is not used is not touched. */
    const uint64_t expected = b->piece_count > 1 ? b->edges / b->piece_count * 2 : b->edges;
    PF_GOTO(status, done,
            st_sorter_open(work->volume, work->spool ? work->spool->folder : NULL, 1, expected, &b->near, err));
    for (uint32_t i = 0; i < work->count; i++)
        PF_GOTO(status, done, hash_fragment(b, i, err));
    status = st_sorter_read(b->near, 0, use, b, err);
done:
    for (uint32_t i = 0; b->far && i < work->count; i++)
        free(b->far[i]);
    free(b->far);
    free(b->covers);
    st_sorter_close(b->near);
    return status;
}

sluice_status wk_neighbourhood_write(const wk_neighbourhood *work, st_run_info *ret_info, sluice_error *err)
{
    return build(&(building){.work = work, .piece_count = 1, .info = ret_info}, write_file, err);
}

sluice_status wk_neighbourhood_piece(const wk_neighbourhood *work, uint32_t index, uint32_t count, const char *name,
                                     sluice_error *err)
{
    PF_ASSERT(index < count && work->spool);
    return build(&(building){.work = work, .piece = index, .piece_count = count, .name = name}, write_piece, err);
}

sluice_status wk_neighbourhood_join(const wk_neighbourhood *work, const pf_map *pieces, uint32_t count,
                                    st_run_info *ret_info, sluice_error *err)
{
    building b = {.work = work, .pieces = pieces, .piece_count = count, .info = ret_info};
    sluice_status status = list_covers(&b, err);
    if (status == SLUICE_OK)
        status = write_file(&b, NULL, b.edges, err);
    free(b.covers);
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

sluice_status wk_neighbourhood_attach(const wk_cover *cover, st_edit_add *add, sluice_error *err)
{
    const bool lacks = wk_lacks_end_runs(add);

    add->index = cover->index;
    if (lacks)
        PF_TRY(insert_end_runs(add, err));
    for (uint32_t i = 0; i < add->run_count; i++) {
        st_run_ref *run = &add->runs[i];
        const st_run_info *file = run->use == ST_RUN_TO ? &add->index.in : &add->index.out;
        st_run_info shared;
        if ((run->use != ST_RUN_FROM && run->use != ST_RUN_TO) ||
            !(lacks || wk_neighbourhood_is_runs(add->fragment.rows) || st_run_is_adjacency(&run->info, NULL)))
            continue;
        if (cover->serves_as_runs && st_adjacency_name_run(file, add->index.ordinal, add->fragment.rows, &shared))
            run->info = shared;
        PF_ALWAYS(run->info.name[0] != '\0');
    }
    return SLUICE_OK;
}
