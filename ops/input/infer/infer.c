/*
 * Runs the steps of inference, writes their result as a plan, and reports it.
 */
#include "ops/input/infer/infer.h"
#include "ops/input/import/links.h"
#include "ops/input/import/value_formats.h"
#include "ops/input/infer/type_list.h"
#include "store/schema/labels.h"
#include <inttypes.h>

#define SAMPLE_ROWS 10000

static bool has_key(const imp_inference *in, const imp_type *type)
{
    return type->key_count && imp_is_stored(type->key[0]) &&
           (!type->undecided || type->referenced || !in->job->schema_only);
}

static void find_several_pairs(const imp_inference *in)
{
    IMP_EACH (const imp_group, group, in->groups)
        IMP_EACH (const imp_pair, pair, group->pairs) {
            const imp_pair *first = group->type->first->pairs;
            group->type->has_several_pairs |= pair->ends[0] != first->ends[0] || pair->ends[1] != first->ends[1];
        }
}

/* A label keeps its name if it joins one pair of node types and no other type has that name. */
static void name_pair(imp_inference *in, const imp_type *type, imp_pair *pair)
{
    const st_schema *base = in->job->base;
    const char *full = imp_format(in->job, "%s_%s_%s", pair->ends[0]->name, type->name, pair->ends[1]->name);
    bool plain = !type->shared && !type->has_several_pairs && !imp_type_find(in, type->name, false) &&
                 !(base && st_schema_find(base, full));

    if (base && type->known)
        plain = pair->ends[0]->known == &base->types[type->known->from] &&
                pair->ends[1]->known == &base->types[type->known->to];
    pair->name = plain ? type->name : full;
}

/* ---- the schema ---- */

/* A column without values is a string only until --evolve finds some. */
static void put_provisional(st_json *json, const imp_type *type)
{
    bool any = false;

    IMP_EACH (const imp_property, property, type->properties) {
        if (!imp_is_stored(property) || property->declared || property->values.count > 0 ||
            property->values.unnatural || !imp_is_nullable(type, property))
            continue;
        if (!any)
            op_put_array(json, "inferred");
        any = true;
        st_json_text(json, property->name);
    }
    if (any)
        st_json_array_end(json);
}

static void put_properties(imp_inference *in, st_json *json, const imp_type *type)
{
    if (type)
        put_provisional(json, type);
    op_put_object(json, "properties");
    IMP_EACH (const imp_property, property, type ? type->properties : NULL) {
        bool nullable = type->implied || imp_is_nullable(type, property) || property->is_missing_elsewhere;
        for (uint32_t i = 0; i < type->key_count; i++)
            nullable &= type->key[i] != property;
        if (imp_is_stored(property))
            op_put_text(json, property->name,
                        imp_format(in->job, "%s%s", st_type_name(property->type), nullable ? "?" : ""));
    }
    if (type && type->shared)
        op_put_text(json, ST_PROPERTY_LABEL, "string");
    if (type && type->has_row_labels)
        (void)imp_plan_allow_labels(json);
    st_json_object_end(json);
    st_json_object_end(json);
}

static void put_key(st_json *json, const imp_type *type)
{
    op_put_array(json, "key");
    for (uint32_t i = 0; type && i < type->key_count; i++)
        st_json_text(json, type->key[i]->name);
    if (type && type->shared)
        st_json_text(json, ST_PROPERTY_LABEL);
    st_json_array_end(json);
}

static sluice_status put_edge_type(imp_inference *in, st_json *json, const char *name, const char *from, const char *to,
                                   const char *label, const imp_type *type, sluice_error *err)
{
    imp_key *added;
    PF_TRY(imp_key_set(in->job, &(wk_cell){WK_CELL_BARE, name, strlen(name)}, ST_STRING, err));
    PF_TRY(imp_key_add(in->job, in->job->sets, &added, err));
    if (!added || (in->job->base && st_schema_find(in->job->base, name)))
        return SLUICE_OK;
    op_put_object(json, name);
    op_put_text(json, "from", from);
    op_put_text(json, "to", to);
    if (type && type->shared)
        op_put_bool(json, "shared", true);
    else if (label && strcmp(name, label) != 0 && !in->job->schema_only)
        op_put_text(json, "label", label);
    if (type ? type->keyed : imp_mode_needs_key(in->job))
        put_key(json, type);
    put_properties(in, json, type);
    return SLUICE_OK;
}

