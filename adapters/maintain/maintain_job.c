/*
 * Maintenance as a job: what each of its processes opens, which task is what, and what the leader does from the
 * choice to the receipt (adapters/maintain/maintain_job.h).
 */
#include "adapters/maintain/maintain_job.h"
#include "adapters/common/commit.h"
#include "adapters/common/redo.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/volume/allowance.h"
#include "store/state/fold.h"
#include "store/state/folding.h"
#include "store/state/gone.h"
#include "store/state/manifest.h"
#include "worker/sink/sink.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RANGE_MIN 128u /* tables, at least, whose folder bytes are locked as one range */

/* ---- fragments and runs ---- */

static sluice_status run_item(void *context, co_task *task, sluice_error *err)
{
    maintain_job *job = context;
    PF_ASSERT(task->index < job->work.tasks.count);
    const uint32_t number = job->work.tasks.items[task->index];
    return job->work.list.items[number].task == MAINTAIN_RUNS ? index_task(job, number, &task->result, err)
                                                              : optimize_task(job, number, &task->result, err);
}

static sluice_status after_task(sluice_error *err)
{
    return PF_FAILPOINT(MAINTAIN_AFTER_TASK_RESULT, err);
}

#define OF_THE_LIST .input = &maintain_work_input, .lasting = true, .after = after_task

static const co_task_phase item_phase = {"item", run_item, .id = 2, OF_THE_LIST};

/* Decodes the edit of an item, unless this process has it. */
static sluice_status read_edit(maintain_job *job, uint32_t number, sluice_error *err)
{
    maintain_result *into = &job->work.results[number];
    pf_buffer buffer = {0};
    co_result result;
    sluice_status status = SLUICE_OK;

    if (into->edit.table != 0)
        return SLUICE_OK;
    PF_GOTO(status, done, co_result_read(&job->runner, &item_phase, into->task, &buffer, &result, err));
    status = st_edit_decode(result.data, result.length, &into->edit, err);
done:
    pf_buffer_free(&buffer);
    return status;
}

/* The leader: reads the edits, and gives each fragment the runs that other tasks made for it. */
static sluice_status collect_items(maintain_job *job, sluice_error *err)
{
    st_edit_add *made = NULL;
    for (uint32_t i = 0; i < job->work.list.count; i++) {
        const maintain_task task = job->work.list.items[i].task;
        if (task == MAINTAIN_COMPACT_RUN) {
            PF_ALWAYS(made);
            PF_TRY(PF_RESIZE(made->runs, (size_t)made->run_count + 1, err));
            PF_TRY(co_result_copy(&job->runner, &item_phase, job->work.results[i].task, &made->runs[made->run_count],
                                  sizeof *made->runs, err));
            made->run_count++;
        } else if (task != MAINTAIN_COVER) {
            PF_TRY(read_edit(job, i, err));
            made = job->work.results[i].edit.adds;
        }
    }
    return SLUICE_OK;
}

/* ---- adjacency ---- */

static sluice_status describe_file(void *context, uint32_t file, wk_neighbourhood *work, sluice_error *err)
{
    maintain_job *job = context;
    const uint32_t number = job->work.covers.items[file / 2];
    const maintain_item *item = &job->work.list.items[number];
    const st_edit_add **fragments = NULL;
    st_table_reader *reader = NULL;

    PF_TRY(PF_NEW(fragments, item->count, err));
    work->fragments = fragments;
    work->table = item->table;
    work->omits_far = item->omits_far;
    work->tries = WK_SINK_NAMES;
    maintain_names(job, number, work->prefix, &work->number);
    PF_TRY(maintain_item_reader(&job->work, item, &reader, err));
    if (item->task == MAINTAIN_COMPACT && work->is_piece) {
        work->compaction = optimize_compaction(job, item);
        job->work.planned.fragment.rows = item->covered;
        fragments[work->count++] = &job->work.planned;
        return SLUICE_OK;
    }
    if (item->task == MAINTAIN_COMPACT) {
        PF_TRY(read_edit(job, number, err));
        PF_ALWAYS(job->work.results[number].edit.add_count == 1);
        fragments[work->count++] = job->work.results[number].edit.adds;
        return SLUICE_OK;
    }
    for (; work->count < item->count; work->count++)
        fragments[work->count] =
            &st_table_reader_list(reader)->fragments[job->work.fragments.items[item->first + work->count]];
    return SLUICE_OK;
}

