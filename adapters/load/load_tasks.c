#include "adapters/load/load_mode.h"

#define FEW_INPUTS 8u /* in a load of at most so many, no inputs share a task */

/* ---- dividing ---- */

uint32_t load_task_inputs(uint32_t input_count)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_TASK_INPUTS");
    const unsigned long most = value ? strtoul(value, NULL, 10) : 0;
    if (most >= 1 && most <= LOAD_TASK_INPUTS)
        return (uint32_t)most;
#endif
    return input_count > FEW_INPUTS ? LOAD_TASK_INPUTS : 1;
}

typedef bool joins_fn(const load_job *job, uint32_t first, uint32_t input);

static sluice_status divide(const load_job *job, joins_fn *joins, load_task **ret_tasks, uint32_t *ret_count,
                            sluice_error *err)
{
    const uint32_t most = load_task_inputs(job->spec->input_count);
    size_t chunks = 0;
    uint64_t bytes = 0; /* of the inputs of the last task */
    uint32_t count = 0;

    for (uint32_t i = 0; i < job->spec->input_count; i++)
        chunks += job->files[i].chunks;
    PF_TRY(PF_NEW(*ret_tasks, chunks, err));
    load_task *tasks = *ret_tasks;
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const uint64_t size = job->files[i].input.source.size;
        load_task *last = count > 0 ? &tasks[count - 1] : NULL;
        if (last && bytes + size <= job->chunk && last->chunk == 0 && job->files[i].chunks == 1 &&
            last->inputs < most && (!joins || joins(job, last->input, i))) {

            last->inputs++;
            bytes += size;
            continue;
        }
        for (uint32_t chunk = 0; chunk < job->files[i].chunks; chunk++)
            tasks[count++] = (load_task){i, 1, chunk};
        bytes = size;
    }
    *ret_count = count;
    return SLUICE_OK;
}

sluice_status load_scans_divide(load_job *job, sluice_error *err)
{
    return divide(job, NULL, &job->scans, &job->scan_count, err);
}

uint64_t load_input_records(const load_job *job, uint32_t input)
{
    const uint64_t records = job->files[input].shape.records;
    return records - (records > 0 && job->spec->inputs[input].has_header);
}

/* An input whose header is at fault has no columns. Parquet can hold any number of rows in a few bytes, and the offsets
 * in an item have 32 bits. */
static bool can_share(const load_job *job, uint32_t input)
{
    return !job->files[input].fault.present && load_input_records(job, input) < UINT32_MAX / LOAD_TASK_INPUTS;
}

static bool shares_fragment(const load_job *job, uint32_t first, uint32_t input)
{
    const wk_columns *a = &job->files[first].columns, *b = &job->files[input].columns;

    return a->type->table == b->type->table && a->names_rows == b->names_rows && can_share(job, first) &&
           can_share(job, input);
}

sluice_status load_tasks_divide(load_job *job, sluice_error *err)
{
    PF_TRY(divide(job, shares_fragment, &job->tasks, &job->chunk_count, err));
    for (const load_task *task = job->tasks; task < job->tasks + job->chunk_count; task++) {
        load_file *files = &job->files[task->input];
        uint32_t records = 0;
        bool lists_absent = false;
        for (uint32_t i = 0; i < task->inputs; i++)
            lists_absent |= files[i].columns.lists_absent;
        for (uint32_t i = 0; i < task->inputs; i++) {
            files[i].share = (load_share){i, records};
            files[i].columns.lists_absent = lists_absent; /* one list covers all rows of the item */
            files[i].input.next = i + 1 < task->inputs ? &files[i + 1].input : NULL;
            records += (uint32_t)load_input_records(job, task->input + i);
        }
    }
    return SLUICE_OK;
}

/* ---- origins ---- */

static bool is_in_item(const load_job *job, const wk_staged *item, uint32_t input)
{
    return input < job->spec->input_count && job->files[input].share.inputs_before == input - item->argument;
}

load_origin load_origin_of(const load_job *job, const wk_staged *item, uint64_t record)
{
    const uint64_t offset = record - item->first_record;
    uint32_t low = item->argument, high = job->spec->input_count;

    while (high - low > 1) { /* the last input that starts at or before the offset, so never an empty one */
        const uint32_t middle = low + (high - low) / 2;
        if (is_in_item(job, item, middle) && job->files[middle].share.records_before <= offset)
            low = middle;
        else
            high = middle;
    }
    if (low == item->argument)
        return (load_origin){low, item->chunk, record};
    return (load_origin){low, 0, offset - job->files[low].share.records_before + job->spec->inputs[low].has_header};
}

uint64_t load_offset_of(const load_job *job, const wk_staged *item, const wk_fault *fault)
{
    if (fault->argument == item->argument)
        return fault->record - item->first_record;
    return fault->record - job->spec->inputs[fault->argument].has_header +
           job->files[fault->argument].share.records_before;
}

bool load_span_next(const load_job *job, const wk_staged *item, load_span *span)
{
    const uint32_t input = span->started ? span->input + 1 : item->argument;

    if (span->started && !is_in_item(job, item, input))
        return false;
    uint64_t end = is_in_item(job, item, input + 1) ? job->files[input + 1].share.records_before : item->records;
    if (end < span->end || end > item->records) /* a task that a strict load stopped, or a part's result */
        end = item->records;
    *span = (load_span){input, span->end, end, true};
    return true;
}

/* ---- parts ---- */

void load_share_put(const load_share *share, st_json *json)
{
    if (share->inputs_before == 0)
        return;
    st_json_name(json, "inputs_before");
    st_json_u64(json, share->inputs_before);
    st_json_name(json, "records_before");
    st_json_u64(json, share->records_before);
}

sluice_status load_share_take(const cJSON *input, load_share *ret_share, sluice_error *err)
{
    uint64_t inputs = 0, records = 0;

    if (st_json_field(input, "inputs_before")) {
        PF_TRY(st_json_get_u64(input, "inputs_before", &inputs, err));
        PF_TRY(st_json_get_u64(input, "records_before", &records, err));
    }
    if (inputs >= LOAD_TASK_INPUTS || records > UINT32_MAX)
        return pf_fail(err, SLUICE_CORRUPT, "a part's result is malformed");
    *ret_share = (load_share){(uint32_t)inputs, (uint32_t)records};
    return SLUICE_OK;
}
