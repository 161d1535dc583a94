/*
 * Committing rows together with the schema that has grown for them (store/schema/grow.h).
 */
#ifndef ADAPTERS_COMMON_GROWTH_H
#define ADAPTERS_COMMON_GROWTH_H

#include "coord/write.h"

/* Makes it the delta's new schema. Call it before the rows are planned, on a base that is then recast to it. */
sluice_status ad_stage_growth(co_write *write, st_schema *grown, sluice_error *err);
/* Stages the growth, and calls `plan` while the write's base is recast to the grown schema. The caller takes the schema's gate. */
typedef sluice_status ad_plan_fn(void *context, co_write *write, sluice_error *err);
sluice_status ad_plan_grown(co_write *write, st_schema *grown, ad_plan_fn *plan, void *context, sluice_error *err);

#endif
