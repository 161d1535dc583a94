/*
 * The warning that a few stored words, such as "unknown", make text of a load's numbers and times (binder.h).
 *
 * A property that holds only text stays text (fields.c). That is doubtful if most cells of its column have another natural type, if
 * those outnumber the stored values, and if a stored value is a word. The inputs of one name count together, and the scan of the
 * stored values ends as soon as it has seen as many as they have.
 */
#include "ops/input/bind/binder.h"
#include <inttypes.h>

typedef struct stored_texts {
    uint64_t count, limit;
    char word[WK_SHOWN_ROOM]; /* the first among them, or "" */
} stored_texts;

static bool stays_text(const bind_input *input, const bind_field *field)
{
    return field->role == BIND_PROPERTY && field->usual_type == ST_STRING && field->type == ST_STRING &&
           !field->by_cell && !input->source->type && !input->from_scan;
}

/* A text with a digit, such as 01067, shows that the property holds codes. */
static bool is_word(const wk_cell *cell)
{
    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] >= '0' && cell->text[i] <= '9')
            return false;
    return !(wk_nature_of(&(wk_spelling){0}, cell).natural & ~(1u << ST_STRING));
}

static sluice_status count_text(void *context, st_element row, st_datum value, sluice_error *err)
{
    stored_texts *stored = context;
    const st_datum text = st_canonical_content(value);
    const wk_cell cell = {WK_CELL_BARE, text.bytes, text.length};

    (void)row, (void)err;
    if (!stored->word[0] && is_word(&cell))
        (void)wk_shown(cell.text, cell.length, stored->word);
    return ++stored->count < stored->limit ? SLUICE_OK : SLUICE_CANCELLED; /* which ends the scan */
}

static sluice_status count_stored(bind_state *binder, const st_source *source, const char *name, stored_texts *stored,
                                  sluice_error *err)
{
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = source->scope, .properties = &name, .count = 1};

    for (uint32_t i = 0; i < source->part_count && stored->count < stored->limit; i++) {
        st_table_reader *reader = NULL;
        PF_TRY(imp_check_in(binder->job, err));
        PF_TRY(st_table_reader_get(binder->snapshot, source->parts[i].type->table, &reader, err));
        const sluice_status status = st_rule_scan(&rule, reader, NULL, (st_watch){0}, count_text, stored, err);
        if (stored->count < stored->limit)
            PF_TRY(status);
    }
    return SLUICE_OK;
}

static const char *heading_type_of(const imp_values *values)
{
    switch (imp_values_type(values)) {
    case ST_FLOAT64:
        return "double";
    case ST_DATE:
        return "date";
    case ST_TIMESTAMP:
        return "datetime";
    case ST_BOOL:
        return "boolean";
    default:
        return "int";
    }
}

/* `first` is the first input of its name in which the property stays text. */
static sluice_status check_property(bind_state *binder, const bind_input *first, const char *name, sluice_error *err)
{
    imp_values values = {0};

    for (const bind_input *input = first; input < binder->inputs + binder->input_count; input++) {
        const uint32_t column = input->source == first->source ? bind_find_field(input, name) : IMP_NONE;
        if (column != IMP_NONE && stays_text(input, &input->fields.items[column]))
            imp_values_merge(&values, &input->fields.items[column].values);
    }
    if (2 * values.typed <= values.count - values.null_words)
        return SLUICE_OK;
    stored_texts stored = {.limit = values.typed};
    PF_TRY(count_stored(binder, first->source, name, &stored, err));
    if (stored.count < stored.limit && stored.word[0])
        op_warn(binder->job->call, OP_WARN_NUMBERS_AS_TEXT,
                "warning: %s: %" PRIu64
                " values of %s.%s stay text, since the graph has only text there, such as %s; to "
                "convert them, give the column a type, as in %s:%s; to keep the text, name it %s:string",
                first->table->given.path, values.typed, first->name, name, stored.word, name, heading_type_of(&values),
                name);
    return SLUICE_OK;
}

static sluice_status check_input(bind_state *binder, const bind_input *input, pf_number_map *checked, sluice_error *err)
{
    for (size_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        const uint64_t property = st_mix((uintptr_t)input->source) + field->name_hash;
        if (!stays_text(input, field) || pf_number_map_find(checked, property) != PF_NO_POSITION)
            continue;
        PF_TRY(pf_number_map_add(checked, property, 0, err));
        PF_TRY(check_property(binder, input, field->name, err));
    }
    return SLUICE_OK;
}

sluice_status bind_check_placeholders(bind_state *binder, sluice_error *err)
{
    pf_number_map checked = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; binder->mode != CO_LOAD_DELETE && status == SLUICE_OK && i < binder->input_count; i++)
        status = check_input(binder, &binder->inputs[i], &checked, err);
    pf_number_map_free(&checked);
    return status;
}
