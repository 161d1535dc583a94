/*
 * The large types of an export, which the workers share so that none of them keeps the others waiting.
 *
 * The work goes in rounds, over the slices of all these types. A task formats one slice into an unnamed file. After the
 * round the lengths give each slice its offset, and a task of the next round moves it there. So the bytes do not depend
 * on the workers, a task can run twice, and the temporary files hold two rounds at most.
 *
 * Most filesystems let one process at a time write to a file. Moves therefore alternate with the tasks that format, and
 * the disk writes one round while the workers format the next.
 */
#include "ops/pool.h"
#include "ops/read/export_job.h"
#include "platform/check.h"
#include "platform/files/shared_output.h"
#include "platform/process/watch.h"
#include "store/state/footprint.h"
#include <errno.h>
#include <stdlib.h>

#define SLICE_ROWS   131072u
#define ROUND_SLICES 2u /* for each worker */
#define ROUND_MAX    (ROUND_SLICES * OP_POOL_WORKERS_MAX)

typedef struct shared_file {
    uint32_t type;
    pf_output *out; /* NULL once it is closed */
    exported *result;
    st_slice rest;        /* the rows that `out` does not count yet */
    uint64_t next_row;    /* the first that is in no round */
    uint64_t next_offset; /* of the next slice that is formatted */
} shared_file;

typedef struct file_slice {
    shared_file *file;
    st_slice rows;
    pf_scratch *text;
    exported written;
    uint64_t offset;
} file_slice;

typedef struct slice_list {
    uint32_t count;
    file_slice slices[ROUND_MAX];
} slice_list;

typedef struct shared_export {
    export_job *job;
    unsigned workers;
    slice_list to_format, to_move; /* in this round */
    exported results[2 * ROUND_MAX];
    uint32_t file_count;
    shared_file files[];
} shared_export;

