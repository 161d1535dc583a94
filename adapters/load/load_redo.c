/*
 * See load_redo.h. In builds with failpoints, SLUICE_TEST_BULK makes any load worth a redo.
 */
#include "adapters/load/load_redo.h"
#include "adapters/common/deletes.h"
#include "store/diff/touched.h"
#include "store/read/row_cursor.h"
#include "worker/load/complete.h"

#define TOUCHED_COST 8u /* a touched row costs about as much as this many rows of a full pass */

static load_redo_type *end_of(const load_redo *redo)
{
    return redo->types + redo->job->payload.schema->type_count;
}

/* ---- the touched rows ---- */

/* The most touched rows that are worth a redo. They are completed as one slice. */
static sluice_status find_budget(const load_job *job, uint64_t *ret_rows, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    uint64_t work = 0;

    for (uint32_t i = 0; i < job->catalogue.count; i++)
        work += job->catalogue.items[i].add.fragment.rows;
    for (uint32_t i = 0; job->spec->mode->match && i < schema->type_count; i++) { /* it scans its types */
        uint64_t stored = 0;
        if (load_is_named(job, &schema->types[i]))
            PF_TRY(st_snapshot_count(job->plan.base, &schema->types[i], &stored, err));
        work += stored;
    }
    *ret_rows = work / TOUCHED_COST < WK_COMPLETE_SLICE ? work / TOUCHED_COST : WK_COMPLETE_SLICE;
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        *ret_rows = WK_COMPLETE_SLICE;
#endif
    return SLUICE_OK;
}

/* `old`: as stored. */
static sluice_status find_touched(const load_job *job, st_snapshot *old, load_redo_type *of, uint64_t *budget,
                                  sluice_error *err)
{
    const uint64_t table = of->type->table;
    st_snapshot *base = job->plan.stored;
    sluice_status status;

    if (st_table_is_untouched(old, base, table))
        return SLUICE_OK;
    st_row_set *ids = st_touched_rows(old, base, table, UINT64_MAX);
    if (!ids || st_row_set_count(ids) > *budget) {
        status = ad_redo_give_up(err);
        goto done;
    }
    *budget -= st_row_set_count(ids);
    PF_GOTO(status, done, ad_row_places(of->old.reader, 0, ids, of->before, err));
    PF_GOTO(status, done, ad_row_places(of->base.reader, 0, ids, of->after, err));
    status = st_row_set_remove_set(of->gone->ids, ids, err);
done:
    st_row_set_free(ids);
    return status;
}

/* ---- carrying places ---- */

/* The number of the same fragment in the new list, or its count. Lists keep their order, so the search begins at `hint`. */
static uint32_t find_fragment(const st_table_list *list, const st_fragment_info *fragment, uint32_t hint)
{
    for (uint32_t i = 0; !fragment->attached && i < list->count; i++) {
        const st_fragment_info *other = &list->fragments[(hint + i) % list->count].fragment;
        if (!other->attached && strcmp(other->name, fragment->name) == 0)
            return (hint + i) % list->count;
    }
    return list->count;
}

/* Turns places of the old base into those of the new one, without the touched rows. */
static sluice_status carry_places(const load_redo_type *of, st_row_set **places, sluice_error *err)
{
    const st_table_list *old = &of->old.reader->list, *list = &of->base.reader->list;
    st_row_set *carried = NULL, *moved = NULL, *ids = NULL;
    sluice_status status;

    PF_GOTO(status, done, st_row_set_new(&carried, err));
    PF_GOTO(status, done, st_row_set_new(&moved, err));
    PF_GOTO(status, done, st_row_set_new(&ids, err));
    if (*places)
        PF_GOTO(status, done, st_row_set_remove_set(*places, of->before, err));
    for (uint32_t i = 0, same = 0; i < old->count; i++) {
        if (st_row_set_count_range(*places, ST_PLACE(i, 0), old->fragments[i].fragment.rows) == 0)
            continue;
        same = find_fragment(list, &old->fragments[i].fragment, same);
        PF_GOTO(status, done,
                same < list->count ? st_row_set_add_part(carried, same, *places, i, err)
                                   : st_row_set_add_part(moved, i, *places, i, err));
    }
    PF_GOTO(status, done, ad_row_ids(of->old.reader, moved, ids, err));
    PF_GOTO(status, done, ad_row_places(of->base.reader, 0, ids, carried, err));
    PF_ALWAYS(st_row_set_count(carried) == st_row_set_count(*places));
    st_row_set_free(*places);
    *places = carried;
    carried = NULL;
done:
    st_row_set_free(carried);
    st_row_set_free(moved);
    st_row_set_free(ids);
    return status;
}

