/*
 * Merging a table without a key by value, after both sides have replaced it (merge_replaced.c).
 *
 * A **group** is the multiset of the edges from one node to another, or of all rows of a node type. Groups merge as
 * properties do: the side that differs from the base wins, and a group that both sides changed differently is a conflict.
 * So a merged group is always one side's, and has no more rows than that side.
 *
 * Rows without a key have no base, so a property cannot be summed. In a type with such a rule, equal changes conflict too,
 * unless they only remove rows. So they do if gc has left a side's replacement uncertain, since statements may have added them.
 *
 * Syncs of different parts of a node type change different rows. So if both sides synced it and no row was added or
 * removed by both, a group is only the nodes with equal values, and none of them conflicts.
 *
 * A change of a group is the sum of the hashes of its added rows, minus those of its removed rows. Only the candidates of
 * a diff are hashed. Groups that do not fit in memory together are decided in several passes, by their hash.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/rows/merge_endpoints.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/schema/pattern_ids.h"
#include "store/value/value.h"
#include <stdlib.h>

#define MEMORY_PART 8u /* of the process's */
#define SLOTS_LEAST 64u

typedef struct group {
    uint64_t hash;
    pf_sha256 endpoints;        /* zero for nodes */
    uint64_t changes[CO_SIDES]; /* since the first base; for CO_SIDE_BASE, how the other bases differ from it */
    uint64_t place;             /* of one of its rows, in: */
    st_table_reader *reader;    /* NULL: the slot is empty */
    bool has_written;           /* the source has written a row of it */
} group;

typedef struct grouping {
    mrg_job *job;
    mrg_table *table;
    group *slots;
    uint64_t slot_count, used; /* a power of two, at most half full */
    uint64_t part, parts;
    bool by_row;     /* a group is the equal rows of a node type */
    bool sums;       /* a property has the rule `sum` */
    bool is_assumed; /* gc or a revert has left it uncertain that a side has replaced the table */
    bool overlaps;   /* by_row: both sides have changed one */
    pf_buffer text;
} grouping;

uint64_t mrg_hash_endpoints(const st_row_cursor *at)
{
    return st_key_hash_row((const st_column *[]){&at->columns[0], &at->columns[1]}, 2, at->row);
}

static bool is_in_part(const grouping *all, uint64_t hash)
{
    return (hash >> 32) % all->parts == all->part;
}

static bool is_group_of(const group *slot, uint64_t hash, const pf_sha256 *endpoints)
{
    return slot->hash == hash && (!endpoints || pf_sha256_equal(&slot->endpoints, endpoints));
}

/* `endpoints` NULL: any group with this hash. */
static group *find_slot(const grouping *all, uint64_t hash, const pf_sha256 *endpoints)
{
    uint64_t at = hash & (all->slot_count - 1);
    while (all->slots[at].reader && !is_group_of(&all->slots[at], hash, endpoints))
        at = (at + 1) & (all->slot_count - 1);
    return &all->slots[at];
}

static sluice_status make_room(grouping *all, sluice_error *err)
{
    group *old = all->slots, *slots = NULL;
    const uint64_t count = all->slot_count;
    if (2 * all->used < count)
        return SLUICE_OK;
    PF_TRY(PF_NEW(slots, count ? 2 * count : SLOTS_LEAST, err));
    all->slots = slots;
    all->slot_count = count ? 2 * count : SLOTS_LEAST;
    for (uint64_t i = 0; i < count; i++)
        if (old[i].reader)
            *find_slot(all, old[i].hash, &old[i].endpoints) = old[i];
    free(old);
    return SLUICE_OK;
}

/* ---- summing the changes ---- */

/* Appends the JSON that a stored value of the type would have. */
static sluice_status put_converted(const st_column *column, uint64_t row, st_type type, pf_buffer *json,
                                   sluice_error *err)
{
    st_converter converter = {0};
    st_datum value;
    float narrow;
    double wide;
    sluice_status status;
    PF_GOTO(status, done, mrg_convert_cell(&converter, column, row, type, &type, &value, err));
    if (type == ST_FLOAT32) { /* as mrg_hash_values writes one */
        memcpy(&narrow, value.bytes, sizeof narrow);
        wide = (double)narrow;
        type = ST_FLOAT64;
        value = (st_datum){&wide, sizeof wide};
    }
    status = st_datum_json(type, value, json, err);
done:
    st_converter_free(&converter);
    return status;
}

