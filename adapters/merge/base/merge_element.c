/* See merge_element.h. */
#include "adapters/merge/base/merge_element.h"
#include "adapters/merge/merge_pairs.h"
#include "store/arrow/list.h"
#include "store/schema/equality.h"
#include "store/schema/grow.h"
#include "store/schema/merge.h"
#include "store/schema/points.h"

void mrg_room_free(mrg_room *room)
{
    pf_arena_free(&room->arena);
    qy_context_free(&room->cx);
    pf_buffer_free(&room->datum.buffer);
    st_converter_free(&room->converter);
    pf_buffer_free(&room->text);
    for (unsigned i = 0; i <= MRG_TWIN; i++)
        pf_buffer_free(&room->cells[i]);
}

static qy_context *context_of(mrg_room *room, sluice_error *err)
{
    room->cx.arena = &room->arena;
    room->cx.err = err;
    return &room->cx;
}

static sluice_status keep(mrg_room *room, st_datum *bytes, sluice_error *err)
{
    bytes->bytes = pf_arena_copy(&room->arena, bytes->length ? bytes->bytes : "", bytes->length);
    return bytes->bytes ? SLUICE_OK : pf_fail_memory(err);
}

static st_datum text_of(const char *text)
{
    return (st_datum){text, strlen(text)};
}

static int compare_items(const void *a, const void *b)
{
    const mrg_item *one = a, *two = b;
    return one->kind != two->kind ? (int)one->kind - (int)two->kind : st_datum_compare(ST_BYTES, one->name, two->name);
}

const mrg_item *mrg_element_find(const mrg_element *element, mrg_item_kind kind, const char *name)
{
    const mrg_item item = {.kind = kind, .name = text_of(name)};
    return element->count > 0 ? bsearch(&item, element->items, element->count, sizeof item, compare_items) : NULL;
}

bool mrg_element_has(const mrg_element *element, const mrg_item *item)
{
    return element->count > 0 && bsearch(item, element->items, element->count, sizeof *item, compare_items);
}

/* ---- reading ---- */

/* Adds a copy. Of two items with one name, that of a column counts. */
static sluice_status add(mrg_room *room, mrg_element *element, mrg_item item, sluice_error *err)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(element, &item, compare_items);
    PF_TRY(keep(room, &item.name, err));
    PF_TRY(keep(room, &item.value, err));
    PF_TRY(PF_ARENA_RESERVE(&room->arena, element, 1, err));
    if (at == element->count || compare_items(&item, &element->items[at]) != 0)
        memmove(element->items + at + 1, element->items + at, (element->count++ - at) * sizeof item);
    else if (item.tagged)
        return SLUICE_OK;
    element->items[at] = item;
    return SLUICE_OK;
}

sluice_status mrg_element_add_twin(mrg_room *room, mrg_element *element, uint64_t token, sluice_error *err)
{
    return add(room, element, (mrg_item){.kind = MRG_TWIN, .name = {&token, sizeof token}}, err);
}

int mrg_rival(const st_schema *merged, const st_type_def *type, uint32_t property, const st_schema *other)
{
    const int rival = st_property_rival(merged, type, property, other);
    if (rival < 0 || merged->open)
        return rival;
    return st_schema_is_undone(merged, st_schema_find_table(other, type->table)->properties[rival].id) ? rival : -1;
}

bool mrg_has_rival(const mrg_job *job, const st_type_def *type)
{
    for (uint32_t side = MRG_SOURCE; mrg_stored_side(job, side); side++)
        for (uint32_t i = 0; i < type->property_count && mrg_shown_side(job, side)->recast; i++)
            if (mrg_rival(mrg_schema(job), type, i, st_snapshot_view(mrg_stored_side(job, side))->schema) >= 0)
                return true;
    return false;
}