static sluice_status carry(load_redo_type *of, sluice_error *err)
{
    st_row_iterator rows = {.set = of->before};

    if (!of->vanished)
        return SLUICE_OK;
    for (uint64_t place; st_row_next(&rows, &place);)
        if (st_row_set_contains(*of->vanished, place))
            PF_TRY(st_row_set_add(of->was_vanished, place, err));
    PF_TRY(carry_places(of, of->vanished, err));
    return carry_places(of, of->removed, err);
}

/* ---- thin fragments ---- */

static bool has_same_runs(const st_edit_add *old, const st_edit_add *now)
{
    for (uint32_t i = 0; i < old->run_count; i++) {
        const st_run_ref *run = st_named_run(now, old->runs[i].use, old->runs[i].unique);
        if (!run || strcmp(run->info.name, old->runs[i].info.name) != 0)
            return false;
    }
    return true;
}

/* Only the new base keeps lenders and shared runs from gc, so it must still list the source. The touched rows, and no
 * others, must have left that: the edit takes its dead positions for those of the thin fragment. */
static sluice_status follow_source(const load_redo_type *of, load_source *source, sluice_error *err)
{
    const st_table_list *old = &of->old.reader->list, *list = &of->base.reader->list;
    const st_edit_add *add = &old->fragments[source->fragment];
    const uint32_t now = find_fragment(list, &add->fragment, source->fragment);
    const uint64_t touched = st_row_set_count_range(of->before, ST_PLACE(source->fragment, 0), add->fragment.rows);

    if (now == list->count || !has_same_runs(add, &list->fragments[now]) ||
        st_row_set_count_range(of->after, ST_PLACE(now, 0), add->fragment.rows) > 0 ||
        st_row_set_count(list->dead[now]) != st_row_set_count(old->dead[source->fragment]) + touched)
        return ad_redo_give_up(err);
    source->fragment = now;
    return SLUICE_OK;
}

static sluice_status follow_sources(const load_job *job, const load_redo_type *of, sluice_error *err)
{
    const wk_catalogue *rows = &((const load_upsert_state *)job->plan.state)->rows;

    for (uint32_t i = 0; i < rows->count; i++)
        if (rows->items[i].table == of->type->table && wk_is_thin(&rows->items[i]))
            PF_TRY(follow_source(of, load_borrow_source(job, i), err));
    return SLUICE_OK;
}

/* ---- edges that go with their nodes ---- */

static sluice_status add_incident(load_redo *redo, load_redo_type *edge, const wk_run_plan *end, wk_finder *nodes,
                                  const st_row_set *places, st_row_set *edges, sluice_error *err)
{
    st_row_iterator rows = {.set = places};

    for (uint64_t place; st_row_next(&rows, &place);) {
        PF_TRY(wk_finder_read(nodes, &load_redo_node(redo, edge, end)->key, place, &redo->value, err));
        PF_TRY(wk_finder_find(&edge->base, end, &redo->value, err));
        PF_TRY(st_row_set_add_many(edges, edge->base.found.items, edge->base.found.count, err));
    }
    return SLUICE_OK;
}

static sluice_status loses_endpoint(load_redo *redo, load_redo_type *edge, uint64_t place, bool *ret_loses,
                                    sluice_error *err)
{
    *ret_loses = false;
    for (const wk_run_plan *end = edge->plans; end < edge->plans + edge->plan_count && !*ret_loses; end++) {
        load_redo_type *node = load_redo_node(redo, edge, end);
        if (!node || !node->type || st_row_set_count(*node->vanished) == 0)
            continue;
        PF_TRY(wk_finder_read(&edge->base, end, place, &redo->value, err));
        PF_TRY(wk_finder_find(&node->base, &node->key, &redo->value, err));
        *ret_loses = node->base.found.count > 0 && st_row_set_contains(*node->vanished, node->base.found.items[0]);
    }
    return SLUICE_OK;
}