static int put_in_scratch(void *file, const void *bytes, size_t length)
{
    return pf_scratch_append(file, bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

/* Writes over whatever an earlier try left in the file. */
static sluice_status format_slice(const op_task *task, export_job job, const file_slice *slice, sluice_error *err)
{
    exported *written = task->result;
    pf_output *out = NULL;

    job.call = task->call;
    job.watch = task->watch;
    const st_type_def *type = &st_snapshot_view(job.call->snapshot)->schema->types[slice->file->type];
    PF_TRY(pf_output_open_sink(put_in_scratch, slice->text, &out, err));
    sluice_status status = op_export_rows(&job, type, &slice->rows, out, &written->rows, err);
    if (status == SLUICE_OK)
        status = pf_output_flush(out, err);
    written->bytes = pf_output_bytes(out);
    written->has_mark = job.csv.has_mark;
    pf_output_discard(out);
    return status;
}

/* Task 2i formats a slice, and task 2i + 1 moves one, where the lists have so many. */
static sluice_status slice_task(const op_task *task, void *context, sluice_error *err)
{
    const shared_export *shared = context;
    const bool is_move = task->index % 2 == 1;
    const slice_list *list = is_move ? &shared->to_move : &shared->to_format;

    if (task->index / 2 >= list->count)
        return SLUICE_OK;
    const file_slice *slice = &list->slices[task->index / 2];
    if (is_move)
        return pf_output_move_in(slice->file->out, slice->offset, slice->text, slice->written.bytes, err);
    return format_slice(task, *shared->job, slice, err);
}

static void clear_slices(slice_list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        pf_scratch_close(list->slices[i].text);
    list->count = 0;
}

/* Chooses the slices to format, in the order of the files. */
static sluice_status plan_round(shared_export *shared, sluice_error *err)
{
    st_snapshot *snapshot = shared->job->call->snapshot;
    const uint64_t rows = co_task_work(SLICE_ROWS) > 1 ? SLICE_ROWS : 500; /* tests have small graphs */
    slice_list *list = &shared->to_format;

    PF_ASSERT(list->count == 0 && shared->workers <= OP_POOL_WORKERS_MAX);
    for (shared_file *file = shared->files; file < shared->files + shared->file_count; file++) {
        while (file->next_row < file->rest.end && list->count < ROUND_SLICES * shared->workers) {
            const st_type_def *type = &st_snapshot_view(snapshot)->schema->types[file->type];
            st_table_reader *reader = NULL;
            PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
            file_slice *slice = &list->slices[list->count++];
            *slice = (file_slice){.file = file};
            slice->rows = st_slice_from(st_table_reader_list(reader), file->next_row, rows, OP_EXPORT_WORKER_BYTES);
            file->next_row = slice->rows.end;
        }
    }
    return SLUICE_OK;
}

static sluice_status run_round(shared_export *shared, sluice_error *err)
{
    slice_list *to_format = &shared->to_format, *to_move = &shared->to_move;
    const uint32_t slices = to_format->count + to_move->count;
    int descriptors[3 * ROUND_MAX];
    op_pool pool = {.run = slice_task,
                    .context = shared,
                    .tasks = 2 * (to_format->count > to_move->count ? to_format->count : to_move->count),
                    .workers = shared->workers < slices ? shared->workers : slices,
                    .results = shared->results,
                    .result_size = sizeof *shared->results,
                    .work = shared->job->count,
                    .descriptors = descriptors,
                    .is_followed = true};

    for (const shared_file *file = shared->files; file < shared->files + shared->file_count; file++) {
        if (file->out) {
            pool.work.done += file->result->rows;
            pool.work.bytes += file->next_offset;
        }
    }
    for (uint32_t i = 0; i < to_move->count; i++) {
        const file_slice *slice = &to_move->slices[i];
        pool.work.done += slice->written.rows;
        descriptors[pool.descriptor_count++] = pf_scratch_descriptor(slice->text);
        if (i == 0 || slice->file != slice[-1].file)
            descriptors[pool.descriptor_count++] = pf_output_descriptor(slice->file->out);
    }
    for (uint32_t i = 0; i < to_format->count; i++) {
        PF_TRY(pf_scratch_open(&to_format->slices[i].text, err));
        descriptors[pool.descriptor_count++] = pf_scratch_descriptor(to_format->slices[i].text);
    }
    return op_pool_run(shared->job->call, &pool, err);
}

/* Writes in this process the rows that no worker has moved in, and closes the file. */
static sluice_status finish_shared_file(export_job *job, shared_file *file, sluice_error *err)
{
    const st_type_def *type = &st_snapshot_view(job->call->snapshot)->schema->types[file->type];
    pf_output *out = file->out;
    sluice_status status = SLUICE_OK;
    uint64_t rows = 0;

    file->out = NULL;
    job->count.done += file->result->rows; /* for the progress of the rest */
    if (file->rest.first < file->rest.end)
        status = op_export_rows(job, type, &file->rest, out, &rows, err);
    job->count.done -= file->result->rows;
    file->result->rows += rows;
    return op_export_finish(job, out, file->result, status, err);
}

/* Counts the slices that a round has moved, and gives an offset to those that it has formatted. */
static sluice_status end_round(shared_export *shared, sluice_error *err)
{
    for (uint32_t i = 0; i < shared->to_move.count; i++) {
        const file_slice *slice = &shared->to_move.slices[i];
        shared_file *file = slice->file;
        PF_ASSERT(slice->rows.first == file->rest.first && slice->offset == pf_output_bytes(file->out));
        PF_TRY(pf_output_skip(file->out, slice->written.bytes, err));
        file->rest.first = slice->rows.end;
        file->result->rows += slice->written.rows;
        shared->job->csv.has_mark |= slice->written.has_mark;
        if (file->rest.first == file->rest.end)
            PF_TRY(finish_shared_file(shared->job, file, err));
    }
    clear_slices(&shared->to_move);
    for (size_t i = 0; i < shared->to_format.count; i++) {
        file_slice *slice = &shared->to_format.slices[i];
        slice->written = shared->results[2 * i];
        slice->offset = slice->file->next_offset;
        slice->file->next_offset += slice->written.bytes;
    }
    shared->to_move = shared->to_format;
    shared->to_format.count = 0;
    return SLUICE_OK;
}

/* An export needs no temporary disk, nor more memory than one process has. So if the workers fail, the files stay open
 * and the result is OK: this process writes the rest, over any equal bytes of theirs, and meets any damage itself.
 * That holds for a failed move too, since the temporary files may be what has filled the output's disk. */
static sluice_status run_rounds(shared_export *shared, sluice_error *err)
{
    for (;;) {
        PF_TRY(plan_round(shared, err));
        if (shared->to_format.count + shared->to_move.count == 0)
            return SLUICE_OK;
        const sluice_status status = run_round(shared, err);
        if (status == SLUICE_CANCELLED)
            return status;
        if (status != SLUICE_OK) {
            pf_error_clear(err);
            return SLUICE_OK;
        }
        PF_TRY(end_round(shared, err));
    }
}

/* A pipe or a device has no offsets, so this process writes it at once. */
static sluice_status add_shared_file(shared_export *shared, const st_type_def *type, exported *files, sluice_error *err)
{
    export_job *job = shared->job;
    const uint32_t number = (uint32_t)(type - st_snapshot_view(job->call->snapshot)->schema->types);
    shared_file file = {.type = number, .result = &files[number]};
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(job->call->snapshot, type->table, &reader, err));
    file.rest.end = (uint64_t)st_table_reader_list(reader)->count << 32;
    PF_ASSERT(file.rest.end > 0);
    PF_TRY(op_export_open(job, type, &file.out, err));
    file.result->is_shared = true;
    if (!pf_output_is_shareable(file.out))
        return finish_shared_file(job, &file, err);
    shared->files[shared->file_count++] = file;
    return SLUICE_OK;
}

sluice_status op_export_shared_types(export_job *job, exported *files, sluice_error *err)
{
    const op_call *call = job->call;
    const st_view *view = st_snapshot_view(call->snapshot);
    uint64_t bytes = 0, own = 0;
    unsigned workers = 1;
    sluice_status status;

    for (uint32_t i = 0; i < view->table_count; i++) {
        PF_TRY(st_table_plain_bytes(call->graph, view, &view->tables[i], &own, err));
        bytes += own;
    }
    PF_TRY(op_pool_workers(call, bytes, OP_EXPORT_WORKER_BYTES, &workers, err));
    if (workers < 2)
        return SLUICE_OK;
    (void)pf_raise_descriptors(); /* two rounds take four for each worker */
    shared_export *shared = calloc(1, sizeof *shared + view->table_count * sizeof *shared->files);
    if (!shared)
        return pf_fail_memory(err);
    shared->job = job;
    shared->workers = workers;
    for (uint32_t i = 0; i < view->table_count; i++) {
        const st_type_def *type = st_schema_find_table(view->schema, view->tables[i].id);
        PF_GOTO(status, done, st_table_plain_bytes(call->graph, view, &view->tables[i], &own, err));
        if (type && own >= bytes / workers * 3 / 2)
            PF_GOTO(status, done, add_shared_file(shared, type, files, err));
    }
    status = run_rounds(shared, err);
done:
    clear_slices(&shared->to_format);
    clear_slices(&shared->to_move);
    for (shared_file *file = shared->files; file < shared->files + shared->file_count; file++) {
        if (status == SLUICE_OK && file->out)
            status = finish_shared_file(job, file, err);
        pf_output_discard(file->out);
    }
    free(shared);
    return status;
}