const char *mrg_name_in(const st_schema *schema, const st_type_def *type, const char *name, const st_schema *other)
{
    const st_type_def *there = st_schema_find_table(other, type->table);
    const int own = there ? st_type_find_property(type, name) : -1;
    if (own < 0)
        return name;
    const int rival = st_property_rival(schema, type, (uint32_t)own, other);
    const int at = rival < 0 ? st_type_find_property_id(there, type->properties[own].id) : rival;
    return at < 0 ? name : there->properties[at].name;
}

static sluice_status add_members(mrg_room *room, mrg_element *element, const st_schema *schema,
                                 const st_table_reader *stored, const st_row_key *cell, sluice_error *err)
{
    st_extra extra;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_extra_read(cell->columns[0], cell->row, &extra, err));
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next) {
        room->text.length = 0;
        status = st_node_write(member, ST_JSON_VALUE_DEPTH, &room->text, err);
        mrg_item item = {MRG_PROPERTY,   {member->name, member->name_length},       st_bytes_of(&room->text), ST_JSON,
                         .tagged = true, .has_points = st_schema_has_points(schema)};
        const int column = stored ? st_extra_property(stored->type, member) : -1;
        if (column >= 0)
            item.name =
                text_of(mrg_name_in(stored->schema, stored->type, stored->type->properties[column].name, schema));
        if (status == SLUICE_OK && member->kind != ST_NODE_NULL)
            status = add(room, element, item, err);
    }
    st_tree_free(extra.tree);
    return status;
}

static sluice_status add_property(mrg_room *room, mrg_element *element, uint64_t table, const st_property *property,
                                  const st_row_key *cell, sluice_error *err)
{
    const st_column *column = cell->columns[0];
    mrg_item item = {MRG_PROPERTY, text_of(property->name), st_column_datum(column, cell->row), .type = column->type};
    union {
        int64_t integer;
        double real;
    } wide;
    if (st_type_widens(item.type, property->type) && st_type_kind(item.type) == ST_DECIMAL) {
        item.type = property->type; /* the digits stay */
    } else if (item.type != property->type && mrg_reads_as(room->job, table, property, item.type)) {
        if (item.type == ST_INT32)
            wide.integer = ((const int32_t *)column->values)[cell->row];
        else
            wide.real = (double)((const float *)column->values)[cell->row];
        item.value = (st_datum){&wide, sizeof wide};
        item.type = property->type;
    } else if (item.type != property->type) {
        PF_TRY(mrg_convert_cell(&room->converter, column, cell->row, property->type, &item.type, &item.value, err));
    }
    return add(room, element, item, err);
}

static sluice_status add_cell(mrg_room *room, mrg_element *element, uint64_t table, const st_property *property,
                              const st_row_key *cell, sluice_error *err)
{
    st_datum rest = st_column_datum(cell->columns[0], cell->row);
    if (!st_property_is_hidden(property))
        return add_property(room, element, table, property, cell, err);
    if (strcmp(property->name, ST_PROPERTY_LABEL) == 0)
        return add(room, element, (mrg_item){.kind = MRG_LABEL, .name = rest}, err);
    mrg_item item = {.kind = strcmp(property->name, ST_PROPERTY_LABELS) == 0 ? MRG_LABEL : MRG_TWIN};
    while (property->nullable && st_items_next(property->type, &rest, &item.name))
        if (item.name.bytes)
            PF_TRY(add(room, element, item, err));
    return SLUICE_OK;
}

/* Has the merge dropped the target's column as the source did, and then grown another of that name? The target's values
 * are then gone. An ancestor must not show them either, or an equal value of the source would count as no change. */
static bool is_regrown(const mrg_job *job, const st_type_def *type, uint32_t property)
{
    const st_schema *target = st_snapshot_view(mrg_stored_side(job, MRG_TARGET))->schema;
    const st_schema *source = st_snapshot_view(mrg_stored_side(job, MRG_SOURCE))->schema;
    const st_type_def *theirs = st_schema_find_table(source, type->table);
    if (!theirs || st_type_find_property_id(theirs, type->properties[property].id) >= 0)
        return false;
    return mrg_rival(mrg_schema(job), type, property, target) >= 0 &&
           mrg_rival(mrg_schema(job), type, property, source) < 0;
}

