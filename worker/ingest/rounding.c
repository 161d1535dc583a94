/* See rounding.h. */
#include "worker/ingest/rounding.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/labels/spilled_vectors.h"
#include "worker/ingest/rows_build.h"

bool wk_rounding_is_watched(const wk_rows *rows, const wk_target *target)
{
    const wk_columns *columns = rows->columns;

    PF_ASSERT(target->kind == WK_TARGET_COLUMN && target->column >= rows->ends);
    if (rows->has_rounded && rows->has_rounded[target->column])
        return false;
    for (size_t i = 0; i < columns->empty_vector_count; i++)
        if (columns->empty_vectors[i] == columns->type->properties[target->column - rows->ends].id)
            return true;
    return false;
}

sluice_status wk_rounding_note(wk_rows *rows, const wk_target *target, st_datum exact, sluice_error *err)
{
    if (!st_items_need_float64(exact))
        return SLUICE_OK;
    if (!rows->has_rounded)
        PF_TRY(PF_NEW(rows->has_rounded, rows->count, err));
    rows->has_rounded[target->column] = true;
    return SLUICE_OK;
}

static sluice_status put_escaped(pf_buffer *line, const char *name, sluice_error *err)
{
    for (const unsigned char *at = (const unsigned char *)name; *at; at++) {
        if (*at == '\'' || *at == '\\')
            PF_TRY(pf_buffer_append_text(line, "\\", err));
        PF_TRY(*at < ' ' ? pf_buffer_append_format(line, err, "\\u%04X", *at) : pf_buffer_append(line, at, 1, err));
    }
    return SLUICE_OK;
}

static sluice_status put_line(pf_buffer *line, const char *type, const char *property, sluice_error *err)
{
    line->length = 0;
    PF_TRY(put_escaped(line, type, err));
    PF_TRY(pf_buffer_append_text(line, "\t", err));
    PF_TRY(put_escaped(line, property, err));
    return pf_buffer_append(line, "\n", sizeof "\n", err);
}

sluice_status wk_rounding_list(const wk_rows *rows, char lines[WK_ROUNDED_BYTES], sluice_error *err)
{
    pf_buffer line = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; rows->has_rounded && i < rows->count; i++) {
        if (!rows->has_rounded[i])
            continue;
        PF_GOTO(status, done, put_line(&line, rows->columns->type->name, rows->specs[i].name, err));
        wk_lines_add(lines, WK_ROUNDED_BYTES, (const char *)line.data);
    }
done:
    pf_buffer_free(&line);
    return status;
}