sluice_status mrg_hash_columns(const mrg_job *job, const mrg_table *table, const st_row_cursor *at, uint32_t first,
                               pf_buffer *scratch, uint64_t *ret_hash, sluice_error *err)
{
    scratch->length = 0;
    for (uint32_t i = first; i < table->count; i++) {
        const st_column *column = &at->columns[i];
        if (column->type == ST_LIST_OF(ST_INT64) && strcmp(table->specs[i].name, ST_PROPERTY_TWINS) == 0)
            continue;
        if (st_has_generated_key(table->type) && i == table->ends + table->type->key[0])
            continue;
        const bool is_narrow = column->type == ST_FLOAT32 && mrg_reads_column(job, table, i, ST_FLOAT32);
        if (is_narrow && !st_column_is_null(column, at->row)) { /* a newer fragment may be wider */
            const double wide = (double)((const float *)column->values)[at->row];
            PF_TRY(st_datum_json(ST_FLOAT64, (st_datum){&wide, sizeof wide}, scratch, err));
        } else if (i < table->ends || column->type == table->specs[i].type || st_column_is_null(column, at->row)) {
            PF_TRY(st_value_json(column, at->row, scratch, err));
        } else {
            PF_TRY(put_converted(column, at->row, table->specs[i].type, scratch, err));
        }
        PF_TRY(pf_buffer_append(scratch, ",", 1, err));
    }
    *ret_hash = pf_xxh64_of(scratch->data, scratch->length);
    return SLUICE_OK;
}

sluice_status mrg_hash_values(const mrg_job *job, const mrg_table *table, const st_row_cursor *at, pf_buffer *scratch,
                              uint64_t *ret_hash, sluice_error *err)
{
    return mrg_hash_columns(job, table, at, 0, scratch, ret_hash, err);
}

static sluice_status add_row(grouping *all, const st_row_cursor *at, uint64_t place, co_merge_side side,
                             uint64_t weight, sluice_error *err)
{
    uint64_t hash = all->table->ends ? mrg_hash_endpoints(at) : 0, values = 0;
    if (all->by_row || is_in_part(all, hash))
        PF_TRY(mrg_hash_values(all->job, all->table, at, &all->text, &values, err));
    hash = all->by_row ? values : hash;
    if (!is_in_part(all, hash))
        return SLUICE_OK;
    pf_sha256 endpoints = {0};
    if (all->table->ends)
        PF_TRY(mrg_digest_endpoints(at->columns, at->row, &all->text, &endpoints, err));
    PF_TRY(make_room(all, err));
    group *found = find_slot(all, hash, &endpoints);
    if (!found->reader) {
        *found = (group){.hash = hash, .endpoints = endpoints, .place = place, .reader = at->reader};
        all->used++;
    }
    found->changes[side] += weight * values;
    found->has_written |= side == CO_SIDE_THEIRS && weight == 1;
    return SLUICE_OK;
}

static sluice_status add_rows(grouping *all, st_snapshot *snapshot, const st_row_set *places, co_merge_side side,
                              uint64_t weight, sluice_error *err)
{
    st_row_cursor at = {0};
    st_row_iterator rows = {.set = places};
    sluice_status status = st_table_reader_get(snapshot, all->table->type->table, &at.reader, err);
    for (uint64_t place, step = 0; status == SLUICE_OK && st_row_next(&rows, &place); step++) {
        if (place >= at.end)
            st_row_cursor_close(&at);
        PF_GOTO(status, done, st_row_cursor_move(&at, place, err));
        PF_GOTO(status, done, add_row(all, &at, place, side, weight, err));
        status = mrg_step(all->job, step, err);
    }
done:
    st_row_cursor_close(&at);
    return status;
}

static sluice_status add_changes(grouping *all, st_snapshot *to, co_merge_side side, uint64_t weight, sluice_error *err)
{
    st_snapshot *base = mrg_rows(&all->job->bases[0]);
    st_diff_rows rows = {0};
    sluice_status status;
    PF_GOTO(status, done, st_diff_candidates(base, to, all->table->type->table, &rows, err));
    PF_GOTO(status, done, add_rows(all, to, rows.to, side, weight, err));
    status = add_rows(all, base, rows.from, side, 0 - weight, err);
done:
    st_diff_rows_free(&rows);
    return status;
}

