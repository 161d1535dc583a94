#include "worker/maintain/neighbourhood.h"

#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/format/mix.h"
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
#define LARGE_EDGES (UINT64_C(256) << 10)

uint64_t wk_neighbourhood_edges(uint64_t most)
{
    return pf_memory_part(MEMORY_PART, EDGES_LEAST * WK_EDGE_BYTES, most * WK_EDGE_BYTES) / WK_EDGE_BYTES;
}

typedef struct building {
    const wk_neighbourhood *work;
    st_adjacency_cover *covers;
    st_sorter *near;
    pf_buffer batch;   /* of near hashes */
    uint64_t **hashes; /* of the far endpoints, per fragment, by position; NULL if they are carried or omitted */
    st_far_ends far;
    st_adjacency_directories directories;
    pf_buffer ranks[2]; /* of one batch, by end */
    bool too_wide;      /* to be carried */
    uint64_t edges;
    uint64_t ordinal, position; /* of the next edge */
    uint32_t piece, piece_count;
    const pf_map *pieces; /* to be joined */
    st_run_info *info;
    const char *name; /* of a piece */
} building;

static const st_directory_ref *directory_of(const building *b, uint32_t end)
{
    return end == (b->work->direction == ST_ADJACENCY_IN) ? &b->directories.near : &b->directories.far;
}

/* A coded endpoint is given as its ranks, like an integer key. */
static sluice_status read_end(building *b, st_fragment *fragment, uint32_t batch, uint32_t end, st_column *ret_column,
                              sluice_error *err)
{
    const int at = st_fragment_find_name(fragment, end == 0 ? "from" : "to");
    const uint64_t rows = st_fragment_batch_rows(fragment, batch);
    bool is_coded = false;

    if (at < 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %" PRIu64 " lacks an endpoint", b->work->table);
    if (directory_of(b, end)->keys == 0)
        return st_fragment_column(fragment, batch, (uint32_t)at, ret_column, err);
    PF_TRY(pf_buffer_reserve(&b->ranks[end], rows * sizeof(uint64_t), err));
    PF_TRY(st_fragment_ranks(fragment, batch, end, (void *)b->ranks[end].data, &is_coded, err));
    if (!is_coded ||
        !st_directory_refs_equal(directory_of(b, end), &st_fragment_codings(fragment)->ends[end].directory))
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %" PRIu64 " is not coded as its edit says",
                       b->work->table);
    *ret_column = (st_column){.type = ST_INT64, .length = rows, .values = b->ranks[end].data};
    return SLUICE_OK;
}

/* Widens the range of the carried keys. False: these cannot be carried. */
static bool admit_keys(st_far_ends *far, const st_column *keys)
{
    int64_t least = far->least, greatest = far->greatest;

    if (keys->validity || keys->type == ST_STRUCT || keys->type == ST_BOOL || !st_key_hash_is_exact(&keys, 1))
        return false;
    const bool narrow = st_type_width(keys->type) == 4;
    for (uint64_t i = 0; i < keys->length; i++) {
        const int64_t key = narrow ? ((const int32_t *)keys->values)[i] : ((const int64_t *)keys->values)[i];
        least = key < least ? key : least;
        greatest = key > greatest ? key : greatest;
    }
    far->least = least;
    far->greatest = greatest;
    return (uint64_t)greatest - (uint64_t)least <= UINT32_MAX;
}

/* Gives the sorter the edges in the piece's range. They are chosen without a branch, since the outcomes are random.
 * `carried`: their far keys, or NULL. */
static sluice_status add_near(building *b, const uint64_t *hashes, uint64_t rows, const st_column *carried,
                              sluice_error *err)
{
    const uint64_t width = UINT64_MAX / b->piece_count, low = b->piece * (width + 1);
    const uint64_t span = width < ~low ? width : ~low, key_bytes = carried ? st_type_width(carried->type) : 0;
    const uint64_t place = b->ordinal << (carried ? ST_CARRIED_POSITION_BITS : 32) | b->position;
    const uint8_t *keys = carried ? carried->values : NULL;
    st_run_entry entries[CHOICE_ROWS];
    uint32_t chosen[CHOICE_ROWS];

    for (uint64_t row = 0; row < rows;) {
        const uint64_t end = rows - row < CHOICE_ROWS ? rows : row + CHOICE_ROWS;
        uint64_t count = 0;
        for (; row < end; row++) {
            chosen[count] = (uint32_t)row;
            count += hashes[row] - low <= span;
        }
        for (uint64_t i = 0; i < count; i++) {
            const uint64_t at = chosen[i];
            entries[i].hash = hashes[at];
            entries[i].position = keys ? (place + at) << 32 | pf_get_u32(keys + at * key_bytes) : place + at;
        }
        PF_TRY(st_sorter_add_entries(b->near, 0, entries, count, err));
    }
    return SLUICE_OK;
}

