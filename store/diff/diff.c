/*
 * Differences between two snapshots (diff.h): candidates of each side, joined by key.
 *
 * A candidate is a live row that the other side may lack or have differently: all live rows of a fragment that only one
 * side lists, or those of them that a commit in between touched; of a fragment that both list, the rows that only one
 * side has deleted. A property that only one side has may have values in rows that no commit touched, since a revert
 * restores or removes it, so all rows of a fragment that stores one are candidates. The keys of the candidates of `from` go into a key set, which those of `to` probe in their order.
 * The candidates of `from` that no probe has found are reported last.
 */
#include "store/diff/diff.h"
#include "platform/check.h"
#include "platform/number_map.h"
#include "store/diff/touched.h"
#include "store/read/cell.h"
#include "store/read/semi_join.h"
#include "store/schema/convert.h"
#include "store/schema/grow.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/renames.h"
#include "store/state/tail.h"
#include <stdlib.h>
#include <string.h>

#define GENERATION_ROWS 512u /* comparing so many costs about as much as reading a generation */

typedef struct side {
    st_snapshot *snapshot;
    const st_type_def *type; /* NULL: the table is not there */
    st_table_reader *reader;
    uint32_t *by_name;     /* its fragments, sorted by file name */
    uint32_t *counterpart; /* per fragment: the other side's of the same name or tail, or NO_FRAGMENT */
    uint64_t *shared;      /* per fragment: how many of its first rows that one has too */
    bool *whole;           /* per fragment: all of its live rows are candidates */
    uint32_t columns[ST_RUN_COLUMNS_MAX], column_count; /* of the key; 0: row ids */
    const st_row_set *rows;                             /* places of its candidates */
    st_row_set *own_rows;
    uint64_t row_bytes;      /* st_reader_limit_unpacked */
    PF_ARRAY(uint32_t) lone; /* the compared properties that the other side lacks */
} side;

#define NO_FRAGMENT UINT32_MAX
#define NO_TUPLE    UINT32_MAX /* it has no columns, so a join on it is a join on row ids */

typedef struct pair { /* rows of one key: fragment NO_FRAGMENT where a side has none */
    st_row_place from, to;
} pair;

typedef struct diff {
    side from, to;
    st_row_set *matched; /* places in `from` */
    int *older;          /* per property of `to`'s type: its index in `from`'s type, or -1 */
    uint32_t *changed;
    bool rekeyed, conversions, by_id, without_twins, without_keys, removals;
    st_same_row_fn *same;
    bool replaces; /* `older` pairs two different properties */
    st_diff_pairs pairs;
    st_converter converter;
    st_watch watch;
    uint64_t steps;
    st_row_change_fn *each;
    void *context;
} diff;

/* ---- the two lists ---- */

static const char *fragment_name(const side *side_, uint32_t fragment)
{
    return st_table_reader_list(side_->reader)->fragments[fragment].fragment.name;
}

static int compare_names(const void *a, const void *b, void *context)
{
    return strcmp(fragment_name(context, *(const uint32_t *)a), fragment_name(context, *(const uint32_t *)b));
}

static sluice_status open_side(side *side_, st_snapshot *snapshot, uint64_t table, sluice_error *err)
{
    side_->snapshot = snapshot;
    side_->type = snapshot ? st_schema_find_table(st_snapshot_view(snapshot)->schema, table) : NULL;
    if (!side_->type)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, table, &side_->reader, err));
    side_->column_count = st_run_columns(side_->type, ST_RUN_KEY, 0, side_->columns);
    uint32_t count = st_table_reader_fragments(side_->reader);
    side_->by_name = malloc(((size_t)count + 1) * sizeof *side_->by_name);
    side_->counterpart = malloc(((size_t)count + 1) * sizeof *side_->counterpart);
    side_->whole = calloc((size_t)count + 1, sizeof *side_->whole);
    if (!side_->by_name || !side_->counterpart || !side_->whole)
        return pf_fail_memory(err);
    PF_TRY(PF_NEW(side_->shared, count, err));
    for (uint32_t i = 0; i < count; i++) {
        side_->by_name[i] = i;
        side_->counterpart[i] = NO_FRAGMENT;
    }
    qsort_r(side_->by_name, count, sizeof *side_->by_name, compare_names, side_);
    return SLUICE_OK;
}

