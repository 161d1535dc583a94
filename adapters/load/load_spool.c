/*
 * Inputs that cannot be read by ranges where they are: compressed ones, and streams (standard input, pipes, devices).
 * One task each copies their plain bytes into the attempt's folder, as its result; all later phases read that file.
 *
 * A compressed file is read again when its worker dies. A stream gives its bytes once, so a note is
 * left before the first of them is taken; who finds it without the finished file ends the load.
 */
#include "adapters/load/load_job.h"
#include "worker/ingest/tidy.h"
#include <inttypes.h>

#define CANCEL_SLICE_MS 100 /* how long a waiting reader does not look whether the job was taken back */

typedef struct spooling {
    load_job *job;
    const load_input *input;
    wk_spool_file file;
    uint64_t taken;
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
    wk_flow flow = {.context = s, .name = pf_input_name(input->file), .take = take, .give = give};
    sluice_error error;

    pf_error_clear(&error);
    sluice_status status = wk_tidy(input->packing, input->format, &input->dialect, &flow, &error);
    if (status == SLUICE_OK || status == SLUICE_INPUT_SYNTAX || status == SLUICE_UNSUPPORTED_FORMAT)
        PF_TRY(pf_input_check(input->file, &input->identity, err));
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

/* The n-th input that is spooled. */
static uint32_t find_input(const load_spec *spec, uint32_t task)
{
    for (uint32_t i = 0; i < spec->input_count; i++)
        if (spec->inputs[i].spooled && task-- == 0)
            return i;
    PF_NEVER("a task for every spooled input");
    return 0;
}

static sluice_status spool_input(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    spooling s = {.job = job, .input = &job->spec->inputs[find_input(job->spec, task->index)]};

    PF_TRY(PF_FAILPOINT(LOAD_BEFORE_SPOOLING, err));
    PF_TRY(begin_stream(job, task->index, s.input, err));
    PF_TRY(wk_spool_clean(&job->runner.spool, task->name, err));
    PF_TRY(wk_spool_begin(&job->runner.spool, task->name, &s.file, err));
    sluice_status status = spool(&s, err);
    if (status != SLUICE_OK) {
        wk_spool_abandon(&s.file);
        return status;
    }
    PF_TRY(wk_spool_end(&s.file, NULL, err));
    return PF_FAILPOINT(LOAD_AFTER_SPOOLING, err);
}

const co_task_phase load_spool_phase = {"input", spool_input, .id = 48, .lasting = true, .streams = true};

static sluice_status read_spool(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                sluice_error *err)
{
    const load_file *file = context;
    pf_file *opened = NULL; /* for each read: reads are large, and there may be more inputs than descriptors */

    PF_TRY(pf_open(file->volume, file->spool, PF_READ, &opened, err));
    sluice_status status = pf_read(opened, offset, bytes, length, ret_got, err);
    (void)pf_close(opened, NULL); /* only read */
    return status;
}

sluice_status load_spool_open(load_job *job, uint32_t task, load_file *file, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    pf_stat stat = {0};

    co_result_name(&job->runner, &load_spool_phase, task, name);
    file->volume = job->runner.spool.volume;
    wk_spool_path(&job->runner.spool, name, file->spool);
    PF_TRY(pf_stat_path(file->volume, file->spool, &stat, err));
    file->input.source = (wk_source){.context = file, .size = stat.size, .read = read_spool};
    return SLUICE_OK;
}
