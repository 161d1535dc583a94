/* See index_forms.h. */
#include "store/schema/index_forms.h"
#include "store/schema/labels.h"
#include "store/schema/points.h"
#include "store/value/scalar.h"

static bool find_kind(const char *name, st_index_kind *ret_kind)
{
    for (*ret_kind = 0; *ret_kind < ST_INDEX_KINDS; ++*ret_kind)
        if (strcmp(name, st_index_kind_name(*ret_kind)) == 0)
            return true;
    return false;
}

/* ---- the schema file ---- */

static sluice_status parse_on(const st_schema_parser *parser, const st_node *index, const st_type_def *type,
                              uint32_t *properties, uint32_t *count)
{
    const st_node *on = st_node_member(index, "on");
    if (!on)
        return st_schema_fault(parser, index, SLUICE_INPUT_SYNTAX, "\"on\" is missing: the property to index");
    const bool is_list = on->kind == ST_NODE_ARRAY;
    if (is_list && on->count > ST_INDEX_PROPERTIES_MAX)
        return st_schema_fault(parser, on, SLUICE_RESOURCE_LIMIT, "more than %u properties", ST_INDEX_PROPERTIES_MAX);
    for (const st_node *name = is_list ? on->first : on; name; name = is_list ? name->next : NULL) {
        PF_TRY(st_schema_expect(parser, name, ST_NODE_STRING));
        PF_TRY(st_schema_property(parser, name, name->text, name->length, type, &properties[(*count)++]));
    }
    return SLUICE_OK;
}

static sluice_status parse_labels(const st_schema_parser *parser, const st_node *labels, st_index_def *def)
{
    sluice_error cause = {0};
    if (!labels)
        return SLUICE_OK;
    PF_TRY(st_schema_expect(parser, labels, ST_NODE_ARRAY));
    for (const st_node *label = labels->first; label; label = label->next) {
        PF_TRY(st_schema_expect(parser, label, ST_NODE_STRING));
        const sluice_status status = st_index_add_label(def, label->text, label->length, &cause);
        if (status != SLUICE_OK)
            return st_schema_fault(parser, label, status, "%s", cause.text);
    }
    return SLUICE_OK;
}

sluice_status st_dimensions_parse(const st_schema_parser *parser, const st_node *object, uint32_t *ret_dimensions)
{
    const st_node *node = st_node_member(object, "dimensions");
    uint64_t length = 0;
    if (node && (node->kind != ST_NODE_NUMBER || st_parse_u64(node->text, node->length, &length) != ST_PARSE_OK ||
                 length == 0 || length > ST_VECTOR_LENGTH_MAX))
        return st_schema_fault(parser, node, SLUICE_INPUT_SYNTAX, "an integer from 1 to %u was expected",
                               ST_VECTOR_LENGTH_MAX);
    *ret_dimensions = (uint32_t)length;
    return SLUICE_OK;
}

static sluice_status parse_index(const st_schema_parser *parser, const st_node *index, st_type_def *type)
{
    uint32_t properties[ST_INDEX_PROPERTIES_MAX], count = 0, dimensions = 0;
    st_index_kind kind = ST_INDEX_SORTED;
    st_index_def def;
    sluice_error cause = {0};

    if (!st_name_is_valid(index->name, index->name_length, false))
        return st_schema_fault(parser, index, SLUICE_INVALID_NAME, "\"%s\" is not allowed as a name", index->name);
    PF_TRY(st_schema_expect(parser, index, ST_NODE_OBJECT));
    const st_node *word = st_node_member(index, "kind");
    if (!word || word->kind != ST_NODE_STRING || !find_kind(word->text, &kind))
        return st_schema_fault(parser, word ? word : index, SLUICE_INPUT_SYNTAX,
                               "an index needs the \"kind\" sorted, text or vector");
    const char *setting = st_index_option_name(kind);
    const char *const members[] = {
        "kind", "on", "labels", setting ? setting : "strings", kind == ST_INDEX_VECTOR ? "dimensions" : NULL, NULL};
    PF_TRY(st_schema_expect_members(parser, index, members));
    PF_TRY(parse_on(parser, index, type, properties, &count));
    PF_TRY(st_dimensions_parse(parser, index, &dimensions));
    const st_node *option = st_node_member(index, members[3]);
    if (option)
        PF_TRY(st_schema_expect(parser, option, setting ? ST_NODE_STRING : ST_NODE_BOOL));
    if ((dimensions ? st_index_define_search : st_index_define)(
            type, kind, properties, count, setting && option ? option->text : NULL, &def, &cause) == SLUICE_OK) {
        def.strings = !setting && option && option->boolean;
        const uint32_t length = st_vector_length(type->properties[def.properties[0]].type);
        if (length && dimensions && length != dimensions)
            return st_schema_fault(parser, index, SLUICE_INPUT_SYNTAX,
                                   "the property has %u dimensions, not %u; remove \"dimensions\"", length, dimensions);
        def.dimensions = length ? 0 : dimensions;
        PF_TRY(parse_labels(parser, st_node_member(index, "labels"), &def));
        return st_type_add_index(type, index->name, &def, parser->err);
    }
    (void)st_schema_fault(parser, index, SLUICE_INPUT_SYNTAX, "%s", cause.text);
    pf_hint(parser->err, "%s", cause.hint);
    return SLUICE_INPUT_SYNTAX;
}

