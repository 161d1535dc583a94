/*
 * Table readers (snapshot.h): the fragments of a table, opened as they are needed, for probes on keys.
 *
 * A run answers "which positions may have this key"; a hit is confirmed on the key itself, unless equal hashes prove
 * equal keys. Runs are derived: one that is missing is made again in memory from its fragment; one that is damaged is
 * an error, since nothing is answered from it. Damaged adjacency is bypassed, also where it serves as a run, and so is a
 * run that may be incomplete (st_run_may_omit_rows).
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/volume/mappings.h"
#include "store/fragment/adjacency.h"
#include "store/fragment/attached.h"
#include "store/fragment/compression.h"
#include "store/fragment/row_block.h"
#include "store/read/attached_index.h"
#include "store/read/cell.h"
#include "store/read/key_tiers.h"
#include "store/read/memos.h"
#include "store/read/merged_keys.h"
#include "store/read/nearby.h"
#include "store/state/omitted.h"
#include "store/state/tail.h"
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- columns ---- */

sluice_status st_reader_absent(st_table_reader *reader, uint32_t column, st_column *ret_column, sluice_error *err)
{
    const st_type_def *type = reader->type;
    uint32_t ends = type->edge ? 2 : 0;
    if (column < ends)
        return st_layout_append_absent(type, column, 0, NULL, err);
    if (!reader->initials && !(reader->initials = calloc(type->property_count, sizeof(st_column_builder *))))
        return pf_fail_memory(err);
    reader->initial_count = type->property_count;
    st_column_builder **builder = &reader->initials[column - ends];
    if (!*builder) {
        const st_property *added = &type->properties[column - ends];
        st_column_spec spec = {.name = added->name, .type = added->type, .nullable = true};
        uint64_t rows = 0;
        for (uint32_t i = 0; i < reader->list.count; i++)
            if (reader->list.fragments[i].fragment.rows > rows)
                rows = reader->list.fragments[i].fragment.rows;
        PF_TRY(st_column_builder_new(&spec, builder, err));
        sluice_status status = st_layout_append_absent(type, column, rows, *builder, err);
        if (status != SLUICE_OK) {
            st_column_builder_free(*builder);
            *builder = NULL;
            return status;
        }
    }
    st_builder_view(*builder, ret_column);
    return SLUICE_OK;
}

sluice_status st_reader_cell(st_table_reader *reader, st_row_at at, uint32_t column, st_column *ret_column,
                             bool *is_sparse, sluice_error *err)
{
    const int stored = st_layout_find(reader->type, at.fragment, column);
    if (stored < 0)
        return st_reader_absent(reader, column, ret_column, err);
    PF_TRY(st_fragment_cell_in(at.fragment, at.batch, (uint32_t)stored, at.row, at.room, ret_column, err));
    if (is_sparse && st_fragment_is_sparse(at.fragment, at.batch, (uint32_t)stored))
        *is_sparse = true;
    return SLUICE_OK;
}

sluice_status st_table_reader_column(st_table_reader *reader, st_fragment *fragment, uint32_t batch, uint32_t column,
                                     st_column *ret_column, sluice_error *err)
{
    return st_reader_cell(reader, (st_row_at){fragment, batch, .row = ST_EVERY_ROW}, column, ret_column, NULL, err);
}

sluice_status st_reader_key_cells(st_table_reader *reader, st_row_at at, const uint32_t *columns, uint32_t count,
                                  st_column *ret_columns, const st_column **ret_key, sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        PF_TRY(st_reader_cell(reader, at, columns[i], &ret_columns[i], NULL, err));
        ret_key[i] = &ret_columns[i];
    }
    return SLUICE_OK;
}

sluice_status st_run_key(st_table_reader *reader, st_fragment *fragment, uint32_t batch, const uint32_t *columns,
                         uint32_t count, st_column *ret_columns, const st_column **ret_key, sluice_error *err)
{
    return st_reader_key_cells(reader, (st_row_at){fragment, batch, .row = ST_EVERY_ROW}, columns, count, ret_columns,
                               ret_key, err);
}

/* ---- row blocks ---- */

/* A kept reader serves only schemas with the same definition of its type, so these stay valid as long as it does. */
typedef struct st_block_views {
    st_column_spec *layout;
    uint32_t layout_count;
    st_block_schema schema;
    st_column *columns; /* of the block that was viewed last */
} st_block_views;

