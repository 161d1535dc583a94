/*
 * The files of a redo (load_redo.h). The picked rows of a type are gathered into one more chunk, which is completed like
 * the input's, under a number behind theirs. Each redo so adds at most two fragments to a type.
 */
#include "adapters/common/commit.h"
#include "adapters/load/load_redo.h"
#include "worker/load/complete.h"
#include "worker/load/condition.h"
#include "worker/load/gather.h"
#include "worker/maintain/neighbourhood.h"
#include <inttypes.h>
#include <stdio.h>

static wk_catalogue *added_rows(const load_job *job)
{
    return &((load_upsert_state *)job->plan.state)->rows;
}

/* A number for file names that no task of any plan has: the first of WK_SINK_NAMES. */
static uint64_t own_number(const load_job *job, uint32_t item)
{
    return (UINT64_C(1) << 60) + ((uint64_t)job->plan.number << 40) + (uint64_t)item * WK_SINK_NAMES;
}

/* ---- the picked rows ---- */

static int by_row(const void *a, const void *b)
{
    return pf_compare_u64(&((const load_pick *)a)->row, &((const load_pick *)b)->row);
}

static sluice_status gather_picks(const load_job *job, const load_redo_type *of, const char *absent,
                                  wk_staged *ret_chunk, sluice_error *err)
{
    const wk_match like = {
        .spool = &job->runner.spool, .schema = job->payload.schema, .type = of->type, .base = job->plan.base};
    char name[WK_SPOOL_NAME];
    wk_gather gather;
    sluice_status status;

    PF_GOTO(status, done, wk_gather_open(&gather, &like, own_number(job, added_rows(job)->count), err));
    for (const load_pick *pick = of->picks.items; pick < of->picks.items + of->picks.count; pick++) {
        const uint32_t item = (uint32_t)(pick->row >> 32);
        PF_GOTO(status, done,
                wk_gather_add(&gather, &job->catalogue.items[item], load_absent_file(job, item, name),
                              (uint32_t)pick->row, err));
    }
    status = wk_gather_finish(&gather, absent, ret_chunk, err);
done:
    wk_gather_close(&gather);
    return status;
}

/* Into the next two items of the added rows. */
static sluice_status complete_picks(load_job *job, load_redo_type *of, sluice_error *err)
{
    wk_catalogue *rows = added_rows(job);
    char absent[WK_SPOOL_NAME];
    load_chunk_names names;
    wk_completed completed;
    wk_staged chunk = {0};
    wk_complete request = load_complete_request(job, of->type, &chunk, job->catalogue.count + rows->count, &names);
    sluice_status status;

    (void)snprintf(absent, sizeof absent, "%s-absent", names.stem);
    request.absent = absent;
    request.keep = of->keep;
    request.is_gathered = true;
    request.high = of->picks.count;
    PF_ARRAY_SORT(&of->picks, by_row);
    PF_TRY(PF_RESIZE(rows->items, (size_t)rows->count + 2, err));
    PF_TRY(PF_RESIZE(rows->dead, (size_t)rows->count + 2, err));
    PF_TRY(PF_NEW(request.places, of->picks.count, err));
    for (size_t i = 0; i < of->picks.count; i++)
        request.places[i] = of->picks.items[i].place;
    PF_GOTO(status, done, gather_picks(job, of, absent, &chunk, err));
    PF_GOTO(status, done, wk_condition_apply(&request, err));
    PF_GOTO(status, done, wk_complete_slice(&request, &completed, err));
    rows->dead[rows->count] = rows->dead[rows->count + 1] = NULL;
    rows->items[rows->count++] = completed.added;
    rows->items[rows->count++] = completed.updated;
    status = wk_gone_add(&job->runner.spool, names.stem, of->gone, err);
done:
    free(request.places);
    wk_staged_free(&chunk);
    return status;
}

static sluice_status sync_directory(const load_job *job, uint64_t table, const char *name, sluice_error *err)
{
    char path[64];

    (void)snprintf(path, sizeof path, "tables/%" PRIu64 "/%s", table, name);
    return pf_sync_dir(job->runner.spool.volume, path, err);
}

