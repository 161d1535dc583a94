/*
 * describe --by label: the graph as statements see it (store/labels/census.h).
 */
#ifndef OPS_READ_DESCRIBE_LABELS_H
#define OPS_READ_DESCRIBE_LABELS_H

#include "ops/operation.h"

/* One document for each label and relationship type of the pinned snapshot. */
sluice_status op_describe_labels(op_call *call, sluice_error *err);

#endif