static void free_block_views(st_block_views *blocks)
{
    if (!blocks)
        return;
    st_block_schema_free(&blocks->schema);
    st_type_columns_free(blocks->layout, blocks->layout_count);
    free(blocks->columns);
    free(blocks);
}

static sluice_status make_block_views(st_table_reader *reader, sluice_error *err)
{
    st_block_views *blocks = NULL;
    sluice_status status;
    PF_TRY(PF_NEW(blocks, 1, err));
    PF_GOTO(status, failed, st_type_columns(reader->schema, reader->type, &blocks->layout, &blocks->layout_count, err));
    PF_GOTO(status, failed, st_block_schema_make(blocks->layout, blocks->layout_count, &blocks->schema, err));
    PF_GOTO(status, failed, PF_NEW(blocks->columns, blocks->schema.view_count, err));
    reader->blocks = blocks;
    return SLUICE_OK;
failed:
    free_block_views(blocks);
    return status;
}

/* Sets the layout's columns in fragment i, until the next call, or NULL if that fragment has to be opened. */
static sluice_status view_block(st_table_reader *reader, uint32_t i, const st_column **ret_columns, sluice_error *err)
{
    const st_fragment_info *info = &reader->list.fragments[i].fragment;
    *ret_columns = NULL;
    if (!info->attached)
        return SLUICE_OK;
    if (!reader->blocks)
        PF_TRY(make_block_views(reader, err));
    const st_block_views *blocks = reader->blocks;
    if (st_block_has_schema(&blocks->schema, info) && st_block_view(&blocks->schema, info, blocks->columns))
        *ret_columns = blocks->columns;
    return SLUICE_OK;
}

/* ---- the reader ---- */

void st_table_reader_free_initials(st_table_reader *reader)
{
    for (uint32_t i = 0; i < reader->initial_count; i++)
        st_column_builder_free(reader->initials[i]);
    free(reader->initials);
    reader->initials = NULL;
    reader->initial_count = 0;
}

void st_table_reader_free(st_table_reader *reader)
{
    if (!reader)
        return;
    for (uint32_t i = 0; reader->opened && i < reader->list.count; i++) {
        st_fragment_close(reader->opened[i].fragment);
        st_fragment_close(reader->opened[i].detached);
        for (st_opened_run *run = reader->opened[i].runs, *next; run; run = next) {
            next = run->next;
            st_run_close(run->run);
            free(run->rebuilt);
            free(run);
        }
    }
    st_memos_free(reader);
    st_nearby_free(reader);
    st_merged_keys_free(reader);
    free(reader->opened);
    st_attached_indexes_free(reader);
    free_block_views(reader->blocks);
    st_key_tiers_close(reader->tiers);
    st_table_reader_free_initials(reader);
    st_tail_free(reader->tail);
    st_table_list_free(&reader->list);
    free(reader);
}

static sluice_status reader_new(st_snapshot *snapshot, uint64_t table, st_table_reader **ret_reader, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(snapshot->view->schema, table);
    if (!type)
        return pf_fail(err, SLUICE_NOT_FOUND, "there is no table %llu", (unsigned long long)table);
    *ret_reader = st_reader_kept(snapshot, table, type);
    if (*ret_reader)
        return SLUICE_OK;
    st_table_reader *reader = calloc(1, sizeof(*reader));
    if (!reader)
        return pf_fail_memory(err);
    static atomic_uint_fast64_t serials;
    *reader = (st_table_reader){.graph = snapshot->graph,
                                .serial = ++serials,
                                .schema = snapshot->view->schema,
                                .type = type,
                                .incarnation = snapshot->view->incarnation,
                                .table = table};
    sluice_status status = st_table_materialise(snapshot->graph, snapshot->view, table, &reader->list, err);
    if (status == SLUICE_OK && !snapshot->is_as_stored)
        status = st_tail_grow(&reader->tail, &reader->list, 0, err);
    if (status == SLUICE_OK) {
        reader->opened = calloc((size_t)reader->list.count + 1, sizeof(*reader->opened));
        if (!reader->opened)
            status = pf_fail_memory(err);
    }
    if (status != SLUICE_OK) {
        st_table_reader_free(reader);
        return status;
    }
    st_reader_inherit(snapshot, reader);
    *ret_reader = reader;
    return SLUICE_OK;
}