static void pair_fragments(side *a, uint32_t i, side *b, uint32_t j, uint64_t rows)
{
    a->counterpart[i] = j;
    b->counterpart[j] = i;
    a->shared[i] = b->shared[j] = rows;
}

static void match_fragments(side *a, side *b)
{
    uint32_t i = 0, j = 0;
    while (i < st_table_reader_fragments(a->reader) && j < st_table_reader_fragments(b->reader)) {
        int order = strcmp(fragment_name(a, a->by_name[i]), fragment_name(b, b->by_name[j]));
        if (order == 0)
            pair_fragments(a, a->by_name[i], b, b->by_name[j], a->reader->list.fragments[a->by_name[i]].fragment.rows);
        i += order <= 0;
        j += order >= 0;
    }
}

/* 0 for a file, and for a fragment whose candidates are settled. */
static uint64_t lone_origin(const side *side_, uint32_t fragment)
{
    if (side_->counterpart[fragment] != NO_FRAGMENT || side_->whole[fragment])
        return 0;
    return st_tail_origin(&side_->reader->list.fragments[fragment].fragment);
}

/* Pairs the versions of a tail, which has grown on one side or on both. */
static sluice_status match_tails(side *a, side *b, sluice_error *err)
{
    const st_table_list *ours = &a->reader->list, *theirs = &b->reader->list;
    pf_number_map origins = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t j = theirs->count; j-- > 0;) {
        const uint64_t origin = lone_origin(b, j);
        if (origin && pf_number_map_find(&origins, origin) == PF_NO_POSITION)
            PF_GOTO(status, done, pf_number_map_add(&origins, origin, j, err));
    }
    for (uint32_t i = ours->count; i-- > 0;) {
        const uint64_t origin = lone_origin(a, i);
        const size_t j = origin ? pf_number_map_find(&origins, origin) : PF_NO_POSITION;
        uint64_t rows = 0;
        if (j != PF_NO_POSITION && b->counterpart[j] == NO_FRAGMENT)
            PF_GOTO(status, done, st_tail_shared_rows(&ours->fragments[i], &theirs->fragments[j], &rows, err));
        if (rows > 0)
            pair_fragments(a, i, b, (uint32_t)j, rows);
    }
done:
    pf_number_map_free(&origins);
    return status;
}

static sluice_status match_properties(diff *diff_, sluice_error *err)
{
    const st_type_def *from = diff_->from.type, *to = diff_->to.type;
    diff_->older = malloc(((size_t)to->property_count + 1) * sizeof *diff_->older);
    diff_->changed = malloc(((size_t)to->property_count + from->property_count + 1) * sizeof *diff_->changed);
    if (!diff_->older || !diff_->changed)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < to->property_count; i++) {
        const int at = st_property_predecessor(from, to, i);
        const bool replaced = at >= 0 && from->properties[at].id != to->properties[i].id;
        diff_->older[i] = replaced && diff_->by_id ? -1 : at;
        diff_->replaces |= replaced && !diff_->by_id;
        if (diff_->older[i] < 0)
            PF_TRY(PF_ARRAY_PUSH(&diff_->to.lone, err, i));
    }
    for (uint32_t i = 0; diff_->removals && diff_->from.reader->schema->open && i < from->property_count; i++) {
        const st_property *property = &from->properties[i];
        if (property->id >= ST_DERIVED_ID_FIRST && property->nullable && st_property_predecessor(to, from, i) < 0 &&
            st_type_find_property(to, property->name) < 0 && strcmp(property->name, ST_PROPERTY_TWINS) != 0)
            PF_TRY(PF_ARRAY_PUSH(&diff_->from.lone, err, i));
    }
    return SLUICE_OK;
}

