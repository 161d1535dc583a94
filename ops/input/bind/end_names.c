/* See ops/input/bind/end_names.h. */
#include "ops/input/bind/end_names.h"
#include "ops/input/bind/points.h"
#include "ops/input/bind/verdicts.h"
#include "store/labels/bare_names.h"
#include "store/value/scalar.h"

/* ---- reading ---- */

static bool has_time_of_day(const char *date_format)
{
    return date_format && (strstr(date_format, "%H") || strstr(date_format, "%I"));
}

/* The format in a heading replaces the input's. Options that do not fit the heading's type are ignored. */
sluice_status bind_open_end_field(bind_state *binder, bind_field *field, sluice_error *err)
{
    bind_text_format *format;
    wk_target options = {0};
    st_type type = WK_UNTYPED;

    IMP_NEW(binder->job, format, 1);
    const bool has_options = wk_heading_type(&field->parts, &type) && !wk_heading_style(field->parts, type, &options);
    const bool has_spelling = has_options && options.spelled;
    format->spelling = has_spelling ? options.spelling : binder->input->table->dialect.spelling;
    if (has_spelling && options.format)
        format->spelling.date_format = imp_format(binder->job, "%s", options.format);
    free(options.format);
    if (has_options)
        format->style.zone = options.style.zone;
    format->has_time = type == ST_TIMESTAMP || (type != ST_DATE && has_time_of_day(format->spelling.date_format));
    field->end_format = has_spelling || format->style.zone || binder->input->is_spelled ? format : NULL;
    return SLUICE_OK;
}

static st_node node_of(const wk_cell *cell, const char *name)
{
    const st_node_kind kind = cell->kind == WK_CELL_NUMBER ? ST_NODE_NUMBER
                              : cell->kind == WK_CELL_BOOL ? ST_NODE_BOOL
                                                           : ST_NODE_STRING;

    return (st_node){
        kind,         .text = cell->text,         .length = cell->length, .boolean = cell->length == strlen("true"),
        .name = name, .name_length = strlen(name)};
}

static void begin_name(bind_end_name *name, st_name_form form, const wk_cell *cell)
{
    name->object = (st_node){.kind = ST_NODE_OBJECT};
    name->is_bare = false;
    name->form = form;
    name->cell = cell;
    name->respelled[0] = '\0';
}

static void add_member(bind_end_name *name, st_node member, const bind_text_format *format)
{
    const size_t at = name->object.count++;

    PF_ASSERT(at < ST_KEY_MEMBERS_MAX);
    member.next = name->object.first;
    name->members[at] = member;
    name->formats[at] = format;
    name->object.first = &name->members[at];
}

sluice_status bind_read_end_name(bind_state *binder, bind_role end, bind_end_name *name, sluice_error *err)
{
    const bind_input *input = binder->input;
    const uintptr_t tag = (uintptr_t)input->ends[end].source;
    pf_buffer *key = &binder->job->key;
    size_t starts[ST_KEY_MEMBERS_MAX] = {0};

    begin_name(name, ST_NAME_TEXT, NULL);
    PF_TRY(bind_set_text(key, &tag, sizeof tag, err));
    for (uint32_t i = 0; i < input->fields.count && name->object.count < ST_KEY_MEMBERS_MAX; i++) {
        const bind_field *field = &input->fields.items[i];
        if (field->role != end || !imp_has_value(input->table, i))
            continue;
        const wk_cell *cell = name->cell = &input->table->cells[i];
        const st_node member = node_of(cell, field->name ? field->name : "");
        const size_t head[] = {member.name_length, cell->kind, cell->length, (uintptr_t)field->end_format};
        PF_TRY(pf_buffer_append(key, head, sizeof head, err));
        PF_TRY(pf_buffer_append(key, member.name, member.name_length, err));
        starts[name->object.count] = key->length;
        PF_TRY(pf_buffer_append(key, cell->text, cell->length, err));
        PF_TRY(pf_buffer_append(key, "", 1, err));
        add_member(name, member, field->end_format);
        name->form = cell->kind > WK_CELL_STORED ? ST_NAME_JSON : ST_NAME_TEXT;
    }
    name->is_bare = name->object.count == 1 && !name->members->name[0];
    for (size_t i = 0; i < name->object.count; i++) /* a node's text is terminated */
        name->members[i].text = (const char *)key->data + starts[i];
    return SLUICE_OK;
}

/* ---- declared formats ---- */

