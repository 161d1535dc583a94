/*
 * Labels and hidden properties (labels.h).
 */
#include "store/schema/labels.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/schema/pattern_ids.h"
#include <stdlib.h>
#include <string.h>

bool st_label_is_valid(const char *label, size_t length)
{
    if (length < 1 || length > 255 || !st_utf8_is_valid(label, length))
        return false;
    for (size_t at = 0; at < length;) {
        uint32_t point;
        at += st_utf8_get(label + at, length - at, &point);
        if (point < 0x20 || (point >= 0x7F && point <= 0x9F))
            return false;
    }
    return true;
}

/* ---- sets ---- */

static int compare_label(const void *label, const void *item)
{
    const char *const *name = item;
    return strcmp(label, *name);
}

static uint32_t lower_bound(const st_labels *labels, const char *label)
{
    return (uint32_t)pf_items_lower_bound(labels->names, labels->count, sizeof(char *), label, compare_label);
}

bool st_labels_has(const st_labels *labels, const char *label)
{
    uint32_t at = lower_bound(labels, label);
    return at < labels->count && strcmp(labels->names[at], label) == 0;
}

sluice_status st_labels_add(st_labels *labels, const char *label, sluice_error *err)
{
    if (st_labels_has(labels, label))
        return SLUICE_OK;
    if (labels->count == ST_LABELS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a type would have more than %u labels", ST_LABELS_MAX);
    uint32_t at = lower_bound(labels, label);
    char **names = realloc(labels->names, ((size_t)labels->count + 1) * sizeof *names);
    if (!names)
        return pf_fail_memory(err);
    labels->names = names;
    char *copy = strdup(label);
    if (!copy)
        return pf_fail_memory(err);
    memmove(names + at + 1, names + at, (labels->count++ - at) * sizeof *names);
    names[at] = copy;
    return SLUICE_OK;
}

void st_labels_free(st_labels *labels)
{
    for (uint32_t i = 0; i < labels->count; i++)
        free(labels->names[i]);
    free(labels->names);
    *labels = (st_labels){0};
}

/* ---- types ---- */

bool st_type_has_label(const st_type_def *type, const char *label)
{
    return type->labeled ? st_labels_has(&type->labels, label) : strcmp(type->name, label) == 0;
}

bool st_type_may_have_label(const st_type_def *type, const char *label)
{
    return st_type_has_label(type, label) || st_labels_has(&type->other_labels, label) || (type->edge && type->shared);
}

bool st_type_has_same_labels(const st_type_def *a, const st_type_def *b)
{
    bool same = st_type_label_count(a) == st_type_label_count(b);
    for (uint32_t i = 0; same && i < st_type_label_count(a); i++)
        same = strcmp(st_type_label(a, i), st_type_label(b, i)) == 0;
    return same;
}

bool st_type_same_labels(const st_type_def *a, const st_type_def *b)
{
    return a->labeled == b->labeled && (!a->labeled || st_type_has_same_labels(a, b));
}

void st_type_normalize_labels(st_type_def *type)
{
    if (type->labels.count == 1 && strcmp(type->labels.names[0], type->name) == 0) {
        st_labels_free(&type->labels);
        type->labeled = false;
    }
}

sluice_status st_type_inherit_labels(st_type_def *type, const st_type_def *older, sluice_error *err)
{
    int at = st_type_find_property(older, ST_PROPERTY_LABELS);
    if (at < 0 || st_type_find_property_id(type, older->properties[at].id) < 0)
        return SLUICE_OK;
    uint32_t own = st_type_label_count(older);
    for (uint32_t i = 0; i < own + older->other_labels.count; i++) {
        const char *label = i < own ? st_type_label(older, i) : older->other_labels.names[i - own];
        if (!st_type_has_label(type, label))
            PF_TRY(st_labels_add(&type->other_labels, label, err));
    }
    return SLUICE_OK;
}

/* ---- hidden properties ---- */

const st_hidden *st_hidden_find(const char *name)
{
    static const st_hidden hidden[] = {{ST_PROPERTY_ID, ST_INT64, false},
                                       {ST_PROPERTY_LABELS, ST_LIST_OF(ST_STRING), true},
                                       {ST_PROPERTY_LABEL, ST_STRING, false},
                                       {ST_PROPERTY_TWINS, ST_LIST_OF(ST_INT64), true},
                                       {ST_PROPERTY_EXTRA, ST_JSON, true}};
    for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
        if (strcmp(name, hidden[i].name) == 0)
            return &hidden[i];
    return NULL;
}

static bool is_plain(const st_property *property)
{
    return !property->default_value.present && !property->initial.present && !property->renamed_from &&
           !property->minimum.present && !property->maximum.present && !property->has_min_length &&
           !property->has_max_length && !property->pattern && property->enumeration_count == 0;
}

const char *st_type_check_labels(const st_type_def *type)
{
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *property = &type->properties[i];
        const st_hidden *hidden = st_hidden_find(property->name);
        if (hidden && (property->type != hidden->type || property->nullable != hidden->nullable || !is_plain(property)))
            return "the hidden properties are \"_id\": \"int64\", \"_labels\": \"list<string>?\" and \"_extra\": "
                   "\"json?\", without defaults or checks";
    }
    int id = st_type_find_property(type, ST_PROPERTY_ID);
    bool per_row = st_type_find_property(type, ST_PROPERTY_LABELS) >= 0;
    if (id >= 0 && (type->key_count != 1 || type->key[0] != (uint32_t)id))
        return "\"_id\" must be the type's whole key";
    if ((st_type_find_property(type, ST_PROPERTY_LABEL) >= 0) != (type->edge && type->shared))
        return "a shared edge type, and no other type, has the property \"_label\": \"string\"";
    if (type->shared && st_type_label_count(type) > 0)
        return "a shared type has no label of its own";
    if (type->edge && (per_row || st_type_label_count(type) != !type->shared))
        return "an edge type has exactly one label";
    if (type->other_labels.count > 0 && !per_row)
        return "\"other_labels\" needs the property \"_labels\": \"list<string>?\"";
    for (uint32_t i = 0; i < type->other_labels.count; i++)
        if (st_type_has_label(type, type->other_labels.names[i]))
            return "\"other_labels\" repeats one of the type's labels";
    return NULL;
}