static const co_task_phase piece_phase, file_phase;
static const ad_covering covering = {&piece_phase, &file_phase, describe_file, &item_phase};

static sluice_status write_piece(void *context, co_task *task, sluice_error *err)
{
    return ad_cover_piece(&((maintain_job *)context)->runner, &covering, task, err);
}

static sluice_status write_file(void *context, co_task *task, sluice_error *err)
{
    const maintain_job *job = context;
    const maintain_item *item = &job->work.list.items[job->work.covers.items[task->index / 2]];
    PF_TRY(ad_cover_file(&job->runner, &covering, task, err));
    if (item->task == MAINTAIN_COVER) /* else its rows are counted */
        job->runner.executor->advance(job->runner.executor->context, item->covered, item->bytes);
    return SLUICE_OK;
}

static const co_task_phase piece_phase = {"piece", write_piece, .id = 56, .streams = true, OF_THE_LIST};
static const co_task_phase file_phase = {"index", write_file, .id = 52, OF_THE_LIST};
const co_task_phase *const maintain_phases[] = {&maintain_survey_phase,
                                                &optimize_keys_phase,
                                                &optimize_directory_phase,
                                                &item_phase,
                                                &piece_phase,
                                                &file_phase,
                                                NULL};

/* The leader: runs all phases, and fills the list's results. */
static sluice_status run_work(maintain_job *job, sluice_error *err)
{
    maintain_work *work = &job->work;
    ad_cover_sizes sizes = {.earlier_tasks = (uint32_t)work->tasks.count};

    for (uint32_t i = 0; i < work->covers.count; i++)
        ad_cover_sizes_add(&sizes, work->list.items[work->covers.items[i]].covered);
    PF_TRY(ad_directories_run(&job->runner, &work->directories, err));
    PF_TRY(ad_covers_run(&job->runner, &covering, sizes, err));
    PF_TRY(collect_items(job, err));
    for (uint32_t i = 0; i < work->covers.count; i++) {
        maintain_result *result = &work->results[work->covers.items[i]];
        PF_TRY(ad_cover_result(&job->runner, &covering, i, &result->cover, err));
        result->cover.replaces_runs = work->list.items[work->covers.items[i]].no_ends;
        if (result->edit.add_count > 0)
            PF_TRY(wk_neighbourhood_attach(&result->cover, result->edit.adds, err));
    }
    return SLUICE_OK;
}

/* ---- the folder bytes ---- */

static bool has_table(const uint64_t *tables, uint32_t count, uint64_t table)
{
    for (uint32_t i = 0; i < count; i++)
        if (tables[i] == table)
            return true;
    return false;
}

/* Appends the edge tables that refer to one of the first `named` tables, and returns the new count. */
static uint32_t add_referring_tables(const st_schema *schema, uint64_t *tables, uint32_t named)
{
    uint32_t count = named;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (type->edge && (has_table(tables, named, schema->types[type->from].table) ||
                           has_table(tables, named, schema->types[type->to].table)))
            tables[count++] = type->table;
    return count;
}

