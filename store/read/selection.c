/*
 * Selections (see store/read/selection.h).
 *
 * The candidates of an `or` are the union of those of its terms. Those of an `and` come from a run, or else from the term
 * that has the fewest.
 */
#include "store/read/selection.h"
#include "platform/array.h"
#include "store/index/sorted.h"
#include "store/read/cell.h"
#include "store/read/filter_impl.h"
#include "store/read/key_tiers.h"
#include "store/read/reader.h"
#include "store/read/skipping.h"

#define PROBE_ROWS     64u /* that a scan checks in the time of one probe of a run */
#define FEW_CANDIDATES 64u /* which are checked faster than another index is searched */

typedef struct tested_column {
    uint32_t layout;
    st_column_builder *builder; /* for candidates, and for a column that the fragment lacks or has in a narrower type */
    st_column view;
} tested_column;

struct st_selector {
    st_table_reader *reader;
    const st_filter *filter;
    PF_ARRAY(tested_column) tested;
    const st_column **by_layout;
    bool looks_up, skips;
    st_read_ahead ahead;
    uint32_t fragment;
    uint32_t batch;           /* the next one of st_selector_next */
    uint64_t first, end;      /* its position, and that at which it stops */
    uint64_t examined;        /* by the last pick */
    st_candidates candidates; /* live ones */
    PF_ARRAY(uint32_t) picks;
    PF_ARRAY(uint8_t) keep;
};

st_index st_reader_index(const st_table_reader *reader, const st_index_def *def)
{
    return st_index_of(reader->graph, reader->type, def);
}

/* ---- what a filter can look up ---- */

typedef struct run_lookup {
    st_run_use use;
    uint32_t unique, count;
    const filter_node *terms[ST_RUN_COLUMNS_MAX]; /* for each column of the run */
    double probes;                                /* one for each combination of their values */
} run_lookup;

st_access st_choose_run(const st_type_def *type, st_fixed_fn *is_fixed, const void *context)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    for (uint32_t i = 0; i <= type->unique_count + (type->edge ? 2 : 0); i++) {
        st_access run = {ST_BY_RUN, .use = i == 0 ? ST_RUN_KEY : i == type->unique_count + 1 ? ST_RUN_FROM : ST_RUN_TO};
        if (i > 0 && i <= type->unique_count)
            run = (st_access){ST_BY_RUN, ST_RUN_UNIQUE, .unique = type->uniques[i - 1].id};
        for (uint32_t left = st_run_columns(type, run.use, run.unique, columns);
             left > 0 && is_fixed(context, columns[left - 1]);)
            if (--left == 0)
                return run;
    }
    return (st_access){0};
}

static const filter_node *find_equality(const filter_node *all, uint32_t column)
{
    const filter_node *term = all->first;
    while (term && (term->kind != FILTER_EQUAL || term->column != column || term->null))
        term = term->next;
    return term;
}

static bool has_equality(const void *all, uint32_t column)
{
    return find_equality(all, column) != NULL;
}

static bool find_run(const filter_node *all, const st_type_def *type, run_lookup *run)
{
    const st_access access = st_choose_run(type, has_equality, all);
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    if (access.by != ST_BY_RUN)
        return false;
    *run =
        (run_lookup){access.use, access.unique, st_run_columns(type, access.use, access.unique, columns), .probes = 1};
    for (uint32_t i = 0; i < run->count; i++) {
        run->terms[i] = find_equality(all, columns[i]);
        PF_ALWAYS(run->terms[i]);
        run->probes *= (double)run->terms[i]->count;
    }
    return true;
}

/* The index that serves a comparison, or NULL. That of a list has the items, not the lists. */
static const st_index_def *find_index(const filter_node *term, const st_type_def *type)
{
    const uint32_t ends = type->edge ? 2 : 0;
    if (term->kind >= FILTER_ALL || term->kind == FILTER_NOT_EQUAL || term->null || term->column < ends ||
        st_type_is_nested(term->type))
        return NULL;
    return st_type_sorted_index(type, term->column - ends);
}