sluice_status mrg_element_read(mrg_room *room, st_table_reader *reader, st_table_reader *stored, uint64_t place,
                               mrg_element *ret_element, sluice_error *err)
{
    const st_type_def *type = reader->type;
    const uint32_t ends = type->edge ? 2 : 0;
    bool has_labels = false;
    *ret_element = (mrg_element){.exists = place != ST_NOWHERE};
    for (uint32_t i = 0; i < type->property_count && ret_element->exists; i++) {
        const int rival = stored ? mrg_rival(reader->schema, type, i, stored->schema) : -1;
        st_table_reader *from = rival < 0 ? reader : stored;
        const uint32_t property = rival < 0 ? i : (uint32_t)rival;
        st_row_key cell;
        if (room->hides_remains && stored && rival < 0 && st_property_has_remains(&type->properties[i], stored->schema))
            continue;
        if (rival >= 0 && room->aligning && is_regrown(room->aligning, type, i))
            continue;
        PF_TRY(mrg_read_cell(from, place, ends + property, &cell, err));
        if (st_column_is_null(cell.columns[0], cell.row))
            continue;
        has_labels |= strcmp(type->properties[i].name, ST_PROPERTY_LABELS) == 0;
        st_property shown = from->type->properties[property];
        shown.name = type->properties[i].name;
        if (!reader->schema->open) /* a rival's value cannot spill, so it is converted */
            shown.type = type->properties[i].type;
        PF_TRY(strcmp(shown.name, ST_PROPERTY_EXTRA) == 0
                   ? add_members(room, ret_element, reader->schema, stored, &cell, err)
                   : add_cell(room, ret_element, type->table, &shown, &cell, err));
    }
    for (uint32_t i = 0; i < st_type_label_count(type) && ret_element->exists && !has_labels; i++)
        PF_TRY(add(room, ret_element, (mrg_item){.kind = MRG_LABEL, .name = text_of(st_type_label(type, i))}, err));
    return SLUICE_OK;
}

sluice_status mrg_element_add_stored(mrg_room *room, st_table_reader *stored, uint64_t place, uint32_t property,
                                     mrg_element *element, sluice_error *err)
{
    st_row_key cell;
    PF_TRY(mrg_read_cell(stored, place, (stored->type->edge ? 2 : 0) + property, &cell, err));
    if (st_column_is_null(cell.columns[0], cell.row))
        return SLUICE_OK;
    return add_property(room, element, stored->type->table, &stored->type->properties[property], &cell, err);
}

sluice_status mrg_row_spills(st_table_reader *reader, uint64_t place, bool *ret_spills, sluice_error *err)
{
    const int column = st_extra_column(reader->type);
    st_row_key cell;
    *ret_spills = false;
    if (column < 0)
        return SLUICE_OK;
    PF_TRY(mrg_read_cell(reader, place, (uint32_t)column, &cell, err));
    *ret_spills = !st_column_is_null(cell.columns[0], cell.row);
    return SLUICE_OK;
}

sluice_status mrg_element_identify(st_table_reader *reader, uint64_t place, mrg_element *element, sluice_error *err)
{
    if (place == ST_NOWHERE)
        return SLUICE_OK;
    if (strncmp(reader->list.fragments[place >> 32].fragment.name, MRG_ALIGNED, strlen(MRG_ALIGNED)) != 0)
        PF_TRY(st_place_row_id(reader, place, &element->row_id, err));
    return mrg_row_commit(reader, place, &element->commit, err);
}

bool mrg_element_same_version(const mrg_element *a, const mrg_element *b)
{
    return !pf_id_is_nil(&a->commit) && pf_id_equal(&a->commit, &b->commit);
}

/* ---- values ---- */