static sluice_status put_schema(imp_inference *in, st_json *json, sluice_error *err)
{
    op_put_object(json, "schema");
    if (in->job->choices.opens)
        op_put_bool(json, "open", true);
    if (in->job->choices.shares_types)
        op_put_bool(json, "shared_types", true);
    if (in->job->shared_labels.count > 0)
        st_labels_write(json, "shared_labels", &in->job->shared_labels);
    op_put_object(json, "nodes");
    imp_put_growth(in->job, json, false);
    IMP_EACH (imp_type, type, in->types) {
        if (type->edge || type->known)
            continue;
        op_put_object(json, type->name);
        PF_TRY(imp_find_labels(in, type, json, err));
        if (has_key(in, type))
            put_key(json, type);
        put_properties(in, json, type);
    }
    st_json_object_end(json);
    op_put_object(json, "edges");
    imp_put_growth(in->job, json, true);
    in->job->sets++; /* of the names written */
    IMP_EACH (const imp_group, group, in->groups) {
        const imp_type *type = group->type;
        IMP_EACH (const imp_pair, pair, group->pairs)
            PF_TRY(
                put_edge_type(in, json, pair->name, pair->ends[0]->name, pair->ends[1]->name, type->name, type, err));
        IMP_EACH (const imp_property, p, type->properties)
            IMP_EACH (const imp_link, link, in->links)
                if (link->property == p)
                    PF_TRY(put_edge_type(in, json, link->name, type->name, link->target->name, link->label, NULL, err));
    }
    st_json_object_end(json);
    st_json_object_end(json);
    return SLUICE_OK;
}

/* ---- mappings ---- */

static bool is_loaded(const imp_group *group, uint32_t column)
{
    const imp_field *field = &group->fields[column];
    if (field->property)
        return !field->property->dropped;
    return field->suffix && (!group->pairs || (!group->pairs->next && group->pairs->name == group->type->name));
}

/* `required`: the columns that must have values; NULL. `pair`: of edges; NULL. */
static void put_mapping_head(st_json *json, const imp_group *group, const char *type, const char *flag,
                             const imp_key_columns *required, const imp_pair *pair)
{
    const imp_source *source = group->source;
    const imp_column *columns = source->table->columns;
    uint32_t label = source->type ? IMP_NONE : source->layout.labels[group->edge];
    uint32_t marker = source->layout.mixed && !group->by_section ? source->layout.ends[1] : IMP_NONE;

    if (label != IMP_NONE && is_loaded(group, label) && !group->fields[label].property)
        label = IMP_NONE;
    st_json_object(json);
    op_put_text(json, "type", type);
    if (label != IMP_NONE || marker != IMP_NONE || required || group->section) {
        op_put_object(json, "where");
        if (group->section)
            op_put_text(json, columns[source->layout.section].name, group->section);
        const bool by_label = label != IMP_NONE && !(group->section && label == source->layout.section);
        if (by_label && group->type->shared)
            op_put_bool(json, columns[label].name, true);
        else if (by_label)
            op_put_text(json, columns[label].name, group->label.kind == WK_CELL_NULL ? NULL : group->label.text);
        if (marker != IMP_NONE && marker != label)
            op_put_json(json, columns[marker].name, group->edge ? "true" : NULL);
        for (uint32_t i = 0; required && i < required->count; i++)
            if (required->columns[i] != label)
                op_put_bool(json, columns[required->columns[i]].name, true);
        st_json_object_end(json);
    }
    if (flag)
        op_put_bool(json, flag, true);
    for (int end = 0; pair && end < 2; end++)
        if (pair->ends[end]->numbered)
            op_put_number(json, end ? "to_position" : "from_position", pair->ends[end]->first_position);
    if (group->type->has_row_labels && type == group->type->name && !flag && source->layout.labels[0] != IMP_NONE)
        op_put_text(json, "labels", columns[source->layout.labels[0]].name);
    if (pair && group->type->shared && label != IMP_NONE)
        op_put_text(json, "labels", columns[label].name);
}

static void end_mapping(st_json *json, bool distinct)
{
    st_json_object_end(json);
    if (distinct)
        op_put_bool(json, "distinct", true);
    st_json_object_end(json);
}

/* False if the group lacks one of the properties. */
static bool find_columns(const imp_group *group, imp_property *const *properties, uint32_t count,
                         imp_key_columns *ret_key)
{
    ret_key->count = count;
    for (uint32_t i = 0; i < count; i++) {
        ret_key->columns[i] = imp_column_of(group, properties[i]);
        if (ret_key->columns[i] == IMP_NONE)
            return false;
    }
    return true;
}