static sluice_status review_edges(load_redo *redo, load_redo_type *edge, st_row_set *review, st_row_set *detached,
                                  sluice_error *err)
{
    st_row_iterator rows = {.set = review};

    PF_TRY(st_row_set_add_set(review, edge->after, err));
    PF_TRY(st_row_set_add_set(review, edge->flipped, err));
    for (const wk_run_plan *end = edge->plans; end < edge->plans + edge->plan_count; end++) {
        load_redo_type *node = load_redo_node(redo, edge, end);
        if (!node || !node->type)
            continue;
        PF_TRY(add_incident(redo, edge, end, &node->old, node->was_vanished, review, err));
        PF_TRY(add_incident(redo, edge, end, &node->base, node->flipped, review, err));
    }
    PF_TRY(st_row_set_remove_set(review, *edge->vanished, err));
    for (uint64_t place; st_row_next(&rows, &place);) {
        bool loses = false;
        PF_TRY(loses_endpoint(redo, edge, place, &loses, err));
        if (loses)
            PF_TRY(st_row_set_add(detached, place, err));
        if (loses != st_row_set_contains(*edge->removed, place))
            PF_TRY(st_row_set_add(edge->flipped, place, err));
    }
    PF_TRY(st_row_set_remove_set(*edge->removed, review, err));
    return st_row_set_add_set(*edge->removed, detached, err);
}

static sluice_status detach(load_redo *redo, load_redo_type *edge, sluice_error *err)
{
    const load_redo_mode *mode = redo->job->spec->mode->redo;
    st_row_set *review = NULL, *detached = NULL;
    sluice_status status;

    PF_GOTO(status, done, st_row_set_new(&review, err));
    PF_GOTO(status, done, st_row_set_new(&detached, err));
    PF_GOTO(status, done, review_edges(redo, edge, review, detached, err));
    if (st_row_set_count(detached) > 0 && !redo->job->spec->options->detach)
        status = ad_redo_give_up(err);
    else if (mode->check_detached)
        status = mode->check_detached(redo, edge, detached, err);
done:
    st_row_set_free(review);
    st_row_set_free(detached);
    return status;
}

/* ---- purges ---- */

static bool has_stale_values(const load_job *job)
{
    const wk_catalogue *rows = &((const load_upsert_state *)job->plan.state)->rows;

    for (uint32_t i = 0; i < rows->count; i++)
        if (wk_is_thin(&rows->items[i]) || (rows->items[i].updates && load_row_sets_count(rows->dead, i) > 0))
            return true;
    return false;
}

/* ---- all steps ---- */

/* The types of the input, the endpoints of its edges, and the edges of the nodes that it may remove. */
static bool depends_on(const load_job *job, const st_type_def *type)
{
    const st_schema *schema = job->payload.schema;

    if (load_is_named(job, type))
        return true;
    if (type->edge)
        return job->spec->mode->redo->removes &&
               (load_is_named(job, &schema->types[type->from]) || load_is_named(job, &schema->types[type->to]));
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        if (edge->edge && (&schema->types[edge->from] == type || &schema->types[edge->to] == type) &&
            load_is_named(job, edge))
            return true;
    return false;
}

static sluice_status open_type(load_redo *redo, st_snapshot *old, load_redo_type *of, sluice_error *err)
{
    load_job *job = redo->job;
    st_row_set **const sets[] = {&of->before, &of->after, &of->was_vanished, &of->flipped, &of->rewritten};

    for (size_t i = 0; i < sizeof sets / sizeof *sets; i++)
        PF_TRY(st_row_set_new(sets[i], err));
    PF_TRY(wk_run_plans(of->type, &of->plans, &of->plan_count, err));
    of->key = wk_type_has_key(of->type) ? of->plans[0] : (wk_run_plan){.use = ST_RUN_KEY};
    PF_TRY(wk_finder_of_base(&job->runner.spool, old, of->type, &of->old, err));
    PF_TRY(wk_finder_of_base(&job->runner.spool, job->plan.base, of->type, &of->base, err));
    PF_TRY(wk_finder_of_load(&job->runner.spool, &((load_upsert_state *)job->plan.state)->rows, of->type, &of->added,
                             err));
    PF_TRY(load_gone_get(job, of->type, &of->gone, err));
    return job->spec->mode->redo->open(redo, of, err);
}

static void close_type(load_redo_type *of)
{
    if (of->base.reader) /* these lookups only tested the outcome, from which the read set follows */
        of->base.reader->probed = 0;
    wk_finder_close(&of->old);
    wk_finder_close(&of->base);
    wk_finder_close(&of->added);
    st_row_set_free(of->before);
    st_row_set_free(of->after);
    st_row_set_free(of->was_vanished);
    st_row_set_free(of->flipped);
    st_row_set_free(of->rewritten);
    free(of->picks.items);
    free(of->plans);
}

