/*
 * The labels of imported nodes (store/schema/labels.h).
 *
 * A new type gets its name and the labels that all of its rows have. If rows have further ones, the type lists those as
 * other_labels, and its mappings give each row its labels. Texts that are no labels, or too many, remain only a property.
 *
 * The column :LABEL of neo4j-admin states all labels of a row. So it is no property as well, unless an earlier import made it one, and
 * a type that is only named after an id space does not have that name as a label.
 */
#include "store/schema/labels.h"
#include "ops/input/import/survey.h"
#include "store/schema/grow.h"
#include "store/schema/scope.h"

#define TEXTS_MAX 256u /* different ones in the label column of a group */

/* Takes the next label off "A;B", ":A:B", "biolink:A|biolink:B" or ["A","B"]; false at the end. */
static bool next_label(wk_name text, size_t *at, wk_name *ret_label)
{
    const bool list = text.length > 0 && text.text[0] == '[';
    const char *between = list ? "[]\", \t\r\n" : text.length > 0 && text.text[0] == ':' ? ":" : ";| ";
    const char *stops = list ? "\"" : between[0] == ':' ? ":" : ";|";
    while (*at < text.length && strchr(between, text.text[*at]))
        ++*at;
    if (text.length - *at > 8 && memcmp(text.text + *at, "biolink:", 8) == 0)
        *at += 8;
    size_t start = *at;
    while (*at < text.length && !strchr(stops, text.text[*at]))
        ++*at;
    *ret_label = (wk_name){text.text + start, *at - start};
    return *at > start;
}

wk_name imp_first_label(const wk_cell *cell)
{
    wk_name label;
    (void)next_label((wk_name){cell->text, cell->length}, &(size_t){0}, &label); /* or it is empty */
    return label;
}

sluice_status imp_add_labels(wk_name text, st_labels *labels, bool *ret_fits, sluice_error *err)
{
    char copy[256];
    wk_name label;
    for (size_t at = 0; *ret_fits && next_label(text, &at, &label);) {
        *ret_fits = st_label_is_valid(label.text, label.length) && labels->count < ST_LABELS_MAX;
        if (*ret_fits) {
            *(char *)mempcpy(copy, label.text, label.length) = '\0';
            PF_TRY(st_labels_add(labels, copy, err));
        }
    }
    return SLUICE_OK;
}

sluice_status imp_note_labels(imp_job *job, imp_group *group, const wk_cell *cell, sluice_error *err)
{
    const wk_name text = cell->kind > WK_CELL_NULL ? (wk_name){cell->text, cell->length} : (wk_name){"", 0};
    imp_text **at = &group->label_texts;
    uint32_t count = 0;
    if (group->has_many_labels)
        return SLUICE_OK;
    for (; *at; at = &(*at)->next, count++)
        if (imp_equals(text, (*at)->text))
            return SLUICE_OK;
    group->has_many_labels = count == TEXTS_MAX || text.length > 4096;
    if (group->has_many_labels)
        return SLUICE_OK;
    IMP_NEW(job, *at, 1);
    (*at)->text = imp_format(job, "%.*s", (int)text.length, text.text);
    return SLUICE_OK;
}

static bool text_has(const char *text, const char *label)
{
    wk_name found;
    for (size_t at = 0; next_label((wk_name){text, strlen(text)}, &at, &found);)
        if (imp_equals(found, label))
            return true;
    return false;
}

static bool all_rows_have(const imp_inference *in, const imp_type *type, const char *label)
{
    bool all = !type->implied;
    IMP_EACH (const imp_group, group, in->groups) {
        all &= group->type != type || group->label_texts || group->rows == 0;
        IMP_EACH (const imp_text, text, group->type == type ? group->label_texts : NULL)
            all &= text_has(text->text, label);
    }
    return all;
}