/* Appends the value as `_extra` holds it. */
static sluice_status put_tagged(mrg_room *room, const mrg_item *item, pf_buffer *json, sluice_error *err)
{
    qy_context *cx = context_of(room, err);
    qy_value value;
    if (item->tagged)
        return pf_buffer_append(json, item->value.bytes, item->value.length, err);
    PF_TRY(qy_show_datum(cx, item->type, item->value, &value));
    if (value.kind == QY_STRING && st_type_is_number(item->type)) /* it has more digits than 64 bits hold */
        return pf_buffer_append(json, value.text, value.length, err);
    PF_TRY(qy_move_to_utc(cx, value, false, &value));
    return qy_to_json(cx, value, QY_JSON_TAGGED, json);
}

static sluice_status read_tagged(mrg_room *room, const mrg_item *item, qy_value *ret_value, sluice_error *err)
{
    qy_value list;
    room->text.length = 0; /* in a list, since the outermost object would not be taken for a tag */
    PF_TRY(pf_buffer_append_text(&room->text, "[", err));
    PF_TRY(put_tagged(room, item, &room->text, err));
    PF_TRY(pf_buffer_append_text(&room->text, "]", err));
    PF_TRY(qy_from_json(context_of(room, err), (const char *)room->text.data, room->text.length, QY_JSON_EXTRA, &list));
    *ret_value = list.items[0];
    return SLUICE_OK;
}

sluice_status mrg_item_value(mrg_room *room, const mrg_item *item, qy_value *ret_value, sluice_error *err)
{
    return item->tagged ? read_tagged(room, item, ret_value, err)
                        : qy_show_datum(context_of(room, err), item->type, item->value, ret_value);
}

static sluice_status put_canonical(mrg_room *room, const mrg_item *item, pf_buffer *bytes, sluice_error *err)
{
    (void)room;
    return item->tagged ? st_canonical_json(item->value.bytes, item->value.length, item->has_points, bytes, err)
                        : st_canonical_datum(item->type, item->value, bytes, err);
}

sluice_status mrg_item_term(mrg_room *room, const mrg_item *item, uint64_t *ret_term, sluice_error *err)
{
    room->text.length = 0;
    if (item->kind == MRG_PROPERTY)
        PF_TRY(put_canonical(room, item, &room->text, err));
    *ret_term = st_pattern_term(item->name.bytes, item->name.length, room->text.data, room->text.length);
    return SLUICE_OK;
}

/* Do two different texts of tagged JSON have the same value? They do if they only spell a float differently. */
static sluice_status same_json(st_datum a, st_datum b, bool *ret_same, sluice_error *err)
{
    st_tree *one = NULL, *two = NULL;
    const char *problem;
    uint64_t line;
    sluice_status status;
    PF_GOTO(status, done, st_tree_parse(a.bytes, a.length, ST_JSON_VALUE_NODES, &one, &problem, &line, err));
    PF_GOTO(status, done, st_tree_parse(b.bytes, b.length, ST_JSON_VALUE_NODES, &two, &problem, &line, err));
    status = st_extra_same(st_tree_root(one), st_tree_root(two), ret_same, err);
done:
    st_tree_free(one);
    st_tree_free(two);
    return status;
}

/* Of two items with one name; either may be NULL. Unless `exactly`, 3 is 3.0. */
static sluice_status same_value(mrg_room *room, const mrg_item *a, const mrg_item *b, bool exactly, bool *ret_same,
                                sluice_error *err)
{
    pf_buffer *text = &room->text;
    *ret_same = !a && !b;
    if (!a || !b || a->ambiguous || b->ambiguous)
        return SLUICE_OK;
    if (exactly && a->type == b->type && a->tagged == b->tagged) {
        *ret_same = st_canonical_equal(a->value, b->value);
        return !*ret_same && a->tagged ? same_json(a->value, b->value, ret_same, err) : SLUICE_OK;
    }
    text->length = 0;
    PF_TRY((exactly ? put_tagged : put_canonical)(room, a, text, err));
    const size_t half = text->length;
    PF_TRY((exactly ? put_tagged : put_canonical)(room, b, text, err));
    const st_datum first = {text->data, half}, second = {text->data + half, text->length - half};
    *ret_same = st_canonical_equal(first, second);
    return !*ret_same && exactly && a->tagged != b->tagged ? same_json(first, second, ret_same, err) : SLUICE_OK;
}

