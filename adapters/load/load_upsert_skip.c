/*
 * An upsert that skips bad rows: what the rules look at. Under each plan every chunk leaves its rows as they would be
 * after the load (worker/load/whole.h), each at the position at which it was staged, so that a row that is refused
 * has the same place everywhere. Only when no rule refuses any more are the rows that are left completed once more, for
 * the graph (load_upsert.c).
 *
 *   | rule       | looks at                                                                                  |
 *   | key        | all rows: the last one of a key that can stand counts, what comes before it is passed over |
 *   | unique     | rows that have a tuple newly; the base without the tuples that rows which count give up    |
 *   | ends,      | edges that the base does not have                                                          |
 *   | counts     |                                                                                            |
 *
 * A refused update leaves its row of the base as it is. So a unique tuple that it was to give up comes back, and the
 * row that has taken it is refused too, and so on. The leader follows this in waves after the tasks of the unique rule,
 * and lists these rows after the tasks' lists. A row is refused once, so the waves end; and collisions within the load
 * are settled by then, so their order does not matter.
 */
#include "adapters/load/load_redo.h"
#include "worker/load/returned.h"
#include "worker/load/whole.h"
#include <stdio.h>

#define STEM_ROOM  40u
#define READ_BASES 2048u
#define WINDOW     UINT64_C(65536) /* positions whose rows are listed at a time */

/* Rows of the load that a probe does not check, and rows of the base that it passes over. */
typedef struct exceptions {
    uint64_t table;
    uint32_t unique; /* UINT32_MAX: edges */
    st_row_set **except, *hidden;
} exceptions;

typedef struct skipping_upsert {
    load_upsert_state upsert;
    wk_catalogue whole;
    st_row_set **weak; /* per item: rows that cannot stand */
    PF_ARRAY(exceptions) exceptions;
} skipping_upsert;

/* ---- the rows as they would be ---- */

static const co_task_phase weak_lists = {"weak", .input = &load_plan_input}; /* the second result of each task */

static void stem_of(const load_job *job, uint32_t item, char ret_stem[STEM_ROOM])
{
    (void)snprintf(ret_stem, STEM_ROOM, "whole-%u-%u", job->plan.number, item);
}

static sluice_status make_whole(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    const wk_staged *staged = &job->catalogue.items[task->index];
    char absent[WK_SPOOL_NAME], weak[WK_SPOOL_NAME], stem[STEM_ROOM], attempt[PF_ID_TEXT], prefix[48];
    wk_staged whole = {0};

    PF_TRY(load_folded_get(job, err));
    co_result_name(&job->runner, &weak_lists, task->index, weak);
    stem_of(job, task->index, stem);
    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(prefix, sizeof prefix, "%s-w%u-", attempt, job->plan.number);
    const wk_whole request = {.spool = &job->runner.spool,
                              .schema = job->payload.schema,
                              .type = job->files[staged->argument].columns.type,
                              .base = job->plan.base,
                              .plan = job->plan.number,
                              .staged = staged,
                              .absent = load_absent_file(job, task->index, absent),
                              .stem = stem,
                              .weak = weak,
                              .prefix = prefix,
                              .number = (uint64_t)task->index * WK_SINK_NAMES,
                              .item = task->index,
                              .slice = load_slice_rows(),
                              .has_few_rows = load_has_few_rows(job, job->files[staged->argument].columns.type)};
    sluice_status status = wk_whole_make(&request, &whole, err);
    if (status == SLUICE_OK)
        status = co_put_staged(&task->result, &whole, err);
    wk_staged_free(&whole);
    return status;
}

static const co_task_phase whole_phase = {"completed", make_whole, .id = 51, .input = &load_plan_input,
                                          .after = load_after_result};