/* A snapshot's readers ascend by table. */
static uint32_t position_of(const st_snapshot *snapshot, uint64_t table)
{
    uint32_t low = 0, high = snapshot->reader_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (snapshot->readers[middle]->table < table)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

sluice_status st_table_reader_get(st_snapshot *snapshot, uint64_t table, st_table_reader **ret_reader,
                                  sluice_error *err)
{
    const uint32_t at = position_of(snapshot, table);
    if (at < snapshot->reader_count && snapshot->readers[at]->table == table) {
        *ret_reader = snapshot->readers[at];
        return SLUICE_OK;
    }
    PF_TRY(PF_RESIZE(snapshot->readers, (size_t)snapshot->reader_count + 1, err));
    PF_TRY(reader_new(snapshot, table, ret_reader, err));
    memmove(snapshot->readers + at + 1, snapshot->readers + at,
            (snapshot->reader_count++ - at) * sizeof(st_table_reader *));
    snapshot->readers[at] = *ret_reader;
    return SLUICE_OK;
}

unsigned st_snapshot_probes(const st_snapshot *snapshot, uint64_t table)
{
    for (uint32_t i = 0; i < snapshot->reader_count; i++)
        if (snapshot->readers[i]->table == table)
            return snapshot->readers[i]->probed;
    return 0;
}

uint32_t st_table_reader_fragments(const st_table_reader *reader)
{
    return reader->list.count;
}

const st_table_list *st_table_reader_list(const st_table_reader *reader)
{
    return &reader->list;
}

bool st_table_reader_pin(st_table_reader *reader, uint32_t i)
{
    for (uint32_t k = 0; k < reader->transient_count; k++)
        if (reader->transient[k] == i) {
            reader->transient[k] = reader->transient[--reader->transient_count];
            return true;
        }
    return false;
}

static void add_transient(st_table_reader *reader, uint32_t i)
{
    if (reader->transient_count > ST_READER_KEPT) {
        uint32_t oldest = reader->transient[0];
        for (uint32_t k = 1; k < reader->transient_count; k++)
            if (reader->opened[reader->transient[k]].used < reader->opened[oldest].used)
                oldest = reader->transient[k];
        st_table_reader_replace(reader, oldest, NULL);
    }
    reader->transient[reader->transient_count++] = i;
}

sluice_status st_table_reader_fragment(st_table_reader *reader, uint32_t i, st_fragment **ret_fragment,
                                       sluice_error *err)
{
    PF_ASSERT(i < reader->list.count);
    st_opened *opened = &reader->opened[i];
    opened->used = ++reader->clock;
    if (!opened->fragment) {
        const st_fragment_info *info = &reader->list.fragments[i].fragment;
        PF_TRY(st_fragment_open_like(st_graph_volume(reader->graph), reader->table, info,
                                     i > 0 ? opened[-1].fragment : NULL, ST_FETCH_ON_DEMAND, &opened->fragment, err));
        if (!info->attached && pf_mappings_over_budget())
            add_transient(reader, i);
    }
    *ret_fragment = opened->fragment;
    return SLUICE_OK;
}

uint64_t st_table_reader_unpacked(st_table_reader *reader, uint32_t i)
{
    st_opened *opened = &reader->opened[i];
    uint64_t now =
        opened->fragment && !reader->list.fragments[i].fragment.attached ? st_fragment_unpacked(opened->fragment) : 0;
    reader->unpacked += now - opened->unpacked;
    opened->unpacked = now;
    return now > 0 ? reader->unpacked : 0;
}

void st_table_reader_replace(st_table_reader *reader, uint32_t i, st_fragment *copy)
{
    st_opened *opened = &reader->opened[i];
    st_fragment_close(opened->fragment);
    reader->unpacked -= opened->unpacked;
    *opened = (st_opened){.fragment = copy,
                          .detached = opened->detached,
                          .runs = opened->runs,
                          .memos = opened->memos,
                          .used = opened->used,
                          .stands_in = copy != NULL};
    (void)st_table_reader_pin(reader, i);
    if (copy && pf_mappings_over_budget())
        add_transient(reader, i);
}

bool st_table_reader_row_is_dead(const st_table_reader *reader, uint32_t i, uint64_t position)
{
    return reader->list.dead[i] && st_row_set_contains(reader->list.dead[i], position);
}

/* ---- runs ---- */

const st_run_ref *st_named_run(const st_edit_add *add, st_run_use use, uint32_t unique)
{
    for (uint32_t i = 0; i < add->run_count; i++)
        if (add->runs[i].use == use && (use != ST_RUN_UNIQUE || add->runs[i].unique == unique))
            return &add->runs[i];
    return NULL;
}

static bool is_missing(pf_volume *volume, uint64_t table, const char *name)
{
    char path[160];
    pf_stat stat;
    (void)snprintf(path, sizeof(path), "tables/%llu/keys/%s", (unsigned long long)table, name);
    return pf_stat_path(volume, path, &stat, NULL) == SLUICE_NOT_FOUND || st_is_omitted(volume, path);
}

static bool runs_are_off(void)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_NO_RUNS");
    return text && strcmp(text, "1") == 0;
#else
    return false;
#endif
}

