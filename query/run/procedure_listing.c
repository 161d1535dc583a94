/*
 * dbms.functions() and dbms.procedures() (procedure_listing.h). A signature is derived from the members that calls are
 * checked against, so the two cannot disagree:
 *
 *   ltrim(text :: STRING [, characters :: STRING]) :: STRING
 *   db.labels() :: (label :: STRING)
 */
#include "query/run/procedure_listing.h"
#include "platform/buffer.h"
#include "platform/check.h"
#include "query/run/procedures.h"

const qy_procedure_field qy_listing_fields[QY_FUNCTION_FIELDS] = {{"name", "STRING"},
                                                                  {"signature", "STRING"},
                                                                  {"description", "STRING"},
                                                                  {"example", "STRING"},
                                                                  {"category", "STRING"}};

static sluice_status append_kinds(pf_buffer *text, const char *before, qy_kinds kinds, sluice_error *err)
{
    if (kinds == QY_ANY)
        return pf_buffer_append_format(text, err, "%sANY", before);
    const char *separator = before;
    for (qy_kind kind = QY_MAP; kind < QY_KINDS; kind++) {
        if (!(kinds & QY_IS(kind)))
            continue;
        PF_TRY(pf_buffer_append_text(text, separator, err));
        for (const char *letter = qy_kind_name(kind); *letter; letter++)
            PF_TRY(pf_buffer_append_format(text, err, "%c", *letter >= 'a' ? *letter - 'a' + 'A' : *letter));
        separator = " | ";
    }
    return SLUICE_OK;
}

static const char *separator_before(size_t argument, size_t required)
{
    return argument < required ? (argument ? ", " : "") : (argument ? " [, " : "[");
}

static size_t named_argument_count(const qy_function *function)
{
    return function->most == QY_ARGUMENTS_MAX ? function->least : function->most;
}

static sluice_status function_signature(pf_buffer *text, const qy_function *function, sluice_error *err)
{
    const bool variadic = function->most == QY_ARGUMENTS_MAX;
    const size_t named = named_argument_count(function);
    PF_ASSERT(named <= sizeof function->argument_names / sizeof *function->argument_names);
    PF_TRY(pf_buffer_append_format(text, err, "%s(", function->name));
    for (size_t i = 0; i < named; i++) {
        PF_ASSERT(function->argument_names[i]);
        PF_TRY(pf_buffer_append_format(text, err, "%s%s", separator_before(i, function->least),
                                       function->argument_names[i]));
        PF_TRY(append_kinds(text, " :: ", qy_argument_kinds(function, i), err));
    }
    for (size_t i = function->least; i < named; i++)
        PF_TRY(pf_buffer_append_text(text, "]", err));
    PF_TRY(pf_buffer_append_text(text, variadic ? ", ...)" : ")", err));
    return append_kinds(text, " :: ", function->result, err);
}

static sluice_status append_fields(pf_buffer *text, const char *before, const qy_procedure_field *fields, size_t count,
                                   size_t optional, sluice_error *err)
{
    PF_TRY(pf_buffer_append_format(text, err, "%s(", before));
    for (size_t i = 0; i < count; i++)
        PF_TRY(pf_buffer_append_format(text, err, "%s%s :: %s", separator_before(i, count - optional), fields[i].name,
                                       fields[i].type));
    for (size_t i = 0; i < optional; i++)
        PF_TRY(pf_buffer_append_text(text, "]", err));
    return pf_buffer_append_text(text, ")", err);
}

/* ---- the parts of a signature, as values ---- */

static sluice_status describe_kinds(qy_context *cx, qy_kinds kinds, qy_value *ret)
{
    pf_buffer text = {0};
    sluice_status status = append_kinds(&text, "", kinds, cx->err);
    if (status == SLUICE_OK)
        status = qy_string_copy(cx, text.data, text.length, ret);
    pf_buffer_free(&text);
    return status;
}

