/*
 * The faults of a mutation, and the values of its objects. Whether null may be, and what a check says, is looked at on
 * the net effect.
 */
#include "adapters/mutate/mutate_job.h"
#include "platform/check.h"
#include "store/labels/bare_names.h"
#include "store/value/value.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* ---- faults ---- */

void mut_fault(mut_job *job, uint32_t record, sluice_status code, const char *fmt, ...)
{
    wk_fault fault = {0};
    char text[WK_FAULT_TEXT];
    va_list arguments;
    va_start(arguments, fmt);
    (void)vsnprintf(text, sizeof text, fmt, arguments);
    va_end(arguments);
    wk_fault_set(&fault, code, "%s", text);
    fault.record = record;
    fault.line = job->text->lines ? job->text->lines[record].number : 0;
    job->fault_is_newest = wk_fault_before(&fault, &job->fault);
    wk_fault_least(&job->fault, &fault);
}

void mut_hint(mut_job *job, const char *fmt, ...)
{
    va_list arguments;
    if (!job->fault_is_newest || mut_is_typed(job->text)) /* hints name the members of JSON records */
        return;
    va_start(arguments, fmt);
    int length = vsnprintf(job->fault.hint, sizeof job->fault.hint, fmt, arguments);
    va_end(arguments);
    if (length < 0 || (size_t)length >= sizeof job->fault.hint)
        job->fault.hint[0] = '\0'; /* as pf_hint */
}

void mut_hint_at_unique(mut_job *job, const st_type_def *type, const char *key)
{
    const st_node text = {ST_NODE_STRING, .text = key, .length = strlen(key)};
    char hint[sizeof job->fault.hint];

    if (type->edge || type->key_count != 1 || !st_schema_find(job->schema, type->name))
        return;
    const char *displaced =
        st_bare_find_displaced(&(st_name){job->schema, &(st_scope){.type = type->name}, &text, .form = ST_NAME_TEXT});
    if (!displaced)
        return;
    memcpy(hint, job->fault.hint, sizeof hint);
    mut_hint(job, "%s; if the value is another unique one, give its property, as in {\"%s\": ...}", hint, displaced);
}

void mut_fault_key(mut_job *job, uint32_t record, const mut_type *type, const char *key)
{
    mut_fault(job, record, SLUICE_KEY_CONFLICT, "%s %s already exists", type->def->name, key);
    mut_hint(job, "\"op\": \"upsert\" updates an existing row");
}

/* ---- values ---- */

void mut_check_key(mut_job *job, const char *name, const st_column_builder *builder)
{
    static const wk_check key = {.is_key = true, .any = true};
    st_column view;
    wk_fault fault; /* filled by the check that fails: clearing it would cost more than the value */
    st_builder_view(builder, &view);
    if (st_column_is_null(&view, view.length - 1))
        mut_fault(job, job->record, SLUICE_CONSTRAINT_NULL, "column %s: a key cannot be null", name);
    else if ((view.type == ST_FLOAT32 || view.type == ST_FLOAT64) &&
             !wk_check_value(&key, name, &view, view.length - 1, &fault))
        mut_fault(job, job->record, fault.code, "%s", fault.text);
}

void mut_assign(mut_job *job, mut_object *object, uint32_t property)
{
    const mut_type *type = object->type;
    const uint32_t column = type->ends + property;
    const uint64_t row = st_builder_length(type->pool[column]) - 1;
    if (!st_type_key_has(type->def, property)) {
        object->values[column] = row;
        object->records[column] = job->record;
    } else if (!mut_same(type, column, object->values[column], row)) {
        mut_fault(job, job->record, SLUICE_CONSTRAINT_CHECK, "column %s: a key cannot be changed",
                  type->def->properties[property].name);
        mut_hint(job, "delete the row and insert another");
    }
}

bool mut_same(const mut_type *type, uint32_t column, uint64_t a, uint64_t b)
{
    st_column view;
    const st_column *columns[1] = {&view};
    if (a == b)
        return true;
    st_builder_view(type->pool[column], &view);
    return st_key_equal(columns, a, columns, b, 1);
}

bool mut_differs(const mut_object *object, uint32_t column)
{
    st_column view;
    if (object->values[column] == object->base[column])
        return false;
    st_builder_view(object->type->pool[column], &view);
    return !st_value_same(&view, object->values[column], &view, object->base[column]);
}

bool mut_is_null(const mut_type *type, uint32_t column, uint64_t row)
{
    st_column view;
    st_builder_view(type->pool[column], &view);
    return st_column_is_null(&view, row);
}

sluice_status mut_fill(mut_job *job, mut_object *object, sluice_error *err)
{
    mut_type *type = object->type;
    for (uint32_t i = type->ends; i < type->count; i++) {
        if (object->values[i] != MUT_NO_VALUE)
            continue;
        object->values[i] = st_builder_length(type->pool[i]);
        object->records[i] = job->record;
        PF_TRY(st_value_append(&type->def->properties[i - type->ends].default_value, type->pool[i], err));
    }
    return SLUICE_OK;
}

/* ---- for messages ---- */

void mut_format_key(const st_column *const *members, uint32_t count, uint64_t row, char ret_text[MUT_KEY_ROOM])
{
    pf_buffer text = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        status = i > 0 ? pf_buffer_append(&text, ",", 1, NULL) : SLUICE_OK;
        if (status == SLUICE_OK)
            status = st_value_json(members[i], row, &text, NULL);
    }
    (void)snprintf(ret_text, MUT_KEY_ROOM, "%.*s", status == SLUICE_OK ? (int)text.length : 0,
                   text.data ? (const char *)text.data : "");
    pf_buffer_free(&text);
}

void mut_key_text(const mut_object *object, char ret_text[MUT_KEY_ROOM])
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *members[ST_RUN_COLUMNS_MAX];
    mut_key_views(object->type, storage, members);
    if (object->named)
        mut_format_key(members, object->type->key_members, object->key, ret_text);
    else
        (void)snprintf(ret_text, MUT_KEY_ROOM, "%s", "without a key");
}