sluice_status st_run_may_omit_rows(st_table_reader *reader, uint32_t i, const st_run_ref *run, bool *ret_may,
                                   sluice_error *err)
{
    const st_type_def *type = reader->type;
    const st_unique *tuple = run->use == ST_RUN_UNIQUE ? st_type_find_unique(type, run->unique) : NULL;
    st_fragment *fragment = NULL;
    bool has_initial = false;
    *ret_may = false;
    for (uint32_t k = 0; tuple && run->info.entries == 0 && k < tuple->count; k++)
        has_initial |= !st_initial_is_null(&type->properties[tuple->properties[k]]);
    if (!has_initial)
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
    for (uint32_t k = 0; k < tuple->count; k++) {
        const st_property *member = &type->properties[tuple->properties[k]];
        if (st_fragment_find_property(fragment, member->id) < 0 && !(*ret_may = !st_initial_is_null(member)))
            break; /* every tuple has a null */
    }
    return SLUICE_OK;
}

static st_opened_run *find_opened_run(const st_table_reader *reader, uint32_t i, st_run_use use, uint32_t unique)
{
    for (st_opened_run *run = reader->opened[i].runs; run; run = run->next)
        if (run->use == use && run->unique == unique)
            return run;
    return NULL;
}

/* An open run in the same adjacency file as the run of fragment i, or NULL. The fragments that a file covers are
 * neighbours in the list, so the search goes in one direction (`step` is 1 or -1) until another file begins. */
static const st_run *find_sibling(const st_table_reader *reader, uint32_t i, const st_run_ref *named, int step)
{
    for (int64_t k = (int64_t)i + step; k >= 0 && k < reader->list.count; k += step) {
        const st_run_ref *other = st_named_run(&reader->list.fragments[k], named->use, named->unique);
        if (!other || !st_runs_have_one_file(&named->info, &other->info))
            return NULL;
        const st_opened_run *opened = find_opened_run(reader, (uint32_t)k, named->use, 0);
        if (opened)
            return opened->run; /* NULL if the file is damaged */
    }
    return NULL;
}

static sluice_status open_named_run(st_table_reader *reader, uint32_t i, const st_run_ref *named, st_run **ret_run,
                                    sluice_error *err)
{
    const st_run *sibling = find_sibling(reader, i, named, -1);
    if (!sibling)
        sibling = find_sibling(reader, i, named, 1);
    if (sibling)
        return st_run_open_sibling(sibling, &named->info, ret_run, err);
    return st_run_open_on_demand(st_graph_volume(reader->graph), reader->table, &named->info, ret_run, err);
}

