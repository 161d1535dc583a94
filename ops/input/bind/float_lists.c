/* See float_lists.h. */
#include "ops/input/bind/float_lists.h"

#include "platform/test_switch.h"

typedef struct float_column {
    wk_floats floats; /* first */
    pf_buffer text;
} float_column;

/* Would parsing the column's text give the very same items? */
static bool keeps_items(const bind_field *field, st_type given)
{
    if (field->role != BIND_PROPERTY || field->identifies || field->by_cell || bind_has_options(field) ||
        !st_type_has_items(given) || !st_type_has_items(field->type))
        return false;
    const st_type item = st_type_item(given);
    return item == st_type_item(field->type) && (item == ST_FLOAT32 || item == ST_FLOAT64);
}

sluice_status bind_floats_open(bind_state *binder, bool *ret_any, sluice_error *err)
{
    const bind_input *input = binder->input;
    imp_column *columns = input->table->columns;

    *ret_any = false;
    if (input->edge || bind_replaces(binder) || binder->job->options.skip_bad_rows || pf_test_without("float_lists"))
        return SLUICE_OK;
    for (uint32_t i = 0; i < input->fields.count && i < input->table->count; i++) {
        float_column *own;
        if (!keeps_items(&input->fields.items[i], columns[i].stored))
            continue;
        PF_TRY(PF_NEW(own, 1, err));
        own->floats.type = input->fields.items[i].type;
        columns[i].floats = &own->floats;
        *ret_any = true;
    }
    return SLUICE_OK;
}

void bind_floats_close(imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        float_column *own = (float_column *)table->columns[i].floats;
        if (!own)
            continue;
        pf_buffer_free(&own->floats.room.buffer);
        pf_buffer_free(&own->text);
        free(own);
        table->columns[i].floats = NULL;
    }
}

sluice_status bind_print_floats(const bind_input *input, uint32_t column, sluice_error *err)
{
    float_column *own = (float_column *)input->table->columns[column].floats;
    wk_cell *cell = &input->table->cells[column];

    if (!own || !own->floats.value.bytes || cell->length > 0)
        return SLUICE_OK;
    own->text.length = 0;
    PF_TRY(st_datum_text(own->floats.type, own->floats.value, &own->text, err));
    *cell = (wk_cell){WK_CELL_STORED, (const char *)own->text.data, own->text.length};
    return SLUICE_OK;
}