sluice_status mrg_item_same(mrg_room *room, const mrg_item *a, const mrg_item *b, bool *ret_same, sluice_error *err)
{
    return same_value(room, a, b, true, ret_same, err);
}

/* ---- writing ---- */

static int find_column(const st_type_def *type, const mrg_item *item)
{
    return st_extra_property(type, &(st_node){.name = item->name.bytes, .name_length = item->name.length});
}

/* *ret_cell is null unless the type has a column that holds the value exactly. */
static sluice_status to_cell(mrg_room *room, const mrg_item *item, const st_type_def *type, st_datum *ret_cell,
                             sluice_error *err)
{
    const int column = find_column(type, item);
    qy_context *cx = context_of(room, err);
    qy_value value;
    qy_fit fit = QY_FIT_NONE;
    bool same = false;
    *ret_cell = (st_datum){0};
    if (column < 0)
        return SLUICE_OK;
    mrg_item converted = {.type = type->properties[column].type};
    if (!item->tagged && item->type == converted.type) {
        *ret_cell = item->value;
        return SLUICE_OK;
    }
    PF_TRY(read_tagged(room, item, &value, err));
    PF_TRY(qy_to_datum(cx, converted.type, value, &room->datum, &converted.value, &fit));
    if (fit != QY_FIT_EXACT)
        return SLUICE_OK;
    PF_TRY(keep(room, &converted.value, err));
    PF_TRY(same_value(room, item, &converted, true, &same, err));
    *ret_cell = same ? converted.value : *ret_cell;
    return SLUICE_OK;
}

static sluice_status put_property(mrg_room *room, const mrg_item *item, const st_type_def *type, st_datum *cells,
                                  sluice_error *err)
{
    st_datum cell;
    PF_TRY(to_cell(room, item, type, &cell, err));
    if (cell.bytes) {
        cells[find_column(type, item)] = cell;
        return SLUICE_OK;
    }
    room->text.length = 0;
    PF_TRY(put_tagged(room, item, &room->text, err));
    const st_node verbatim = {.kind = ST_NODE_NUMBER,
                              .name = item->name.bytes,
                              .name_length = item->name.length,
                              .text = (const char *)room->text.data,
                              .length = room->text.length};
    return st_extra_put(&room->cells[MRG_PROPERTY], &verbatim, err);
}

static bool has_own_labels(const mrg_element *element, const st_type_def *type)
{
    uint32_t count = 0;
    for (; count < element->count && element->items[count].kind == MRG_LABEL; count++)
        if (!st_type_has_label(type, element->items[count].name.bytes))
            return false;
    return count == st_type_label_count(type);
}

static const char *const hidden_names[] = {
    [MRG_LABEL] = ST_PROPERTY_LABELS, [MRG_PROPERTY] = ST_PROPERTY_EXTRA, [MRG_TWIN] = ST_PROPERTY_TWINS};