/* The tables of the command, by the schema at hand. A purge of nodes includes their edges, for the key directories. */
static sluice_status find_tables(maintain_job *job, st_snapshot *snapshot, sluice_error *err)
{
    const co_maintain_options *options = job->spec->options;
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    uint32_t count = 0;
    PF_TRY(PF_RESIZE(job->tables, (size_t)schema->type_count + options->type_count, err));
    uint64_t *tables = job->tables;
    for (uint32_t i = 0; i < options->type_count; i++) {
        const st_type_def *type = NULL;
        PF_TRY(st_snapshot_type(snapshot, options->types[i], &type, err));
        tables[count++] = type->table;
    }
    if (options->purge)
        count = add_referring_tables(schema, tables, count);
    for (uint32_t i = 0; options->type_count == 0 && i < schema->type_count; i++)
        tables[count++] = schema->types[i].table;
    qsort(tables, count, sizeof *tables, pf_compare_u64);
    job->table_count = 0;
    for (uint32_t i = 0; i < count; i++)
        if (job->table_count == 0 || tables[job->table_count - 1] != tables[i])
            tables[job->table_count++] = tables[i];
    return SLUICE_OK;
}

/* The kernel searches a file's locks linearly, so a job on all of many tables takes ranges of them, with the unused ids in
 * between. Returns how many tables it has locked from `first` on. */
static uint32_t try_range(const maintain_job *job, uint32_t first)
{
    const uint64_t *tables = job->tables + first;
    if (job->spec->options->type_count > 0)
        return 0;
    for (uint32_t count = job->table_count - first; count >= RANGE_MIN; count /= 2)
        if (lk_try_range(job->folders, LK_FOLDER + tables[0], tables[count - 1] - tables[0] + 1))
            return count;
    return 0;
}

/* One folder a table: others who optimize or index it wait for their turn here, and folds pass it by, so that none of
 * them merges a fragment of the list that is chosen from. Taken before the base is pinned, held till the end of the
 * job.
 */
static sluice_status take_folders(maintain_job *job, const st_schema *schema, sluice_error *err)
{
    char folder[64], path[96];
    pf_deadline deadline = pf_deadline_in_ms(CO_WAIT_MS);
    st_branch_folder(job->incarnation, folder);
    (void)snprintf(path, sizeof path, "%s/locks", folder);
    PF_TRY(lk_lockfile_open(job->runner.spool.volume, path, &job->folders, err));
    for (uint32_t i = 0; (i += try_range(job, i)) < job->table_count; i++) {
        sluice_error busy = {0};
        sluice_status status = lk_take(job->folders, LK_FOLDER + job->tables[i], PF_LOCK_EXCLUSIVE, deadline, &busy);
        if (status == SLUICE_LIVE_WRITER_CONTENTION) {
            pf_fail_private(err, status, "another optimize or index of a type is running",
                            "another optimize or index of %s is running",
                            st_schema_find_table(schema, job->tables[i])->name);
            pf_hint(err, "try again when it has finished");
            return status;
        }
        if (status != SLUICE_OK) {
            if (err)
                *err = busy;
            return status;
        }
    }
    return SLUICE_OK;
}

/* ---- the payload half ---- */

/* Drops a list with key directories if a purge has committed since its base: they may have keys that it erased. */
static sluice_status drop_purged_list(maintain_work *work, st_snapshot *base, bool *ret_is_dropped, sluice_error *err)
{
    *ret_is_dropped = false;
    if (work->directories.count > 0)
        PF_TRY(ad_redo_find_purge(base, st_snapshot_view(work->base)->generation, ret_is_dropped, err));
    if (*ret_is_dropped)
        maintain_work_drop(work);
    return SLUICE_OK;
}

/* The list of a leader that died, if it can be gone on with. */
static sluice_status find_list(maintain_job *job, st_snapshot *snapshot, sluice_error *err)
{
    const st_view *base = st_snapshot_view(snapshot);
    uint32_t lists = 0;
    sluice_error error = {0};
    PF_TRY(co_input_count(&job->runner, &maintain_work_input, &lists, err));
    if (lists == 0)
        return SLUICE_OK;
    sluice_status status = co_input_open(&job->runner, &maintain_work_input, lists - 1, &error);
    if (status == SLUICE_OK &&
        pf_sha256_equal(&st_snapshot_view(job->work.base)->schema_identity, &base->schema_identity))
        return drop_purged_list(&job->work, snapshot, &(bool){false}, err);
    maintain_work_drop(&job->work);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND && err) /* not found: its base is collected */
        *err = error;
    return status == SLUICE_NOT_FOUND ? SLUICE_OK : status;
}

