/*
 * Definitions of indexes (indexes.h): the rules of each kind, and the definitions of a type as a set.
 *
 * The options are stored, so their lists do not depend on the libraries that are installed.
 */
#include "store/schema/indexes.h"
#include "platform/array.h"
#include "store/schema/analyzers.h"
#include "store/schema/labels.h"
#include <stdio.h>

static bool is_ordered(st_type type)
{
    return type != ST_JSON && st_type_kind(type) != ST_VECTOR;
}

static bool is_text(st_type type)
{
    return type == ST_STRING || type == ST_LIST_OF(ST_STRING);
}

static bool is_vector(st_type type)
{
    return st_type_kind(type) == ST_VECTOR;
}

static const char *const no_options[] = {"", NULL};
static const char *const metrics[] = {"cosine", "l2", "dot", NULL};

static const struct kind_rules {
    const char *name, *option;
    const char *const *options; /* the default first */
    uint32_t properties;        /* at most */
    bool (*accepts)(st_type type);
    const char *types;
} rules[ST_INDEX_KINDS] = {
    [ST_INDEX_SORTED] = {"sorted", NULL, no_options, 1, is_ordered, "any type but json and vector<N>"},
    [ST_INDEX_TEXT] = {"text", "language", st_analyzer_names, ST_INDEX_PROPERTIES_MAX, is_text,
                       "string or list<string>"},
    [ST_INDEX_VECTOR] = {"vector", "metric", metrics, 1, is_vector, "vector<N>"},
};

const char *st_index_kind_name(st_index_kind kind)
{
    return rules[kind].name;
}

const char *st_index_option_name(st_index_kind kind)
{
    return rules[kind].option;
}

bool st_index_accepts(st_index_kind kind, st_type type)
{
    return rules[kind].accepts(type);
}

static bool is_number_list(st_type type)
{
    const st_type item = st_type_kind(type) == ST_LIST ? st_type_item(type) : ST_STRING;
    return item == ST_FLOAT64 || item == ST_FLOAT32 || item == ST_INT64 || item == ST_INT32;
}

bool st_search_accepts(st_index_kind kind, st_type type)
{
    return st_index_accepts(kind, type) || (kind == ST_INDEX_VECTOR && is_number_list(type));
}

sluice_status st_index_find_option(st_index_kind index, const char *option, const char **ret_option, sluice_error *err)
{
    const struct kind_rules *kind = &rules[index];
    char all[400] = "";
    size_t length = 0;
    PF_ASSERT(kind->option || !option);
    if (index == ST_INDEX_TEXT && option && (*ret_option = st_analyzer_find(option)))
        return SLUICE_OK;
    for (const char *const *known = kind->options; *known; known++) {
        *ret_option = *known;
        if (!option || strcmp(option, *known) == 0)
            return SLUICE_OK;
    }
    for (const char *const *known = kind->options; *known && !strstr(*known, ST_FOLDING) && length < sizeof all;
         known++)
        length += (size_t)snprintf(all + length, sizeof all - length, "%s%s", length ? ", " : "", *known);
    pf_fail_private(err, SLUICE_USAGE, "an unknown option of an index", "\"%s\" is not a %s", option, kind->option);
    pf_hint(err, "choose one of %s%s", all, index == ST_INDEX_TEXT ? ", standard-folding or LANGUAGE-folding" : "");
    return SLUICE_USAGE;
}

static sluice_status check_property(const struct kind_rules *kind, const st_property *property, sluice_error *err)
{
    if (st_property_is_hidden(property))
        return pf_fail(err, SLUICE_USAGE, "a hidden property cannot be indexed");
    if (kind->accepts(property->type))
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "a property does not suit the kind of index",
                    "a %s index cannot be on \"%s\", which has type %s", kind->name, property->name,
                    st_type_name(property->type));
    if (kind->accepts == is_vector && is_number_list(property->type))
        pf_hint(err, "change its type to vector<N> in the output of `sluice schema show GRAPH`, and run `sluice schema "
                     "apply GRAPH FILE`; a search with --on needs no index");
    else
        pf_hint(err, "a %s index needs a property of %s%s", kind->name, kind->option ? "type " : "", kind->types);
    return SLUICE_USAGE;
}

sluice_status st_index_define(const st_type_def *type, st_index_kind kind, const uint32_t *properties, uint32_t count,
                              const char *option, st_index_def *ret_def, sluice_error *err)
{
    const struct kind_rules *own = &rules[kind];
    if (count == 0 || count > own->properties) {
        pf_fail(err, SLUICE_USAGE, "a %s index cannot have %u properties", own->name, count);
        if (own->properties == 1)
            pf_hint(err, "declare one index for each property");
        else
            pf_hint(err, "name 1 to %u properties", own->properties);
        return SLUICE_USAGE;
    }
    *ret_def = (st_index_def){.kind = kind, .count = count};
    for (uint32_t i = 0; i < count; i++) {
        PF_ASSERT(properties[i] < type->property_count);
        PF_TRY(check_property(own, &type->properties[properties[i]], err));
        for (uint32_t k = 0; k < i; k++)
            if (properties[k] == properties[i])
                return pf_fail_private(err, SLUICE_USAGE, "an index names a property twice", "\"%s\" appears twice",
                                       type->properties[properties[i]].name);
        ret_def->properties[i] = properties[i];
    }
    return st_index_find_option(kind, option, &ret_def->option, err);
}

