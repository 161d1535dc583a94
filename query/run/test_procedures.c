/*
 * Procedures for tests (test_procedures.h).
 */
#include "query/run/test_procedures.h"
#include "query/value/convert.h"
#include <stdlib.h>

static sluice_status matching_rows(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                   pf_arena *arena, qy_value *rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .graph = graph, .err = err};
    const qy_value *table = self->context;
    qy_value *found;
    size_t count = 0;
    PF_TRY(PF_ARENA_NEW(arena, found, table->length, err));
    for (const qy_value *row = table->items; row < table->items + table->length; row++) {
        size_t same = 0;
        PF_ALWAYS(row->kind == QY_LIST && row->length == self->input_count + self->output_count);
        while (same < self->input_count && qy_order(row->items[same], arguments[same]) == 0)
            same++;
        if (same == self->input_count)
            PF_TRY(qy_list(&cx, row->items + same, self->output_count, &found[count++]));
    }
    return qy_list(&cx, found, count, rows);
}

static qy_value member(qy_value map, const char *name, qy_kind kind)
{
    const qy_value *found = map.kind == QY_MAP ? qy_map_find(map, qy_cstring(name)) : NULL;
    PF_ALWAYS(found && found->kind == kind);
    return *found;
}

static const char *terminated(pf_arena *arena, qy_value string)
{
    return pf_arena_copy(arena, string.text, string.length);
}

static const qy_procedure_field *read_fields(pf_arena *arena, qy_value list, size_t *ret_count)
{
    qy_procedure_field *fields = pf_arena_alloc(arena, *ret_count = list.length, sizeof *fields);
    for (size_t i = 0; fields && i < list.length; i++)
        fields[i] =
            (qy_procedure_field){terminated(arena, list.items[i].items[0]), terminated(arena, list.items[i].items[1])};
    return fields;
}

sluice_status qy_test_procedures(pf_arena *arena, qy_procedure **ret_procedures, size_t *ret_count, sluice_error *err)
{
    const char *text = SLUICE_FAILPOINTS ? getenv("SLUICE_TEST_PROCEDURES") : NULL;
    qy_value all;
    *ret_procedures = NULL, *ret_count = 0;
    if (!text)
        return SLUICE_OK;
    PF_TRY(qy_from_json(&(qy_context){.arena = arena, .err = err}, text, strlen(text), QY_JSON_PLAIN, &all));
    PF_TRY(PF_ARENA_NEW(arena, *ret_procedures, all.length, err));
    for (; *ret_count < all.length; ++*ret_count) {
        qy_value one = all.items[*ret_count], rows = member(one, "rows", QY_LIST);
        qy_procedure *procedure = *ret_procedures + *ret_count;
        procedure->name = terminated(arena, member(one, "name", QY_STRING));
        procedure->inputs = read_fields(arena, member(one, "inputs", QY_LIST), &procedure->input_count);
        procedure->outputs = read_fields(arena, member(one, "outputs", QY_LIST), &procedure->output_count);
        procedure->call = matching_rows;
        procedure->context = pf_arena_copy(arena, &rows, sizeof rows);
    }
    return arena->failed ? pf_fail_memory(err) : SLUICE_OK;
}
