/* See keep.h. */
#include "worker/load/keep.h"

#include "store/arrow/list.h"
#include "store/schema/grow.h"
#include "store/schema/pattern_ids.h"
#include "worker/ingest/header.h"
#include <stdio.h>
#include <string.h>

#define SOURCE_SUFFIX "_source"
#define SUFFIX_LENGTH (sizeof SOURCE_SUFFIX - 1)
#define NAME_BYTES    (256 + sizeof SOURCE_SUFFIX)

/* ---- the arguments of --keep ---- */

/* A name may be a type's, a label and a relationship type at once. It then means the rows of each. */
static sluice_status add_sources(wk_keep_list *list, const st_schema *schema, wk_keep_entry entry, const char *name,
                                 pf_buffer *spelled, sluice_error *err)
{
    static const char *const forms[][2] = {{"", ""}, {":", ""}, {"[:", "]"}};
    const int length = (int)(entry.property - 1 - name);

    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        spelled->length = 0;
        PF_TRY(pf_buffer_append_format(spelled, err, "%s%.*s%s", forms[i][0], length, name, forms[i][1]));
        PF_TRY(pf_buffer_append(spelled, "", 1, err));
        PF_TRY(PF_ARRAY_RESERVE(list, 1, err));
        PF_TRY(st_source_find(schema, (const char *)spelled->data, ST_WANT_ANY, &entry.source, err));
        if (entry.source)
            list->items[list->count++] = entry;
    }
    return SLUICE_OK;
}

sluice_status wk_keep_list_open(const st_schema *schema, const char *const *arguments, uint32_t count,
                                wk_keep_list *ret_list, sluice_error *err)
{
    pf_buffer spelled = {0};
    sluice_status status = SLUICE_OK;

    *ret_list = (wk_keep_list){0};
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        const char *text = arguments[i];
        status = PF_ARRAY_PUSH(ret_list, err, (wk_keep_entry){i, NULL, text});
        for (const char *dot = strchr(text, '.'); dot && status == SLUICE_OK; dot = strchr(dot + 1, '.'))
            if (dot > text)
                status = add_sources(ret_list, schema, (wk_keep_entry){i, NULL, dot + 1}, text, &spelled, err);
    }
    pf_buffer_free(&spelled);
    return status;
}

void wk_keep_list_close(wk_keep_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        st_source_close(list->items[i].source);
    PF_ARRAY_FREE(list);
}

st_extent wk_keep_entry_extent(const wk_keep_entry *entry, const st_type_def *type)
{
    if (!entry->source)
        return ST_ALL_ROWS;
    const st_part *part = st_source_part(entry->source, type->table);
    return !part ? ST_NO_ROWS : part->whole ? ST_ALL_ROWS : ST_SOME_ROWS;
}

/* The rows for which --keep has this name. If the view has a row, the answer is for that one. */
static st_extent find_listed(const wk_keep *keep, const st_properties *stored, const st_named *property)
{
    st_extent found = ST_NO_ROWS;

    for (size_t i = 0; i < keep->listed->count && found != ST_ALL_ROWS; i++) {
        const wk_keep_entry *entry = &keep->listed->items[i];
        if (strcmp(entry->property, property->name) != 0 || strlen(property->name) != property->length)
            continue;
        st_extent extent = wk_keep_entry_extent(entry, stored->type);
        if (extent == ST_SOME_ROWS && stored->columns) {
            const st_part *part = st_source_part(entry->source, stored->type->table);
            extent = st_source_has_labels(entry->source, part, st_properties_labels(stored)) ? ST_ALL_ROWS : ST_NO_ROWS;
        }
        found = extent > found ? extent : found;
    }
    return found;
}

/* ---- embeddings ---- */