static st_access access_of(const filter_node *any, const st_type_def *type)
{
    st_access worst = {.by = ST_BY_RUN};
    for (const filter_node *all = any->first; all; all = all->next) {
        st_access best = st_choose_run(type, has_equality, all);
        for (const filter_node *term = all->first; term; term = term->next) {
            st_access own = {.index = find_index(term, type)};
            own.by = !own.index ? ST_BY_SCAN : term->kind == FILTER_EQUAL ? ST_BY_VALUE : ST_BY_RANGE;
            own = term->kind == FILTER_ANY ? access_of(term, type) : own;
            best = own.by > best.by || (own.by == best.by && term->kind == FILTER_STARTS_WITH) ? own : best;
        }
        worst = best.by <= worst.by ? best : worst;
    }
    return worst;
}

st_access st_filter_access(const st_filter *filter, const st_type_def *type)
{
    return access_of(filter->root, type);
}

/* ---- candidates; each function fills an empty set, in any order ---- */

static sluice_status add_candidate(void *found, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)fragment, (void)stop;
    return PF_ARRAY_PUSH((st_candidates *)found, err, position);
}

static bool has_run(st_table_reader *reader, uint32_t i, const run_lookup *lookup)
{
    st_key_tiers *tiers = NULL;
    st_run *run = NULL;
    if (st_reader_tiers(reader, lookup->use, &tiers, NULL) == SLUICE_OK &&
        st_key_tiers_cover(tiers, i, lookup->use, lookup->unique))
        return true;
    return st_table_reader_run(reader, i, lookup->use, lookup->unique, &run, NULL) == SLUICE_OK && run;
}