static void hash_near(const building *b, const st_column *near, uint64_t *restrict hashes)
{
    if (b->directories.near.keys == 0) {
        st_key_hash_rows(&near, 1, near->length, hashes);
        return;
    }
    const uint64_t *ranks = near->values, spread = st_rank_spread(&b->directories.near);
    for (uint64_t i = 0; i < near->length; i++)
        hashes[i] = ranks[i] * spread;
}

static void hash_far(const building *b, const st_column *far, uint64_t *restrict hashes)
{
    if (b->directories.far.keys == 0) {
        st_key_hash_rows(&far, 1, far->length, hashes);
        return;
    }
    for (uint64_t i = 0; i < far->length; i++)
        hashes[i] = st_mix(((const uint64_t *)far->values)[i]);
}

/* If the edges are too wide, returns CANCELLED without setting `err`. */
static sluice_status hash_batch(void *context, const st_column ends[2], sluice_error *err)
{
    building *b = context;
    const bool out = b->work->direction == ST_ADJACENCY_OUT;
    const st_column *near = &ends[!out], *far = &ends[out];
    const bool carries = !b->hashes && !b->work->omits_far;

    PF_ALWAYS(near->length <= b->covers[b->ordinal].rows - b->position);
    if (b->hashes)
        hash_far(b, far, b->hashes[b->ordinal] + b->position);
    else if (carries && (b->too_wide = !admit_keys(&b->far, far)))
        return SLUICE_CANCELLED;
    PF_TRY(pf_buffer_reserve(&b->batch, near->length * sizeof(uint64_t), err));
    uint64_t *hashes = (void *)b->batch.data;
    hash_near(b, near, hashes);
    PF_TRY(add_near(b, hashes, near->length, carries ? far : NULL, err));
    b->position += near->length;
    return SLUICE_OK;
}

static sluice_status hash_fragment(building *b, sluice_error *err)
{
    const wk_neighbourhood *work = b->work;
    const st_fragment_info *info = &work->fragments[b->ordinal]->fragment;
    st_fragment *fragment = NULL;
    st_column ends[2] = {0};
    sluice_status status = SLUICE_OK;

    b->position = 0;
    if (b->hashes) {
        PF_TRY(PF_RESIZE(b->hashes[b->ordinal], info->rows + 1, err));
        pf_memory_to_fill(b->hashes[b->ordinal], info->rows * sizeof(uint64_t));
    }
    if (work->compaction.count > 0)
        return wk_compact_ends(&work->compaction, hash_batch, b, err);
    PF_TRY(st_fragment_open(work->volume, work->table, info, &fragment, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        if (!work->omits_far || work->direction == ST_ADJACENCY_OUT)
            PF_GOTO(status, done, read_end(b, fragment, batch, 0, &ends[0], err));
        if (!work->omits_far || work->direction == ST_ADJACENCY_IN)
            PF_GOTO(status, done, read_end(b, fragment, batch, 1, &ends[1], err));
        PF_GOTO(status, done, hash_batch(b, ends, err));
        st_fragment_drop_unpacked(fragment);
    }
done:
    st_fragment_close(fragment);
    return status;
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
        (void)snprintf(name, sizeof name, "%s%" PRIu64 "%s%s", work->prefix, work->number + i,
                       work->omits_far ? ST_ADJACENCY_NEAR_ONLY : ".",
                       work->direction == ST_ADJACENCY_OUT ? "out" : "in");
        if (b->pieces)
            status = st_adjacency_join(work->volume, work->table, name, work->direction, b->covers, work->count,
                                       &b->directories, b->pieces, b->piece_count, b->info, &error);
        else
            status = st_adjacency_write(work->volume, work->table, name, work->direction, b->covers, work->count, near,
                                        edges, b->far, b->info, &error);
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
        status = st_adjacency_write_piece(&output, b->covers, b->work->count, near, edges, b->far, err);
    st_output_abandon(&output);
    if (status == SLUICE_OK)
        return wk_spool_end(&file, NULL, err);
    wk_spool_abandon(&file);
    return status;
}

/* The directory that codes all of this endpoint in every fragment; zeroed if there is none. */
static st_directory_ref find_common_directory(const wk_neighbourhood *work, uint32_t end)
{
    st_directory_ref common = {0};

    for (uint32_t i = 0; i < work->count; i++) {
        const st_coding *coding = &work->fragments[i]->codings.ends[end];
        if (i == 0) { /* what follows the name is stored too */
            common = (st_directory_ref){"", coding->directory.keys, coding->directory.bytes, coding->directory.footer};
            memcpy(common.name, coding->directory.name, strlen(coding->directory.name));
        }
        if (coding->is_partial || !st_directory_refs_equal(&coding->directory, &common))
            return (st_directory_ref){0};
    }
    return common;
}

static sluice_status list_covers(building *b, sluice_error *err)
{
    const uint32_t near = b->work->direction == ST_ADJACENCY_IN;

    b->directories.near = find_common_directory(b->work, near);
    if (!b->work->omits_far)
        b->directories.far = find_common_directory(b->work, !near);
    PF_TRY(PF_NEW(b->covers, (size_t)b->work->count + 1, err));
    for (uint32_t i = 0; i < b->work->count; i++) {
        const st_fragment_info *info = &b->work->fragments[i]->fragment;
        if (info->rows > UINT32_MAX || !pf_add_u64(b->edges, info->rows, &b->edges))
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "adjacency of too many edges");
        (void)snprintf(b->covers[i].fragment, sizeof b->covers[i].fragment, "%s", info->name);
        b->covers[i].rows = info->rows;
        if (!b->work->omits_far)
            b->too_wide |= info->rows > 1u << ST_CARRIED_POSITION_BITS || i >> (32 - ST_CARRIED_POSITION_BITS);
    }
    return SLUICE_OK;
}

