/*
 * The warning for readers of a type that a pattern with its name matches other nodes.
 */
#ifndef OPS_READ_LABEL_WARNING_H
#define OPS_READ_LABEL_WARNING_H

#include "ops/operation.h"
#include "store/read/label_scan.h"

static inline sluice_status op_warn_of_labels(op_call *call, const st_type_def *type, sluice_error *err)
{
    const st_type_def *other = NULL;
    PF_TRY(st_label_search(call->snapshot, type, &other, err));
    if (other)
        op_note(
            call,
            "warning: %s is a type here, not a label: some nodes of type %s %s the label %s; openCypher matches labels",
            type->name, other->name, other->table == type->table ? "no longer have" : "also have", type->name);
    return SLUICE_OK;
}

#endif