static void put_endpoint(imp_job *job, st_json *json, const imp_column *columns, const char *end, const imp_type *node,
                         const imp_key_columns *key)
{
    if (key->count == 1) {
        op_put_text(json, end, columns[key->columns[0]].name);
        return;
    }
    for (uint32_t i = 0; i < key->count; i++)
        op_put_text(json, imp_format(job, "%s.%s", end, node->key[i]->name), columns[key->columns[i]].name);
}

static void put_link_mappings(imp_job *job, st_json *json, const imp_group *group, const imp_link *link)
{
    const imp_column *columns = group->source->table->columns;
    imp_key_columns from, to;

    if (!find_columns(group, link->source->key, link->source->key_count, &from))
        return;
    if (link->member_count > 0 ? !find_columns(group, link->members, link->member_count, &to)
                               : !find_columns(group, &link->property, 1, &to))
        return;
    if (link->target->implied && !link->column) {
        put_mapping_head(json, group, link->target->name, "if_missing", &to, NULL);
        op_put_text(json, "items", imp_form_text(job, link->form ? link->form : (char)IMP_FORM_ONE));
        op_put_object(json, "columns");
        op_put_text(json, link->target->key[0]->name, columns[to.columns[0]].name);
        end_mapping(json, false);
    }
    put_mapping_head(json, group, link->name, NULL, &to, NULL);
    if (!link->form && (link->label || link->member_count > 0))
        op_put_bool(json, "link", true);
    if (from.count == 0)
        op_put_bool(json, "from_row", true);
    if (link->form)
        op_put_text(json, "items", imp_form_text(job, link->form));
    if (link->column)
        op_put_text(json, "to_column", link->column);
    if (group->source->table->choices.omits_dangling && link->target->key_count == 1 &&
        imp_is_stored(link->target->key[0]) && (link->column || !link->target->implied))
        op_put_bool(json, "omit_dangling", true);
    op_put_object(json, "columns");
    put_endpoint(job, json, columns, "from", link->source, &from);
    put_endpoint(job, json, columns, "to", link->target, &to);
    end_mapping(json, group->source->table->choices.drops_duplicates);
}

static void put_mappings(imp_inference *in, st_json *json, const imp_group *group)
{
    const imp_table *table = group->source->table;
    const imp_type *type = group->type;
    const imp_pair nodes = {.name = type->name}, *first = group->pairs ? group->pairs : &nodes;
    bool distinct = table->choices.drops_duplicates;

    for (int end = 0; group->pairs && end < 2; end++) {
        bool implied = first->ends[end]->implied;
        IMP_EACH (const imp_pair, pair, first)
            implied &= pair->ends[end] == first->ends[end];
        if (!implied)
            continue;
        put_mapping_head(json, group, first->ends[end]->name, "if_missing", NULL, NULL);
        op_put_object(json, "columns");
        op_put_text(json, first->ends[end]->key[0]->name, table->columns[group->ends[end]].name);
        end_mapping(json, false);
    }
    IMP_EACH (const imp_pair, pair, first) {
        put_mapping_head(json, group, pair->name, first->next ? "by_endpoints" : NULL, NULL,
                         group->pairs ? pair : NULL);
        op_put_object(json, "columns");
        for (uint32_t i = 0; i < table->count; i++) {
            const imp_field *field = &group->fields[i];
            if (is_loaded(group, i))
                op_put_text(json,
                            imp_format(in->job, "%s%s", field->property ? field->property->name : "", field->suffix),
                            table->columns[i].name);
        }
        end_mapping(json, distinct && !group->edge); /* equal edges are parallel edges */
    }
    IMP_EACH (const imp_link, link, in->links)
        if (link->source == type)
            put_link_mappings(in->job, json, group, link);
}

static void put_input(imp_inference *in, st_json *json, const imp_source *source)
{
    const imp_table *table = source->table;

    st_json_object(json);
    imp_plan_put_options(json, table);
    op_put_array(json, "ignore");
    for (uint32_t i = 0; i < table->count; i++) {
        bool used = false, skipped = false;
        for (uint32_t g = 0; g < source->group_count; g++) {
            const imp_group *group = source->groups[g];
            bool reads = is_loaded(group, i) || (!source->type && i == source->layout.labels[group->edge]);
            used |= reads;
            skipped |= !reads && group->fields[i].values.count > 0;
        }
        if (!used || skipped)
            st_json_text(json, table->columns[i].name);
    }
    st_json_array_end(json);
    op_put_array(json, "mappings");
    for (uint32_t g = 0; g < source->group_count; g++)
        put_mappings(in, json, source->groups[g]);
    st_json_array_end(json);
    st_json_object_end(json);
}