/* `stored` and `old` are the earlier base, the second under the payload's schema. */
static sluice_status run_steps(load_redo *redo, st_snapshot *stored, st_snapshot *old, sluice_error *err)
{
    load_job *job = redo->job;
    const load_redo_mode *mode = job->spec->mode->redo;
    wk_catalogue *rows = &((load_upsert_state *)job->plan.state)->rows;
    uint64_t budget = 0;

    PF_TRY(find_budget(job, &budget, err));
    if (!rows->dead)
        PF_TRY(PF_NEW(rows->dead, rows->count, err));
    for (load_redo_type *of = redo->types; of < end_of(redo); of++) {
        const st_type_def *type = &job->payload.schema->types[of - redo->types];
        if (!depends_on(job, type))
            continue;
        of->type = type;
        PF_TRY(open_type(redo, old, of, err));
        PF_TRY(find_touched(job, stored, of, &budget, err));
        PF_TRY(follow_sources(job, of, err));
        PF_TRY(carry(of, err));
        if (load_is_named(job, type) && st_row_set_count(of->before) + st_row_set_count(of->after) > 0)
            PF_TRY(mode->decide(redo, of, err));
    }
    for (load_redo_type *of = redo->types; of < end_of(redo); of++) {
        if (of->type && of->type->edge && mode->removes)
            PF_TRY(detach(redo, of, err));
        PF_TRY(load_redo_write(redo, of, err));
    }
    return load_redo_check(redo, err);
}

static sluice_status redo_from(load_job *job, const st_reach *earlier, sluice_error *err)
{
    st_snapshot *stored = NULL, *recast = NULL;
    load_redo redo = {.job = job};

    sluice_status status = st_snapshot_open_commit(job->runner.graph, earlier, &stored, err);
    if (status != SLUICE_OK)
        return status == SLUICE_NOT_FOUND ? ad_redo_give_up(err) : status;
    if (job->spec->options->evolved)
        PF_GOTO(status, done, st_snapshot_recast(stored, job->payload.schema, &recast, err));
    PF_GOTO(status, done, PF_NEW(redo.types, job->payload.schema->type_count, err));
    status = run_steps(&redo, stored, recast ? recast : stored, err);
    for (load_redo_type *of = redo.types; of < end_of(&redo); of++)
        close_type(of);
    if (status == SLUICE_OK && has_stale_values(job))
        status = ad_redo_refuse_purge(job->plan.stored, earlier->generation, err);
done:
    free(redo.types);
    pf_buffer_free(&redo.value.bytes);
    st_snapshot_close(recast);
    st_snapshot_close(stored);
    return status;
}

/* The same rows are skipped, so their messages stay. They are found by the commit id. */
static sluice_status renew_skipped(load_job *job, sluice_error *err)
{
    load_outcome *inputs = NULL;

    PF_TRY(load_outcome_get(job->spec, &job->runner.spool, &job->outcome, &inputs, err));
    PF_ALWAYS(inputs);
    sluice_status status = load_outcome_put(job->spec, &job->runner.spool, &job->plan.commit, inputs, err);
    job->outcome = job->plan.commit;
    free(inputs);
    return status;
}

sluice_status load_redo_run(load_job *job, co_write *write, bool *ret_done, sluice_error *err)
{
    const load_redo_mode *mode = job->spec->mode->redo;
    const load_upsert_state *state = job->plan.state;
    PF_ERROR(cause);

    *ret_done = false;
    if (!mode || !state || !state->last.reusable || write->delta.edit_count > 0 || job->scoped.count > 0)
        return SLUICE_OK;
    PF_TRY(load_discard_delta(job, err));
    PF_TRY(load_plan_rebase(job, write->base, &write->delta.commit.id, err));
    sluice_status status = redo_from(job, &state->last.base, &cause);
    if (status == SLUICE_READ_SET_CHANGED)
        return SLUICE_OK;
    if (status != SLUICE_OK) {
        if (err)
            *err = cause;
        return status;
    }
    *ret_done = true;
    if (has_stale_values(job))
        ad_redo_read_purges(write);
    PF_TRY(load_redo_write_dead(job, write, err));
    if (job->spec->options->skip_bad_rows)
        PF_TRY(renew_skipped(job, err));
    return mode->after ? mode->after(job, write, err) : SLUICE_OK;
}

sluice_status load_redo_note(load_job *job, const co_write *write, bool reusable, sluice_error *err)
{
    const st_view *base = st_snapshot_view(job->plan.stored);

    if (!job->spec->mode->redo)
        return SLUICE_OK;
    const co_load_options *options = job->spec->options;
    struct load_last_pass *last = &((load_upsert_state *)job->plan.state)->last;
    last->declared = true;
    last->reusable =
        reusable && !options->skipped && !job->names.wanted && !(options->where && load_has_links(options));
    last->base = (st_reach){base->incarnation, base->generation, base->index};
    return load_discard_note(job, write, err);
}