static sluice_status make_probes(load_job *job, sluice_error *err)
{
    skipping_upsert *state = job->plan.state;
    const uint32_t count = job->catalogue.count;

    PF_TRY(load_catalogue_read(job, &whole_phase, count, count, &state->whole, err));
    if (!state->weak)
        PF_TRY(PF_NEW(state->weak, count, err));
    PF_TRY(load_lists_add(job, &weak_lists, count, state->weak, NULL, err));
    PF_TRY(load_probes_of(job, &state->whole, err));
    for (uint32_t i = 0; i < job->plan.probe_count; i++) {
        wk_probe *probe = &job->plan.probes[i];
        if (!load_is_key_probe(probe))
            continue;
        probe->rule = WK_RULE_KEY; /* also of edges: which row counts comes before what it collides with */
        probe->alone = probe->last_counts = true;
    }
    return load_moved_hide(job, err);
}

static sluice_status run_whole(load_job *job, sluice_error *err)
{
    job->runner.attempt.litter = true;
    PF_TRY(load_moved_check(job, err));
    PF_TRY(load_fold_run(job, err));
    PF_TRY(load_complete_prepare(job, err));
    PF_TRY(co_phase_run(&job->runner, &whole_phase, job->catalogue.count, err));
    PF_TRY(load_probes_get(job, err));
    return load_sync_folders(job, job->plan.checked, err); /* the read set may name its runs */
}

/* Where the base has the rows of an item. */
static sluice_status open_bases(const load_job *job, uint32_t item, pf_file **ret_file, sluice_error *err)
{
    char stem[STEM_ROOM];

    stem_of(job, item, stem);
    return wk_bases_open(&job->runner.spool, stem, ret_file, err);
}

/* ---- which rows a probe is about ---- */

typedef struct gathering {
    const load_job *job;
    const wk_probe *probe;
    exceptions *of;
    uint32_t item;
    wk_base bases[READ_BASES];
    uint64_t except[READ_BASES], hidden[READ_BASES];
} gathering;

static sluice_status gather_some(gathering *g, pf_file *file, uint64_t position, uint64_t count, sluice_error *err)
{
    const uint32_t unique = load_unique_position(g->probe->type, g->probe->plan.unique);
    uint64_t except = 0, hidden = 0;

    PF_TRY(wk_bases_read(file, position, count, g->bases, err));
    for (uint64_t i = 0; i < count; i++) {
        if (g->bases[i].place == WK_MATCH_NONE)
            continue;
        if (g->probe->rule != WK_RULE_UNIQUE || !(g->bases[i].changes >> unique & 1))
            g->except[except++] = position + i;
        else if (!load_row_sets_has(g->job->catalogue.dead, g->item, position + i))
            g->hidden[hidden++] = g->bases[i].place;
    }
    PF_TRY(load_row_sets_add(g->of->except, g->item, g->except, except, err));
    return hidden > 0 ? st_row_set_add_many(g->of->hidden, g->hidden, hidden, err) : SLUICE_OK;
}

