/*
 * The survey finds what a maintenance job has to do (maintain_job.h). That takes footers, samples, runs and adjacency,
 * so tasks read those, and the leader only reads the tables' lists and the tasks' findings.
 *
 * The leader cuts the tables into slices, and gives consecutive slices to each task. Its input is those slices and the
 * commit of the base.
 *
 * Invariant: the work list does not depend on how the tables were cut.
 *
 * Crash rule: tasks write only their results. A leader that finds no work list starts another survey.
 */
#include "adapters/maintain/maintain_job.h"
#include "platform/check.h"

#define TASK_ROWS  (UINT64_C(2) << 20)
#define TABLE_ROWS (UINT64_C(8) << 10) /* opening a table counts as so many rows */

typedef struct slicing {
    maintain_survey *survey;
    st_snapshot *base;
    uint64_t rows; /* since the last task ended */
} slicing;

/* ---- slices ---- */

static bool is_task_full(const slicing *cut)
{
    return cut->rows >= co_task_work(TASK_ROWS);
}

static sluice_status end_task(slicing *cut, sluice_error *err)
{
    cut->rows = 0;
    return PF_ARRAY_PUSH(&cut->survey->ends, err, (uint32_t)cut->survey->slices.count);
}

static sluice_status add_slice(slicing *cut, maintain_slice slice, sluice_error *err)
{
    cut->rows += TABLE_ROWS;
    PF_TRY(PF_ARRAY_PUSH(&cut->survey->slices, err, slice));
    return is_task_full(cut) ? end_task(cut, err) : SLUICE_OK;
}

static sluice_status add_whole_table(slicing *cut, uint64_t table, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(cut->base), table);
    cut->rows += entry ? entry->rows : 0;
    return add_slice(cut, (maintain_slice){.table = table}, err);
}

static sluice_status add_fragment_ranges(slicing *cut, uint64_t table, sluice_error *err)
{
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(cut->base, table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t first = 0, end = 1; end <= list->count; end++) {
        cut->rows += list->fragments[end - 1].fragment.rows;
        if (end < list->count && !is_task_full(cut))
            continue;
        PF_TRY(add_slice(cut, (maintain_slice){table, first, end - first}, err));
        first = end;
    }
    return SLUICE_OK;
}

static const struct {
    sluice_status (*add_slices)(slicing *cut, uint64_t table, sluice_error *err);
    maintain_inspect_fn *inspect;
    maintain_choose_fn *choose;
} kinds[] = {
    [CO_OPTIMIZE] = {add_whole_table, optimize_inspect, optimize_choose},
    [CO_INDEX] = {add_fragment_ranges, index_inspect, index_choose},
};

/* ---- the input ---- */

void maintain_survey_drop(maintain_survey *survey)
{
    st_snapshot_close(survey->base);
    free(survey->slices.items);
    free(survey->ends.items);
    pf_buffer_free(&survey->damage);
    *survey = (maintain_survey){0};
}

static sluice_status encode_survey(const maintain_job *job, st_snapshot *base, pf_buffer *bytes, sluice_error *err)
{
    const st_view *view = st_snapshot_view(base);
    maintain_survey survey = {0};
    slicing cut = {.survey = &survey, .base = base};
    char commit[PF_ID_TEXT];
    sluice_status status;

    for (uint32_t i = 0; i < job->table_count; i++)
        if (st_schema_find_table(view->schema, job->tables[i])) /* else it was dropped since the job began */
            PF_GOTO(status, done, kinds[job->spec->options->kind].add_slices(&cut, job->tables[i], err));
    if (cut.rows > 0)
        PF_GOTO(status, done, end_task(&cut, err));
    pf_id_text(&view->head, commit);
    PF_GOTO(status, done, co_put(bytes, survey.slices.items, survey.slices.count * sizeof(maintain_slice), err));
    PF_GOTO(status, done, co_put(bytes, survey.ends.items, survey.ends.count * sizeof(uint32_t), err));
    status = co_put(bytes, commit, sizeof commit, err);
done:
    maintain_survey_drop(&survey);
    return status;
}

static sluice_status open_survey(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    maintain_job *job = context;
    maintain_survey *survey = &job->survey;
    const co_result slices = co_take(bytes), ends = co_take(bytes), commit = co_take(bytes);

    maintain_survey_drop(survey);
    survey->number = number;
    PF_TRY(PF_ARRAY_EXTEND(&survey->slices, slices.data, slices.length / sizeof(maintain_slice), err));
    PF_TRY(PF_ARRAY_EXTEND(&survey->ends, ends.data, ends.length / sizeof(uint32_t), err));
    return st_snapshot_open(job->runner.graph, job->spec->job.request.branch, (const char *)commit.data, &survey->base,
                            err);
}

static uint32_t current_survey(const void *context)
{
    const maintain_job *job = context;
    return job->survey.base ? job->survey.number : CO_NO_INPUT;
}

static const co_input survey_input = {
    .name = "slices", .limit = CO_INPUTS_MAX, .reused = true, .current = current_survey, .open = open_survey};

/* ---- the phase ---- */

static sluice_status inspect_slices(void *context, co_task *task, sluice_error *err)
{
    const maintain_job *job = context;
    const maintain_survey *survey = &job->survey;

    PF_ASSERT(task->index < survey->ends.count);
    for (uint32_t i = task->index ? survey->ends.items[task->index - 1] : 0; i < survey->ends.items[task->index]; i++)
        PF_TRY(kinds[job->spec->options->kind].inspect(job, &survey->slices.items[i], &task->result, err));
    st_snapshot_close_readers(survey->base); /* deleted rows take memory */
    return SLUICE_OK;
}

const co_task_phase maintain_survey_phase = {"survey", inspect_slices, .id = 1, .input = &survey_input};

sluice_status maintain_survey_run(maintain_job *job, st_snapshot *base, sluice_error *err)
{
    maintain_survey *survey = &job->survey;
    pf_buffer bytes = {0};
    uint32_t number = 0;
    sluice_status status;

    PF_GOTO(status, done, encode_survey(job, base, &bytes, err));
    st_snapshot_close_readers(base); /* this process may run tasks too */
    PF_GOTO(status, done, co_input_add(&job->runner, &survey_input, bytes.data, bytes.length, &number, err));
    PF_GOTO(status, done, open_survey(job, number, &(co_result){bytes.data, bytes.length}, err));
    PF_GOTO(status, done, co_phase_run(&job->runner, &maintain_survey_phase, (uint32_t)survey->ends.count, err));
    PF_GOTO(status, done, co_input_open(&job->runner, &survey_input, number, err));
    maintain_work_drop(&job->work); /* a dead leader's task may have opened other inputs */
    for (uint32_t task = 0, i = 0; task < survey->ends.count; task++) {
        co_result findings;
        PF_GOTO(status, done, co_result_read(&job->runner, &maintain_survey_phase, task, &bytes, &findings, err));
        for (; i < survey->ends.items[task]; i++)
            PF_GOTO(status, done,
                    kinds[job->spec->options->kind].choose(job, base, &survey->slices.items[i], &findings, err));
    }
done:
    maintain_survey_drop(survey);
    pf_buffer_free(&bytes);
    return status;
}