static sluice_status open_run(st_table_reader *reader, uint32_t i, st_run_use use, uint32_t unique,
                              st_opened_run **ret_opened, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(reader->graph);
    *ret_opened = find_opened_run(reader, i, use, unique);
    if (*ret_opened)
        return SLUICE_OK;
    const st_run_ref *named = st_named_run(&reader->list.fragments[i], use, unique);
    bool bypassed = !named || runs_are_off();
    if (!bypassed)
        PF_TRY(st_run_may_omit_rows(reader, i, named, &bypassed, err));
    st_opened_run *opened = calloc(1, sizeof(*opened));
    if (!opened)
        return pf_fail_memory(err);
    opened->use = use;
    opened->unique = unique;
    const sluice_status status = bypassed ? SLUICE_OK : open_named_run(reader, i, named, &opened->run, err);
    if (status == SLUICE_CORRUPT &&
        (st_run_is_adjacency(&named->info, NULL) || is_missing(volume, reader->table, named->info.name))) {
        pf_error_clear(err);
    } else if (status != SLUICE_OK) {
        free(opened);
        return status;
    }
    opened->next = reader->opened[i].runs;
    reader->opened[i].runs = opened;
    *ret_opened = opened;
    return SLUICE_OK;
}

sluice_status st_table_reader_run(st_table_reader *reader, uint32_t i, st_run_use use, uint32_t unique,
                                  st_run **ret_run, sluice_error *err)
{
    st_opened_run *opened = NULL;
    reader->probed |= 1u << use;
    PF_TRY(open_run(reader, i, use, use == ST_RUN_UNIQUE ? unique : 0, &opened, err));
    *ret_run = opened->run;
    return SLUICE_OK;
}

static sluice_status hash_batch(st_table_reader *reader, st_fragment *fragment, uint32_t batch, const st_run_ref *run,
                                uint64_t first, st_run_entry *entries, uint64_t *count, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX], width = st_run_columns(reader->type, run->use, run->unique, columns);
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    uint64_t rows = st_fragment_batch_rows(fragment, batch);
    PF_TRY(st_run_key(reader, fragment, batch, columns, width, storage, key, err));
    uint64_t *hashes = malloc((rows + 1) * sizeof(*hashes));
    if (!hashes)
        return pf_fail_memory(err);
    st_key_hash_rows(key, width, rows, hashes);
    for (uint64_t row = 0; row < rows; row++)
        if (run->use != ST_RUN_UNIQUE || !st_key_has_null(key, width, row))
            entries[(*count)++] = (st_run_entry){.hash = hashes[row], .position = first + row};
    free(hashes);
    return SLUICE_OK;
}

static sluice_status hash_block(const st_table_reader *reader, const st_column *block, uint64_t first, uint64_t end,
                                const st_run_ref *run, st_run_entry **ret_entries, uint64_t *ret_count,
                                sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX], width = st_run_columns(reader->type, run->use, run->unique, columns);
    const st_column *key[ST_RUN_COLUMNS_MAX];
    for (uint32_t k = 0; k < width; k++)
        key[k] = &block[columns[k]];
    PF_TRY(PF_RESIZE(*ret_entries, end - first + 1, err));
    for (uint64_t row = first; row < end; row++)
        if (run->use != ST_RUN_UNIQUE || !st_key_has_null(key, width, row))
            (*ret_entries)[(*ret_count)++] = (st_run_entry){.hash = st_key_hash_row(key, width, row), .position = row};
    return SLUICE_OK;
}

/* A packed file is opened again, since callers may hold columns of the reader's instance, which could then not be dropped. */
static sluice_status hash_fragment(st_table_reader *reader, uint32_t i, const st_run_ref *run,
                                   st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err)
{
    const st_fragment_info *info = &reader->list.fragments[i].fragment;
    st_fragment *fragment = NULL, *own = NULL;
    sluice_status status = SLUICE_OK;
    uint64_t first = 0;
    PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
    PF_TRY(PF_RESIZE(*ret_entries, info->rows + 1, err));
    if (st_fragment_recorded_form(fragment)->is_packed && !st_fragment_is_partial(fragment)) {
        PF_TRY(st_fragment_open(st_graph_volume(reader->graph), reader->table, info, &own, err));
        fragment = own;
    }
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment) && status == SLUICE_OK; batch++) {
        status = hash_batch(reader, fragment, batch, run, first, *ret_entries, ret_count, err);
        first += st_fragment_batch_rows(fragment, batch);
        if (own)
            st_fragment_drop_unpacked(own);
    }
    st_fragment_close(own);
    return status;
}

