/*
 * Loads that add rows (--mode insert). The probes refuse every key that the base or an earlier row has.
 */
#include "adapters/load/load_mode.h"

static sluice_status make_probes(load_job *job, sluice_error *err)
{
    return load_probes_of(job, &job->catalogue, err);
}

const load_mode load_insert = {.as_staged = true, .probes = make_probes, .declare = load_declare_insert};
