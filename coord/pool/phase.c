/*
 * Names, stores and reads the results, inputs and notes of a job's tasks (see phase.h).
 */
#include "coord/pool/phase.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/bucket/bucket.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t co_task_work(uint64_t least)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return 1;
#endif
    return least;
}

wk_spool co_attempt_spool(st_graph *graph, const co_attempt *attempt)
{
    wk_spool spool = {.volume = st_graph_volume(graph), .attempt = attempt->id};
    (void)snprintf(spool.folder, sizeof spool.folder, "%s", attempt->folder);
    return spool;
}

static sluice_status read_file(const wk_spool *spool, const char *name, pf_buffer *buffer, co_result *ret_result,
                               sluice_error *err)
{
    bool found = false;
    PF_TRY(wk_spool_get(spool, name, buffer, &found, err));
    *ret_result = (co_result){buffer->data, buffer->length};
    return found ? SLUICE_OK : pf_fail(err, SLUICE_INTERNAL, "the file %s of the job is missing", name);
}

/* ---- results ---- */

void co_result_name_in(uint64_t scope, const co_task_phase *phase, uint32_t index, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "%s-%" PRIu64 "-%u", phase->name, scope, index);
}

uint32_t co_result_scope(const co_runner *runner, const co_task_phase *phase)
{
    const uint32_t scope = (phase->scope ? phase->scope : phase->input->current)(runner->context);
    PF_ASSERT(scope != CO_NO_INPUT);
    return scope;
}

void co_result_name(const co_runner *runner, const co_task_phase *phase, uint32_t index, char ret_name[WK_SPOOL_NAME])
{
    co_result_name_in(phase->input ? co_result_scope(runner, phase) : runner->scope, phase, index, ret_name);
}

sluice_status co_task_run(const co_runner *runner, co_task *task, sluice_error *err)
{
    const co_task_phase *phase = task->phase;
    bool done = false;

    co_result_name(runner, phase, task->index, task->name);
    PF_TRY(wk_spool_has(&runner->spool, task->name, &done, err));
    if (done)
        return SLUICE_OK;
    sluice_status status = phase->run(runner->context, task, err);
    if (status == SLUICE_OK && !phase->streams)
        status = wk_spool_put(&runner->spool, task->name, task->result.data, task->result.length, NULL, err);
    pf_buffer_free(&task->result);
    return status == SLUICE_OK && phase->after ? phase->after(err) : status;
}

sluice_status co_result_read(const co_runner *runner, const co_task_phase *phase, uint32_t index, pf_buffer *buffer,
                             co_result *ret_result, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    co_result_name(runner, phase, index, name);
    return read_file(&runner->spool, name, buffer, ret_result, err);
}

sluice_status co_result_copy(const co_runner *runner, const co_task_phase *phase, uint32_t index, void *ret_bytes,
                             size_t length, sluice_error *err)
{
    pf_buffer buffer = {0};
    co_result result;
    sluice_status status = co_result_read(runner, phase, index, &buffer, &result, err);
    if (status == SLUICE_OK)
        co_take_copy(&result, ret_bytes, length);
    pf_buffer_free(&buffer);
    return status;
}

sluice_status co_phase_collect(const co_runner *runner, const co_task_phase *phase, uint32_t count, sluice_error *err)
{
    pf_buffer buffer = {0};
    co_result result;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        status = co_result_read(runner, phase, i, &buffer, &result, err);
        if (status == SLUICE_OK)
            status = phase->collect(runner->context, i, &result, err);
    }
    pf_buffer_free(&buffer);
    return status;
}

/* ---- notes ---- */

static const char *note_name(const char *name, uint32_t number, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "%s-%u", name, number);
    return ret_name;
}

sluice_status co_note_put(const wk_spool *spool, const char *name, uint32_t number, const void *bytes, size_t length,
                          bool *ret_first, sluice_error *err)
{
    char file[WK_SPOOL_NAME];
    return wk_spool_put(spool, note_name(name, number, file), bytes, length, ret_first, err);
}

sluice_status co_note_read(const wk_spool *spool, const char *name, uint32_t number, pf_buffer *ret_bytes,
                           bool *ret_found, sluice_error *err)
{
    char file[WK_SPOOL_NAME];

    if (!ret_bytes)
        return wk_spool_has(spool, note_name(name, number, file), ret_found, err);
    return wk_spool_get(spool, note_name(name, number, file), ret_bytes, ret_found, err);
}

sluice_status co_note_get(const wk_spool *spool, const char *name, uint32_t number, void *ret_bytes, size_t length,
                          bool *ret_found, sluice_error *err)
{
    pf_buffer buffer = {0};
    sluice_status status = co_note_read(spool, name, number, &buffer, ret_found, err);
    if (status == SLUICE_OK && *ret_found) {
        PF_ALWAYS(buffer.length == length);
        memcpy(ret_bytes, buffer.data, length);
    }
    pf_buffer_free(&buffer);
    return status;
}

/* ---- inputs ---- */

static sluice_status is_equal(const wk_spool *spool, const char *name, const void *bytes, size_t length,
                              bool *ret_equal, sluice_error *err)
{
    pf_buffer buffer = {0};
    co_result stored;
    sluice_status status = read_file(spool, name, &buffer, &stored, err);
    *ret_equal = status == SLUICE_OK && stored.length == length && memcmp(stored.data, bytes, length) == 0;
    pf_buffer_free(&buffer);
    return status;
}

sluice_status co_input_add(const co_runner *runner, const co_input *input, const void *bytes, size_t length,
                           uint32_t *ret_number, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    bool ours = false;

    PF_ASSERT(input->limit <= CO_INPUTS_MAX);
    for (*ret_number = 0; *ret_number < input->limit; ++*ret_number) {
        PF_TRY(wk_spool_put(&runner->spool, note_name(input->name, *ret_number, name), bytes, length, &ours, err));
        if (!ours && input->reused)
            PF_TRY(is_equal(&runner->spool, name, bytes, length, &ours, err));
        if (ours)
            return SLUICE_OK;
    }
    return pf_fail(err, SLUICE_REBASE_EXHAUSTED, "the %s of the job changed %u times", input->name, input->limit);
}

sluice_status co_input_count(const co_runner *runner, const co_input *input, uint32_t *ret_count, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    bool found = true;
    for (*ret_count = 0; found; *ret_count += found)
        PF_TRY(wk_spool_has(&runner->spool, note_name(input->name, *ret_count, name), &found, err));
    return SLUICE_OK;
}

sluice_status co_input_read(const wk_spool *spool, const co_input *input, uint32_t number, pf_buffer *buffer,
                            co_result *ret_bytes, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    return read_file(spool, note_name(input->name, number, name), buffer, ret_bytes, err);
}

sluice_status co_input_open(const co_runner *runner, const co_input *input, uint32_t number, sluice_error *err)
{
    pf_buffer buffer = {0};
    co_result bytes;

    if (input->current(runner->context) == number)
        return SLUICE_OK;
    PF_TRY(st_bucket_refresh(runner->spool.volume, err));
    sluice_status status = co_input_read(&runner->spool, input, number, &buffer, &bytes, err);
    if (status == SLUICE_OK)
        status = input->open(runner->context, number, &bytes, err);
    pf_buffer_free(&buffer);
    PF_ASSERT(status != SLUICE_OK || input->current(runner->context) == number);
    return status;
}