/* ---- candidates ---- */

/* Marks the fragments that store one of the side's lone properties. *ret_unshared: the other does not list one of them. */
static sluice_status mark_lone_columns(side *here, side *there, bool *ret_unshared, sluice_error *err)
{
    for (uint32_t i = 0; here->lone.count > 0 && i < here->reader->list.count; i++) {
        bool was_open = here->reader->opened[i].fragment != NULL;
        st_fragment *fragment = NULL;
        for (size_t k = 0; k < here->lone.count && !here->whole[i]; k++) {
            PF_TRY(st_table_reader_fragment(here->reader, i, &fragment, err));
            here->whole[i] = st_fragment_find_property(fragment, here->type->properties[here->lone.items[k]].id) >= 0;
        }
        if (fragment && !was_open && !here->whole[i])
            st_table_reader_replace(here->reader, i, NULL);
        if (here->whole[i] && here->counterpart[i] != NO_FRAGMENT)
            there->whole[here->counterpart[i]] = true;
        *ret_unshared |= here->whole[i] && here->counterpart[i] == NO_FRAGMENT;
    }
    return SLUICE_OK;
}

static uint64_t count_unshared(const side *here)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; here->type && i < here->reader->list.count; i++)
        if (here->counterpart[i] == NO_FRAGMENT)
            rows += here->reader->list.fragments[i].fragment.rows;
    return rows;
}

/* Of a fragment with a counterpart: the shared rows that are dead there, and the rows after those. */
static sluice_status add_unshared(const side *here, const side *there, uint32_t fragment, st_row_set *positions,
                                  sluice_error *err)
{
    const st_row_set *dead = there->reader->list.dead[here->counterpart[fragment]];
    const uint64_t shared = here->shared[fragment], rows = here->reader->list.fragments[fragment].fragment.rows;
    if (dead)
        PF_TRY(st_row_set_add_shifted(positions, dead, 0, shared, err));
    return shared < rows ? st_row_set_add_range(positions, shared, rows - shared, err) : SLUICE_OK;
}

static sluice_status add_candidates(side *here, const side *there, uint32_t fragment, const st_row_set *touched,
                                    sluice_error *err)
{
    const st_table_list *list = &here->reader->list;
    uint32_t twin = here->whole[fragment] ? NO_FRAGMENT : here->counterpart[fragment];
    st_row_set *positions = NULL;
    sluice_status status;
    const bool is_all_shared = twin != NO_FRAGMENT && here->shared[fragment] == list->fragments[fragment].fragment.rows;
    if (is_all_shared && (there->reader->list.dead_count[twin] == 0 ||
                          st_row_set_equal(there->reader->list.dead[twin], list->dead[fragment])))
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&positions, err));
    if (twin != NO_FRAGMENT)
        status = add_unshared(here, there, fragment, positions, err);
    else if (touched && !here->whole[fragment])
        status = st_reader_positions(here->reader, fragment, touched, positions, err);
    else
        status = st_row_set_add_range(positions, 0, list->fragments[fragment].fragment.rows, err);
    if (status == SLUICE_OK && list->dead[fragment])
        status = st_row_set_remove_set(positions, list->dead[fragment], err);
    if (status == SLUICE_OK)
        status = st_row_set_add_part(here->own_rows, fragment, positions, 0, err);
    st_row_set_free(positions);
    return status;
}

static sluice_status find_side(side *here, const side *there, const st_row_set *touched, sluice_error *err)
{
    PF_TRY(st_row_set_new(&here->own_rows, err));
    here->rows = here->own_rows;
    for (uint32_t i = 0; here->type && i < here->reader->list.count; i++)
        PF_TRY(add_candidates(here, there, i, touched, err));
    return SLUICE_OK;
}

static uint64_t generations_worth_reading(const diff *diff_)
{
    uint64_t from = count_unshared(&diff_->from), to = count_unshared(&diff_->to);
#if SLUICE_FAILPOINTS
    if (from > 0 && to > 0 && getenv("SLUICE_TEST_BULK"))
        return UINT64_MAX;
#endif
    return (from < to ? from : to) / GENERATION_ROWS;
}

