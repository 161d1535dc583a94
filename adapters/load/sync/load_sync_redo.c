/*
 * What a sync decides about touched rows (load_redo.h). Its staged rows have no runs, so they are found by the
 * fingerprints of the last full pass (worker/load/diff.h).
 *
 * With a key, the rule of a full pass applies to each touched key. Without one, each identity has a balance: the covered
 * rows that it gained, less the matched rows that it lost.
 *
 *   | balance  | first                               | then                       |
 *   | positive | rows that were to be added, are not | the gained rows are removed |
 *   | negative | rows that were to be removed, stay  | a staged row is added       |
 */
#include "adapters/load/load_redo.h"
#include "adapters/load/sync/load_sync.h"
#include "store/read/row_cursor.h"

typedef struct touched {
    wk_diff_row row;
    bool after;
} touched;

typedef struct deciding {
    load_redo *redo;
    load_redo_type *of;
    load_sync_type *sync;
    bool after; /* the rows that are being listed */
    PF_ARRAY(touched) rows;
    /* Per identity, in order: */
    PF_ARRAY(wk_diff_row) staged; /* a staged row; its place is WK_DIFF_NO_ROW if there is none */
    int64_t *balances;
    st_row_set *staying;
} deciding;

static int by_identity(const void *a, const void *b)
{
    const wk_diff_row *left = a, *right = b;

    if (left->bucket != right->bucket)
        return left->bucket < right->bucket ? -1 : 1;
    if (left->print.low != right->print.low)
        return left->print.low < right->print.low ? -1 : 1;
    return (left->print.high > right->print.high) - (left->print.high < right->print.high);
}

/* Then the old rows come first, each kind in the order of its list. */
static int by_identity_and_place(const void *a, const void *b)
{
    const touched *left = a, *right = b;
    const int order = by_identity(&left->row, &right->row);

    if (order != 0 || left->after != right->after)
        return order != 0 ? order : left->after - right->after;
    return pf_compare_u64(&left->row.place, &right->row.place);
}

/* The index in `staged`, or its count. */
static size_t identity_of(const deciding *d, const wk_diff_row *row)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&d->staged, row, by_identity);
    return at < d->staged.count && by_identity(row, &d->staged.items[at]) == 0 ? at : d->staged.count;
}

static sluice_status list_row(void *context, const wk_diff_row *row, sluice_error *err)
{
    deciding *d = context;

    if (row->selected)
        d->sync->covered = d->after ? d->sync->covered + 1 : d->sync->covered - 1;
    return PF_ARRAY_PUSH(&d->rows, err, (touched){*row, d->after});
}

static sluice_status list_identities(deciding *d, sluice_error *err)
{
    const wk_diff *diff = &d->sync->diff;

    PF_TRY(wk_diff_each_row(diff, d->of->old.reader, NULL, d->of->before, list_row, d, err));
    d->after = true;
    PF_TRY(wk_diff_each_row(diff, d->of->base.reader, NULL, d->of->after, list_row, d, err));
    PF_ARRAY_SORT(&d->rows, by_identity_and_place);
    for (size_t i = 0; i < d->rows.count; i++)
        if (i == 0 || by_identity(&d->rows.items[i - 1].row, &d->rows.items[i].row) != 0)
            PF_TRY(PF_ARRAY_PUSH(&d->staged, err, d->rows.items[i].row));
    return wk_diff_find_staged(diff, d->staged.items, d->staged.count, err);
}

/* ---- with a key ---- */

/* `last`: the key's row in the new base, or else in the old one. */
static sluice_status decide_key(deciding *d, const touched *last, const wk_diff_row *staged, sluice_error *err)
{
    load_redo_type *of = d->of;
    const bool covered = last->after && last->row.selected;

    if (staged->place == WK_DIFF_NO_ROW)
        return covered ? load_redo_vanish(of, last->row.place, true, err) : SLUICE_OK;
    PF_TRY(wk_finder_read(last->after ? &of->base : &of->old, &of->key, last->row.place, &d->redo->value, err));
    PF_TRY(load_redo_kill_key(d->redo, of, &d->redo->value, err));
    if (covered && staged->print.values == last->row.print.values)
        return SLUICE_OK;
    return PF_ARRAY_PUSH(&of->picks, err, (load_pick){staged->place, covered ? last->row.place : WK_MATCH_NONE});
}

static sluice_status decide_keys(deciding *d, sluice_error *err)
{
    const wk_diff_row *staged = d->staged.items;

    for (const touched *row = d->rows.items, *end = row + d->rows.count; row < end; row++)
        if (row + 1 == end || by_identity(&row[1].row, staged) != 0)
            PF_TRY(decide_key(d, row, staged++, err));
    return SLUICE_OK;
}

/* ---- without one ---- */

static sluice_status cancel_addition(void *context, const wk_diff_row *row, sluice_error *err)
{
    deciding *d = context;
    const size_t at = identity_of(d, row);

    if (at == d->staged.count || d->balances[at] <= 0)
        return SLUICE_OK;
    d->balances[at]--;
    return load_redo_kill(d->redo, d->of, row->place, err);
}