static void probe_run(const st_selector *selector, const run_lookup *lookup, st_candidates *found)
{
    st_table_reader *reader = selector->reader;
    const uint32_t i = selector->fragment;
    st_column cells[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    int32_t offsets[ST_RUN_COLUMNS_MAX][2] = {0};
    bool stop = false;
    found->narrowed = (lookup->probes - 1) * PROBE_ROWS <= (double)reader->list.fragments[i].fragment.rows &&
                      has_run(reader, i, lookup);
    for (size_t probe = 0; found->narrowed && probe < (size_t)lookup->probes; probe++) {
        for (size_t k = 0, rest = probe; k < lookup->count; rest /= lookup->terms[k++]->count) {
            const filter_node *term = lookup->terms[k];
            const st_datum value = term->values[rest % term->count];
            offsets[k][1] = (int32_t)value.length;
            cells[k] = st_type_has_offsets(term->type)
                           ? (st_column){term->type, 1, .offsets = offsets[k], .data = value.bytes}
                           : (st_column){term->type, 1, .values = value.bytes};
            key[k] = &cells[k];
        }
        found->narrowed = st_table_match_in(reader, i, lookup->use, lookup->unique, key, lookup->count, 0,
                                            add_candidate, found, &stop, NULL) == SLUICE_OK;
    }
}

static bool is_bound(const filter_node *term)
{
    return term->kind >= FILTER_LESS && term->kind <= FILTER_GREATER_EQUAL;
}

/* The range between all bounds on the column of `term`. False unless `term` is the first of them. */
static bool range_of(const filter_node *all, const filter_node *term, st_sorted_range *range)
{
    *range = (st_sorted_range){0};
    for (const filter_node *other = all->first; other; other = other->next) {
        if (!is_bound(other) || other->column != term->column)
            continue;
        if (other != term && !range->low.bytes && !range->high.bytes)
            return false;
        const bool upper = other->kind <= FILTER_LESS_EQUAL;
        st_datum *bound = upper ? &range->high : &range->low;
        if (bound->bytes && st_datum_compare(term->type, *other->values, *bound) != (upper ? -1 : 1))
            continue;
        *bound = *other->values;
        *(upper ? &range->high_open : &range->low_open) = other->kind == FILTER_LESS || other->kind == FILTER_GREATER;
    }
    return true;
}

static sluice_status search_index(const st_selector *selector, const filter_node *all, const filter_node *term,
                                  st_candidates *found, sluice_error *err)
{
    const st_table_reader *reader = selector->reader;
    const st_index_def *def = find_index(term, reader->type);
    st_sorted_range *ranges = NULL;
    sluice_status status = SLUICE_OK;
    if (!def)
        return SLUICE_OK;
    const st_edit_add *add = &reader->list.fragments[selector->fragment];
    const st_index declared = st_reader_index(reader, def), index = st_index_for(&declared, &add->borrows);
    PF_TRY(PF_NEW(ranges, term->count, err));
    for (size_t i = 0; i < term->count; i++)
        ranges[i] = (st_sorted_range){term->values[i], term->values[i], .prefix = term->kind == FILTER_STARTS_WITH};
    if (!is_bound(term) || range_of(all, term, ranges))
        status = st_sorted_candidates(&index, &add->fragment, ranges, term->count, found, err);
    free(ranges);
    return status;
}

static sluice_status find_any(const st_selector *selector, const filter_node *any, st_candidates *found,
                              sluice_error *err);

static sluice_status find_all(const st_selector *selector, const filter_node *all, st_candidates *found,
                              sluice_error *err)
{
    run_lookup run;
    sluice_status status = SLUICE_OK;
    if (find_run(all, selector->reader->type, &run))
        probe_run(selector, &run, found);
    for (const filter_node *term = all->first; term && status == SLUICE_OK; term = term->next) {
        st_candidates other = {0};
        if (found->narrowed && found->count <= FEW_CANDIDATES)
            break;
        status = term->kind == FILTER_ANY ? find_any(selector, term, &other, err)
                                          : search_index(selector, all, term, &other, err);
        bool better = other.narrowed && (!found->narrowed || other.count < found->count);
        free(better ? found->items : other.items);
        *found = better ? other : *found;
    }
    return status;
}

static sluice_status find_any(const st_selector *selector, const filter_node *any, st_candidates *found,
                              sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    found->narrowed = access_of(any, selector->reader->type).by != ST_BY_SCAN;
    for (const filter_node *all = any->first; all && found->narrowed && status == SLUICE_OK; all = all->next) {
        st_candidates own = {0};
        status = find_all(selector, all, &own, err);
        found->narrowed = own.narrowed;
        if (status == SLUICE_OK)
            status = PF_ARRAY_EXTEND(found, own.items, own.count, err);
        free(own.items);
    }
    return status;
}

static sluice_status add_unindexed(const st_row_places *places, uint32_t fragment, st_candidates *found,
                                   sluice_error *err)
{
    const uint64_t first = (uint64_t)fragment << 32;
    for (size_t i = PF_ARRAY_LOWER_BOUND(places, &first, pf_compare_u64);
         i < places->count && places->items[i] >> 32 == fragment; i++)
        PF_TRY(PF_ARRAY_PUSH(found, err, places->items[i] - first));
    return SLUICE_OK;
}

static sluice_status seek(st_selector *selector, uint32_t i, st_read_ahead *ahead, bool *ret_any, sluice_error *err)
{
    st_candidates *found = &selector->candidates;
    size_t ordered = 1, live = 0;
    uint64_t reach = 1;
    selector->fragment = i;
    found->count = 0;
    found->narrowed = false;
    if (selector->looks_up && !selector->reader->list.fragments[i].fragment.attached)
        PF_TRY(find_any(selector, selector->filter->root, found, err));
    if (selector->skips && !found->narrowed)
        PF_TRY(st_fragment_reach(selector->reader, selector->filter, i, ahead, &reach, err));
    *ret_any = reach > 0;
    if (!found->narrowed)
        return SLUICE_OK;
    PF_TRY(add_unindexed(&selector->filter->unindexed, i, found, err));
    while (ordered < found->count && found->items[ordered - 1] <= found->items[ordered])
        ordered++;
    if (ordered < found->count)
        PF_ARRAY_SORT(found, pf_compare_u64);
    for (size_t k = 0; k < found->count; k++)
        if ((live == 0 || found->items[live - 1] != found->items[k]) &&
            !st_table_reader_row_is_dead(selector->reader, i, found->items[k]))
            found->items[live++] = found->items[k];
    found->count = live;
    *ret_any = live > 0;
    return SLUICE_OK;
}

sluice_status st_selector_seek(st_selector *selector, uint32_t i, bool *ret_any, sluice_error *err)
{
    return seek(selector, i, NULL, ret_any, err);
}

/* ---- checking rows ---- */

void st_selector_close(st_selector *selector)
{
    if (!selector)
        return;
    for (size_t i = 0; i < selector->tested.count; i++)
        st_column_builder_free(selector->tested.items[i].builder);
    free(selector->tested.items);
    free(selector->by_layout);
    free(selector->candidates.items);
    free(selector->picks.items);
    free(selector->keep.items);
    free(selector);
}

static sluice_status add_tested(st_selector *selector, const st_column_spec *specs, uint32_t count, bool *needed,
                                sluice_error *err)
{
    st_filter_mark(selector->filter, needed);
    PF_TRY(PF_NEW(selector->by_layout, count, err));
    for (uint32_t i = 0; i < count; i++) {
        if (!needed[i])
            continue;
        PF_TRY(PF_ARRAY_PUSH(&selector->tested, err, (tested_column){.layout = i}));
        PF_TRY(st_column_builder_new(&specs[i], &selector->tested.items[selector->tested.count - 1].builder, err));
    }
    return SLUICE_OK;
}

sluice_status st_selector_open(st_table_reader *reader, const st_filter *filter, st_selector **ret_selector,
                               sluice_error *err)
{
    st_selector *selector = NULL;
    st_column_spec *specs = NULL;
    uint32_t count = 0;
    bool *needed = NULL;
    sluice_status status;
    PF_TRY(PF_NEW(selector, 1, err));
    *selector = (st_selector){.reader = reader,
                              .filter = filter,
                              .looks_up = st_filter_access(filter, reader->type).by != ST_BY_SCAN,
                              .skips = st_filter_can_skip(filter, reader->type)};
    PF_GOTO(status, done, st_type_columns(reader->schema, reader->type, &specs, &count, err));
    PF_GOTO(status, done, PF_NEW(needed, count, err));
    PF_GOTO(status, done, add_tested(selector, specs, count, needed, err));
    *ret_selector = selector;
    selector = NULL;
done:
    st_selector_close(selector);
    st_type_columns_free(specs, count);
    free(needed);
    return status;
}

sluice_status st_append_picks(st_column_builder *builder, const st_column *from, st_picks picks, sluice_error *err)
{
    const size_t width = builder->type == from->type && !from->validity ? st_type_width(from->type) : 0;
    const uint8_t *values = from->values;
    uint8_t block[4096];
    for (uint64_t i = 0, end; i < picks.count; i = end) {
        if (width == 4 || width == 8) {
            for (end = i; end < picks.count && end - i < sizeof block / 8; end++)
                if (width == 4)
                    memcpy(block + (end - i) * 4, values + (size_t)picks.rows[end] * 4, 4);
                else
                    memcpy(block + (end - i) * 8, values + (size_t)picks.rows[end] * 8, 8);
            PF_TRY(st_append_values(builder, block, end - i, err));
        } else {
            for (end = i + 1; end < picks.count && picks.rows[end] == picks.rows[end - 1] + 1;)
                end++;
            PF_TRY(st_append_slice(builder, from, picks.rows[i], end - i, err));
        }
    }
    return SLUICE_OK;
}

/* Sets the column's view to the picked rows of the batch, or without picks.rows to all picks.count of them. */
static sluice_status read_column(const st_type_def *type, st_fragment *fragment, uint32_t batch, st_picks picks,
                                 tested_column *column, sluice_error *err)
{
    const int at = st_layout_find(type, fragment, column->layout);
    st_column_builder *builder = column->builder;
    st_builder_truncate(builder, 0);
    if (at < 0) {
        PF_TRY(st_layout_append_absent(type, column->layout, picks.count, builder, err));
    } else {
        PF_TRY(st_fragment_cells(fragment, batch, (uint32_t)at, picks.rows, picks.count, &column->view, err));
        if (!st_type_reads_as(column->view.type, builder->type))
            return pf_fail(err, SLUICE_CORRUPT, "a column of table %llu does not match its property type",
                           (unsigned long long)type->table);
        if (!picks.rows && column->view.type == builder->type)
            return SLUICE_OK;
        PF_TRY(picks.rows ? st_append_picks(builder, &column->view, picks, err)
                          : st_append_slice(builder, &column->view, 0, picks.count, err));
    }
    st_builder_view(builder, &column->view);
    return SLUICE_OK;
}

static sluice_status test_rows(const st_filter *filter, const st_column *const *columns, uint64_t rows, uint8_t *keep,
                               sluice_error *err)
{
    if (filter->decide)
        return filter->decide(filter->context, columns, 0, rows, keep, err);
    st_filter_apply(filter, columns, rows, keep);
    return SLUICE_OK;
}

/* Picked rows are copied. The batch of a thin fragment may be too large for that, so it is tested in steps. */
static sluice_status test_picks(st_selector *selector, st_fragment *fragment, uint32_t batch, st_picks picks,
                                sluice_error *err)
{
    enum { THIN_STEPS = 32 };
    const bool has_steps = picks.rows && st_fragment_borrows(fragment)->count > 0;
    const uint64_t step = has_steps ? st_fragment_batch_rows(fragment, batch) / THIN_STEPS + 1 : picks.count;
    for (uint64_t done = 0; done < picks.count; done += step) {
        const st_picks some = {picks.rows ? picks.rows + done : NULL,
                               picks.count - done < step ? picks.count - done : step};
        for (size_t i = 0; i < selector->tested.count; i++) {
            tested_column *column = &selector->tested.items[i];
            PF_TRY(read_column(selector->reader->type, fragment, batch, some, column, err));
            selector->by_layout[column->layout] = &column->view;
        }
        PF_TRY(test_rows(selector->filter, selector->by_layout, some.count, selector->keep.items + done, err));
    }
    return SLUICE_OK;
}

sluice_status st_selector_pick(st_selector *selector, st_fragment *fragment, uint32_t batch, uint64_t first,
                               st_picks *ret_picks, sluice_error *err)
{
    const st_candidates *candidates = &selector->candidates;
    const st_row_set *dead = selector->reader->list.dead[selector->fragment];
    const uint64_t rows = st_fragment_batch_rows(fragment, batch), end = first + rows;
    const size_t start = candidates->narrowed ? PF_ARRAY_LOWER_BOUND(candidates, &first, pf_compare_u64) : 0;
    const uint64_t count = candidates->narrowed ? PF_ARRAY_LOWER_BOUND(candidates, &end, pf_compare_u64) - start : rows;
    *ret_picks = (st_picks){0};
    selector->examined = 0;
    if (count == 0 ||
        (selector->skips && !st_batch_may_pass(selector->filter, selector->reader->type, fragment, batch)))
        return SLUICE_OK;
    selector->examined = count;
    PF_TRY(PF_ARRAY_RESERVE(&selector->picks, count, err));
    PF_TRY(PF_ARRAY_RESERVE(&selector->keep, count, err));
    uint32_t *picks = selector->picks.items;
    uint8_t *keep = selector->keep.items;
    for (uint64_t i = 0; candidates->narrowed && i < count; i++)
        picks[i] = (uint32_t)(candidates->items[start + i] - first);
    if (dead && !candidates->narrowed)
        st_row_set_mask(dead, first, rows, keep);
    else
        memset(keep, 1, count);
    PF_TRY(test_picks(selector, fragment, batch, (st_picks){candidates->narrowed ? picks : NULL, count}, err));
    uint64_t kept = 0;
    for (const uint8_t *at = keep; (at = memchr(at, 1, count - (size_t)(at - keep)));) {
        uint64_t i = (uint64_t)(at - keep);
        for (const uint64_t stop = i + 32 < count ? i + 32 : count; i < stop; kept += keep[i++]) /* without branches */
            picks[kept] = candidates->narrowed ? picks[i] : (uint32_t)i;
        at = keep + i;
    }
    *ret_picks = (st_picks){picks, kept};
    return SLUICE_OK;
}

const uint64_t *st_selector_few_rows(const st_selector *selector, size_t *ret_count)
{
    *ret_count = selector->candidates.count;
    return selector->candidates.narrowed && *ret_count <= ST_FEW_ROWS ? selector->candidates.items : NULL;
}

sluice_status st_selector_enter(st_selector *selector, uint32_t i, sluice_error *err)
{
    const uint64_t rows = selector->reader->list.fragments[i].fragment.rows;
    bool any = false;
    if (selector->reader->list.dead_count[i] < rows)
        PF_TRY(seek(selector, i, &selector->ahead, &any, err));
    selector->first = selector->batch = 0;
    selector->end = any ? rows : 0;
    return any && selector->skips && !st_selector_few_rows(selector, &(size_t){0})
               ? st_fetch_reach(selector->reader, selector->filter, i, err)
               : SLUICE_OK;
}

sluice_status st_selector_next(st_selector *selector, st_effort *effort, uint64_t *ret_first, st_picks *ret_picks,
                               sluice_error *err)
{
    for (*ret_picks = (st_picks){0}; ret_picks->count == 0 && selector->first < selector->end;) {
        st_fragment *fragment = NULL;
        PF_TRY(st_table_reader_fragment(selector->reader, selector->fragment, &fragment, err));
        const uint64_t unpacked = st_fragment_unpacked(fragment);
        PF_TRY(st_selector_pick(selector, fragment, selector->batch, selector->first, ret_picks, err));
        *ret_first = selector->first;
        selector->first += st_fragment_batch_rows(fragment, selector->batch++);
        if (effort->unpacked)
            *effort->unpacked += st_fragment_unpacked(fragment) - unpacked;
        effort->examined += selector->examined;
        PF_TRY(st_watch_step(effort->watch, selector->examined, err));
    }
    return SLUICE_OK;
}

/* ---- bitmaps ---- */

static void mark_live(const st_row_set *dead, uint64_t rows, uint64_t *bits)
{
    uint8_t keep[4096];
    for (uint64_t first = 0, count; first < rows; first += count) {
        count = rows - first < sizeof keep ? rows - first : sizeof keep;
        if (count == sizeof keep && st_row_set_count_range(dead, first, count) == 0) {
            memset(bits + first / 64, 0xFF, sizeof keep / 8);
            continue;
        }
        memset(keep, 1, count);
        memset(keep + count, 0, sizeof keep - count);
        if (dead)
            st_row_set_mask(dead, first, count, keep);
        for (uint64_t i = 0, bytes; i < count; i += 8) { /* the product has the low bit of each byte in its top byte */
            memcpy(&bytes, keep + i, sizeof bytes);
            bits[(first + i) / 64] |= (bytes * UINT64_C(0x0102040810204080) >> 56) << i % 64;
        }
    }
}

static sluice_status mark_selected(st_selector *selector, uint32_t i, uint64_t *bits, uint64_t *count,
                                   sluice_error *err)
{
    st_picks picks;
    uint64_t first = 0;
    PF_TRY(st_selector_enter(selector, i, err));
    do {
        PF_TRY(st_selector_next(selector, &(st_effort){0}, &first, &picks, err));
        for (uint64_t k = 0; k < picks.count; k++)
            bits[(first + picks.rows[k]) / 64] |= UINT64_C(1) << (first + picks.rows[k]) % 64;
        *count += picks.count;
    } while (picks.count > 0);
    return SLUICE_OK;
}

sluice_status st_select_bitmap(st_table_reader *reader, const st_filter *filter, uint32_t i, uint64_t *bits,
                               uint64_t *ret_count, sluice_error *err)
{
    const uint64_t rows = reader->list.fragments[i].fragment.rows, live = rows - reader->list.dead_count[i];
    st_selector *selector = NULL;
    memset(bits, 0, (rows + 63) / 64 * sizeof *bits);
    *ret_count = filter ? 0 : live;
    if (!filter)
        mark_live(reader->list.dead[i], rows, bits);
    if (!filter || live == 0)
        return SLUICE_OK;
    PF_TRY(st_selector_open(reader, filter, &selector, err));
    sluice_status status = mark_selected(selector, i, bits, ret_count, err);
    st_selector_close(selector);
    return status;
}