static sluice_status find_candidates(diff *diff_, uint64_t table, sluice_error *err)
{
    bool unshared = diff_->replaces;
    if (diff_->replaces) { /* even a row that stores neither property may have another initial value */
        memset(diff_->from.whole, true, diff_->from.reader->list.count);
        memset(diff_->to.whole, true, diff_->to.reader->list.count);
    }
    PF_TRY(mark_lone_columns(&diff_->to, &diff_->from, &unshared, err));
    PF_TRY(mark_lone_columns(&diff_->from, &diff_->to, &unshared, err));
    uint64_t generations = unshared ? 0 : generations_worth_reading(diff_);
    st_row_set *touched =
        generations > 0 ? st_touched_rows(diff_->from.snapshot, diff_->to.snapshot, table, generations) : NULL;
    if (!touched && diff_->from.type && diff_->to.type)
        PF_TRY(match_tails(&diff_->from, &diff_->to, err));
    sluice_status status = find_side(&diff_->from, &diff_->to, touched, err);
    if (status == SLUICE_OK)
        status = find_side(&diff_->to, &diff_->from, touched, err);
    st_row_set_free(touched);
    return status;
}

/* ---- comparing values ---- */

/* The value of one of the side's properties: a column and a row in it. */
static sluice_status value_at(side *side_, const st_row_place *place, uint32_t property, st_column *ret_column,
                              uint64_t *ret_row, sluice_error *err)
{
    uint32_t batch = 0, ends = side_->type->edge ? 2 : 0;
    st_fragment *opened = NULL;
    PF_TRY(st_table_reader_fragment(side_->reader, place->fragment, &opened, err));
    st_fragment_locate(opened, place->position, &batch, ret_row);
    return st_reader_cell(side_->reader, (st_row_at){opened, batch, .row = *ret_row}, ends + property, ret_column, NULL,
                          err);
}

static sluice_status compare_values(diff *diff_, const st_column *before, uint64_t row_before, const st_column *after,
                                    uint64_t row_after, bool converts, bool *ret_same, sluice_error *err)
{
    st_datum converted;
    const bool are_comparable = st_column_is_null(before, row_before) || st_column_is_null(after, row_after) ||
                                st_type_reads_as(before->type, after->type) ||
                                st_type_reads_as(after->type, before->type);
    *ret_same = are_comparable && st_value_same(before, row_before, after, row_after);
    if (*ret_same || !converts || before->type == after->type || st_column_is_null(before, row_before) ||
        st_column_is_null(after, row_after))
        return SLUICE_OK;
    const st_datum value = st_column_datum(after, row_after);
    PF_TRY(st_datum_convert(&diff_->converter, before->type, st_column_datum(before, row_before), after->type,
                            &converted, err));
    *ret_same =
        converted.bytes && converted.length == value.length && memcmp(converted.bytes, value.bytes, value.length) == 0;
    return SLUICE_OK;
}