static sluice_status describe_field(qy_context *cx, const char *name, qy_value type, qy_value *ret)
{
    enum { ENTRIES = 4 };
    qy_entry *entries;
    PF_TRY(PF_ARENA_NEW(cx->arena, entries, ENTRIES, cx->err));
    entries[0] = (qy_entry){qy_cstring("name"), qy_cstring(name)};
    entries[1] = (qy_entry){qy_cstring("type"), type};
    entries[2] = (qy_entry){qy_cstring("description"), qy_cstring("")};
    entries[3] = (qy_entry){qy_cstring("isDeprecated"), qy_boolean(false)};
    return qy_map(cx, entries, ENTRIES, ret);
}

sluice_status qy_describe_fields(qy_context *cx, const qy_procedure_field *fields, size_t count, qy_value *ret)
{
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (size_t i = 0; i < count; i++)
        PF_TRY(describe_field(cx, fields[i].name, qy_cstring(fields[i].type), &items[i]));
    return qy_list(cx, items, count, ret);
}

sluice_status qy_describe_signature(qy_context *cx, const qy_function *function, qy_value *ret_arguments,
                                    qy_value *ret_result)
{
    const size_t count = named_argument_count(function);
    qy_value *items, type;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        PF_TRY(describe_kinds(cx, qy_argument_kinds(function, i), &type));
        PF_TRY(describe_field(cx, function->argument_names[i], type, &items[i]));
    }
    PF_TRY(qy_list(cx, items, count, ret_arguments));
    return describe_kinds(cx, function->result, ret_result);
}

/* ---- rows ---- */

/* The texts are static, and in the order of qy_listing_fields. The signature is copied into its place among them. */
static sluice_status make_row(qy_context *cx, const char *const *texts, size_t count, const pf_buffer *signature,
                              qy_value *ret)
{
    qy_value *values;
    PF_TRY(PF_ARENA_NEW(cx->arena, values, count, cx->err));
    for (size_t i = 0; i < count; i++)
        values[i] = texts[i] ? qy_cstring(texts[i]) : qy_null();
    PF_TRY(qy_string_copy(cx, signature->data, signature->length, &values[1]));
    return qy_list(cx, values, count, ret);
}

typedef sluice_status row_maker(qy_context *cx, size_t index, pf_buffer *signature, qy_value *ret);

static sluice_status function_row(qy_context *cx, size_t index, pf_buffer *signature, qy_value *ret)
{
    const qy_function *function = qy_function_at(index);
    const char *texts[] = {function->name, NULL, function->description, function->example,
                           qy_function_category(function)};
    PF_TRY(function_signature(signature, function, cx->err));
    return make_row(cx, texts, QY_FUNCTION_FIELDS, signature, ret);
}

static sluice_status procedure_row(qy_context *cx, size_t index, pf_buffer *signature, qy_value *ret)
{
    const qy_procedure *procedure = qy_procedure_at(index);
    const char *texts[] = {procedure->name, NULL, procedure->description, procedure->example};
    PF_TRY(append_fields(signature, procedure->name, procedure->inputs, procedure->input_count,
                         procedure->optional_count, cx->err));
    PF_TRY(append_fields(signature, " :: ", procedure->outputs, procedure->output_count, 0, cx->err));
    return make_row(cx, texts, QY_PROCEDURE_FIELDS, signature, ret);
}

static sluice_status make_rows(qy_context *cx, row_maker *make, size_t count, qy_value *ret)
{
    qy_value *rows;
    PF_TRY(PF_ARENA_NEW(cx->arena, rows, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        pf_buffer signature = {0};
        sluice_status status = make(cx, i, &signature, &rows[i]);
        pf_buffer_free(&signature);
        PF_TRY(status);
    }
    return qy_list(cx, rows, count, ret);
}

sluice_status qy_describe_functions(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                    pf_arena *arena, qy_value *rows, sluice_error *err)
{
    size_t count = 0;
    (void)self, (void)graph, (void)arguments;
    while (qy_function_at(count))
        count++;
    return make_rows(&(qy_context){.arena = arena, .err = err}, function_row, count, rows);
}

sluice_status qy_describe_procedures(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                     pf_arena *arena, qy_value *rows, sluice_error *err)
{
    size_t count = 0;
    (void)self, (void)graph, (void)arguments;
    while (qy_procedure_at(count))
        count++;
    return make_rows(&(qy_context){.arena = arena, .err = err}, procedure_row, count, rows);
}
