/*
 * A node that an upsert names under several names, such as :P:A and :P:B, gets the values of the last row under each.
 *
 * The loader takes only a key's last row. So that row *inherits* what it does not give itself, in further fields if its input
 * lacks the columns. Repeats are rare: the first pass only finds them and these columns, and then a second one keeps values.
 */
#include "ops/import/label_match.h"

#define REPEAT_TAG (UINT64_C(1) << 62) /* plus the table */

static lab_repeats *repeats_of(const lab_pass *pass, const lab_input *input)
{
    return &pass->repeats[input - pass->inputs];
}

static bool has_same_name(const lab_input *a, const lab_input *b)
{
    return strcmp(a->name, b->name) == 0;
}

sluice_status lab_prepare_repeats(lab_pass *pass, sluice_error *err)
{
    const lab_input *last = NULL;

    if (pass->inherits)
        return SLUICE_OK;
    IMP_NEW(pass->job, pass->repeats, pass->input_count + 1);
    for (uint32_t i = pass->input_count; pass->mode == CO_LOAD_UPSERT && i-- > 0;) {
        if (pass->inputs[i].edge)
            continue;
        pass->repeats[i].may_repeat =
            last && (repeats_of(pass, last)->may_repeat || !has_same_name(last, &pass->inputs[i]));
        last = &pass->inputs[i];
    }
    return SLUICE_OK;
}

static sluice_status seek_node(lab_pass *pass, sluice_error *err)
{
    return lab_seek(pass, REPEAT_TAG + pass->element.table, st_bytes_of(&pass->element.key), err);
}

static sluice_status add_column(lab_pass *pass, const char *name, sluice_error *err)
{
    lab_repeats *own = repeats_of(pass, pass->input);
    lab_inherited **link = &own->columns;

    while (*link && strcmp((*link)->name, name) != 0)
        link = &(*link)->next;
    if (*link || lab_find_field(pass->input, name) != IMP_NONE)
        return SLUICE_OK;
    IMP_NEW(pass->job, *link, 1);
    (*link)->name = name;
    own->count++;
    return SLUICE_OK;
}

static sluice_status note_repeat(lab_pass *pass, const lab_input *earlier, sluice_error *err)
{
    lab_repeats *other = repeats_of(pass, earlier);

    if (other->repeated_by == pass->input || (has_same_name(earlier, pass->input) && !other->inherits))
        return SLUICE_OK;
    other->repeated_by = pass->input;
    other->is_repeated = repeats_of(pass, pass->input)->inherits = pass->has_repeats = pass->needed = true;
    for (size_t i = 0; i < earlier->fields.count; i++)
        if (earlier->fields.items[i].role == LAB_PROPERTY)
            PF_TRY(add_column(pass, earlier->fields.items[i].name, err));
    IMP_EACH (const lab_inherited, column, other->columns)
        PF_TRY(add_column(pass, column->name, err));
    return SLUICE_OK;
}

sluice_status lab_recall_repeats(lab_pass *pass, sluice_error *err)
{
    pass->earlier = pass->current = NULL;
    if (pass->mode != CO_LOAD_UPSERT || pass->input->edge || pass->input_count == 1 || pass->element.key.length == 0)
        return SLUICE_OK;
    PF_TRY(seek_node(pass, err));
    const imp_key *entry = imp_key_find(pass->job, pass->set);
    if (!pass->inherits)
        return entry && &pass->inputs[entry->row_hash] != pass->input
                   ? note_repeat(pass, &pass->inputs[entry->row_hash], err)
                   : SLUICE_OK;
    if (entry)
        memcpy(&pass->earlier, &entry->row_hash, sizeof(lab_given_row *));
    if (repeats_of(pass, pass->input)->is_repeated) {
        IMP_NEW(pass->job, pass->current, 1);
        IMP_NEW(pass->job, pass->current->fields, pass->input->fields.count);
    }
    return SLUICE_OK;
}

sluice_status lab_remember_repeats(lab_pass *pass, lab_route *route, sluice_error *err)
{
    lab_given_row *row = pass->current;
    imp_key *entry;

    if (pass->earlier && !pass->earlier->superseded) { /* a node counts once, for its last row */
        pass->earlier->superseded = true;
        pass->earlier->route->rows--;
    }
    if (pass->inherits ? !row : !repeats_of(pass, pass->input)->may_repeat)
        return SLUICE_OK;
    PF_TRY(seek_node(pass, err));
    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    entry->row_hash = (uint64_t)(pass->input - pass->inputs);
    if (!row)
        return SLUICE_OK;
    memcpy(&entry->row_hash, &row, sizeof(lab_given_row *));
    row->route = route;
    for (row->next = pass->earlier; row && row->next; row = row->next)
        if (has_same_name(row->next->route->input, pass->input))
            row->next = row->next->next;
    return SLUICE_OK;
}

const lab_given_row *lab_find_given(const lab_pass *pass, const char *name, uint32_t *ret_column)
{
    IMP_EACH (const lab_given_row, row, pass->earlier) {
        const lab_input *input = row->route->input;
        *ret_column = has_same_name(input, pass->input) ? IMP_NONE : lab_find_field(input, name);
        if (*ret_column != IMP_NONE && row->fields[*ret_column].bytes)
            return row;
    }
    return NULL;
}