/* ---- deciding ---- */

static bool is_conflict(const grouping *all, const group *of)
{
    const uint64_t ours = of->changes[CO_SIDE_OURS], theirs = of->changes[CO_SIDE_THEIRS];
    const bool may_count_twice = (all->sums || all->is_assumed) && of->has_written;
    return (ours != theirs || may_count_twice) && (of->changes[CO_SIDE_BASE] != 0 || (ours != 0 && theirs != 0));
}

static bool is_taken(const grouping *all, const group *of)
{
    return is_conflict(all, of) ? all->job->options->rule == CO_MERGE_THEIRS
                                : of->changes[CO_SIDE_OURS] == 0 && of->changes[CO_SIDE_THEIRS] != 0;
}

static sluice_status report(const grouping *all, const group *of, sluice_error *err)
{
    mrg_job *job = all->job;
    const char *text = of->changes[CO_SIDE_OURS] == of->changes[CO_SIDE_THEIRS]
                           ? "both branches replaced the type alike, and without a key its merge rule sum has no base"
                       : all->table->ends ? "both branches replaced the type, with different edges between these nodes"
                                          : "both branches replaced the type, with different rows";
    if (all->is_assumed)
        text = "both branches have changed these rows, and a revert or the expired history may hide that both replaced "
               "the type";
    PF_TRY(mrg_conflict(job, CO_CONFLICT_REPLACED, of->reader, of->place, NULL,
                        &st_snapshot_view(job->write->base)->head, &job->result->source_head, text, err));
    if (all->is_assumed && !job->options->undo)
        mrg_advise_last(job, MRG_DOUBT_REMEDY, NULL);
    return SLUICE_OK;
}

static const uint32_t endpoint_columns[] = {0, 1};

typedef struct taken_rows {
    grouping *all;
    st_row_set *places;
    st_row_cursor at;
} taken_rows;

static sluice_status note_taken(void *context, uint32_t fragment, uint64_t position, uint64_t hash, sluice_error *err)
{
    taken_rows *taken = context;
    grouping *all = taken->all;
    const uint64_t place = ST_PLACE(fragment, position);
    hash = all->table->ends ? hash : 0;
    if (all->by_row) {
        if (place >= taken->at.end)
            st_row_cursor_close(&taken->at);
        PF_TRY(st_row_cursor_move(&taken->at, place, err));
        PF_TRY(mrg_hash_values(all->job, all->table, &taken->at, &all->text, &hash, err));
    }
    const group *found = find_slot(all, hash, NULL);
    if (found->reader && all->table->ends) {
        st_row_key key;
        pf_sha256 endpoints;
        PF_TRY(st_row_key_read(taken->at.reader, endpoint_columns, 2, fragment, position, &key, err));
        PF_TRY(mrg_digest_endpoints(key.storage, key.row, &all->text, &endpoints, err));
        found = find_slot(all, hash, &endpoints);
    }
    return is_taken(all, found) ? st_row_set_add(taken->places, place, err) : SLUICE_OK;
}

/* All rows of the groups that the source wins, also those that no side has touched. */
static sluice_status find_taken(grouping *all, st_table_reader *reader, st_row_set *places, sluice_error *err)
{
    taken_rows taken = {all, places, {.reader = reader}};
    sluice_status status = st_hash_rows(&(st_hash_walk){.reader = reader,
                                                        .columns = endpoint_columns,
                                                        .column_count = all->table->ends,
                                                        .row = note_taken,
                                                        .context = &taken,
                                                        .watch = all->job->options->watch},
                                        err);
    st_row_cursor_close(&taken.at);
    return status;
}

