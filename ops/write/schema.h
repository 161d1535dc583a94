/*
 * A step of a schema change in a result: of `schema plan`, and of a load or import with --evolve.
 */
#ifndef OPS_WRITE_SCHEMA_H
#define OPS_WRITE_SCHEMA_H

#include "store/format/json.h"
#include "store/schema/evolve.h"

void op_put_step(st_json *json, const st_step *step); /* the members "step", "type", "property" and "text" */

#endif