bool imp_states_labels(const imp_group *group)
{
    const uint32_t column = group->source->layout.labels[0];

    if (group->edge || column == IMP_NONE)
        return false;
    const wk_heading heading = imp_heading_of(group->source->table, column);
    return imp_has_word(&heading, "LABEL") && heading.name.length == 0;
}

/* Is the group's type named by :ID(T), and not by TYPE=FILE, :ID{label:T} or a label? */
static bool is_named_after_space(const imp_group *group)
{
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count; i++)
        if (strstr(table->columns[i].heading, "{label:") || strstr(table->columns[i].heading, ",label:"))
            return false;
    return group->source->type && !table->given.type[0];
}

/* Of a new type. */
static bool has_name_as_label(const imp_inference *in, const imp_type *type)
{
    IMP_EACH (const imp_group, group, in->groups)
        if (group->type == type && !(imp_states_labels(group) && is_named_after_space(group)))
            return true;
    return type->implied || !type->keeps_label || !type->first;
}

/* Do all rows of a new type have the label? */
static bool is_own_label(const imp_inference *in, const imp_type *type, const char *label)
{
    return (strcmp(label, type->name) == 0 && has_name_as_label(in, type)) || all_rows_have(in, type, label);
}

static void put_labels(const imp_inference *in, st_json *json, const imp_type *type, const st_labels *labels, bool own)
{
    op_put_array(json, own ? "labels" : "other_labels");
    for (uint32_t i = 0; i < labels->count; i++)
        if (own == is_own_label(in, type, labels->names[i]))
            st_json_text(json, labels->names[i]);
    st_json_array_end(json);
}

/* With `own`, only the labels that all of its rows have count. */
static bool holds_labels(const st_type_def *type, const char *text, bool own)
{
    char copy[256];
    wk_name label;
    for (size_t at = 0; next_label((wk_name){text, strlen(text)}, &at, &label);) {
        (void)snprintf(copy, sizeof copy, "%.*s", (int)label.length, label.text);
        if (!(own ? st_type_has_label : st_type_may_have_label)(type, copy))
            return false;
    }
    return true;
}

const char *imp_type_of_labels(const imp_job *job, const imp_group *group, const char *first)
{
    const st_schema *base = group->edge || job->options.mode == CO_LOAD_INSERT ? NULL : job->base;
    const st_type_def *named = base ? st_schema_find(base, first) : NULL;

    /* A type without st_label_column may have its rows' further labels only as a property. */
    if (!base || (named && (holds_labels(named, group->label.text, false) ||
                            (!st_type_stores_labels(named) && st_type_find_property(named, "label") >= 0))))
        return first;
    for (const st_type_def *type = base->types; type < base->types + base->type_count && !type->edge; type++)
        if (text_has(group->label.text, type->name) && holds_labels(type, group->label.text, false) &&
            !st_has_generated_key(type))
            return type->name;
    return first;
}

sluice_status imp_allow_labels(const imp_group *group, st_schema *schema, sluice_error *err)
{
    st_labels labels = {0};
    sluice_status status = SLUICE_OK;
    IMP_EACH (const imp_text, text, group->label_texts)
        PF_GOTO(status, done, imp_add_labels((wk_name){text->text, strlen(text->text)}, &labels, &(bool){true}, err));
    for (uint32_t i = 0; i < labels.count; i++)
        PF_GOTO(status, done, st_schema_allow_label(schema, group->type->known->table, labels.names[i], err));
done:
    st_labels_free(&labels);
    return status;
}

static bool gains_labels(const imp_inference *in, const imp_type *type)
{
    bool gains = false, fits = imp_evolves(in->job);
    IMP_EACH (const imp_group, group, in->groups)
        IMP_EACH (const imp_text, text, group->type == type ? group->label_texts : NULL) {
            wk_name label;
            for (size_t at = 0; next_label((wk_name){text->text, strlen(text->text)}, &at, &label);)
                fits &= !group->has_many_labels && st_label_is_valid(label.text, label.length);
            gains |= !holds_labels(type->known, text->text, true);
        }
    return gains && fits;
}