/* ---- the report ---- */

#define REPORT(in, ...) op_on_info((in)->job->call, imp_format((in)->job, __VA_ARGS__))

static void report_group(imp_inference *in, const imp_group *group, const char *indent)
{
    const imp_type *type = group->type;
    const imp_column *columns = group->source->table->columns;
    const char *key = "", *why = type->key_count && !imp_is_stored(type->key[0])
                                     ? "_row_id names them for the edges of the same load"
                                     : type->no_key;
    uint32_t count = 0;

    IMP_EACH (const imp_property, property, type->properties)
        count += imp_is_stored(property);
    const char *size = imp_format(in->job, "%u column%s", count, count == 1 ? "" : "s");
    if (type->shared)
        REPORT(in, "%sedges of all labels share one type for each pair of node types, %s", indent, size);
    IMP_EACH (const imp_pair, pair, type->shared ? NULL : group->pairs)
        REPORT(in, "%s%s: edges from %s to %s, %s besides %s and %s", indent, pair->name, pair->ends[0]->name,
               pair->ends[1]->name, size, columns[group->ends[0]].name, columns[group->ends[1]].name);
    for (uint32_t i = 0; i < type->key_count; i++)
        key = imp_format(in->job, "%s%s, ", key, type->key[i]->name);
    if (group->edge)
        return;
    if (!why && type->undecided)
        why = imp_format(in->job, "none is called id, key, %s_id or %sid (a file of edges has columns from and to)",
                         type->name, type->name);
    if (type->known)
        REPORT(in, "%s%s: nodes, as the graph has them", indent, type->name);
    else if (has_key(in, type))
        REPORT(in, "%s%s: nodes, key %s%s", indent, type->name, key, size);
    else
        REPORT(in, "%s%s: nodes without a key, %s%s%s", indent, type->name, size, why ? ": " : "", why ? why : "");
}

static void report_source(imp_inference *in, const imp_source *source)
{
    const imp_table *table = source->table;
    bool by_type = in->job->schema_only;
    char delimiter = table->dialect.delimiter;

    if (!by_type && table->format == WK_FORMAT_CSV)
        REPORT(in, "%s: delimiter %s, %s header row", table->given.path,
               delimiter == '\t' ? "tab" : imp_format(in->job, "'%c'", delimiter),
               table->dialect.no_header ? "no" : "with a");
    else if (!by_type)
        REPORT(in, "%s: %s", table->given.path, table->document ? "json" : table->dialect.format);
    if (table->format == WK_FORMAT_CSV && table->dialect.skip_lines)
        REPORT(in, "%s: the table starts on line %" PRIu64, table->given.path, (uint64_t)table->dialect.skip_lines + 1);
    if (table->format == WK_FORMAT_CSV && table->dialect.quote == '\'')
        REPORT(in, "%s: text is in single quotes", table->given.path);
    if (table->dialect.skip_blank_rows)
        REPORT(in, "%s: blank rows are skipped", table->given.path);
    if (table->dialect.skip_initial_space)
        REPORT(in, "%s: spaces after delimiters are skipped", table->given.path);
    for (uint32_t g = 0; g < source->group_count; g++) {
        const imp_group *group = source->groups[g];
        if (group->type->first != group && (by_type || (!group->edge && group->type->first->source == source)))
            continue;
        report_group(in, group, by_type ? "" : "  ");
        for (uint32_t i = 0; i < table->count; i++) {
            const imp_property *p = group->fields[i].property;
            if (p && imp_is_stored(p) && !imp_equals(imp_heading_of(table, i).name, p->name) &&
                strcmp(p->name, "id") != 0 && !(table->converted && table->columns[i].heading[0] == '~'))
                REPORT(in, "    column \"%s\" becomes %s", table->columns[i].heading, p->name);
        }
    }
}

