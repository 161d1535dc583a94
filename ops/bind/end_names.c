/* See ops/bind/end_names.h. */
#include "ops/bind/end_names.h"
#include "ops/bind/points.h"
#include "ops/bind/verdicts.h"
#include "store/value/scalar.h"

/* ---- reading ---- */

static st_node node_of(const wk_cell *cell, const char *name)
{
    const st_node_kind kind = cell->kind == WK_CELL_NUMBER ? ST_NODE_NUMBER
                              : cell->kind == WK_CELL_BOOL ? ST_NODE_BOOL
                                                           : ST_NODE_STRING;

    return (st_node){
        kind,         .text = cell->text,         .length = cell->length, .boolean = cell->length == strlen("true"),
        .name = name, .name_length = strlen(name)};
}

sluice_status bind_read_end_name(bind_state *binder, bind_role end, bind_end_name *name, sluice_error *err)
{
    const bind_input *input = binder->input;
    const uintptr_t tags[] = {(uintptr_t)input->ends[end].source, input->is_spelled ? (uintptr_t)input : 0};
    pf_buffer *key = &binder->job->key;
    st_node *object = &name->object;
    size_t starts[ST_KEY_MEMBERS_MAX];

    *object = (st_node){.kind = ST_NODE_OBJECT};
    name->cell = NULL;
    PF_TRY(bind_set_text(key, tags, sizeof tags, err));
    for (uint32_t i = 0; i < input->fields.count && object->count < ST_KEY_MEMBERS_MAX; i++) {
        if (input->fields.items[i].role != end || !imp_has_value(input->table, i))
            continue;
        const wk_cell *cell = name->cell = &input->table->cells[i];
        st_node *member = &name->members[object->count];
        *member = node_of(cell, input->fields.items[i].name ? input->fields.items[i].name : "");
        member->next = object->first;
        object->first = member;
        PF_TRY(
            pf_buffer_append(key, (size_t[]){member->name_length, cell->kind, cell->length}, 3 * sizeof(size_t), err));
        PF_TRY(pf_buffer_append(key, member->name, member->name_length, err));
        starts[object->count++] = key->length;
        PF_TRY(pf_buffer_append(key, cell->text, cell->length, err));
        PF_TRY(pf_buffer_append(key, "", 1, err));
    }
    for (size_t i = 0; i < object->count; i++) /* a node's text is terminated */
        name->members[i].text = (const char *)key->data + starts[i];
    return SLUICE_OK;
}

static bool is_bare(const bind_end_name *name)
{
    return name->object.count == 1 && !name->members->name[0];
}

static const st_node *root_of(const bind_end_name *name)
{
    return is_bare(name) ? name->members : &name->object;
}

static st_name_form form_of(const bind_end_name *name)
{
    return name->cell->kind > WK_CELL_STORED ? ST_NAME_JSON : ST_NAME_TEXT;
}

/* ---- declared formats ---- */

static bool is_standard(bind_state *binder, st_type type, st_datum text)
{
    return st_datum_parse(type, (st_text_style){0}, text.bytes, text.length, &binder->job->datum, &(st_datum){0},
                          NULL) == SLUICE_OK;
}

/* Writes the standard text of a member that is a value of this type in the declared format. Returns its length, which is 0 if the
 * member is no such value, or has that text already. */
static size_t respell_member(bind_state *binder, const st_node *member, st_type type, char text[WK_SPELLED_MAX])
{
    const wk_spelling *spelling = &binder->input->table->dialect.spelling;

    if (member->kind != ST_NODE_STRING || !wk_spelling_applies(spelling, type))
        return 0;
    const size_t length = wk_respell(spelling, type, member->text, member->length, text);
    text[length] = '\0';
    return length > 0 && strcmp(text, member->text) != 0 && is_standard(binder, type, (st_datum){text, length}) ? length
                                                                                                                : 0;
}

/* Does the format make another date of a member that is also a standard one? */
static bool has_misleading_date(bind_state *binder, const bind_end_name *name)
{
    char text[WK_SPELLED_MAX];

    for (const st_node *member = name->members; member < name->members + name->object.count; member++) {
        const st_datum written = {member->text, member->length};
        const st_type type = is_standard(binder, ST_DATE, written) ? ST_DATE : ST_TIMESTAMP;
        if (respell_member(binder, member, type, text) > 0 && is_standard(binder, type, written))
            return true;
    }
    return false;
}

/* ---- declared keys ---- */

/* A key that the format applies to is read as the loader reads it. Each type is searched in just one of the two passes. */
static sluice_status search_type(bind_search *search, const st_type_def *type, st_datum text, bool as_written,
                                 sluice_error *err)
{
    bind_state *binder = search->binder;
    const st_type key_type = type->key_count == 1 ? type->properties[type->key[0]].type : ST_STRUCT;
    pf_buffer *key = &binder->value;
    bool is_valid = false;

    if (!wk_spelling_applies(&binder->input->table->dialect.spelling, key_type))
        return as_written ? bind_search_key(search, type, text, err) : SLUICE_OK;
    if (is_standard(binder, key_type, text) != as_written)
        return SLUICE_OK;
    PF_TRY(bind_respell_key(binder, type, text, key, &is_valid, err));
    return is_valid ? bind_search_key(search, type, st_bytes_of(key), err) : SLUICE_OK;
}