/* --index: the two new items are a cover of their own. */
static sluice_status cover(const load_job *job, uint64_t table, uint32_t first, sluice_error *err)
{
    wk_staged *items = &added_rows(job)->items[first];
    const st_edit_add *fragments[2];
    char attempt[PF_ID_TEXT];
    wk_cover made = {.index.present = true, .serves_as_runs = true};
    wk_neighbourhood work = {.volume = job->runner.spool.volume,
                             .spool = &job->runner.spool,
                             .table = table,
                             .fragments = fragments,
                             .tries = WK_SINK_NAMES};

    for (unsigned i = 0; i < 2; i++)
        if (items[i].add.fragment.rows > 0)
            fragments[work.count++] = &items[i].add;
    if (work.count == 0)
        return SLUICE_OK;
    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(work.prefix, sizeof work.prefix, "%s-", attempt);
    for (unsigned in = 0; in < 2; in++) {
        work.direction = in ? ST_ADJACENCY_IN : ST_ADJACENCY_OUT;
        work.number = own_number(job, first + in);
        PF_TRY(wk_neighbourhood_write(&work, in ? &made.index.in : &made.index.out, err));
        PF_TRY(PF_FAILPOINT(LOAD_AFTER_ADJACENCY, err));
    }
    made.replaces_runs = wk_neighbourhood_is_runs(made.index.out.entries);
    for (unsigned i = 0; i < 2; i++) {
        if (items[i].add.fragment.rows == 0)
            continue;
        PF_TRY(wk_neighbourhood_attach(&made, &items[i].add, err));
        made.index.ordinal++;
    }
    return sync_directory(job, table, "indexes", err);
}

sluice_status load_redo_write(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    load_job *job = redo->job;
    const wk_catalogue *rows = added_rows(job);
    const uint32_t first = rows->count;

    if (of->picks.count == 0)
        return SLUICE_OK;
    wk_finder_close(&of->added);
    PF_TRY(complete_picks(job, of, err));
    if (rows->items[first].least.present)
        return ad_redo_give_up(err);
    for (uint32_t item = first; item < rows->count; item++)
        PF_TRY(st_row_set_add_range(of->rewritten, wk_row_code(item, 0), rows->items[item].add.fragment.rows, err));
    PF_TRY(load_sync_folders(job, &(wk_catalogue){.items = rows->items + first, .count = 2}, err));
    if (job->spec->options->index && of->type->edge)
        PF_TRY(cover(job, of->type->table, first, err));
    return wk_finder_of_load(&job->runner.spool, rows, of->type, &of->added, err);
}

/* ---- killed rows ---- */

static sluice_status write_dead(const load_job *job, const char *stem, uint32_t item, sluice_error *err)
{
    const wk_catalogue *rows = added_rows(job);
    wk_staged *staged = &rows->items[item];
    char name[AD_STEM + 24], path[160];

    (void)snprintf(path, sizeof path, "tables/%" PRIu64 "/deletions/%s", staged->table, staged->add.dead.name);
    if (staged->add.dead.present)
        PF_TRY(load_discard_file(job, path, err));
    (void)snprintf(name, sizeof name, "%s-%u.dead", stem, item);
    return st_deletion_write(job->runner.spool.volume, staged->table, name, rows->dead[item], &staged->add.dead, err);
}

/* Killed rows only grow in number, so a file with as many is up to date. Declaring syncs the directory, and
 * writes the files of thin fragments. */
sluice_status load_redo_write_dead(load_job *job, const co_write *write, sluice_error *err)
{
    const wk_catalogue *rows = added_rows(job);
    char stem[AD_STEM];

    ad_commit_stem(write, stem);
    for (uint32_t item = 0; item < rows->count; item++) {
        const st_edit_add *add = &rows->items[item].add;
        const uint64_t dead = load_row_sets_count(rows->dead, item);
        if (dead > add->dead.rows && dead < add->fragment.rows && !wk_is_thin(&rows->items[item]))
            PF_TRY(write_dead(job, stem, item, err));
    }
    return SLUICE_OK;
}