/* The properties that differ, into diff->changed. Ends of edges are part of the key, or never change. */
static sluice_status compare_rows(diff *diff_, const pair *rows, uint32_t *ret_count, sluice_error *err)
{
    *ret_count = 0;
    for (uint32_t i = 0; i < diff_->to.type->property_count; i++) {
        const st_type type = diff_->to.type->properties[i].type;
        if (!diff_->rekeyed && type != ST_FLOAT32 && type != ST_FLOAT64 && st_type_key_has(diff_->to.type, i))
            continue; /* the join has compared it, though not the sign of a zero */
        st_column before, after;
        uint64_t row_before = 0, row_after = 0;
        PF_TRY(diff_->older[i] < 0
                   ? st_reader_absent(diff_->to.reader, (diff_->to.type->edge ? 2 : 0) + i, &before, err)
                   : value_at(&diff_->from, &rows->from, (uint32_t)diff_->older[i], &before, &row_before, err));
        PF_TRY(value_at(&diff_->to, &rows->to, i, &after, &row_after, err));
        const st_property *older = diff_->older[i] < 0 ? NULL : &diff_->from.type->properties[diff_->older[i]];
        const bool converts = !diff_->conversions && older && older->id == diff_->to.type->properties[i].id &&
                              !(older->type == ST_FLOAT64 && type == ST_FLOAT64); /* see st_type_reads_as */
        bool same = false;
        PF_TRY(compare_values(diff_, &before, row_before, &after, row_after, converts, &same, err));
        if (!same && !(diff_->without_twins && strcmp(diff_->to.type->properties[i].name, ST_PROPERTY_TWINS) == 0))
            diff_->changed[(*ret_count)++] = i;
    }
    for (size_t i = 0; i < diff_->from.lone.count; i++) {
        st_column before;
        uint64_t row = 0;
        PF_TRY(value_at(&diff_->from, &rows->from, diff_->from.lone.items[i], &before, &row, err));
        if (!st_column_is_null(&before, row))
            diff_->changed[(*ret_count)++] = diff_->to.type->property_count + diff_->from.lone.items[i];
    }
    return SLUICE_OK;
}

/* Fills change->key: of a parallel edge its ends, which are no key and yet what people know it by. */
static sluice_status name_row(const diff *diff_, side *side_, const st_row_place *place, st_column *storage,
                              const st_column **key, st_row_change *change, sluice_error *err)
{
    static const uint32_t both_ends[] = {0, 1};
    PF_ASSERT(side_->type); /* it has the row */
    bool parallel = side_->type->edge && side_->column_count == 0;
    uint32_t count = parallel ? 2 : side_->column_count, batch = 0;
    st_fragment *opened = NULL;
    if (side_->column_count == 0)
        PF_TRY(st_reader_row_id(side_->reader, place->fragment, place->position, &change->row_id, err));
    if (diff_->without_keys)
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(side_->reader, place->fragment, &opened, err));
    st_fragment_locate(opened, place->position, &batch, &change->key_row);
    change->key = key;
    change->key_count = count;
    const st_row_at at = {opened, batch, .row = change->key_row};
    return st_reader_key_cells(side_->reader, at, parallel ? both_ends : side_->columns, count, storage, key, err);
}

sluice_status st_change_read_key(st_table_reader *reader, st_row_place place, st_row_key *key, st_row_change *change,
                                 sluice_error *err)
{
    side own = {.type = reader->type, .reader = reader};
    own.column_count = st_run_columns(own.type, ST_RUN_KEY, 0, own.columns);
    return name_row(&(diff){0}, &own, &place, key->storage, key->columns, change, err);
}

static sluice_status tell_change(diff *diff_, const pair *rows, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    st_row_change change = {.kind = ST_UPDATED,
                            .from = rows->from,
                            .to = rows->to,
                            .properties = diff_->changed,
                            .older = diff_->from.type,
                            .newer = diff_->to.type};
    if (rows->from.fragment == NO_FRAGMENT)
        change.kind = ST_INSERTED;
    else if (rows->to.fragment == NO_FRAGMENT)
        change.kind = ST_DELETED;
    else
        PF_TRY(compare_rows(diff_, rows, &change.property_count, err));
    bool same = change.kind == ST_UPDATED && change.property_count == 0;
    if (change.property_count > 0 && diff_->same)
        PF_TRY(diff_->same(diff_->from.reader, diff_->to.reader, &change, &same, err));
    if (same)
        return SLUICE_OK;
    if (change.kind == ST_DELETED)
        PF_TRY(name_row(diff_, &diff_->from, &rows->from, storage, key, &change, err));
    else
        PF_TRY(name_row(diff_, &diff_->to, &rows->to, storage, key, &change, err));
    return diff_->each(diff_->context, &change, err);
}

/* ---- joining ---- */

