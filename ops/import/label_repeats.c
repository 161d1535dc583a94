/*
 * A node that an upsert names under several names, such as :P:A and :P:B. It gets all their labels, but the loader takes only
 * a key's last row. So a row is refused if it would discard a value that was given under another name.
 *
 * A node's entry has the input of its last row in the upper half, and below that a bit for each absent field among the first 32.
 * When the name changes, that entry moves to a second one, against which further rows of the new name are checked.
 */
#include "ops/import/label_match.h"

#define REPEAT_TAG    (UINT64_C(1) << 62) /* plus the table */
#define FORMER_TAG    (UINT64_C(1) << 61) /* likewise */
#define MARKED_FIELDS 32u

void lab_prepare_repeats(lab_pass *pass)
{
    const lab_input *next = NULL;

    for (uint32_t i = pass->input_count; pass->mode == CO_LOAD_UPSERT && i-- > 0;) {
        lab_input *input = &pass->inputs[i];
        if (input->edge)
            continue;
        input->may_repeat = next && (next->may_repeat || strcmp(next->name, input->name) != 0);
        next = input;
    }
}

static sluice_status seek_node(lab_pass *pass, uint64_t tag, sluice_error *err)
{
    return lab_seek(pass, tag + pass->element.table, st_bytes_of(&pass->element.key), err);
}

static bool is_absent(const lab_input *input, uint32_t field)
{
    return field == IMP_NONE || input->table->cells[field].kind == WK_CELL_ABSENT;
}

static bool has_current_name(const lab_pass *pass, const imp_key *entry)
{
    return strcmp(pass->inputs[entry->row_hash >> MARKED_FIELDS].name, pass->input->name) == 0;
}

sluice_status lab_check_repeat(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;

    if (pass->mode != CO_LOAD_UPSERT || input->edge || input == pass->inputs || pass->element.key.length == 0)
        return SLUICE_OK;
    PF_TRY(seek_node(pass, REPEAT_TAG, err));
    const imp_key *entry = imp_key_find(pass->job, pass->set);
    if (entry && has_current_name(pass, entry)) {
        PF_TRY(seek_node(pass, FORMER_TAG, err));
        entry = imp_key_find(pass->job, pass->set);
    }
    if (!entry)
        return SLUICE_OK;
    const lab_input *earlier = &pass->inputs[entry->row_hash >> MARKED_FIELDS];
    for (size_t i = 0; i < earlier->fields.count; i++) {
        const lab_field *field = &earlier->fields.items[i];
        const bool given = field->role == LAB_PROPERTY && (i >= MARKED_FIELDS || !(entry->row_hash >> i & 1));
        if (given && is_absent(input, lab_find_field(input, field->name)))
            return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "load the two inputs one after the other",
                              "%s names this node too, and this row would discard its column %s", earlier->name,
                              field->name);
    }
    return SLUICE_OK;
}

sluice_status lab_remember_node(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;

    if (!input->may_repeat || pass->element.key.length == 0)
        return SLUICE_OK;
    PF_TRY(seek_node(pass, REPEAT_TAG, err));
    const imp_key *last = imp_key_find(pass->job, pass->set);
    const bool renames = last && !has_current_name(pass, last);
    imp_key *entry;
    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    const uint64_t former = entry->row_hash;
    entry->row_hash = (uint64_t)(input - pass->inputs) << MARKED_FIELDS;
    for (uint32_t i = 0; i < input->fields.count && i < MARKED_FIELDS; i++)
        entry->row_hash |= (uint64_t)is_absent(input, i) << i;
    if (renames) {
        PF_TRY(seek_node(pass, FORMER_TAG, err));
        PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
        entry->row_hash = former;
    }
    return SLUICE_OK;
}
