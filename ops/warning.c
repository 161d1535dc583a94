/* See warning.h. call->warnings holds each warning as one byte for its code, and its zero-terminated text. */
#include "ops/warning.h"
#include "ops/operation.h"
#include <stdio.h>
#include <stdlib.h>

#define WARNING_ROW(identifier, code, risk, meaning) {code, OP_##risk},
static const struct {
    const char *code;
    op_risk risk;
} warnings[] = {OP_WARNINGS(WARNING_ROW)};

void op_warn_with(op_call *call, op_warning code, const char *member, const char *value, const char *text)
{
    (void)pf_buffer_append_format(&call->warnings, NULL, "%c%s%c", (char)code, text, '\0');
    if (member)
        op_note_with(call, member, value, text);
    else
        op_note(call, "%s", text);
}

void op_warn(op_call *call, op_warning code, const char *fmt, ...)
{
    va_list args;
    char *text = NULL;

    va_start(args, fmt);
    const int length = vasprintf(&text, fmt, args);
    va_end(args);
    if (length < 0)
        return;
    op_warn_with(call, code, NULL, NULL, text);
    free(text);
}

void op_warn_of_input(op_call *call, op_warning code, const char *path, const char *text)
{
    char *line = NULL;

    if (asprintf(&line, "warning: %s: %s", path, text) < 0)
        return;
    op_warn_with(call, code, "input", path, line);
    free(line);
}

size_t op_warnings_mark(const op_call *call)
{
    return call->warnings.length;
}

void op_warnings_withdraw(op_call *call, size_t mark)
{
    call->warnings.length = mark;
}

sluice_status op_warnings_check(const op_call *call, sluice_error *err)
{
    const char *kept = (const char *)call->warnings.data;

    if (op_field_index(call->op, "strict") < 0 || !op_given(call, "strict"))
        return SLUICE_OK;
    for (size_t at = 0; at < call->warnings.length; at += strlen(kept + at + 1) + 2)
        if (warnings[(uint8_t)kept[at]].risk != OP_ADVICE)
            return pf_fail(err, SLUICE_CONSTRAINT_CHECK, "--strict refuses the warning %s",
                           warnings[(uint8_t)kept[at]].code);
    return SLUICE_OK;
}
