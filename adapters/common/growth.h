/*
 * Committing rows together with the schema that has grown for them (store/schema/grow.h).
 */
#ifndef ADAPTERS_COMMON_GROWTH_H
#define ADAPTERS_COMMON_GROWTH_H

#include "coord/write.h"

/* Makes it the delta's new schema. Call it before the rows are planned, on a base that is then recast to it. */
sluice_status ad_stage_growth(co_write *write, st_schema *grown, sluice_error *err);

#endif
