/*
 * Inputs that cannot be read by ranges where they are: compressed ones, and streams (standard input, pipes, devices).
 * A task copies the plain bytes of one of them, or of several small files, into the attempt's folder; all later phases
 * read that file. After the bytes of several inputs it has the offset at which each ends, as a uint64_t.
 *
 * A compressed file is read again when its worker dies. A stream gives its bytes once, so a note is
 * left before the first of them is taken; who finds it without the finished file ends the load.
 */
#include "adapters/load/load_job.h"
#include "platform/volume/disk_usage.h"
#include "worker/ingest/tidy.h"
#include <inttypes.h>

#define CANCEL_SLICE_MS 100 /* how long a waiting reader does not look whether the job was taken back */
#define EXPECTED_RATIO  8u  /* of plain to compressed bytes */

typedef struct spooling {
    load_job *job;
    const load_input *input;
    wk_spool_file file;
    uint64_t taken; /* of the input */
} spooling;

static sluice_status check_cancelled(const load_job *job, sluice_error *err)
{
    const wk_executor *executor = job->runner.executor;

    if (executor->cancelled && executor->cancelled(executor->context))
        return pf_fail(err, SLUICE_CANCELLED, "cancelled before the write's intent was written");
    return SLUICE_OK;
}

static sluice_status take(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    spooling *s = context;
    bool ready = false;

    do {
        PF_TRY(check_cancelled(s->job, err));
        PF_TRY(pf_input_wait(s->input->file, CANCEL_SLICE_MS, &ready, err));
    } while (!ready);
    if (pf_input_is_regular(s->input->file))
        PF_TRY(pf_input_read_at(s->input->file, s->taken, bytes, length, ret_got, err));
    else
        PF_TRY(pf_input_read(s->input->file, bytes, length, ret_got, err));
    s->taken += *ret_got;
    return SLUICE_OK;
}

static sluice_status give(void *context, const void *bytes, size_t length, sluice_error *err)
{
    spooling *s = context;
    sluice_error error;

    sluice_status status = wk_spool_append(&s->file, bytes, length, &error);
    if (status == SLUICE_NO_SPACE || status == SLUICE_QUOTA) {
        (void)pf_fail_private(err, status, "no space for an uncompressed copy of an input",
                              "%s: no space left for its uncompressed copy in the graph's directory (%" PRIu64
                              " bytes so far)",
                              pf_input_name(s->input->file), s->file.length);
        return status;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = error;
        return status;
    }
    return PF_FAILPOINT(LOAD_WHILE_SPOOLING, err);
}

static sluice_status begin_stream(load_job *job, uint32_t task, const load_input *input, sluice_error *err)
{
    bool first = false;

    if (pf_input_is_regular(input->file))
        return SLUICE_OK;
    PF_TRY(co_note_put(&job->runner.spool, "begun", task, "", 0, &first, err));
    if (first)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_IO, "the worker reading a stream exited early",
                          "%s: the worker reading it exited early, and it cannot be read twice",
                          pf_input_name(input->file));
    pf_hint(err, "nothing was changed: start the load again, with the whole input");
    return SLUICE_IO;
}