static sluice_status decide_part(grouping *all, st_diff_rows *taken, sluice_error *err)
{
    mrg_job *job = all->job;
    bool takes = false;
    PF_TRY(add_changes(all, mrg_rows(&job->source), CO_SIDE_THEIRS, 1, err));
    PF_TRY(add_changes(all, mrg_target(job), CO_SIDE_OURS, 1, err));
    for (uint32_t i = 1; i < job->base_count; i++) /* weighted, so that two bases do not cancel out */
        PF_TRY(add_changes(all, mrg_rows(&job->bases[i]), CO_SIDE_BASE, pf_xxh64_of(&i, sizeof i) | 1, err));
    for (const group *each = all->slots; each && each < all->slots + all->slot_count; each++) {
        if (all->by_row)
            all->overlaps |= is_conflict(all, each) || (each->changes[CO_SIDE_OURS] && each->changes[CO_SIDE_THEIRS]);
        else if (is_conflict(all, each) && job->options->rule == CO_MERGE_FAIL)
            PF_TRY(report(all, each, err));
        takes |= is_taken(all, each);
    }
    if (!takes || all->overlaps || job->result->conflicts_found > 0)
        return SLUICE_OK;
    PF_TRY(find_taken(all, all->table->target, taken->from, err));
    return find_taken(all, all->table->source, taken->to, err);
}

uint64_t mrg_count_passes(uint64_t bytes)
{
    PF_ASSERT(bytes > 0);
    return (bytes - 1) / pf_memory_part(MEMORY_PART, UINT64_C(1) << 20, bytes) + 1;
}

static uint64_t count_parts(const grouping *all)
{
    const mrg_table *table = all->table;
    const st_diff_rows *theirs = &table->theirs, *ours = &table->ours;
    const uint64_t groups = st_row_set_count(theirs->from) + st_row_set_count(theirs->to) +
                            st_row_set_count(ours->from) + st_row_set_count(ours->to) + 1;
    return table->ends || all->by_row ? mrg_count_passes(groups * 4 * sizeof(group)) : 1;
}

/* Replaces the sets of `taken`. */
static sluice_status decide(grouping *all, st_diff_rows *taken, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    st_diff_rows_free(taken);
    *taken = (st_diff_rows){0};
    PF_TRY(st_row_set_new(&taken->from, err));
    PF_TRY(st_row_set_new(&taken->to, err));
    all->parts = count_parts(all);
    for (all->part = 0; status == SLUICE_OK && !all->overlaps && all->part < all->parts; all->part++) {
        status = decide_part(all, taken, err);
        free(all->slots);
        all->slots = NULL;
        all->slot_count = all->used = 0;
    }
    return status;
}

/* The decisions about single rows (merge_links.h) outrank those about their groups. */
static sluice_status apply_settled(const mrg_table *table, st_table_reader *reader, st_row_set *taken,
                                   sluice_error *err)
{
    st_row_set *places = NULL;
    sluice_status status;
    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, ad_row_places(reader, 0, table->settled, places, err));
    PF_GOTO(status, done, st_row_set_remove_set(taken, places, err));
    status = ad_row_places(reader, 0, table->conceded, taken, err);
done:
    st_row_set_free(places);
    return status;
}

sluice_status mrg_merge_by_value(mrg_job *job, mrg_table *table, sluice_error *err)
{
    grouping all = {.job = job, .table = table, .sums = mrg_has_rule(job, table->type, ST_SETTLE_SUM)};
    st_diff_rows taken = {0};
    if (!table->source)
        PF_TRY(mrg_open_table(job, table, err));
    PF_TRY(st_diff_candidates(mrg_rows(&job->bases[0]), mrg_target(job), table->type->table, &table->ours, err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        st_replacement how;
        PF_TRY(mrg_find_replacement(job, side == MRG_SOURCE, table->type, &how, err));
        all.is_assumed |= how == ST_MAYBE_REPLACED;
    }
    if (!table->ends)
        PF_TRY(mrg_both_synced(job, table->type->table, &all.by_row, err));
    sluice_status status = decide(&all, &taken, err);
    if (status == SLUICE_OK && all.overlaps) {
        all.by_row = all.overlaps = false;
        status = decide(&all, &taken, err);
    }
    if (status == SLUICE_OK && table->settled)
        status = apply_settled(table, table->target, taken.from, err);
    if (status == SLUICE_OK && table->settled)
        status = apply_settled(table, table->source, taken.to, err);
    if (status == SLUICE_OK && job->result->conflicts_found == 0)
        status = mrg_take_rows(job, table, &taken, err);
    st_diff_rows_free(&taken);
    pf_buffer_free(&all.text);
    return status;
}