/* An open graph infers a list of integers from a vector such as [1, 0]. */
static bool holds_vectors(const st_property *column)
{
    return st_vector_length(column->type) || column->type == ST_LIST_OF(ST_FLOAT32) ||
           column->type == ST_LIST_OF(ST_FLOAT64) ||
           (column->type == ST_LIST_OF(ST_INT64) && st_property_is_inferred(column));
}

static bool is_vector(const st_properties *stored, const st_named *property)
{
    const st_property *column = st_named_definition(stored, property);
    const st_node *list = property->member;

    if (column && holds_vectors(column))
        return true;
    if (!list || list->kind != ST_NODE_ARRAY)
        return false;
    for (const st_node *item = list->first; item; item = item->next)
        if (item->kind != ST_NODE_NUMBER)
            return false;
    return list->count > 0;
}

static bool is_source(const st_properties *stored, const st_named *property)
{
    const st_property *column = st_named_definition(stored, property);

    return property->length > SUFFIX_LENGTH &&
           strcmp(property->name + property->length - SUFFIX_LENGTH, SOURCE_SUFFIX) == 0 &&
           ((column && column->type == ST_STRING) || (property->member && property->member->kind == ST_NODE_STRING));
}

static bool is_half_of_embedding(const st_properties *stored, const st_named *property)
{
    return property->length + SUFFIX_LENGTH < NAME_BYTES &&
           (is_vector(stored, property) || is_source(stored, property));
}

/* Is the other half of the embedding stored too, and not given either? */
static bool keeps_other_half(const st_properties *stored, const st_named *half, const wk_given *given)
{
    const bool of_vector = is_vector(stored, half);
    char name[NAME_BYTES];

    memcpy(name, half->name, half->length);
    if (of_vector)
        memcpy(name + half->length, SOURCE_SUFFIX, sizeof SOURCE_SUFFIX);
    else
        name[half->length - SUFFIX_LENGTH] = '\0';
    const st_named other = st_properties_find(stored, name);
    return (of_vector ? is_source(stored, &other) : is_vector(stored, &other)) && !wk_gives(given, &other);
}

/* ---- the rule ---- */

bool wk_replaces_member(const st_properties *stored, const st_named *property, const wk_given *given)
{
    const st_named holder = st_properties_holder(stored);

    return property->column < 0 && holder.column >= 0 && wk_gives(given, &holder);
}

static bool is_listed(const wk_keep *keep, const st_properties *stored, const st_named *property, const wk_given *given)
{
    const st_named holder = st_properties_holder(stored);

    if (find_listed(keep, stored, property) == ST_ALL_ROWS)
        return true;
    return property->column < 0 && holder.column >= 0 && !wk_gives(given, &holder) &&
           find_listed(keep, stored, &holder) == ST_ALL_ROWS;
}

/* The record may have the name of a column, which a load matches loosely. */
static bool was_supplied(const wk_keep *keep, const st_type_def *type, const st_named *property)
{
    const size_t length = strlen(type->name);

    for (size_t i = 0; i < keep->supplied_count; i++) {
        const char *name = keep->supplied[i];
        if (name[0] == '[' && strncmp(name + 1, type->name, length) == 0 && name[1 + length] == ']')
            name += length + 2;
        else if (name[0] == '[' || name[0] == ':')
            continue;
        if (wk_is_loosely(&(wk_name){property->name, property->length}, name))
            return true;
    }
    return false;
}

bool wk_keeps(const wk_keep *keep, const st_properties *stored, const st_named *property, const wk_given *given)
{
    if (wk_gives(given, property))
        return false;
    if (property->column >= 0 && strcmp(property->name, ST_PROPERTY_TWINS) == 0)
        return true;
    if (keep->overwrites)
        return false;
    if (is_listed(keep, stored, property, given))
        return true;
    if (was_supplied(keep, stored->type, property))
        return false;
    const bool is_replaced = wk_replaces_member(stored, property, given);
    if (!keep->is_sparse && !is_replaced)
        return true;
    if (property->column >= 0 && property->column == stored->label_column)
        return true;
    if (is_half_of_embedding(stored, property) && keeps_other_half(stored, property, given))
        return true;
    return keep->knows_supplied && !is_replaced && !(keep->any && wk_gives(keep->any, property));
}

