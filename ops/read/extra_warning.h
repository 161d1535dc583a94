/*
 * The warning for readers of columns that only statements see all values of a property.
 */
#ifndef OPS_READ_EXTRA_WARNING_H
#define OPS_READ_EXTRA_WARNING_H

#include "ops/operation.h"
#include "store/read/extra_scan.h"

/* `name`: a property with such values, or NULL. */
static inline void op_note_extra(op_call *call, const st_type_def *type, const char *name)
{
    if (name)
        op_note(call,
                "warning: some values of %s.%s do not fit its column and read as null here; they are in _extra, and "
                "openCypher reads them all",
                type->name, name);
}

static inline sluice_status op_warn_of_extra(op_call *call, const st_type_def *type, sluice_error *err)
{
    const char *name = NULL;
    PF_TRY(st_extra_search(call->snapshot, type, NULL, &name, err));
    op_note_extra(call, type, name);
    return SLUICE_OK;
}

#endif