/* A file that somebody writes to meanwhile looks damaged: then say what it really is. */
static sluice_status spool(spooling *s, sluice_error *err)
{
    const load_input *input = s->input;
    wk_flow flow = {.context = s, .name = pf_input_name(input->file), .take = take, .give = give, .path = input->path};
    sluice_error error;

    pf_error_clear(&error);
    sluice_status status = wk_tidy(input->packing, input->format, &input->dialect, &flow, &error);
    if (status == SLUICE_OK || status == SLUICE_INPUT_SYNTAX || status == SLUICE_UNSUPPORTED_FORMAT)
        PF_TRY(pf_input_check(input->file, &input->identity, err));
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

void load_spools_divide(load_spec *spec)
{
    const uint64_t most = wk_chunk_size(0) / EXPECTED_RATIO;
    const uint32_t most_inputs = load_task_inputs(spec->input_count);
    uint64_t bytes = 0;
    uint32_t inputs = 0; /* of the last task */

    for (load_input *input = spec->inputs; input < spec->inputs + spec->input_count; input++) {
        if (!input->spooled)
            continue;
        const uint64_t size = pf_input_is_regular(input->file) ? input->identity.size : most + 1;
        if (inputs == 0 || inputs == most_inputs || bytes + size > most) {
            spec->spool_tasks++;
            bytes = inputs = 0;
        }
        input->spool_task = spec->spool_tasks - 1;
        bytes += size;
        inputs++;
    }
}

/* The numbers of a task's inputs, none of which is below `from`. Returns how many there are. */
static uint32_t list_inputs(const load_spec *spec, uint32_t task, uint32_t from, uint32_t ret_inputs[LOAD_TASK_INPUTS])
{
    uint32_t count = 0;

    for (uint32_t i = from; i < spec->input_count && spec->inputs[i].spool_task <= task; i++)
        if (spec->inputs[i].spooled && spec->inputs[i].spool_task == task)
            ret_inputs[count++] = i;
    PF_ALWAYS(count > 0);
    return count;
}

static sluice_status spool_all(spooling *s, const uint32_t *inputs, uint32_t count, sluice_error *err)
{
    uint64_t ends[LOAD_TASK_INPUTS];

    for (uint32_t i = 0; i < count; i++) {
        s->input = &s->job->spec->inputs[inputs[i]];
        s->taken = 0;
        PF_TRY(spool(s, err));
        ends[i] = s->file.length;
    }
    return count > 1 ? give(s, ends, count * sizeof *ends, err) : SLUICE_OK;
}

static sluice_status spool_inputs(void *context, co_task *task, sluice_error *err)
{
    load_job *job = load_given(context);
    spooling s = {.job = job};
    uint32_t inputs[LOAD_TASK_INPUTS];
    const uint32_t count = list_inputs(job->spec, task->index, 0, inputs);

    PF_TRY(PF_FAILPOINT(LOAD_BEFORE_SPOOLING, err));
    PF_TRY(begin_stream(job, task->index, &job->spec->inputs[inputs[0]], err));
    PF_TRY(wk_spool_clean(&job->runner.spool, task->name, err));
    PF_TRY(wk_spool_begin(&job->runner.spool, task->name, &s.file, err));
    sluice_status status = spool_all(&s, inputs, count, err);
    if (status != SLUICE_OK) {
        wk_spool_abandon(&s.file);
        return status;
    }
    PF_TRY(wk_spool_end(&s.file, NULL, err));
    return PF_FAILPOINT(LOAD_AFTER_SPOOLING, err);
}

const co_task_phase load_spool_phase = {PF_INPUT_COPY, spool_inputs, .id = 48, .lasting = true, .streams = true};

static sluice_status read_spool(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                sluice_error *err)
{
    const load_file *file = context;
    pf_file *opened = NULL; /* for each read: reads are large, and there may be more inputs than descriptors */
    const uint64_t left = offset < file->input.source.size ? file->input.source.size - offset : 0;

    PF_TRY(pf_open(file->volume, file->spool, PF_READ, &opened, err));
    sluice_status status =
        pf_read(opened, file->spool_offset + offset, bytes, length < left ? length : (size_t)left, ret_got, err);
    (void)pf_close(opened, NULL); /* only read */
    return status;
}

static sluice_status open_spool(load_job *job, uint32_t task, const uint32_t *inputs, uint32_t count, sluice_error *err)
{
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
    uint64_t ends[LOAD_TASK_INPUTS];
    const size_t listed = count * sizeof *ends;
    pf_stat stat = {0};

    co_result_name(&job->runner, &load_spool_phase, task, name);
    wk_spool_path(&job->runner.spool, name, path);
    PF_TRY(pf_stat_path(job->runner.spool.volume, path, &stat, err));
    ends[0] = stat.size;
    if (count > 1) {
        pf_file *opened = NULL;
        PF_TRY(pf_open(job->runner.spool.volume, path, PF_READ, &opened, err));
        sluice_status status = pf_read_exact(opened, stat.size - listed, ends, listed, err);
        (void)pf_close(opened, NULL); /* only read */
        PF_TRY(status);
    }
    for (uint32_t i = 0; i < count; i++) {
        load_file *file = &job->files[inputs[i]];
        file->volume = job->runner.spool.volume;
        memcpy(file->spool, path, sizeof path);
        file->spool_offset = i > 0 ? ends[i - 1] : 0;
        file->input.source = (wk_source){.context = file, .size = ends[i] - file->spool_offset, .read = read_spool};
    }
    return SLUICE_OK;
}

sluice_status load_spools_open(load_job *job, sluice_error *err)
{
    uint32_t inputs[LOAD_TASK_INPUTS];

    for (uint32_t task = 0, from = 0; task < job->spec->spool_tasks; task++) {
        const uint32_t count = list_inputs(job->spec, task, from, inputs);
        PF_TRY(open_spool(job, task, inputs, count, err));
        from = inputs[count - 1] + 1;
    }
    return SLUICE_OK;
}
