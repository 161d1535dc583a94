/*
 * What the operations that print a source's rows share: the form of its columns, and the warning about their limit.
 */
#ifndef OPS_READ_SHOWN_H
#define OPS_READ_SHOWN_H

#include "ops/operation.h"
#include "ops/output/rows.h"
#include "store/labels/source.h"

static inline st_form op_form_of(op_format format)
{
    if (format == OP_FORMAT_JSONL)
        return ST_FORM_JSON;
    return format == OP_FORMAT_CSV || format == OP_FORMAT_TABLE ? ST_FORM_CSV : ST_FORM_ARROW;
}

/* Warns if a described source has a property without a column. */
static inline void op_warn_of_omitted(op_call *call, const st_source *source)
{
    if (source->omitted)
        op_note(call, "warning: %s has no column for the property \"%.255s\"; openCypher reads it", source->name,
                source->omitted);
}

#endif