static st_row_place row_at(uint64_t place)
{
    return place == ST_NOWHERE ? (st_row_place){NO_FRAGMENT, 0}
                               : (st_row_place){(uint32_t)(place >> 32), (uint32_t)place};
}

static sluice_status tell(void *context, uint64_t to, uint64_t from, sluice_error *err)
{
    diff *diff_ = context;
    const pair rows = {row_at(from), row_at(to)};
    if (diff_->matched && from != ST_NOWHERE && to != ST_NOWHERE)
        PF_TRY(st_row_set_add(diff_->matched, from, err));
    PF_TRY(tell_change(diff_, &rows, err));
    if (from != ST_NOWHERE)
        st_reader_limit_unpacked(diff_->from.reader, rows.from.fragment, &diff_->from.row_bytes);
    if (to != ST_NOWHERE)
        st_reader_limit_unpacked(diff_->to.reader, rows.to.fragment, &diff_->to.row_bytes);
    return ++diff_->steps % ST_WATCH_ROWS == 0 ? st_watch_step(diff_->watch, ST_WATCH_ROWS, err) : SLUICE_OK;
}

static sluice_status join(diff *diff_, sluice_error *err)
{
    const st_run_use use = diff_->rekeyed ? ST_RUN_UNIQUE : ST_RUN_KEY;
    const st_join_side from = {diff_->from.reader, diff_->from.rows, use, NO_TUPLE};
    const st_join_side to = {diff_->to.reader, diff_->to.rows, use, NO_TUPLE};
    st_key_set keys = {0};
    PF_TRY(st_row_set_new(&diff_->matched, err));
    sluice_status status = st_join_build(to, from, diff_->watch, &keys, err);
    if (status == SLUICE_OK)
        status = st_join_probe(to, &keys, diff_->watch, tell, diff_, err);
    st_key_set_free(&keys);
    return status;
}

static sluice_status compare_candidates(diff *diff_, sluice_error *err)
{
    st_row_iterator rows = {.set = diff_->to.rows};
    uint64_t place;
    if (st_row_set_count(diff_->from.rows) > 0 && st_row_set_count(diff_->to.rows) > 0)
        PF_TRY(join(diff_, err));
    else
        while (st_row_next(&rows, &place))
            PF_TRY(tell(diff_, place, ST_NOWHERE, err));
    if (st_row_set_count(diff_->matched) == st_row_set_count(diff_->from.rows))
        return SLUICE_OK;
    for (rows = (st_row_iterator){.set = diff_->from.rows}; st_row_next(&rows, &place);)
        if (!st_row_set_contains(diff_->matched, place))
            PF_TRY(tell(diff_, ST_NOWHERE, place, err));
    return SLUICE_OK;
}

/* Takes them out of the candidates. */
static sluice_status compare_pairs(diff *diff_, uint64_t table, sluice_error *err)
{
    st_diff_rows paired = {0};
    sluice_status status;
    PF_ASSERT(diff_->from.own_rows && diff_->to.own_rows);
    PF_GOTO(status, done, st_row_set_new(&paired.from, err));
    PF_GOTO(status, done, st_row_set_new(&paired.to, err));
    for (size_t i = PF_ARRAY_LOWER_BOUND(&diff_->pairs, &table, pf_compare_u64);
         i < diff_->pairs.count && diff_->pairs.items[i].table == table; i++) {
        const st_diff_pair *rows = &diff_->pairs.items[i];
        if (rows->from != ST_NOWHERE)
            PF_GOTO(status, done, st_row_set_add(paired.from, rows->from, err));
        if (rows->to != ST_NOWHERE)
            PF_GOTO(status, done, st_row_set_add(paired.to, rows->to, err));
        if (rows->from != ST_NOWHERE && rows->to != ST_NOWHERE)
            PF_GOTO(status, done, tell(diff_, rows->to, rows->from, err));
    }
    PF_GOTO(status, done, st_row_set_remove_set(diff_->from.own_rows, paired.from, err));
    status = st_row_set_remove_set(diff_->to.own_rows, paired.to, err);
done:
    st_diff_rows_free(&paired);
    return status;
}