/* The unvisited pages of a crawl are such nodes, but so is the other side of a bipartite graph. */
static void report_unmatched(imp_job *job, const imp_group *group, int end)
{
    const imp_table *table = group->source->table;
    const char *name = group->unmatched[end]->name, *other = group->pairs->ends[!end]->name;
    const char *type = group->type->name;
    char words[2][PF_WORD_BYTES];

    op_warn(job->call, OP_WARN_ENDPOINTS_DOUBTFUL,
            "warning: %s: column %s: no value is a key of %s, and --create-nodes adds them all to %s; to confirm "
            "that, add --endpoints %s; if they are another kind of node, add --endpoints %s",
            table->given.path, table->columns[group->ends[end]].name, name, name,
            pf_word(words[0], imp_format(job, "%s=%s,%s", type, end ? other : name, end ? name : other)),
            pf_word(words[1], imp_format(job, "%s=%s,%s", type, end ? other : "FROM_TYPE", end ? "TO_TYPE" : other)));
}

/* These may change the nodes and edges, so they come last. */
static void report_doubts(imp_inference *in)
{
    IMP_EACH (const imp_type, type, in->types)
        IMP_EACH (const imp_property, p, type->properties)
            if (p->suggested && !p->link && imp_is_stored(p))
                imp_suggest_link(in->job, p->suggested);
    IMP_EACH (const imp_type, type, in->types)
        imp_suggest_edges(in, type);
    IMP_EACH (const imp_group, group, in->groups) {
        const char *why_nodes = group->source->table->why_nodes;
        if (group->edge && group->doubt)
            op_warn(in->job->call, OP_WARN_KIND_DOUBTFUL, "%s", group->doubt);
        if (why_nodes && !group->edge && group == group->source->groups[0])
            op_warn(in->job->call, OP_WARN_EDGES_SUGGESTED, "%s", why_nodes);
        for (int end = 0; end < 2; end++)
            if (group->unmatched[end])
                report_unmatched(in->job, group, end);
    }
}

void imp_report_point_maps(imp_job *job)
{
    IMP_EACH (const imp_type, type, job->inference ? job->inference->types : NULL)
        IMP_EACH (const imp_property, p, type->properties)
            if (imp_is_stored(p) && p->type == ST_JSON && p->values.has_point)
                imp_warn_of_point_maps(job, type->name, p->name);
}

void imp_report(imp_job *job)
{
    imp_inference *in = job->inference;

    if (!in) /* the input had its schema */
        return;
    for (uint32_t i = 0; i < job->table_count; i++)
        report_source(in, &in->sources[i]);
    IMP_EACH (const imp_link, link, in->links)
        imp_report_link(job, link);
    imp_report_decisions(job);
    imp_report_edge_keys(in);
    IMP_EACH (const imp_type, type, in->types)
        if (type->implied)
            REPORT(in, "%s: nodes made from endpoints, key %s", type->name, type->key[0]->name);
    IMP_EACH (const imp_type, type, in->types)
        IMP_EACH (const imp_property, p, type->known || !type->first ? NULL : type->properties)
            if (imp_is_stored(p))
                imp_report_values(job, type, p);
    imp_report_point_maps(job);
    imp_end_value_report(job);
    report_doubts(in);
    imp_report_findings(job);
}

/* ---- options ---- */

