/*
 * Finding where a type and the label with its name have different nodes (store/schema/labels.h).
 */
#ifndef STORE_READ_LABEL_SCAN_H
#define STORE_READ_LABEL_SCAN_H

#include "store/read/snapshot.h"

/* *ret_other is `type` if one of its nodes has lost that label, another type if one of that type's nodes has the label, or
 * NULL. Reads only `_labels`, and only of types whose schema leaves the answer open. */
sluice_status st_label_search(st_snapshot *rows, const st_type_def *type, const st_type_def **ret_other,
                              sluice_error *err);

#endif
