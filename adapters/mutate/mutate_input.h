/*
 * The plan of a mutation, as its adapter and the commit queue call it.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_INPUT_H
#define ADAPTERS_MUTATE_MUTATE_INPUT_H

#include "adapters/mutate/mutate.h"
#include "adapters/mutate/mutate_job.h"

typedef struct mut_input {
    mut_job job;
    const co_mutate_options *options;
    mut_text text;
    bool is_guest; /* of a commit queue */
} mut_input;
void mut_input_free(mut_input *input); /* what plans have left in it */

/* The plan half, whose context is a mut_input. */
sluice_status mut_plan(void *context, co_write *write, sluice_error *err);
sluice_status mut_plan_text(co_write *write, sluice_error *err);
sluice_status mut_request_digest(const co_mutate_options *options, const char *text, size_t length,
                                 pf_sha256 *ret_digest, sluice_error *err);

#endif
