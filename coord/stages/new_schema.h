/* The part of stage B that admits a plan's new schema, whichever adapter has planned it. */
#ifndef COORD_STAGES_NEW_SCHEMA_H
#define COORD_STAGES_NEW_SCHEMA_H

#include "coord/stages/run.h"

/* Leaves the commit queue, and refuses a schema under which stored maps would become points unasked. */
sluice_status co_stage_new_schema(co_run *run, sluice_error *err);

#endif
