/*
 * What the rows make of a new vector index: which types are rewritten to move their spilled vectors into its column
 * (store/labels/spilled_vectors.h), and where vectors stay outside it.
 *
 * The schema file decides the columns. So nothing moves in a type that it gives none, since applying the file again would drop that column.
 */
#ifndef ADAPTERS_SCHEMA_SCHEMA_VECTORS_H
#define ADAPTERS_SCHEMA_SCHEMA_VECTORS_H

#include "adapters/common/schema_check.h"

/* Adds to plan->spilled and plan->warnings, and gives the steps that cause a rewrite its cost. */
sluice_status schema_vectors_judge(st_snapshot *base, co_schema_plan *plan, sluice_error *err);

#endif
