/*
 * A mutation's text, and how its records are applied to the model.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_INPUT_H
#define ADAPTERS_MUTATE_MUTATE_INPUT_H

#include "adapters/mutate/mutate.h"
#include "adapters/mutate/mutate_job.h"

typedef struct mut_input {
    mut_job job;
    const co_mutate_options *options;
    const char *text;
    size_t length;
} mut_input;

/* The next record of the text: false in *ret_any at the end. The tree is the caller's. What is wrong with it is a
 * fault. */
sluice_status mut_record_next(mut_input *input, size_t *at, uint64_t *line, st_tree **ret_tree, mut_record *ret_record,
                              bool *ret_any, sluice_error *err);

sluice_status mut_apply(mut_input *input, sluice_error *err);

/* The plan half, whose context is a mut_input. */
sluice_status mut_plan(void *context, co_write *write, sluice_error *err);
sluice_status mut_plan_text(co_write *write, sluice_error *err);
sluice_status mut_request_digest(const co_mutate_options *options, const char *text, size_t length,
                                 pf_sha256 *ret_digest, sluice_error *err);

#endif