sluice_status st_index_define_search(const st_type_def *type, st_index_kind kind, const uint32_t *properties,
                                     uint32_t count, const char *option, st_index_def *ret_def, sluice_error *err)
{
    if (kind != ST_INDEX_VECTOR || count != 1 || !is_number_list(type->properties[properties[0]].type))
        return st_index_define(type, kind, properties, count, option, ret_def, err);
    *ret_def = (st_index_def){.kind = kind, .properties = {properties[0]}, .count = 1};
    return st_index_find_option(kind, option, &ret_def->option, err);
}

const char *st_index_label(const st_type_def *type, const st_index_def *def, uint32_t index)
{
    const char *label = def->labels;
    if (!*label)
        return index == 0 && st_type_label_count(type) == 1 ? st_type_label(type, 0) : NULL;
    for (; *label && index > 0; index--)
        label += strlen(label) + 1;
    return *label ? label : NULL;
}

sluice_status st_index_add_label(st_index_def *def, const char *label, size_t length, sluice_error *err)
{
    char *end = def->labels;
    if (!st_label_is_valid(label, length))
        return pf_fail(err, SLUICE_INVALID_NAME, "a label has 1 to 255 bytes and no control characters");
    for (; *end; end += strlen(end) + 1)
        if (strlen(end) == length && memcmp(end, label, length) == 0)
            return SLUICE_OK;
    if ((size_t)(end - def->labels) + length + 2 > sizeof def->labels)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the labels of an index have more than %zu bytes",
                       sizeof def->labels - 2);
    memcpy(end, label, length);
    return SLUICE_OK;
}

void st_index_take_labels(const st_type_def *type, st_index_def *def, const st_type_def *owner,
                          const st_index_def *source)
{
    const char *first = st_index_label(owner, source, 0);
    memset(def->labels, 0, sizeof def->labels);
    if (st_index_label(owner, source, 1))
        memcpy(def->labels, source->labels, sizeof def->labels);
    else if (first && (st_type_label_count(type) != 1 || !st_type_has_label(type, first)))
        memcpy(def->labels, first, strlen(first) + 1);
}

bool st_index_same(const st_type_def *a, const st_index_def *one, const st_type_def *b, const st_index_def *two)
{
    if (!one || !two)
        return one == two;
    bool same = one->kind == two->kind && one->count == two->count && one->option == two->option &&
                one->derived == two->derived && one->dimensions == two->dimensions && one->strings == two->strings &&
                memcmp(one->labels, two->labels, sizeof one->labels) == 0;
    for (uint32_t i = 0; same && i < one->count; i++)
        same = a->properties[one->properties[i]].id == b->properties[two->properties[i]].id;
    return same;
}

const st_index_def *st_type_find_index(const st_type_def *type, const char *name)
{
    for (uint32_t i = 0; type && i < type->index_count; i++)
        if (strcmp(type->indexes[i].name, name) == 0)
            return &type->indexes[i];
    return NULL;
}

uint32_t st_index_dimensions(const st_type_def *type, const st_index_def *def)
{
    return def->dimensions ? def->dimensions : st_vector_length(type->properties[def->properties[0]].type);
}

const st_index_def *st_type_sorted_index(const st_type_def *type, uint32_t property)
{
    for (uint32_t i = 0; i < type->index_count; i++)
        if (type->indexes[i].kind == ST_INDEX_SORTED && type->indexes[i].properties[0] == property &&
            is_ordered(type->properties[property].type))
            return &type->indexes[i];
    return NULL;
}

bool st_schema_has_indexes(const st_schema *schema)
{
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (schema->types[i].index_count > 0)
            return true;
    return false;
}

sluice_status st_type_add_index(st_type_def *type, const char *name, const st_index_def *def, sluice_error *err)
{
    PF_ASSERT(st_name_is_valid(name, strlen(name), false) && !st_type_find_index(type, name));
    if (type->index_count == ST_SCHEMA_INDEXES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a type has at most %u indexes", ST_SCHEMA_INDEXES_MAX);
    PF_TRY(PF_RESIZE(type->indexes, (size_t)type->index_count + 1, err));
    uint32_t at = type->index_count++;
    for (; at > 0 && strcmp(type->indexes[at - 1].name, name) > 0; at--)
        type->indexes[at] = type->indexes[at - 1];
    type->indexes[at] = *def;
    (void)snprintf(type->indexes[at].name, sizeof def->name, "%s", name);
    return SLUICE_OK;
}

void st_type_drop_index(st_type_def *type, const st_index_def *def)
{
    const size_t at = (size_t)(def - type->indexes);
    PF_ASSERT(at < type->index_count);
    memmove(type->indexes + at, def + 1, (--type->index_count - at) * sizeof *def);
}