/* Can the graph's type store all labels of the group's rows? */
static bool fits_known_labels(const imp_group *group)
{
    const imp_type *type = group->type;
    bool fits = !group->has_many_labels;

    IMP_EACH (const imp_text, text, group->label_texts)
        fits &= type->has_row_labels || holds_labels(type->known, text->text, true);
    return fits;
}

/* A label that all rows of the first import had belongs to the type, so a later row cannot lack it. */
static void check_known_labels(imp_job *job, const imp_group *group)
{
    const imp_type *type = group->type;

    IMP_EACH (const imp_text, text, group->label_texts)
        for (uint32_t i = 0; i < st_type_label_count(type->known); i++) {
            const char *label = st_type_label(type->known, i);
            if (text_has(text->text, label) || strcmp(label, type->name) == 0)
                continue;
            op_warn(job->call, OP_WARN_READING_CHANGED,
                    "warning: %s: the rows with the labels \"%s\" also get the label %s, as all nodes of type %s do; "
                    "put them in a file of their own, as another type",
                    group->source->table->given.path, text->text, label, type->name);
            return;
        }
}

/* Once the labels of a type are stored as such. */
static void drop_stated_labels(const imp_inference *in, const imp_type *type)
{
    IMP_EACH (const imp_group, group, in->groups) {
        if (group->type != type || !imp_states_labels(group))
            continue;
        imp_property *property = group->fields[group->source->layout.labels[0]].property;
        if (!property || (type->known && st_type_find_property(type->known, property->name) >= 0))
            continue;
        property->dropped = !type->known || fits_known_labels(group);
        if (type->known)
            check_known_labels(in->job, group);
    }
}

static sluice_status put_shared_labels(const imp_inference *in, const imp_type *type, st_json *json, sluice_error *err)
{
    st_labels labels = {0};
    sluice_status status = SLUICE_OK;
    IMP_EACH (const imp_group, group, in->groups)
        if (group->type == type)
            PF_GOTO(status, done,
                    imp_add_labels((wk_name){group->label.text, group->label.length}, &labels, &(bool){true}, err));
    op_put_bool(json, "shared", true);
    st_labels_write(json, "other_labels", &labels);
done:
    st_labels_free(&labels);
    return status;
}

sluice_status imp_find_labels(imp_inference *in, imp_type *type, st_json *json, sluice_error *err)
{
    st_labels labels = {0};
    bool fits = !type->edge && type->keeps_label && !in->job->schema_only;
    sluice_status status = SLUICE_OK;
    if (type->shares_nodes) {
        type->has_row_labels = true;
        return json ? put_shared_labels(in, type, json, err) : SLUICE_OK;
    }
    if (!fits || type->known) {
        type->has_row_labels = fits && (st_type_stores_labels(type->known) || gains_labels(in, type));
        if (fits)
            drop_stated_labels(in, type);
        return SLUICE_OK;
    }
    IMP_EACH (const imp_group, group, in->groups)
        if (group->type == type && group->source->table->sampled)
            PF_TRY(imp_need_all_rows(in->job, err));
    const bool has_name = has_name_as_label(in, type);
    if (has_name)
        PF_GOTO(status, done, st_labels_add(&labels, type->name, err));
    IMP_EACH (const imp_group, group, in->groups) {
        fits &= group->type != type || !group->has_many_labels;
        IMP_EACH (const imp_text, text, group->type == type ? group->label_texts : NULL)
            PF_GOTO(status, done, imp_add_labels((wk_name){text->text, strlen(text->text)}, &labels, &fits, err));
    }
    for (uint32_t i = 0; fits && i < labels.count; i++)
        type->has_row_labels |= !is_own_label(in, type, labels.names[i]);
    if (fits)
        drop_stated_labels(in, type);
    if (json && fits && (labels.count > 1 || !has_name))
        put_labels(in, json, type, &labels, true);
    if (json && type->has_row_labels)
        put_labels(in, json, type, &labels, false);
done:
    st_labels_free(&labels);
    return status;
}