sluice_status st_reader_hash_from(st_table_reader *reader, uint32_t i, uint64_t first, const st_run_ref *run,
                                  st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err)
{
    const st_column *block = NULL;
    uint64_t earlier = 0;
    *ret_entries = NULL;
    *ret_count = 0;
    PF_TRY(view_block(reader, i, &block, err));
    if (block)
        return hash_block(reader, block, first, reader->list.fragments[i].fragment.rows, run, ret_entries, ret_count,
                          err);
    PF_TRY(hash_fragment(reader, i, run, ret_entries, ret_count, err));
    while (earlier < *ret_count && (*ret_entries)[earlier].position < first)
        earlier++;
    *ret_count -= earlier;
    if (earlier > 0)
        memmove(*ret_entries, *ret_entries + earlier, *ret_count * sizeof **ret_entries);
    return SLUICE_OK;
}

sluice_status st_reader_hash_rows(st_table_reader *reader, uint32_t i, const st_run_ref *run,
                                  st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err)
{
    return st_reader_hash_from(reader, i, 0, run, ret_entries, ret_count, err);
}

/* Compares sums of digests, so that the fragment's entries need no sorting. */
sluice_status st_run_matches(st_table_reader *reader, uint32_t i, const st_run_ref *named, st_run *run, bool *ret_same,
                             sluice_error *err)
{
    st_run_entry *expected = NULL;
    const st_run_entry *entries = NULL;
    st_run_cursor cursor;
    uint64_t sum = 0, count = 0;
    sluice_status status = st_reader_hash_rows(reader, i, named, &expected, &count, err);
    for (uint64_t k = 0; k < count && status == SLUICE_OK; k++)
        sum += pf_xxh64_of(&expected[k], sizeof *expected);
    free(expected);
    PF_TRY(status);
    PF_TRY(st_run_seek(run, 0, UINT64_MAX, &cursor, err));
    do {
        PF_TRY(st_run_next_many(&cursor, &entries, &count, err));
        for (uint64_t k = 0; k < count; k++)
            sum -= pf_xxh64_of(&entries[k], sizeof *entries);
    } while (count > 0);
    *ret_same = sum == 0;
    return SLUICE_OK;
}

/* `later` is sorted, and has the rows that a tail has gained. */
static sluice_status merge_entries(st_opened_run *opened, const st_run_entry *later, uint64_t count, sluice_error *err)
{
    PF_TRY(PF_RESIZE(opened->rebuilt, opened->rebuilt_count + count + 1, err));
    st_run_entry *entries = opened->rebuilt;
    for (uint64_t old = opened->rebuilt_count; count > 0; count--) {
        for (; old > 0 && entries[old - 1].hash > later[count - 1].hash; old--)
            entries[old - 1 + count] = entries[old - 1];
        entries[old + count - 1] = later[count - 1];
    }
    return SLUICE_OK;
}

/* What the run would hold. */
static sluice_status rebuild(st_table_reader *reader, uint32_t i, st_opened_run *opened, sluice_error *err)
{
    const st_run_ref run = {.use = opened->use, .unique = opened->unique};
    st_run_entry *entries = NULL;
    uint64_t count = 0;
    const uint64_t rows = reader->list.fragments[i].fragment.rows;
    sluice_status status;
    if (opened->rebuilt && opened->rebuilt_rows == rows)
        return SLUICE_OK;
    PF_GOTO(status, done, st_reader_hash_from(reader, i, opened->rebuilt_rows, &run, &entries, &count, err));
    PF_GOTO(status, done, st_run_sort(entries, count, err));
    if (opened->rebuilt) {
        PF_GOTO(status, done, merge_entries(opened, entries, count, err));
    } else {
        opened->rebuilt = entries;
        entries = NULL;
    }
    opened->rebuilt_count += count;
    opened->rebuilt_rows = rows;
    reader->entries += count;
done:
    free(entries);
    return status;
}

sluice_status st_table_reader_entries(st_table_reader *reader, uint32_t i, st_run_use use, uint32_t unique,
                                      const st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err)
{
    st_opened_run *opened = NULL;
    reader->probed |= 1u << use;
    PF_TRY(open_run(reader, i, use, use == ST_RUN_UNIQUE ? unique : 0, &opened, err));
    PF_TRY(rebuild(reader, i, opened, err));
    *ret_entries = opened->rebuilt;
    *ret_count = opened->rebuilt_count;
    return SLUICE_OK;
}