static sluice_status search_keys(bind_search *search, const bind_end_name *name, bool as_written, sluice_error *err)
{
    const st_schema *schema = search->binder->verdicts->schema;

    if (!is_bare(name))
        return SLUICE_OK;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !type->edge; type++)
        if (!st_has_generated_key(type) && st_scope_extent(&search->among->scope, type) != ST_NO_ROWS)
            PF_TRY(search_type(search, type, (st_datum){name->cell->text, name->cell->length}, as_written, err));
    return SLUICE_OK;
}

/* Under a type's name, its key hides the unique values. */
static bool is_settled_by_key(const bind_search *search)
{
    return search->result->type && search->among->type;
}

/* ---- unique values ---- */

static sluice_status has_value_of(bind_state *binder, st_datum tuple, st_type type, bool *has, sluice_error *err)
{
    while (tuple.length > 0 && !*has) {
        st_datum value = {0};
        PF_TRY(st_canonical_to_datum(st_canonical_next(&tuple), type, &binder->job->datum, &value, err));
        *has = value.bytes != NULL;
    }
    return SLUICE_OK;
}

static sluice_status search_unless_dated(void *context, const st_rule *rule, st_datum value, bool *found,
                                         sluice_error *err)
{
    bind_search *search = context;
    bool has_date = false;

    PF_TRY(has_value_of(search->binder, value, ST_DATE, &has_date, err));
    PF_TRY(has_value_of(search->binder, value, ST_TIMESTAMP, &has_date, err));
    return has_date ? SLUICE_OK : bind_search_value(search, rule, value, found, err);
}

typedef struct typed_search {
    bind_search *search;
    st_type type;
} typed_search;

/* A respelled text does not stand for a string. */
static sluice_status search_if_typed(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    const typed_search *typed = context;
    bool has_type = false;

    PF_TRY(has_value_of(typed->search->binder, value, typed->type, &has_type, err));
    return has_type ? bind_search_value(typed->search, rule, value, found, err) : SLUICE_OK;
}

/* Searches for the name with its members in the standard spelling, if any of them is in the declared format. A date may also stand for
 * a timestamp at midnight, so the caller chooses which to try first. */
static sluice_status search_respelled_values(bind_search *search, const bind_end_name *written, st_type preferred,
                                             sluice_error *err)
{
    const st_type types[] = {preferred, ST_TIMESTAMP, ST_FLOAT64};
    bind_state *binder = search->binder;
    bind_end_name name = *written;
    typed_search typed = {search, WK_UNTYPED};
    char texts[ST_KEY_MEMBERS_MAX][WK_SPELLED_MAX];

    name.object.first = NULL;
    for (uint32_t i = 0; i < name.object.count; i++) {
        st_node *member = &name.members[i];
        member->next = name.object.first;
        name.object.first = member;
        for (const st_type *type = types; type < types + sizeof types / sizeof *types; type++) {
            const size_t length = respell_member(binder, member, *type, texts[i]);
            if (length == 0)
                continue;
            member->text = texts[i];
            member->length = length;
            typed.type = *type;
            break;
        }
    }
    if (typed.type == WK_UNTYPED)
        return SLUICE_OK;
    return st_name_values(binder->base, &search->among->scope, root_of(&name), form_of(&name),
                          bind_reads_point_tags(binder), search_if_typed, &typed, err);
}

/* ---- the two passes ---- */

static sluice_status search_as_written(bind_search *search, const bind_end_name *name, sluice_error *err)
{
    bind_state *binder = search->binder;
    const wk_cell *cell = name->cell;
    const bool skips_dates = binder->input->is_spelled && has_misleading_date(binder, name);
    st_tree *tree = NULL;

    PF_TRY(search_keys(search, name, true, err));
    if (is_settled_by_key(search))
        return SLUICE_OK;
    if (is_bare(name) && cell->length > 0 && cell->text[0] == '{') /* or it is a string */
        (void)st_tree_parse(cell->text, cell->length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0},
                            NULL);
    const sluice_status status =
        st_name_values(binder->base, &search->among->scope, tree ? st_tree_root(tree) : root_of(name),
                       tree ? ST_NAME_JSON : form_of(name), bind_reads_point_tags(binder),
                       skips_dates ? search_unless_dated : bind_search_value, search, err);
    st_tree_free(tree);
    return status;
}

static sluice_status search_in_declared_format(bind_search *search, const bind_end_name *name, sluice_error *err)
{
    PF_TRY(search_keys(search, name, false, err));
    if (is_settled_by_key(search))
        return SLUICE_OK;
    PF_TRY(search_respelled_values(search, name, ST_DATE, err));
    return search->result->type ? SLUICE_OK : search_respelled_values(search, name, ST_TIMESTAMP, err);
}

sluice_status bind_search_end_name(bind_search *search, const bind_end_name *name, sluice_error *err)
{
    bind_state *binder = search->binder;
    int64_t id;

    PF_ASSERT(search->among_loaded);
    if ((is_bare(name) || st_node_member(&name->object, ST_PROPERTY_ID)) &&
        st_parse_i64(name->cell->text, name->cell->length, &id) == ST_PARSE_OK)
        PF_TRY(bind_search_id(search, id, err));
    if (search->result->type)
        return SLUICE_OK;
    binder->task->summary.names_by_value = true;
    PF_TRY(search_as_written(search, name, err));
    return search->result->type || !binder->input->is_spelled ? SLUICE_OK
                                                              : search_in_declared_format(search, name, err);
}