sluice_status mrg_element_cells(mrg_room *room, const mrg_element *element, const st_type_def *type,
                                st_datum **ret_cells, sluice_error *err)
{
    PF_TRY(PF_ARENA_NEW(&room->arena, *ret_cells, type->property_count, err));
    for (unsigned kind = 0; kind <= MRG_TWIN; kind++)
        room->cells[kind].length = 0;
    for (size_t i = 0; i < element->count; i++) {
        const mrg_item *item = &element->items[i];
        if (item->kind == MRG_PROPERTY)
            PF_TRY(put_property(room, item, type, *ret_cells, err));
        else if (item->kind == MRG_LABEL && type->edge && type->shared)
            (*ret_cells)[st_type_find_property(type, ST_PROPERTY_LABEL)] = item->name;
        else
            PF_TRY(st_items_put(st_hidden_find(hidden_names[item->kind])->type, item->name, &room->cells[item->kind],
                                err));
    }
    for (unsigned kind = 0; kind <= MRG_TWIN; kind++) {
        if (kind == MRG_LABEL ? type->edge || has_own_labels(element, type) : room->cells[kind].length == 0)
            continue;
        const int column = st_type_find_property(type, hidden_names[kind]);
        PF_ALWAYS(column >= 0);
        (*ret_cells)[column] = st_bytes_of(&room->cells[kind]);
        PF_TRY(keep(room, &(*ret_cells)[column], err));
    }
    return SLUICE_OK;
}

sluice_status mrg_need_hidden(mrg_job *job, const st_type_def *type, mrg_item_kind kind, sluice_error *err)
{
    const char *name = hidden_names[kind];
    if (st_type_find_property(type, name) >= 0)
        return SLUICE_OK;
    PF_TRY(mrg_begin_growth(job, err));
    return st_schema_add_hidden(job->grown, type->table, name, err);
}

sluice_status mrg_item_fits(mrg_room *room, const mrg_item *item, const st_schema *schema, const st_type_def *type,
                            bool *ret_fits, sluice_error *err)
{
    st_datum cell;
    PF_TRY(to_cell(room, item, type, &cell, err));
    *ret_fits = cell.bytes || !st_spill_needs_growth(schema, type, find_column(type, item));
    return SLUICE_OK;
}

static sluice_status fit_property(mrg_job *job, mrg_room *room, const mrg_item *item, const st_type_def *type,
                                  sluice_error *err)
{
    bool fits = false;
    PF_TRY(mrg_item_fits(room, item, mrg_schema(job), type, &fits, err));
    if (fits)
        return SLUICE_OK;
    PF_TRY(mrg_begin_growth(job, err));
    return st_schema_allow_spill(job->grown, type->table, find_column(type, item), err);
}

sluice_status mrg_element_fit(mrg_job *job, mrg_room *room, const mrg_element *element, const st_type_def *type,
                              sluice_error *err)
{
    if (!type->edge && !has_own_labels(element, type))
        PF_TRY(mrg_need_hidden(job, type, MRG_LABEL, err));
    for (size_t i = 0; i < element->count; i++) {
        const mrg_item *item = &element->items[i];
        if (item->kind == MRG_PROPERTY) {
            PF_TRY(fit_property(job, room, item, type, err));
        } else if (item->kind == MRG_TWIN) {
            PF_TRY(mrg_need_hidden(job, type, MRG_TWIN, err));
        } else if (!type->edge && !st_type_may_have_label(type, item->name.bytes)) {
            PF_TRY(mrg_begin_growth(job, err));
            PF_TRY(st_schema_allow_label(job->grown, type->table, item->name.bytes, err));
        }
    }
    return SLUICE_OK;
}

/* ---- comparing and merging ---- */

/* Takes the next name's items off the elements. Returns one of them, or NULL at the end. */
static const mrg_item *next_items(const mrg_element *elements, unsigned count, size_t *at, const mrg_item **ret_items)
{
    const mrg_item *least = NULL;
    for (unsigned i = 0; i < count; i++) {
        ret_items[i] = at[i] < elements[i].count ? &elements[i].items[at[i]] : NULL;
        least = ret_items[i] && (!least || compare_items(ret_items[i], least) < 0) ? ret_items[i] : least;
    }
    for (unsigned i = 0; i < count; i++) {
        ret_items[i] = ret_items[i] && compare_items(ret_items[i], least) == 0 ? ret_items[i] : NULL;
        at[i] += ret_items[i] != NULL;
    }
    return least;
}