st_extent wk_keep_extent(const wk_keep *keep, const st_properties *layout, uint32_t column, const wk_given *given)
{
    const st_named property = st_properties_column(layout, column);

    PF_ASSERT(!layout->columns);
    if (property.column == st_properties_holder(layout).column)
        return ST_NO_ROWS;
    if (wk_keeps(keep, layout, &property, given))
        return ST_ALL_ROWS;
    if (wk_gives(given, &property))
        return ST_NO_ROWS;
    if (!keep->overwrites && st_type_spills(layout->type) && is_half_of_embedding(layout, &property))
        return ST_SOME_ROWS; /* the other half may be a member */
    return find_listed(keep, layout, &property);
}

/* ---- labels ---- */

#define LABEL_LIST ST_LIST_OF(ST_STRING)

bool wk_keep_knows_labels(const wk_keep *keep)
{
    for (size_t i = 0; i < keep->supplied_count; i++)
        if (keep->supplied[i][0] == ':')
            return true;
    return false;
}

static bool keeps_label(const wk_keep *keep, const st_properties *stored, const char *label, bool *is_doubtful)
{
    if (keep->overwrites || st_type_has_label(stored->type, label))
        return false;
    for (size_t i = 0; i < keep->supplied_count; i++)
        if (keep->supplied[i][0] == ':' && strcmp(keep->supplied[i] + 1, label) == 0)
            return false;
    if (wk_keep_knows_labels(keep))
        return true;
    if (keep->any && wk_tally_has_label(keep->any->tally, label))
        return false;
    const st_named column = st_properties_column(stored, (uint32_t)stored->label_column);
    const bool is_kept = keep->any && find_listed(keep, stored, &column) == ST_ALL_ROWS;
    *is_doubtful |= !is_kept;
    return is_kept;
}

/* Adds the labels in a row's cell. With `keep`, only those that stay. */
static sluice_status add_labels(const wk_keep *keep, const st_properties *row, st_labels *labels, bool *is_doubtful,
                                sluice_error *err)
{
    st_datum rest = st_properties_labels(row);
    char label[256];

    for (st_datum item; rest.bytes && st_items_next(LABEL_LIST, &rest, &item);) {
        (void)snprintf(label, sizeof label, "%.*s", (int)item.length, (const char *)item.bytes);
        if (!keep || keeps_label(keep, row, label, is_doubtful))
            PF_TRY(st_labels_add(labels, label, err));
    }
    return SLUICE_OK;
}

static sluice_status unite_labels(const wk_keep *keep, const st_properties *stored, const st_properties *record,
                                  st_labels *labels, bool *is_doubtful, sluice_error *err)
{
    PF_TRY(add_labels(keep, stored, labels, is_doubtful, err));
    if (labels->count == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; !st_properties_labels(record).bytes && i < st_type_label_count(record->type); i++)
        PF_TRY(st_labels_add(labels, st_type_label(record->type, i), err));
    return add_labels(NULL, record, labels, NULL, err);
}

sluice_status wk_keep_labels(const wk_keep *keep, const st_properties *stored, const st_properties *record,
                             pf_buffer *packed, bool *ret_is_doubtful, sluice_error *err)
{
    st_labels labels = {0};

    *ret_is_doubtful = false;
    sluice_status status = unite_labels(keep, stored, record, &labels, ret_is_doubtful, err);
    packed->length = 0;
    for (uint32_t i = 0; status == SLUICE_OK && i < labels.count; i++)
        status = st_items_put(LABEL_LIST, (st_datum){labels.names[i], strlen(labels.names[i])}, packed, err);
    st_labels_free(&labels);
    return status;
}
