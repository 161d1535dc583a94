/*
 * Runs the steps of an RDF import as tasks (passes/tasks.h), and keeps their temporary files (triples.h).
 *
 * The graph may not exist yet, so there is no attempt to hold results. All processes append to two unnamed files instead, in
 * which they reserve space through a shared counter.
 */
#include "ops/input/passes/tasks.h"
#include "ops/input/rdf/triples.h"
#include "ops/pool.h"
#include "platform/files/shared_scratch.h"
#include "platform/files/spill.h"
#include "platform/volume/allowance.h"
#include <inttypes.h>

#define WORKER_BYTES (UINT64_C(4) << 20) /* of input that is worth a worker */

/* ---- memory ---- */

sluice_status rdf_area_reserve(rdf_area *area, uint64_t size, sluice_error *err)
{
    if (area->bytes && size <= area->size)
        return SLUICE_OK;
    rdf_area_free(area);
    if (size > SIZE_MAX / 2)
        return pf_fail_memory(err);
    const size_t rounded = (size_t)(size + size / 8); /* the next task may need a little more */
    PF_TRY(pf_work_area_new(rounded, &area->bytes, err));
    area->size = rounded;
    return SLUICE_OK;
}

void rdf_area_free(rdf_area *area)
{
    pf_work_area_free(area->bytes, area->size);
    *area = (rdf_area){0};
}

/* ---- files ---- */

sluice_status rdf_temporaries_open(rdf_import *import, sluice_error *err)
{
    const size_t tasks = import->range_count > import->partitions ? import->range_count : import->partitions;
    const size_t bytes = sizeof(rdf_shared) + tasks * sizeof(rdf_extent);

    for (rdf_temporary file = 0; file < RDF_TEMPORARIES; file++)
        PF_TRY(pf_scratch_open(&import->temporaries[file], err));
    PF_TRY(op_pool_workers(import->job->call, import->bytes, WORKER_BYTES, &import->workers, err));
    if (import->workers > 1) /* a system without workers has no shared memory either */
        PF_TRY(pf_shared_memory_make(bytes, &import->memory, err));
    import->shared = import->workers > 1 ? import->memory.address : pf_arena_alloc(&import->arena, 1, bytes);
    if (!import->shared)
        return pf_fail_memory(err);
    import->shared->failed_range = UINT32_MAX;
    return SLUICE_OK;
}

/* A process counts only its own unnamed files, but these belong to all. So their total is only tried. */
static sluice_status check_quota(const rdf_import *import, sluice_error *err)
{
    uint64_t total = 0;

    for (rdf_temporary file = 0; file < RDF_TEMPORARIES; file++)
        total += __atomic_load_n(&import->shared->ends[file], __ATOMIC_RELAXED);
    if (pf_allowance_reserve(total)) {
        pf_allowance_release(total);
        return SLUICE_OK;
    }
    pf_fail(err, SLUICE_QUOTA, "the graph and the temporary files of this import exceed its quota of %" PRIu64 " bytes",
            pf_allowance_quota());
    pf_hint(err, PF_QUOTA_HINT);
    return SLUICE_QUOTA;
}

sluice_status rdf_append(const rdf_import *import, rdf_temporary file, const void *bytes, size_t length,
                         rdf_extent *ret_extent, sluice_error *err)
{
    *ret_extent = (rdf_extent){__atomic_fetch_add(&import->shared->ends[file], length, __ATOMIC_RELAXED), length};
    PF_TRY(check_quota(import, err));
    return pf_scratch_write_at(import->temporaries[file], ret_extent->offset, bytes, length, err);
}

sluice_status rdf_read(const rdf_import *import, rdf_temporary file, rdf_extent extent, void *bytes, sluice_error *err)
{
    size_t got;

    PF_TRY(pf_scratch_read_at(import->temporaries[file], extent.offset, bytes, (size_t)extent.length, &got, err));
    return got == extent.length ? SLUICE_OK : pf_fail(err, SLUICE_IO, "a temporary file is truncated");
}

sluice_status rdf_flush_block(const rdf_import *import, pf_buffer *records, rdf_block *model, pf_buffer *blocks,
                              sluice_error *err)
{
    if (model->records == 0)
        return SLUICE_OK;
    PF_TRY(rdf_append(import, RDF_ROWS, records->data, records->length, &model->extent, err));
    PF_TRY(pf_buffer_append(blocks, model, sizeof *model, err));
    records->length = model->records = 0;
    return SLUICE_OK;
}

sluice_status rdf_collect_blocks(rdf_import *import, co_result blocks, uint64_t base, sluice_error *err)
{
    for (size_t at = 0; at < blocks.length; at += sizeof(rdf_block)) {
        rdf_block block;
        memcpy(&block, blocks.data + at, sizeof block);
        rdf_stream *stream = &import->streams.items[block.stream];
        block.base = base;
        block.start = stream->source.size;
        stream->source.size += block.extent.length;
        PF_TRY(PF_ARRAY_PUSH(&stream->blocks, err, block));
    }
    return SLUICE_OK;
}

const imp_table *rdf_locate(const rdf_import *import, uint64_t position, uint64_t *ret_line)
{
    uint32_t low = 0, high = import->job->table_count;

    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;
        *(import->files[middle].base < position ? &low : &high) = middle;
    }
    *ret_line = position - import->files[low].base;
    return &import->job->tables[low];
}

/* ---- tasks ---- */

typedef struct runner { /* each process has its own copy */
    const rdf_import *import;
    const rdf_step *step;
    void *state;
} runner;

static sluice_status run_task(void *context, uint32_t task, sluice_error *err)
{
    const runner *self = context;
    const rdf_import *import = self->import;
    pf_buffer result = {0};
    uint64_t triples = 0;

    sluice_status status = self->step->run(import, self->state, task, &result, &triples, err);
    if (status == SLUICE_OK)
        status = rdf_append(import, RDF_RUNS, result.data, result.length, &import->shared->results[task], err);
    pf_buffer_free(&result);
    PF_TRY(status);
    return imp_advance(import->job, triples, err);
}

static sluice_status collect_results(rdf_import *import, const rdf_step *step, uint32_t tasks, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t task = 0; task < tasks && status == SLUICE_OK; task++) {
        const rdf_extent extent = import->shared->results[task];
        PF_GOTO(status, done, pf_buffer_reserve(&bytes, (size_t)extent.length, err));
        PF_GOTO(status, done, rdf_read(import, RDF_RUNS, extent, bytes.data, err));
        status = step->collect(import, task, &(co_result){bytes.data, (size_t)extent.length}, err);
    }
done:
    pf_buffer_free(&bytes);
    return status;
}

sluice_status rdf_step_run(rdf_import *import, const rdf_step *step, uint32_t tasks, sluice_error *err)
{
    runner self = {import, step, calloc(1, step->state_size)};
    const imp_tasks all = {tasks, import->workers, &self, run_task,
                           .files = {import->temporaries[RDF_RUNS], import->temporaries[RDF_ROWS]}};

    if (!self.state)
        return pf_fail_memory(err);
    import->job->rows_read = 0;
    const sluice_status status = imp_tasks_run(import->job, &all, err);
    step->release(import, self.state);
    free(self.state);
    PF_TRY(status);
    return collect_results(import, step, tasks, err);
}