typedef enum reading {
    NO_VALUE,   /* the member is no value of the type in its declared format */
    SAME_VALUE, /* it is one, and means the same in the standard format */
    MISLEADING, /* there it means another */
    ONLY_DECLARED,
    NO_OFFSET /* it is a local time in a named zone, so its instant is unknown */
} reading;

static bool parse_standard(st_type type, st_datum text, st_datum_room *room, st_datum *ret_value)
{
    return st_datum_parse(type, (st_text_style){0}, text.bytes, text.length, room, ret_value, NULL) == SLUICE_OK;
}

static bool format_applies(const bind_text_format *format, st_type type)
{
    return format && (wk_spelling_applies(&format->spelling, type) || (type == ST_TIMESTAMP && format->style.zone));
}

/* `type` is that of a date, a timestamp or a float. If the member has a value, `text` gets its standard text. */
static reading read_member(const bind_end_name *name, size_t i, st_type type, char text[WK_SPELLED_MAX])
{
    const st_node *member = &name->members[i];
    const bind_text_format *format = name->formats[i];
    st_datum_room rooms[2] = {0}; /* these types need no buffer */
    st_datum declared, written;
    int64_t microseconds;

    if (!format_applies(format, type) || member->kind != ST_NODE_STRING)
        return NO_VALUE;
    size_t length = wk_respell(&format->spelling, type, member->text, member->length, text);
    const bool has_zone = type == ST_TIMESTAMP && format->style.zone; /* which applies to a standard text too */
    const st_datum spelled =
        length == 0 && has_zone ? (st_datum){member->text, member->length} : (st_datum){text, length};
    if (has_zone &&
        st_parse_timestamp_in(spelled.bytes, spelled.length, format->style.zone, &microseconds) == ST_PARSE_ZONE)
        return NO_OFFSET;
    if (st_datum_parse(type, format->style, spelled.bytes, spelled.length, &rooms[0], &declared, NULL) != SLUICE_OK)
        return NO_VALUE;
    if (type == ST_TIMESTAMP) {
        memcpy(&microseconds, declared.bytes, sizeof microseconds);
        length = st_format_timestamp(microseconds, text);
    }
    text[length] = '\0';
    if (!parse_standard(type, (st_datum){member->text, member->length}, &rooms[1], &written))
        return ONLY_DECLARED;
    return memcmp(declared.bytes, written.bytes, declared.length) == 0 ? SAME_VALUE : MISLEADING;
}

static void respell_bare_name(bind_end_name *name)
{
    static const st_type types[] = {ST_DATE, ST_TIMESTAMP, ST_FLOAT64};

    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        const reading found = read_member(name, 0, types[i], name->respelled);
        if (found != NO_VALUE && found != NO_OFFSET)
            return;
    }
    name->respelled[0] = '\0';
}

static bool is_misleading_as(const bind_end_name *name, size_t i, st_type type)
{
    char text[WK_SPELLED_MAX];

    if (type != ST_DATE && type != ST_TIMESTAMP)
        return false;
    const reading found = read_member(name, i, type, text);
    return found == MISLEADING || found == NO_OFFSET;
}

bool bind_lacks_offset(const bind_end_name *name)
{
    char text[WK_SPELLED_MAX];

    for (size_t i = 0; i < name->object.count; i++)
        if (read_member(name, i, ST_TIMESTAMP, text) == NO_OFFSET)
            return true;
    return false;
}

/* As a unique value is written, a text without a time stands for a date and not for a timestamp. */
static bool is_misleading(const bind_end_name *name)
{
    for (size_t i = 0; i < name->object.count; i++) {
        if (!name->formats[i] || name->members[i].kind != ST_NODE_STRING)
            continue;
        const st_datum text = {name->members[i].text, name->members[i].length};
        const bool is_date = parse_standard(ST_DATE, text, &(st_datum_room){0}, &(st_datum){0});
        if (is_misleading_as(name, i, is_date ? ST_DATE : ST_TIMESTAMP))
            return true;
    }
    return false;
}

static bool has_format(const bind_end_name *name)
{
    for (size_t i = 0; i < name->object.count; i++)
        if (name->formats[i])
            return true;
    return false;
}