static sluice_status choose(maintain_job *job, co_write *write, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    bool optimizes = job->spec->options->kind == CO_OPTIMIZE;
    PF_TRY(find_list(job, write->base, err));
    if (job->work.base)
        return SLUICE_OK;
    PF_TRY(maintain_survey_run(job, write->base, err));
    /* A host purges only a graph that is full already. */
    if (optimizes && pf_allowance_is_scheduled() && !job->spec->options->purge)
        PF_TRY(optimize_limit_output(&job->work, write->base, pf_allowance_exemption_left(), err));
    if (optimizes)
        PF_TRY(optimize_split(job, write->base, err));
    return maintain_work_begin(job, &base->head, err);
}

/* Every name that the tasks made is durable before anything names it. */
static sluice_status sync_folders(const maintain_job *job, sluice_error *err)
{
    static const char *const folders[] = {"fragments", "keys", "deletions", "indexes"};
    for (uint32_t i = 0; i < job->work.list.count; i++) {
        if (i > 0 && job->work.list.items[i].table == job->work.list.items[i - 1].table)
            continue;
        for (size_t f = 0; f < sizeof folders / sizeof *folders; f++) {
            char path[64];
            (void)snprintf(path, sizeof path, "tables/%" PRIu64 "/%s", job->work.list.items[i].table, folders[f]);
            PF_TRY(pf_sync_dir(job->runner.spool.volume, path, err));
        }
    }
    return SLUICE_OK;
}

sluice_status maintain_payload(void *context, co_write *write, sluice_error *err)
{
    maintain_job *job = context;
    if (st_snapshot_view(write->base)->incarnation != job->incarnation)
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted and recreated");
    PF_TRY(choose(job, write, err));
    PF_TRY(PF_FAILPOINT(MAINTAIN_AFTER_LIST, err));
    if (job->work.list.count == 0)
        return SLUICE_OK;
    st_snapshot_close_readers(write->base); /* tasks have a snapshot of their own, and deleted rows take memory */
    PF_TRY(run_work(job, err));
    write->attempt->litter = true; /* a task that was tried twice, a list that was given up */
    if (job->spec->options->kind == CO_OPTIMIZE)
        PF_TRY(optimize_drop_growth(&job->work, err));
    PF_TRY(optimize_check_disk(job, err));
    return sync_folders(job, err);
}

/* ---- the plan half ---- */

static sluice_status read_fragments(const st_edit *edit, co_write *write, sluice_error *err)
{
    uint64_t *names = NULL;
    PF_TRY(PF_ARENA_NEW(&write->arena, names, edit->out_count, err));
    for (uint32_t i = 0; i < edit->out_count; i++)
        names[i] = pf_xxh64_of(edit->out[i].fragment, strlen(edit->out[i].fragment));
    const ad_keys keys = {.type = st_schema_find_table(st_snapshot_view(write->base)->schema, edit->table),
                          .use = ST_RUN_KEY,
                          .listed_max = ST_LISTED_HASHES_MAX,
                          .hashes = names,
                          .hash_count = edit->out_count};
    return ad_commit_read(write, CO_READ_FRAGMENTS, &keys, err);
}

static sluice_status stage_fold(co_write *write, const st_view *view, uint64_t table, const st_edit *substitution,
                                sluice_error *err)
{
    st_delta *delta = &write->delta;
    char attempt[PF_ID_TEXT], stem[56];
    PF_TRY(PF_RESIZE(delta->folds, (size_t)delta->fold_count + 1, err));
    pf_id_text(&write->attempt->id, attempt);
    (void)snprintf(stem, sizeof stem, "%s-%um", attempt, write->plan_number);
    st_fold *fold = &delta->folds[delta->fold_count];
    PF_TRY(substitution ? st_fold_stage_with(write->graph, view, substitution, &delta->commit.id, stem, fold, err)
                        : st_fold_stage_small(write->graph, view, delta, table, stem, fold, err));
    delta->fold_count++;
    return SLUICE_OK;
}