static sluice_status gather_item(gathering *g, sluice_error *err)
{
    const uint64_t rows = g->job->catalogue.items[g->item].add.fragment.rows;
    pf_file *file = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(open_bases(g->job, g->item, &file, err));
    for (uint64_t at = 0; file && at < rows && status == SLUICE_OK; at += READ_BASES)
        status = gather_some(g, file, at, rows - at < READ_BASES ? rows - at : READ_BASES, err);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

static sluice_status gather(const load_job *job, const wk_probe *probe, exceptions *of, sluice_error *err)
{
    gathering *g = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(PF_NEW(of->except, job->catalogue.count, err));
    PF_TRY(st_row_set_new(&of->hidden, err));
    PF_TRY(PF_NEW(g, 1, err));
    g->job = job;
    g->probe = probe;
    g->of = of;
    for (; g->item < job->catalogue.count && status == SLUICE_OK; g->item++)
        if (job->catalogue.items[g->item].table == probe->type->table)
            status = gather_item(g, err);
    free(g);
    return status;
}

static sluice_status narrow(load_job *job, wk_probe_run *run, wk_catalogue *rows, sluice_error *err)
{
    skipping_upsert *state = job->plan.state;
    const uint64_t table = run->probe->type->table;
    const uint32_t unique = run->probe->rule == WK_RULE_UNIQUE ? run->probe->plan.unique : UINT32_MAX;
    size_t at = 0;

    *rows = state->whole;
    rows->dead = job->catalogue.dead;
    run->catalogue = rows;
    if (run->probe->last_counts) {
        run->weak = state->weak;
        return SLUICE_OK;
    }
    while (at < state->exceptions.count &&
           (state->exceptions.items[at].table != table || state->exceptions.items[at].unique != unique))
        at++;
    if (at == state->exceptions.count) {
        PF_TRY(PF_ARRAY_PUSH(&state->exceptions, err, (exceptions){.unique = unique}));
        PF_TRY(gather(job, run->probe, &state->exceptions.items[at], err));
        state->exceptions.items[at].table = table; /* only complete ones are found */
    }
    run->except = state->exceptions.items[at].except;
    run->hidden = state->exceptions.items[at].hidden;
    return SLUICE_OK;
}

/* ---- unique tuples that come back ---- */

static const co_task_phase *const unique_lists = &load_rule_phases[WK_RULE_UNIQUE];

typedef struct settling {
    load_job *job;
    wk_catalogue rows;
    wk_probe_run *runs; /* per probe; of unique tuples: */
    wk_returned **returned;
    wk_events events;
    st_row_set **fresh, **next; /* per item: what fell in the wave before, and in this one */
    bool any;                   /* in this one */
} settling;

static sluice_status on_fallen(void *context, const wk_event *event, sluice_error *err)
{
    settling *s = context;

    s->any = true;
    PF_TRY(wk_events_add(&s->events, event, err));
    return load_row_sets_add(s->next, event->item, &event->position, 1, err);
}

static sluice_status give_back(settling *s, uint32_t item, const wk_base *base, sluice_error *err)
{
    const load_job *job = s->job;

    for (uint32_t p = 0; base->place != WK_MATCH_NONE && p < job->plan.probe_count; p++) {
        const wk_probe *probe = &job->plan.probes[p];
        if (s->returned[p] && probe->type->table == job->catalogue.items[item].table &&
            base->changes >> load_unique_position(probe->type, probe->plan.unique) & 1)
            PF_TRY(wk_returned_add(s->returned[p], base->place, err));
    }
    return SLUICE_OK;
}

static sluice_status give_back_window(settling *s, uint32_t item, pf_file *bases, uint64_t first, sluice_error *err)
{
    uint64_t *positions = NULL, count = 0;
    sluice_status status;

    PF_TRY(st_row_set_range(s->fresh[item], first, WINDOW, &positions, &count, err));
    status = SLUICE_OK;
    for (uint64_t i = 0; i < count && status == SLUICE_OK; i++) {
        wk_base base;
        status = wk_bases_read(bases, positions[i], 1, &base, err);
        if (status == SLUICE_OK)
            status = give_back(s, item, &base, err);
    }
    free(positions);
    return status;
}

static sluice_status give_back_item(settling *s, uint32_t item, sluice_error *err)
{
    uint64_t rows = s->job->catalogue.items[item].add.fragment.rows;
    pf_file *bases = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(open_bases(s->job, item, &bases, err));
    for (uint64_t first = 0; bases && first < rows && status == SLUICE_OK; first += WINDOW)
        status = give_back_window(s, item, bases, first, err);
    (void)pf_close(bases, NULL); /* only read */
    return status;
}

static sluice_status bury_wave(settling *s, sluice_error *err)
{
    st_row_set **dead = s->job->catalogue.dead, **swapped = s->fresh;

    for (uint32_t i = 0; i < s->rows.count; i++) {
        st_row_set_free(s->fresh[i]);
        s->fresh[i] = NULL;
        if (s->next[i] && dead[i] == NULL)
            PF_TRY(st_row_set_new(&dead[i], err));
        if (s->next[i])
            PF_TRY(st_row_set_add_set(dead[i], s->next[i], err));
    }
    s->fresh = s->next;
    s->next = swapped;
    return SLUICE_OK;
}

static sluice_status run_wave(settling *s, sluice_error *err)
{
    s->any = false;
    for (uint32_t i = 0; i < s->rows.count; i++)
        if (s->fresh[i])
            PF_TRY(give_back_item(s, i, err));
    for (uint32_t p = 0; p < s->job->plan.probe_count; p++)
        if (s->returned[p])
            PF_TRY(wk_returned_flush(s->returned[p], err));
    return bury_wave(s, err);
}

static sluice_status open_probes(settling *s, sluice_error *err)
{
    load_job *job = s->job;
    uint32_t count = job->plan.probe_count;

    PF_TRY(PF_NEW(s->runs, count, err));
    PF_TRY(PF_NEW(s->returned, count, err));
    for (uint32_t p = 0; p < count; p++) {
        wk_probe_run *run = &s->runs[p];
        if (job->plan.probes[p].rule != WK_RULE_UNIQUE)
            continue;
        *run = (wk_probe_run){.volume = job->runner.spool.volume,
                              .spool = &job->runner.spool,
                              .base = job->plan.base,
                              .probe = &job->plan.probes[p],
                              .number = p,
                              .range = {0, UINT64_MAX},
                              .each = on_fallen,
                              .context = s};
        PF_TRY(narrow(job, run, &s->rows, err));
        PF_TRY(wk_returned_open(run, &s->returned[p], err));
    }
    return SLUICE_OK;
}

static sluice_status run_waves(settling *s, uint32_t tasks, sluice_error *err)
{
    load_job *job = s->job;

    PF_TRY(PF_NEW(s->fresh, job->catalogue.count, err));
    PF_TRY(PF_NEW(s->next, job->catalogue.count, err));
    PF_TRY(open_probes(s, err));
    PF_TRY(load_lists_add(job, unique_lists, tasks, s->fresh, NULL, err));
    PF_TRY(load_lists_add(job, unique_lists, tasks, job->catalogue.dead, NULL, err));
    do {
        PF_TRY(run_wave(s, err));
    } while (s->any);
    return SLUICE_OK;
}

static sluice_status settle(load_job *job, wk_rule rule, sluice_error *err)
{
    const uint32_t tasks = load_probe_tasks(job, rule);
    settling s = {.job = job};
    char name[WK_SPOOL_NAME];

    if (rule != WK_RULE_UNIQUE || tasks == 0)
        return SLUICE_OK;
    PF_ASSERT(job->plan.dead_below == rule);
    co_result_name(&job->runner, unique_lists, tasks, name);
    PF_TRY(wk_events_begin(&job->runner.spool, name, &s.events, err));
    sluice_status status = run_waves(&s, tasks, err);
    for (uint32_t p = 0; s.returned && p < job->plan.probe_count; p++)
        wk_returned_close(s.returned[p]);
    free(s.returned);
    free(s.runs);
    load_row_sets_free(s.fresh, job->catalogue.count);
    load_row_sets_free(s.next, job->catalogue.count);
    load_dead_drop(job); /* the lists say it again, and which probes refused */
    if (status != SLUICE_OK) {
        wk_events_abandon(&s.events);
        return status;
    }
    return wk_events_end(&s.events, err);
}

static sluice_status find_refused(load_job *job, uint32_t item, uint64_t low, uint64_t high, wk_event_array *events,
                                  sluice_error *err)
{
    const uint32_t tasks = load_probe_tasks(job, WK_RULE_UNIQUE);

    if (tasks > 0 && job->plan.dead_below > WK_RULE_UNIQUE)
        PF_TRY(load_list_find(job, unique_lists, tasks, item, low, high, events, err));
    return load_list_find(job, &weak_lists, item, item, low, high, events, err);
}

/* ---- dead rows ---- */

typedef struct following {
    const load_job *job;
    st_row_set **rows;
} following;

static sluice_status add_follower(void *context, const wk_event *event, sluice_error *err)
{
    const following *f = context;
    const bool follows = load_row_sets_has(f->job->catalogue.dead, event->other_item, event->other_position);
    return load_row_sets_add(f->rows, event->item, &event->position, follows, err);
}

/* If the last row of a key is dead, nothing supersedes the earlier ones, and they are reported too. */
static sluice_status report_followers(load_job *job, sluice_error *err)
{
    following f = {.job = job};

    PF_TRY(PF_NEW(f.rows, job->catalogue.count, err));
    sluice_status status =
        load_lists_each(job, &load_rule_phases[WK_RULE_KEY], load_probe_tasks(job, WK_RULE_KEY), add_follower, &f, err);
    for (uint32_t i = 0; i < job->catalogue.count && status == SLUICE_OK; i++)
        if (f.rows[i])
            status = st_row_set_remove_set(job->plan.superseded[i], f.rows[i], err);
    load_row_sets_free(f.rows, job->catalogue.count);
    return status;
}

/* The key rule refuses nothing: it lists the superseded rows. Rows that cannot stand die with them. */
static sluice_status add_dead(load_job *job, wk_rule rule, sluice_error *err)
{
    const co_task_phase *phase = &load_rule_phases[rule];
    const uint32_t tasks = load_probe_tasks(job, rule);

    if (rule == WK_RULE_KEY) {
        PF_TRY(PF_NEW(job->plan.superseded, job->catalogue.count, err));
        PF_TRY(load_lists_add(job, phase, tasks, job->plan.superseded, NULL, err));
        PF_TRY(load_lists_add(job, phase, tasks, job->catalogue.dead, NULL, err));
        return load_lists_add(job, &weak_lists, job->catalogue.count, job->catalogue.dead, NULL, err);
    }
    const uint32_t lists = tasks + (rule == WK_RULE_UNIQUE && tasks > 0);
    PF_TRY(load_lists_add(job, phase, lists, job->catalogue.dead, job->plan.refusals, err));
    return rule == WK_RULE_COUNTS ? report_followers(job, err) : SLUICE_OK;
}

/* ---- the mode ---- */

static sluice_status complete_survivors(load_job *job, co_write *write, sluice_error *err)
{
    PF_TRY(load_moved_declare(job, write, err));
    return load_complete_run(job, err);
}

static void drop(load_job *job)
{
    skipping_upsert *state = job->plan.state;

    for (size_t i = 0; i < state->exceptions.count; i++) {
        load_row_sets_free(state->exceptions.items[i].except, job->catalogue.count);
        st_row_set_free(state->exceptions.items[i].hidden);
    }
    free(state->exceptions.items);
    load_row_sets_free(state->weak, job->catalogue.count);
    load_catalogue_free(&state->whole);
    load_upsert_drop(job);
}

static const load_rules rules = {narrow, settle, add_dead, find_refused};

const load_mode load_upsert_skipping = {
    .refuse_keyless = load_upsert_refuse_keyless,
    .partial = true,
    .lists_absent = true,
    .phases = (const co_task_phase *const[]){&load_directory_phase, &load_last_phase, &load_fold_phase, &whole_phase,
                                             LOAD_COMPLETE_PHASES, NULL},
    .state_size = sizeof(skipping_upsert),
    .drop = drop,
    .before = run_whole,
    .probes = make_probes,
    .after = complete_survivors,
    .added = load_upsert_added,
    .declare = load_upsert_declare,
    .rules = &rules,
    .redo = &load_upsert_redo};