sluice_status st_indexes_parse(const st_schema_parser *parser, const st_node *object, st_type_def *type)
{
    const st_node *all = st_node_member(object, "indexes");
    if (!all)
        return SLUICE_OK;
    PF_TRY(st_schema_expect(parser, all, ST_NODE_OBJECT));
    if (all->count > ST_SCHEMA_INDEXES_MAX)
        return st_schema_fault(parser, all, SLUICE_RESOURCE_LIMIT, "more than %u indexes", ST_SCHEMA_INDEXES_MAX);
    for (const st_node *index = all->first; index; index = index->next)
        PF_TRY(parse_index(parser, index, type));
    return SLUICE_OK;
}

/* ---- the accepted schema; its reader compares the bytes afterwards, so extra or misplaced members fail there ---- */

static bool decode_index(const cJSON *index, const st_type_def *type, st_index_def *ret_def)
{
    const cJSON *on = st_json_field(index, "on"), *item;
    const char *word = cJSON_GetStringValue(st_json_field(index, "kind"));
    uint32_t properties[ST_INDEX_PROPERTIES_MAX], count = 0;
    st_index_kind kind = ST_INDEX_SORTED;
    uint64_t id = 0;

    if (!word || !find_kind(word, &kind) || !cJSON_IsArray(on))
        return false;
    cJSON_ArrayForEach(item, on)
    {
        if (count == ST_INDEX_PROPERTIES_MAX || !cJSON_IsString(item) || !st_json_text_is_u64(item->valuestring, &id) ||
            st_type_find_property_id(type, id) < 0)
            return false;
        properties[count++] = (uint32_t)st_type_find_property_id(type, id);
    }
    const char *option = st_index_option_name(kind);
    const bool derived = st_json_field(index, "derived") != NULL;
    const bool sized = st_json_get_u64(index, "dimensions", &id, NULL) == SLUICE_OK && id <= ST_VECTOR_LENGTH_MAX;
    if (derived && count == 1 && st_index_is_of_points(type, kind, properties[0])) {
        *ret_def = (st_index_def){.kind = kind, .properties = {properties[0]}, .count = 1, .derived = true};
        return st_index_find_option(kind, NULL, &ret_def->option, NULL) == SLUICE_OK;
    }
    if ((derived || sized ? st_index_define_search : st_index_define)(
            type, kind, properties, count, option ? cJSON_GetStringValue(st_json_field(index, option)) : NULL, ret_def,
            NULL) != SLUICE_OK)
        return false;
    ret_def->derived = derived;
    ret_def->dimensions = sized ? (uint32_t)id : 0;
    ret_def->strings = kind == ST_INDEX_SORTED && st_json_field(index, "strings");
    const cJSON *labels = st_json_field(index, "labels");
    cJSON_ArrayForEach(item, labels)
    {
        if (!cJSON_IsString(item) ||
            st_index_add_label(ret_def, item->valuestring, strlen(item->valuestring), NULL) != SLUICE_OK)
            return false;
    }
    return true;
}

sluice_status st_indexes_decode(const cJSON *object, st_type_def *type, sluice_error *err)
{
    const cJSON *all = st_json_field(object, "indexes"), *index;
    st_index_def def;
    cJSON_ArrayForEach(index, all)
    {
        if (!index->string || !st_name_is_valid(index->string, strlen(index->string), false) ||
            type->index_count == ST_SCHEMA_INDEXES_MAX || !decode_index(index, type, &def))
            return pf_fail(err, SLUICE_CORRUPT, "an accepted schema is damaged: an invalid index");
        PF_TRY(st_type_add_index(type, index->string, &def, err));
    }
    return SLUICE_OK;
}

/* ---- both ---- */

static void write_on(st_json *json, const st_type_def *type, const st_index_def *def, bool ids)
{
    const bool is_list = ids || def->count > 1;
    st_json_name(json, "on");
    if (is_list)
        st_json_array(json);
    for (uint32_t i = 0; i < def->count; i++) {
        if (ids)
            st_json_u64(json, type->properties[def->properties[i]].id);
        else
            st_json_text(json, type->properties[def->properties[i]].name);
    }
    if (is_list)
        st_json_array_end(json);
}

void st_indexes_write(st_json *json, const st_type_def *type, bool ids)
{
    bool any = false;
    for (uint32_t i = 0; i < type->index_count; i++)
        any |= ids || !type->indexes[i].derived;
    if (!any)
        return;
    st_json_name(json, "indexes");
    st_json_object(json);
    for (const st_index_def *def = type->indexes; def < type->indexes + type->index_count; def++) {
        if (def->derived && !ids)
            continue;
        st_json_name(json, def->name);
        st_json_object(json);
        st_json_named_text(json, "kind", st_index_kind_name(def->kind));
        write_on(json, type, def, ids);
        if (st_index_option_name(def->kind))
            st_json_named_text(json, st_index_option_name(def->kind), def->option);
        if (def->dimensions) {
            st_json_name(json, "dimensions");
            (ids ? st_json_u64 : st_json_unsigned)(json, def->dimensions);
        }
        st_schema_write_flag(json, "strings", def->strings);
        st_schema_write_flag(json, "derived", def->derived);
        if (def->labels[0]) {
            st_json_name(json, "labels");
            st_json_array(json);
            for (uint32_t i = 0; st_index_label(type, def, i); i++)
                st_json_text(json, st_index_label(type, def, i));
            st_json_array_end(json);
        }
        st_json_object_end(json);
    }
    st_json_object_end(json);
}