static bool is_declared_with(const imp_inference *in, const imp_type *type, const char *label)
{
    if (type->known)
        return st_type_has_label(type->known, label);
    return !type->shares_nodes && is_own_label(in, type, label);
}

/* Does a row of `holder`, with this text in its label column, need the required properties of `type`? It does if it has all labels of
 * that type, unless `holder` is declared with all of them (store/rules/rule_properties.c). */
static bool falls_under(const imp_inference *in, const imp_type *holder, const char *text, const imp_type *type)
{
    const char *first_row = type->keeps_label && type->first->label_texts ? type->first->label_texts->text : "";
    bool is_exempt = is_declared_with(in, holder, type->name);
    wk_name next;

    for (size_t at = 0; next_label((wk_name){first_row, strlen(first_row)}, &at, &next);) {
        const char *label = imp_format(in->job, "%.*s", (int)next.length, next.text);
        if (!is_declared_with(in, type, label) || is_declared_with(in, holder, label))
            continue;
        if (!text_has(text, label))
            return false;
        is_exempt = false;
    }
    return !is_exempt;
}

/* Is there a row without this property for each text of the label column? Values are counted only for the whole group. */
static bool lacks_property(const imp_group *group, const char *name)
{
    const uint32_t column = imp_column_of(group, imp_property_find(group->type, name));
    const uint64_t count = column == IMP_NONE ? 0 : group->fields[column].values.count;
    const st_type_def *known = group->type->known;
    const int declared = known ? st_type_find_property(known, name) : -1;

    if (declared >= 0 && known->properties[declared].default_value.present)
        return false;
    return count == 0 || (count < group->rows && !group->label_texts->next);
}

static void mark_missing_properties(const imp_inference *in, const imp_group *group, const char *text)
{
    wk_name label;

    for (size_t at = 0; next_label((wk_name){text, strlen(text)}, &at, &label);) {
        const imp_type *type = imp_type_find(in, imp_format(in->job, "%.*s", (int)label.length, label.text), false);
        if (!type || type == group->type || type->known || type->shares_nodes || !type->first)
            continue;
        IMP_EACH (imp_property, property, type->properties) {
            if (property->is_missing_elsewhere || !lacks_property(group, property->name))
                continue;
            if (!falls_under(in, group->type, text, type))
                break;
            property->is_missing_elsewhere = true;
        }
    }
}

void imp_find_missing_elsewhere(imp_inference *in)
{
    const imp_job *job = in->job;
    const bool is_open =
        (job->base && job->base->open) || imp_option(job, "open")->given || imp_option(job, "shared-types")->given;
    const bool stores_every_row = !job->options.skip_bad_rows && job->options.mode != CO_LOAD_UPSERT;

    /* An import that might succeed with the required property keeps it, since programs rely on that schema. */
    if (!is_open || !stores_every_row)
        return;
    IMP_EACH (const imp_group, group, in->groups)
        IMP_EACH (const imp_text, text, group->type->has_row_labels ? group->label_texts : NULL)
            mark_missing_properties(in, group, text->text);
}

sluice_status imp_put_row_labels(const st_type_def *type, const wk_cell *cell, pf_buffer *text, sluice_error *err)
{
    st_labels labels = {0};
    bool fits = true;
    st_json json;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_GOTO(status, done, st_labels_add(&labels, st_type_label(type, i), err));
    if (cell->kind > WK_CELL_NULL)
        PF_GOTO(status, done, imp_add_labels((wk_name){cell->text, cell->length}, &labels, &fits, err));
    if (!fits) { /* for the loader to refuse, with its line */
        status = pf_buffer_append_text(text, "[\"\"]", err);
    } else if (labels.count > st_type_label_count(type)) {
        st_json_begin(&json, text);
        st_labels_write(&json, NULL, &labels);
        status = st_json_end(&json, false, err);
    }
done:
    st_labels_free(&labels);
    return status;
}
