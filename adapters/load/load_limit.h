/*
 * Guards against an incomplete input, for loads that delete the rows which their input lacks.
 *
 *   | --max-deleted | a sync is refused if                               | an overwrite is refused if              |
 *   | not given     | a file has no rows, or a type loses over half      | a name has no rows                      |
 *   | N             | it deletes over N rows                             | its types shrink by over N rows         |
 *   | N%            | it deletes over that share of a type               | a type shrinks by over that share       |
 *
 * The default limit spares small losses, and counts the net loss of rows without a key, which change by being replaced.
 * Every refusal is CONSTRAINT_CHECK.
 */
#ifndef ADAPTERS_LOAD_LOAD_LIMIT_H
#define ADAPTERS_LOAD_LOAD_LIMIT_H

#include "adapters/load/load_job.h"

typedef struct load_loss { /* of one type or label */
    const char *name;
    uint64_t covered, deleted, added;
    bool has_key;    /* by which the input identifies its rows */
    bool is_derived; /* see co_load_input; the default limit does not apply */
} load_loss;

/* A generated key of edges does not count, since parallel ones are matched by their values. */
bool load_limit_has_key(const st_type_def *type);
/* The rows of a loss that count against an explicit limit. */
uint64_t load_limit_counted(const co_load_options *options, load_loss loss);

sluice_status load_limit_check_share(const co_load_options *options, load_loss loss, sluice_error *err);
sluice_status load_limit_check_count(const co_load_options *options, uint64_t counted, sluice_error *err);
/* For one input, whose type would lose so many rows. */
sluice_status load_limit_check_empty(const load_job *job, uint32_t input, uint64_t deleted, sluice_error *err);

#endif