sluice_status mrg_element_same(mrg_room *room, const mrg_element *a, const mrg_element *b, bool *ret_same,
                               sluice_error *err)
{
    const mrg_element both[] = {*a, *b};
    const mrg_item *items[2], *any;
    size_t at[2] = {0};
    *ret_same = a->exists == b->exists && !a->ambiguous && !b->ambiguous;
    while (*ret_same && (any = next_items(both, 2, at, items)) && any->kind != MRG_TWIN)
        PF_TRY(same_value(room, items[0], items[1], true, ret_same, err));
    return SLUICE_OK;
}

sluice_status co_same_element(st_table_reader *from, st_table_reader *to, const st_row_change *change, bool *ret_same,
                              sluice_error *err)
{
    bool hidden = *ret_same = false;
    for (uint32_t i = 0; i < change->property_count && to->schema->open; i++) {
        const char *name = st_changed_property(change, i)->name;
        hidden |= strcmp(name, ST_PROPERTY_EXTRA) == 0 || strcmp(name, ST_PROPERTY_LABELS) == 0;
    }
    if (!hidden)
        return SLUICE_OK;
    mrg_room room = {0};
    mrg_element before, after;
    sluice_status status;
    PF_GOTO(status, done,
            mrg_element_read(&room, from, NULL, ST_PLACE(change->from.fragment, change->from.position), &before, err));
    PF_GOTO(status, done,
            mrg_element_read(&room, to, NULL, ST_PLACE(change->to.fragment, change->to.position), &after, err));
    status = mrg_element_same(&room, &before, &after, ret_same, err);
done:
    mrg_room_free(&room);
    return status;
}

/* CO_SIDE_BASE: they clash. */
static sluice_status choose(mrg_room *room, const mrg_item *const items[CO_SIDES], co_merge_side *ret_side,
                            sluice_error *err)
{
    static const struct {
        co_merge_side a, b, chosen;
        bool exactly;
    } tests[] = {{CO_SIDE_OURS, CO_SIDE_THEIRS, CO_SIDE_OURS, true},
                 {CO_SIDE_BASE, CO_SIDE_THEIRS, CO_SIDE_OURS, true},
                 {CO_SIDE_BASE, CO_SIDE_OURS, CO_SIDE_THEIRS, true},
                 {CO_SIDE_OURS, CO_SIDE_THEIRS, CO_SIDE_OURS, false}};
    bool same = false;
    for (size_t i = 0; i < sizeof tests / sizeof *tests && !same; i++) {
        PF_TRY(same_value(room, items[tests[i].a], items[tests[i].b], tests[i].exactly, &same, err));
        *ret_side = same ? tests[i].chosen : CO_SIDE_BASE;
    }
    return SLUICE_OK;
}

sluice_status mrg_element_merge(mrg_room *room, const mrg_element sides[CO_SIDES], mrg_choose_fn *review, void *context,
                                mrg_element *ret_merged, sluice_error *err)
{
    mrg_element merged = {.exists = true};
    const mrg_item *items[CO_SIDES], *any;
    size_t at[CO_SIDES] = {0};
    while ((any = next_items(sides, CO_SIDES, at, items))) {
        const mrg_item unknown = {.kind = any->kind, .name = any->name, .ambiguous = true};
        co_merge_side side = CO_SIDE_BASE;
        if (sides[CO_SIDE_BASE].ambiguous || any->kind == MRG_TWIN)
            items[CO_SIDE_BASE] = any->kind == MRG_TWIN ? NULL : &unknown;
        PF_TRY(choose(room, items, &side, err));
        const mrg_item *chosen = side == CO_SIDE_BASE ? &unknown : items[side];
        PF_TRY(review(context, items, side == CO_SIDE_BASE, &chosen, err));
        if (chosen)
            PF_TRY(add(room, &merged, *chosen, err));
    }
    *ret_merged = merged;
    return SLUICE_OK;
}