/* Folds the substitution, so that gc can remove what it replaces. The fold starts from the head, since other writers
 * may have folded the table while the tasks ran. The base's pin protects every later state. */
static sluice_status fold_substitution(const maintain_job *job, co_write *write, const st_edit *edit, sluice_error *err)
{
    st_log *log = NULL;
    st_view *head = NULL;
    PF_TRY(st_graph_log(write->graph, job->incarnation, &log, err));
    PF_TRY(st_view_load(write->graph, log, true, &head, err));
    sluice_status status = stage_fold(write, head, edit->table, edit, err);
    st_view_free(head);
    if (status != SLUICE_WRITE_CONFLICT)
        return status;
    pf_error_clear(err); /* arbitration finds the same conflict, and restarts the plan */
    return SLUICE_OK;
}

static sluice_status add_edit(maintain_job *job, co_write *write, uint32_t first, uint32_t end, sluice_error *err)
{
    st_edit edit = {0};
    uint64_t table = job->work.list.items[first].table;
    bool optimizes = job->spec->options->kind == CO_OPTIMIZE;
    PF_TRY(optimizes ? optimize_edit(job, write, first, end, &edit, err)
                     : index_edit(job, write, first, end, &edit, err));
    sluice_status status = edit.out_count > 0 ? read_fragments(&edit, write, err) : SLUICE_OK;
    if (status != SLUICE_OK || edit.out_count == 0) {
        st_edit_free(&edit);
        return status;
    }
    PF_TRY(ad_commit_edit(write, &edit, NULL, err));
    PF_TRY(ad_gate_table(write, table, true, err));
    return fold_substitution(job, write, &write->delta.edits[write->delta.edit_count - 1].edit, err);
}

static bool has_edit(const co_write *write, uint64_t table)
{
    for (uint32_t i = 0; i < write->delta.edit_count; i++)
        if (write->delta.edits[i].edit.table == table)
            return true;
    return false;
}

/* Would a fold let gc free something: records that hold rows, or fragments that a substitution has replaced? The
 * latter remain if its own fold was dropped, as it is by recovery. */
