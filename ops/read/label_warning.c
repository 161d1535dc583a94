/* See label_warning.h. */
#include "ops/read/label_warning.h"
#include "store/labels/extra_scan.h"
#include <stdio.h>

#define OMITTED "warning: some values of %s.%s do not fit its column and read as null here; they are in _extra, "

sluice_status op_warn_of_export(op_call *call, const st_type_def *type, sluice_error *err)
{
    const char *name = NULL;
    PF_TRY(st_extra_search(call->snapshot, type, NULL, &name, NULL, err));
    if (name)
        op_note(call, OMITTED "which an import reads too", type->name, name);
    return SLUICE_OK;
}

void op_note_label(op_call *call, const char *name, const st_source *source)
{
    char text[ST_WARNING_BYTES];
    if (strcmp(name, source->name) == 0)
        return;
    (void)snprintf(text, sizeof text, "%s means the label here: the rows are those of \"%s\"", name, source->name);
    op_note_with(call, "label", source->name, text);
}

sluice_status op_warn_of_source(op_call *call, st_source *source, sluice_error *err)
{
    char text[ST_WARNING_BYTES];
    if (source->omitted && source->type)
        op_note(call, OMITTED "as those of other properties may be, and \":%s\" shows them all", source->name,
                source->omitted, st_type_label_count(source->type) ? st_type_label(source->type, 0) : "LABEL");
    else if (source->omitted)
        op_note(call, "warning: %s has no column for the property \"%.255s\"; openCypher reads it", source->name,
                source->omitted);
    PF_TRY(st_source_label_warning(source, text, err));
    if (text[0])
        op_note(call, "warning: %s", text);
    return SLUICE_OK;
}
