/*
 * How the inputs of a load are divided into tasks, and how a task's records lead back to their inputs.
 *
 * A task has one chunk of an input, or several consecutive inputs of one chunk each, which together do not exceed a chunk.
 * A row task stages one item, so small inputs of one type share a fragment, whatever their formats and columns.
 * The division depends on the inputs and the schema alone.
 *
 * An item has the number of its first input, and numbers its records as if the data records of the later inputs were
 * appended to that one. Within a load, these numbers are in order of the input. Only load_origin_of gives a record's own input
 * and number, which every fault needs before it is reported or compared with a fault that has them.
 */
#ifndef ADAPTERS_LOAD_LOAD_TASKS_H
#define ADAPTERS_LOAD_LOAD_TASKS_H

#include "store/format/json.h"
#include "worker/ingest/staged.h"

#define LOAD_TASK_INPUTS 512u /* at most; opening an input costs as much as parsing some kilobytes */

struct load_job;

/* The most inputs of a task, in a load of so many. A load of a few keeps a task for each, which its workers can use. In
 * builds with failpoints, SLUICE_TEST_TASK_INPUTS is that number for all loads. */
uint32_t load_task_inputs(uint32_t input_count);

typedef struct load_task {
    uint32_t input, inputs; /* the first, and how many */
    uint32_t chunk;         /* 0 if there are several */
} load_task;

typedef struct load_share { /* an input's place in its row task; zero for the first */
    uint32_t inputs_before, records_before;
} load_share;

/* Sets job->scans, once the chunks are counted. */
sluice_status load_scans_divide(struct load_job *job, sluice_error *err);
/* Sets job->tasks and job->chunk_count, once the columns are mapped. */
sluice_status load_tasks_divide(struct load_job *job, sluice_error *err);

/* The data records of an input, bad ones included. The commit of a load in parts does not know them. */
uint64_t load_input_records(const struct load_job *job, uint32_t input);

typedef struct load_origin {
    uint32_t input, chunk;
    uint64_t record; /* in that input */
} load_origin;
load_origin load_origin_of(const struct load_job *job, const wk_staged *item, uint64_t record);
/* The inverse: the offset of a located fault's record from the item's first. */
uint64_t load_offset_of(const struct load_job *job, const wk_staged *item, const wk_fault *fault);

typedef struct load_span { /* the records of one input in a staged item */
    uint32_t input;
    uint64_t first, end; /* offsets from the item's first record */
    bool started;
} load_span;
/* Moves a zeroed span to the item's first input, and then to each next one. False after the last. */
bool load_span_next(const struct load_job *job, const wk_staged *item, load_span *span);

/* An input's share as members of its object in a part's result. The first input of an item has none. */
void load_share_put(const load_share *share, st_json *json);
sluice_status load_share_take(const cJSON *input, load_share *ret_share, sluice_error *err);

#endif