static sluice_status is_worth_folding(co_write *write, const st_table_entry *entry, bool *ret_worth, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_edit_reader edits = {.graph = write->graph};
    st_gone gone = {0};
    PF_TRY(st_table_reader_get(write->base, entry->id, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count; i++)
        *ret_worth |= list->fragments[i].fragment.attached;
    sluice_status status = *ret_worth ? SLUICE_OK : st_gone_find(&edits, entry, &gone, err);
    for (uint32_t i = 0; i < gone.count; i++)
        *ret_worth |= gone.items[i].leaves;
    st_gone_free(&gone);
    st_edit_reader_close(&edits);
    return status;
}

/* The generation that the active segment continues. */
static sluice_status find_segment_base(const maintain_job *job, co_write *write, uint64_t *ret_base, sluice_error *err)
{
    st_log *log = NULL;
    st_opening opening = {0};
    PF_TRY(st_graph_log(write->graph, job->incarnation, &log, err));
    PF_TRY(st_opening_read(log, &opening, NULL, err));
    *ret_base = opening.number;
    st_opening_free(&opening);
    return SLUICE_OK;
}

/* Folds the tables in which nothing is rewritten. An open graph has many tables that were written once, and each edit or
 * pack in an older segment keeps that segment from gc. */
static sluice_status fold_others(const maintain_job *job, co_write *write, sluice_error *err)
{
    const st_view *view = st_snapshot_view(write->base);
    uint64_t older = 0;
    if (view->schema->open)
        PF_TRY(find_segment_base(job, write, &older, err));
    for (uint32_t i = 0; i < job->table_count; i++) {
        const st_table_entry *entry = st_view_table(view, job->tables[i]);
        const st_type_def *type = st_schema_find_table(view->schema, job->tables[i]);
        bool worth = false, wanted = false;
        if (!entry || !type || !entry->live || entry->edit_count == 0 || has_edit(write, job->tables[i]))
            continue;
        PF_TRY(optimize_is_wanted(job, write->base, type, &wanted, err));
        worth = wanted && entry->edits[0].incarnation == view->incarnation && entry->edits[0].generation <= older;
        if (wanted && !worth && (entry->edit_count > 1 || entry->edits[0].index != ST_PLACE_PACK))
            PF_TRY(is_worth_folding(write, entry, &worth, err));
        if (!worth)
            continue;
        PF_TRY(stage_fold(write, view, job->tables[i], NULL, err));
        write->lineage = true; /* a commit of the fold alone */
    }
    return SLUICE_OK;
}

static bool has_results(const maintain_job *job)
{
    for (uint32_t i = 0; i < job->work.list.count; i++)
        if (job->spec->options->kind == CO_INDEX || job->work.results[i].edit.out_count > 0)
            return true;
    return false;
}

sluice_status maintain_plan(void *context, co_write *write, sluice_error *err)
{
    maintain_job *job = context;
    bool is_dropped = false;
    PF_TRY(drop_purged_list(&job->work, write->base, &is_dropped, err));
    if (is_dropped)
        PF_TRY(maintain_payload(job, write, err));
    if (job->work.directories.count > 0)
        ad_redo_read_purges(write);
    for (uint32_t first = 0, end; first < job->work.list.count; first = end) {
        end = maintain_table_end(&job->work, first);
        PF_TRY(add_edit(job, write, first, end, err));
    }
    if (job->spec->options->kind == CO_OPTIMIZE)
        PF_TRY(fold_others(job, write, err));
    if (!has_results(job) && write->delta.fold_count == 0)
        return SLUICE_OK;
    if (write->delta.edit_count + write->delta.fold_count == 0) {
        pf_fail(err, SLUICE_WRITE_CONFLICT, "another commit removed all the fragments to be rewritten");
        pf_hint(err, "an overwrite, a revert or another optimize committed first; run it again");
        return SLUICE_WRITE_CONFLICT;
    }
    PF_TRY(ad_gate_branch(write, err));
    PF_TRY(maintain_sizes_note(job, write, err));
    return PF_FAILPOINT(MAINTAIN_AFTER_EDITS, err);
}

/* ---- the leader ---- */

static sluice_status lead(void *context, void *answer, sluice_error *err)
{
    maintain_job *job = context;
    st_snapshot *snapshot = NULL;
    co_request request = job->spec->job.request;
    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->job.request.branch, NULL, &snapshot, err));
    job->incarnation = st_snapshot_view(snapshot)->incarnation;
    sluice_status status = find_tables(job, snapshot, err);
    if (status == SLUICE_OK)
        status = take_folders(job, st_snapshot_view(snapshot)->schema, err);
    st_snapshot_close(snapshot);
    if (status != SLUICE_OK)
        goto done;
    request.tables = job->tables;
    request.table_count = job->table_count;
    status = co_job_write(&job->runner, &request, job->spec->adapter, answer, err);
done:
    lk_lockfile_close(job->folders);
    job->folders = NULL;
    return status;
}

static sluice_status open_job(void *context, const void *spec, sluice_error *err)
{
    (void)err;
    ((maintain_job *)context)->spec = spec;
    return SLUICE_OK;
}

static void close_job(void *context)
{
    maintain_job *job = context;
    maintain_work_drop(&job->work);
    maintain_survey_drop(&job->survey);
    free(job->tables);
}

const co_job_type maintain_job_type = {sizeof(maintain_job), sizeof(co_job_answer), open_job, close_job, lead};