static void free_side(side *side_)
{
    free(side_->by_name);
    free(side_->counterpart);
    free(side_->shared);
    free(side_->whole);
    free(side_->lone.items);
    st_row_set_free(side_->own_rows);
}

static void free_diff(diff *diff_)
{
    free(diff_->older);
    free(diff_->changed);
    st_converter_free(&diff_->converter);
    st_row_set_free(diff_->matched);
    free_side(&diff_->from);
    free_side(&diff_->to);
}

static sluice_status open_sides(diff *diff_, st_snapshot *from, st_snapshot *to, uint64_t table, sluice_error *err)
{
    PF_TRY(open_side(&diff_->from, from, table, err));
    PF_TRY(open_side(&diff_->to, to, table, err));
    if (diff_->from.type && diff_->to.type) {
        diff_->rekeyed = !st_type_same_key(st_snapshot_view(from)->schema, diff_->from.type,
                                           st_snapshot_view(to)->schema, diff_->to.type);
        match_fragments(&diff_->from, &diff_->to);
        PF_TRY(match_properties(diff_, err));
    }
    return diff_->from.rows ? SLUICE_OK : find_candidates(diff_, table, err);
}

static sluice_status run(diff *diff_, st_snapshot *from, st_snapshot *to, uint64_t table, sluice_error *err)
{
    sluice_status status = open_sides(diff_, from, to, table, err);
    if (status == SLUICE_OK && diff_->pairs.count > 0)
        status = compare_pairs(diff_, table, err);
    if (status == SLUICE_OK)
        status = compare_candidates(diff_, err);
    free_diff(diff_);
    return status;
}

sluice_status st_diff_table_with(st_snapshot *from, st_snapshot *to, uint64_t table, const st_diff_options *options,
                                 st_row_change_fn *each, void *context, sluice_error *err)
{
    diff diff_ = {.from.rows = options->from_rows,
                  .to.rows = options->to_rows,
                  .pairs = options->pairs,
                  .watch = options->watch,
                  .conversions = options->conversions,
                  .by_id = options->by_id,
                  .without_twins = options->without_twins,
                  .without_keys = options->without_keys,
                  .removals = options->removals,
                  .same = options->same,
                  .each = each,
                  .context = context};
    return run(&diff_, from, to, table, err);
}

sluice_status st_diff_table(st_snapshot *from, st_snapshot *to, uint64_t table, st_row_change_fn *each, void *context,
                            sluice_error *err)
{
    return st_diff_table_with(from, to, table, &(st_diff_options){0}, each, context, err);
}

const st_type_def *st_diff_next_type(const st_snapshot *from, const st_snapshot *to, uint32_t *at)
{
    const st_schema *older = st_snapshot_view(from)->schema, *newer = st_snapshot_view(to)->schema;
    const uint32_t kept = older->type_count, dropped = kept + newer->type_count; /* where these begin */
    while (*at < dropped + older->type_count) {
        const uint32_t i = (*at)++;
        if (i >= kept && i < dropped)
            return &newer->types[i - kept];
        const st_type_def *type = &older->types[i < kept ? i : i - dropped];
        if (!st_schema_find_table(newer, type->table) && st_type_is_displaced(type, newer) == (i < kept))
            return type;
    }
    return NULL;
}

sluice_status st_diff_candidates(st_snapshot *from, st_snapshot *to, uint64_t table, st_diff_rows *ret_rows,
                                 sluice_error *err)
{
    diff diff_ = {.removals = true};
    sluice_status status = open_sides(&diff_, from, to, table, err);
    *ret_rows = (st_diff_rows){diff_.from.own_rows, diff_.to.own_rows};
    diff_.from.own_rows = diff_.to.own_rows = NULL;
    free_diff(&diff_);
    return status;
}

void st_diff_rows_free(st_diff_rows *rows)
{
    st_row_set_free(rows->from);
    st_row_set_free(rows->to);
    *rows = (st_diff_rows){0};
}