static sluice_status cancel_additions(deciding *d, sluice_error *err)
{
    const wk_catalogue *rows = d->redo->job->plan.added;
    st_row_set *live = NULL, *positions = NULL;
    sluice_status status;

    PF_TRY(st_row_set_new(&live, err));
    PF_GOTO(status, done, st_row_set_new(&positions, err));
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->items[i].table != d->of->type->table)
            continue;
        PF_GOTO(status, done, st_row_set_add_range(live, wk_row_code(i, 0), rows->items[i].add.fragment.rows, err));
        if (rows->dead[i])
            PF_GOTO(status, done, st_row_set_add_part(positions, i, rows->dead[i], 0, err));
    }
    PF_GOTO(status, done, st_row_set_remove_set(live, positions, err));
    status = wk_diff_each_row(&d->sync->diff, NULL, rows, live, cancel_addition, d, err);
done:
    st_row_set_free(live);
    st_row_set_free(positions);
    return status;
}

static sluice_status cancel_removal(void *context, const wk_diff_row *row, sluice_error *err)
{
    deciding *d = context;
    const size_t at = identity_of(d, row);

    if (at == d->staged.count || d->balances[at] >= 0)
        return SLUICE_OK;
    d->balances[at]++;
    return st_row_set_add(d->staying, row->place, err);
}

static sluice_status cancel_removals(deciding *d, sluice_error *err)
{
    PF_TRY(st_row_set_new(&d->staying, err));
    PF_TRY(wk_diff_each_row(&d->sync->diff, d->of->base.reader, NULL, *d->of->vanished, cancel_removal, d, err));
    st_row_iterator rows = {.set = d->staying};
    for (uint64_t place; st_row_next(&rows, &place);)
        PF_TRY(load_redo_vanish(d->of, place, false, err));
    return SLUICE_OK;
}

static sluice_status balance(deciding *d, sluice_error *err)
{
    bool surplus = false, deficit = false; /* of an identity that the input has */

    PF_TRY(PF_NEW(d->balances, d->staged.count, err));
    for (const touched *row = d->rows.items; row < d->rows.items + d->rows.count; row++)
        if (row->row.selected && (row->after || !st_row_set_contains(d->of->was_vanished, row->row.place)))
            d->balances[identity_of(d, &row->row)] += row->after ? 1 : -1;
    for (size_t i = 0; i < d->staged.count; i++) {
        surplus |= d->balances[i] > 0 && d->staged.items[i].place != WK_DIFF_NO_ROW;
        deficit |= d->balances[i] < 0;
    }
    if (surplus)
        PF_TRY(cancel_additions(d, err));
    if (deficit)
        PF_TRY(cancel_removals(d, err));
    for (size_t i = d->rows.count; i-- > 0;) { /* as in a full pass, the last rows are removed */
        const touched *row = &d->rows.items[i];
        const size_t at = identity_of(d, &row->row);
        if (d->balances[at] > 0) {
            PF_ASSERT(row->after);
            d->balances[at]--;
            PF_TRY(load_redo_vanish(d->of, row->row.place, true, err));
        } else if (d->balances[at] < 0) {
            PF_ALWAYS(d->staged.items[at].place != WK_DIFF_NO_ROW);
            d->balances[at]++;
            PF_TRY(PF_ARRAY_PUSH(&d->of->picks, err, (load_pick){d->staged.items[at].place, WK_MATCH_NONE}));
        }
    }
    return SLUICE_OK;
}

/* ---- the mode ---- */

static sluice_status open_type(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    load_sync_type *sync = load_sync_of(redo->job, of->type);
    bool premises_hold = false;

    PF_TRY(load_sync_premises_hold(redo->job, sync, &premises_hold, err));
    if (!premises_hold)
        return ad_redo_give_up(err);
    of->vanished = &sync->vanished;
    of->removed = &sync->removed;
    of->keep = sync->diff.keep;
    sync->diff.reader = sync->diff.type ? of->base.reader : NULL;
    return SLUICE_OK;
}

static sluice_status decide(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    deciding d = {.redo = redo, .of = of, .sync = load_sync_of(redo->job, of->type)};

    if (d.sync->diff.buckets == 0) /* the type was empty, so there are no fingerprints */
        return ad_redo_give_up(err);
    if (d.sync->paired > 0) /* no balance accounts for those edges */
        return ad_redo_give_up(err);
    sluice_status status = list_identities(&d, err);
    if (status == SLUICE_OK)
        status = wk_type_has_key(of->type) ? decide_keys(&d, err) : balance(&d, err);
    free(d.rows.items);
    free(d.staged.items);
    free(d.balances);
    st_row_set_free(d.staying);
    return status;
}

static sluice_status check_detached(load_redo *redo, load_redo_type *of, const st_row_set *edges, sluice_error *err)
{
    uint64_t place = WK_DIFF_NO_ROW;

    PF_TRY(load_sync_find_in_input(load_sync_of(redo->job, of->type), edges, &place, err));
    return place == WK_DIFF_NO_ROW ? SLUICE_OK : ad_redo_give_up(err);
}

const load_redo_mode load_sync_redo = {true, open_type, decide, check_detached, load_sync_guard};