/* Fills a new sorter, unless the edges prove too wide. */
static sluice_status hash_cover(building *b, sluice_error *err)
{
    const wk_neighbourhood *work = b->work;
    /* Nodes of high degree make ranges unequal. Room that is not used is not touched. */
    const uint64_t expected = b->piece_count > 1 ? b->edges / b->piece_count * 2 : b->edges;

    st_sorter_close(b->near);
    b->near = NULL;
    if (work->omits_far)
        b->far = (st_far_ends){.are_omitted = true};
    else
        b->far = (st_far_ends){.hashes = (const uint64_t *const *)b->hashes, .least = INT64_MAX, .greatest = INT64_MIN};
    b->far.directories = b->directories;
    PF_TRY(st_sorter_open(work->volume, work->spool ? work->spool->folder : NULL, 1, expected, &b->near, err));
    sluice_status status = SLUICE_OK;
    for (b->ordinal = 0; b->ordinal < work->count && status == SLUICE_OK && !b->too_wide; b->ordinal++)
        status = hash_fragment(b, err);
    return b->too_wide ? SLUICE_OK : status;
}

/* Hashes and sorts the edges of b->piece for `use`. Keys that cannot be carried mostly show it in their first batch. */
static sluice_status build(building *b, st_sorted_fn *use, sluice_error *err)
{
    sluice_status status;

    PF_GOTO(status, done, list_covers(b, err));
    PF_GOTO(status, done, hash_cover(b, err));
    if (b->too_wide) {
        b->too_wide = false;
        PF_GOTO(status, done, PF_NEW(b->hashes, b->work->count, err));
        PF_GOTO(status, done, hash_cover(b, err));
    }
    status = st_sorter_read(b->near, 0, use, b, err);
done:
    for (uint32_t i = 0; b->hashes && i < b->work->count; i++)
        free(b->hashes[i]);
    free(b->hashes);
    pf_buffer_free(&b->batch);
    pf_buffer_free(&b->ranks[0]);
    pf_buffer_free(&b->ranks[1]);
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

bool wk_neighbourhood_is_runs(uint64_t edges)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_TEST_ADJACENCY_RUNS");
    if (text && strcmp(text, "1") == 0)
        return edges > 0;
#endif
    return edges >= LARGE_EDGES;
}

bool wk_neighbourhood_is_runs_of(const st_table_list *list)
{
    uint64_t edges = 0;
    for (uint32_t i = 0; i < list->count; i++)
        if (!list->fragments[i].fragment.attached)
            edges += list->fragments[i].fragment.rows;
    return wk_neighbourhood_is_runs(edges);
}

bool wk_has_own_end_runs(const st_edit_add *add)
{
    for (uint32_t i = 0; i < add->run_count; i++)
        if (add->runs[i].use == ST_RUN_FROM)
            return !st_run_is_adjacency(&add->runs[i].info, NULL);
    return false;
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
            !(lacks || cover->replaces_runs || st_run_is_adjacency(&run->info, NULL)))
            continue;
        if (cover->serves_as_runs && st_adjacency_name_run(file, add->index.ordinal, add->fragment.rows, &shared))
            run->info = shared;
        PF_ALWAYS(run->info.name[0] != '\0');
    }
    return SLUICE_OK;
}