/* A constraint gives a label its key, so --key for an input :LABEL=FILE is a mistake, with or without the colon. */
static sluice_status check_label_keys(imp_inference *in, sluice_error *err)
{
    IMP_EACH_CHOICE (choice, in->job, "key") {
        const char *name = choice->item + (choice->item[0] == ':');
        const char *label = imp_format(in->job, ":%.*s", (int)strcspn(name, "="), name);
        bool is_label = false, is_type = false;
        IMP_EACH (const imp_group, group, in->groups) {
            is_label |= strcmp(group->type->name, label) == 0;
            is_type |= imp_choice(in->job, "key", group->type->name) == choice->item + strcspn(choice->item, "=") + 1 &&
                       group->type->name[0] != ':';
        }
        if (!is_label || is_type || choice->origin == IMP_REMEMBERED)
            continue;
        pf_fail_private(err, SLUICE_USAGE, "an option fits no input",
                        "--key %s: the input %s names a label, not a type", choice->item, label);
        pf_hint(err,
                "a label gets its key from a uniqueness constraint; to declare a type with this key, write %s without "
                "the colon everywhere",
                label);
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

/* An option that applies to nothing is a mistake. */
static sluice_status check_choices(imp_inference *in, const char *field, const char *form, sluice_error *err)
{
    IMP_EACH_CHOICE (choice, in->job, field) {
        const char *item = choice->item, *value = item + strcspn(item, "=") + 1;
        bool ends = strcmp(field, "endpoints") == 0, edges = ends || strcmp(field, "edge-key") == 0, used = false;
        IMP_EACH (const imp_group, group, in->groups)
            if (group->edge == edges)
                used |= imp_choice(in->job, field, group->type->name) == value ||
                        (ends && imp_choice(in->job, field, group->source->table->stem) == value);
        if ((!used && choice->origin != IMP_REMEMBERED) || (ends && !strchr(value, ',')))
            return pf_fail_private(
                err, SLUICE_USAGE, "an option fits no input", "--%s %s: expected %s; %s", field, item, form,
                imp_list_types(in, edges, imp_format(in->job, "%.*s", (int)strcspn(item, "="), item)));
    }
    return SLUICE_OK;
}

static sluice_status check_options(imp_inference *in, sluice_error *err)
{
    const char *label = in->job->choices.label;
    bool found = !label;

    for (uint32_t i = 0; i < in->job->table_count && !found; i++)
        found = imp_column_find(&in->job->tables[i], label, 0) != IMP_NONE;
    if (!found)
        return pf_fail_private(err, SLUICE_USAGE, "an option fits no input", "--label %s: no input has this column",
                               label);
    PF_TRY(check_label_keys(in, err));
    PF_TRY(check_choices(in, "key", "TYPE=COLUMN", err));
    PF_TRY(check_choices(in, "edge-key", "EDGE_TYPE=COLUMNS", err));
    PF_TRY(imp_list_links(in, err));
    return check_choices(in, "endpoints", "TYPE=FROM,TO", err);
}

sluice_status imp_infer(imp_job *job, bool sample, sluice_error *err)
{
    imp_inference *in;
    bool exported = false;
    st_json json;

    PF_TRY(imp_export_plan(job, &exported, err));
    if (exported)
        return SLUICE_OK;
    IMP_NEW(job, in, 1);
    *in = (imp_inference){.job = job, .limit = sample && job->shared_labels.count == 0 ? SAMPLE_ROWS : IMP_ALL_ROWS};
    job->inference = in;
    job->sampled = false;
    imp_keys_clear(job);
    imp_forget_formats(job);
    PF_TRY(imp_survey(in, err));
    PF_TRY(imp_assign_types(in, false, err));
    PF_TRY(imp_find_nodes(in, err));
    PF_TRY(imp_find_false_edges(in, err));
    if (!in->again)
        PF_TRY(imp_choose_endpoint_columns(in, err));
    if (in->again)
        return imp_infer(job, false, err);
    PF_TRY(imp_assign_types(in, true, err));
    PF_TRY(check_options(in, err));
    PF_TRY(imp_find_links(in, err));
    PF_TRY(imp_find_endpoints(in, err));
    PF_TRY(imp_find_sharing(in, err));
    if (in->again)
        return imp_infer(job, false, err);
    PF_TRY(imp_settle_links(in, err));
    find_several_pairs(in);
    IMP_EACH (imp_group, group, in->groups)
        IMP_EACH (imp_pair, pair, group->pairs)
            name_pair(in, group->type, pair);
    PF_TRY(imp_name_links(in, err));
    IMP_EACH (imp_type, type, in->types)
        PF_TRY(imp_find_labels(in, type, NULL, err));
    PF_TRY(imp_settle_formats(in, err));
    imp_find_missing_elsewhere(in);
    PF_TRY(imp_find_edge_keys(in, err));
    PF_TRY(imp_find_growth(in, err));
    PF_TRY(imp_check_decisions(in, err));
    imp_plan_begin(job, &json);
    for (uint32_t i = 0; i < job->table_count; i++)
        put_input(in, &json, &in->sources[i]);
    st_json_array_end(&json);
    PF_TRY(put_schema(in, &json, err));
    st_json_object_end(&json);
    return job->arena.failed ? pf_fail_memory(err) : st_json_end(&json, true, err);
}

sluice_status imp_infer_schema(imp_job *job, sluice_error *err)
{
    job->schema_only = true;
    PF_TRY(imp_open(job, true, err));
    PF_TRY(imp_infer(job, false, err));
    imp_report(job);
    PF_TRY(imp_plan_bind(job, err));
    PF_TRY(imp_split(job, err));
    PF_TRY(imp_check_rows(job, err));
    if (job->remapped)
        op_warn(job->call, OP_WARN_FILE_CONVERTED,
                "these files need a mapping to fit the schema: load them with `import`");
    return SLUICE_OK;
}