static st_name describe_name(const bind_search *search, const bind_end_name *name)
{
    bind_state *binder = search->binder;

    return (st_name){.schema = binder->base,
                     .scope = &search->among->scope,
                     .value = name->is_bare ? name->members : &name->object,
                     .form = name->form,
                     .has_points = bind_reads_point_tags(binder),
                     .given_kinds = binder->given_kinds,
                     .snapshot = binder->snapshot,
                     .held_kinds = binder->held_kinds,
                     .respelled = name->respelled[0] ? name->respelled : NULL,
                     .is_found = search->result->type != NULL};
}

const char *bind_find_displaced(const bind_search *search, bind_role end, const bind_end_name *name)
{
    const bind_end *given = &search->binder->input->ends[end];
    st_name meaning = describe_name(search, name);

    if (given->key && name->object.count == 1) /* a plain heading means the declared key */
        meaning.value = name->members;
    return st_bare_find_displaced(&meaning);
}

/* ---- declared keys ---- */

static st_type key_type_of(const st_type_def *type)
{
    return type->key_count == 1 ? type->properties[type->key[0]].type : ST_STRUCT;
}

typedef sluice_status key_search_fn(bind_search *search, const bind_end_name *name, const st_type_def *type,
                                    sluice_error *err);

static sluice_status search_written_key(bind_search *search, const bind_end_name *name, const st_type_def *type,
                                        sluice_error *err)
{
    const st_datum text = {name->cell->text, name->cell->length};
    pf_buffer *key = &search->binder->value;

    if (is_misleading_as(name, 0, key_type_of(type)))
        return SLUICE_OK;
    if (type->key_count != 1 || key_type_of(type) == ST_STRING)
        return bind_search_key(search, type, text, err);
    /* The nodes of this load are listed by the standard text of their keys, so 01 must become 1. */
    PF_TRY(bind_respell_key(search->binder, &(bind_text_format){0}, type, text, key, &(bool){0}, err));
    return bind_search_key(search, type, st_bytes_of(key), err);
}

static sluice_status search_respelled_key(bind_search *search, const bind_end_name *name, const st_type_def *type,
                                          sluice_error *err)
{
    const st_datum text = {name->cell->text, name->cell->length};
    pf_buffer *key = &search->binder->value;
    bool is_valid = false;

    if (!format_applies(name->formats[0], key_type_of(type)))
        return SLUICE_OK;
    PF_TRY(bind_respell_key(search->binder, name->formats[0], type, text, key, &is_valid, err));
    return is_valid ? bind_search_key(search, type, st_bytes_of(key), err) : SLUICE_OK;
}

static bool may_be_key_of(const bind_end_name *name, const st_type_def *type)
{
    if (st_has_generated_key(type))
        return false;
    return name->is_bare || (name->object.count == 1 && type->key_count == 1 &&
                             strcmp(name->members->name, type->properties[type->key[0]].name) == 0);
}

static sluice_status search_keys(bind_search *search, const bind_end_name *name, key_search_fn *each, sluice_error *err)
{
    const st_schema *schema = search->binder->verdicts->schema;
    const st_name meaning = describe_name(search, name);

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !type->edge; type++)
        if (may_be_key_of(name, type) && st_scope_extent(&search->among->scope, type) != ST_NO_ROWS &&
            st_name_may_be_key(&meaning, type))
            PF_TRY(each(search, name, type, err));
    return SLUICE_OK;
}

bool bind_has_misspelled_key(bind_state *binder, const bind_end_name *name, const bind_element *node)
{
    const wk_spelling *spelling = &binder->input->table->dialect.spelling;
    const st_type type = key_type_of(node->type);
    const st_datum text = {name->cell->text, name->cell->length};
    st_datum_room rooms[2] = {0}; /* floats need no buffer */
    st_datum written, key;

    if (!spelling->decimal_comma || (type != ST_FLOAT32 && type != ST_FLOAT64) || name->object.count != 1 ||
        !(name->is_bare || strcmp(name->members->name, node->type->properties[node->type->key[0]].name) == 0))
        return false;
    if (wk_parse_spelled(spelling, true, type, (st_text_style){0}, text, &rooms[0], &written, NULL) == SLUICE_OK)
        return false;
    return parse_standard(type, text, &rooms[0], &written) &&
           parse_standard(type, st_bytes_of(&node->key), &rooms[1], &key) &&
           memcmp(written.bytes, key.bytes, key.length) == 0;
}

/* ---- unique values ---- */

static sluice_status search_values(bind_search *search, const bind_end_name *name, st_name_value_fn *each,
                                   void *context, sluice_error *err)
{
    st_name sought = describe_name(search, name);

    PF_TRY(st_name_values(&sought, each, context, err));
    memcpy(search->doubt, sought.doubt, sizeof search->doubt);
    return SLUICE_OK;
}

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

/* Searches for the name with its members in the standard spelling, if any of them is in its declared format. Midnight is read as a
 * timestamp if the format has a time, and else as a date. `swaps` reverses that. */
static sluice_status search_respelled_values(bind_search *search, const bind_end_name *written, bool swaps,
                                             sluice_error *err)
{
    typed_search typed = {search, WK_UNTYPED};
    char texts[ST_KEY_MEMBERS_MAX][WK_SPELLED_MAX];
    bind_end_name name;

    begin_name(&name, written->form, written->cell);
    name.is_bare = written->is_bare;
    memcpy(name.respelled, written->respelled, strlen(written->respelled) + 1);
    for (size_t i = 0; i < written->object.count; i++) {
        const bool has_time = written->formats[i] && written->formats[i]->has_time;
        const st_type types[] = {has_time != swaps ? ST_TIMESTAMP : ST_DATE, ST_TIMESTAMP, ST_FLOAT64};
        st_node member = written->members[i];
        for (const st_type *type = types; type < types + sizeof types / sizeof *types; type++) {
            const reading found = read_member(written, i, *type, texts[i]);
            if (found == NO_OFFSET)
                return SLUICE_OK;
            if (found == NO_VALUE)
                continue;
            member.text = texts[i];
            member.length = strlen(texts[i]);
            typed.type = *type;
            break;
        }
        add_member(&name, member, NULL);
    }
    return typed.type == WK_UNTYPED ? SLUICE_OK : search_values(search, &name, search_if_typed, &typed, err);
}

/* ---- the two passes ---- */

/* `values` is the name itself, or the object that its cell holds. */
static sluice_status search_in_two_passes(bind_search *search, const bind_end_name *name, const bind_end_name *values,
                                          sluice_error *err)
{
    const bool has_one_type = search->among->type != NULL;

    PF_TRY(search_keys(search, name, search_written_key, err));
    if (has_one_type && !search->result->type && has_format(name))
        PF_TRY(search_keys(search, name, search_respelled_key, err));
    if (has_one_type && search->result->type) /* its key hides the unique values, as in a load by type */
        return SLUICE_OK;
    PF_TRY(search_values(search, values, is_misleading(values) ? search_unless_dated : bind_search_value, search, err));
    if (search->result->type || !has_format(name))
        return SLUICE_OK;
    if (!has_one_type)
        PF_TRY(search_keys(search, name, search_respelled_key, err));
    PF_TRY(search_respelled_values(search, values, false, err));
    return search->result->type ? SLUICE_OK : search_respelled_values(search, values, true, err);
}

/* A cell that starts like a JSON object, but is none, is a string. An object with too many members fits no constraint. */
static sluice_status search_object_in_cell(bind_search *search, const bind_end_name *name, sluice_error *err)
{
    st_tree *tree = NULL;
    bind_end_name object;

    if (st_tree_parse(name->cell->text, name->cell->length, ST_JSON_VALUE_NODES, &tree, &(const char *){0},
                      &(uint64_t){0}, NULL) != SLUICE_OK)
        return search_in_two_passes(search, name, name, err);
    const st_node *root = st_tree_root(tree);
    begin_name(&object, ST_NAME_JSON, name->cell);
    IMP_EACH (const st_node, member, root->count <= ST_KEY_MEMBERS_MAX ? root->first : NULL)
        add_member(&object, *member, name->formats[0]);
    const sluice_status status = search_in_two_passes(search, name, &object, err);
    st_tree_free(tree);
    return status;
}

sluice_status bind_search_end_name(bind_search *search, bind_end_name *name, sluice_error *err)
{
    const wk_cell *cell = name->cell;
    int64_t id;

    PF_ASSERT(search->among_loaded);
    if ((name->is_bare || st_node_member(&name->object, ST_PROPERTY_ID)) &&
        st_parse_i64(cell->text, cell->length, &id) == ST_PARSE_OK)
        PF_TRY(bind_search_id(search, id, err));
    if (search->result->type)
        return SLUICE_OK;
    search->binder->task->summary.names_by_value = true;
    if (name->is_bare && name->formats[0])
        respell_bare_name(name);
    return name->is_bare && cell->length > 0 && cell->text[0] == '{' ? search_object_in_cell(search, name, err)
                                                                     : search_in_two_passes(search, name, name, err);
}
