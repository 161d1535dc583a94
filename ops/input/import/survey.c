/*
 * Names the types of the groups that the survey has found (groups.c), and gives each type its properties.
 */
#include "ops/input/import/survey.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/repeated.h"
#include "ops/input/import/value_formats.h"
#include "store/schema/scope.h"
#include "worker/ingest/arrow_input.h"

#define ALIKE_MAX 32u /* more columns with one heading are named by position alone, which bounds the search */

/* ---- types and properties ---- */

imp_type *imp_type_find(const imp_inference *in, const char *name, bool edge)
{
    IMP_EACH (imp_type, type, in->types)
        if (type->edge == edge && strcmp(type->name, name) == 0)
            return type;
    return NULL;
}

sluice_status imp_type_get(imp_inference *in, const char *name, bool edge, imp_type **ret_type, sluice_error *err)
{
    imp_type **last = &in->types;

    if ((*ret_type = imp_type_find(in, name, edge)))
        return SLUICE_OK;
    if (in->type_count++ == ST_SCHEMA_TYPES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the inputs have more than %u types", ST_SCHEMA_TYPES_MAX);
    while (*last)
        last = &(*last)->next;
    IMP_NEW(in->job, *last, 1);
    **last = (imp_type){.name = name, .edge = edge};
    *ret_type = *last;
    return SLUICE_OK;
}

imp_property *imp_property_find(const imp_type *type, const char *name)
{
    IMP_EACH (imp_property, property, type->properties)
        if (strcmp(property->name, name) == 0)
            return property;
    return NULL;
}

sluice_status imp_property_get(imp_job *job, imp_type *type, const char *name, imp_property **ret_property,
                               sluice_error *err)
{
    imp_property **at = &type->properties;

    while (*at && strcmp((*at)->name, name) != 0)
        at = &(*at)->next;
    if (!*at) {
        IMP_NEW(job, *at, 1);
        **at = (imp_property){.name = name, .end = -1, .type = ST_STRING};
        type->property_count++;
    }
    *ret_property = *at;
    return SLUICE_OK;
}

uint32_t imp_column_of(const imp_group *group, const imp_property *property)
{
    for (uint32_t i = 0; property && i < group->source->table->count; i++)
        if (group->fields[i].property == property)
            return i;
    return IMP_NONE;
}

bool imp_has_named_endpoints(const imp_group *group)
{
    const imp_column_pairs *pairs = &group->source->layout.pairs;

    for (uint32_t i = 0; i < pairs->count; i++)
        if (memcmp(pairs->ends[i], group->ends, sizeof group->ends) == 0)
            return true;
    return false;
}

bool imp_is_stored(const imp_property *property)
{
    return property->end < 0 && !property->dropped && property->name[0] != '_';
}

bool imp_is_nullable(const imp_type *type, const imp_property *property)
{
    return property->values.count < type->rows || (property->values.null_words > 0 && property->type != ST_STRING);
}

const st_type_def *imp_stored_edges(const imp_job *job, const char *label)
{
    const st_type_def *found = job->base ? st_schema_find(job->base, label) : NULL;

    for (uint32_t i = 0; job->base && i < job->base->type_count && !(found && found->edge); i++)
        if (st_type_has_label(&job->base->types[i], label))
            found = &job->base->types[i];
    return found && found->edge ? found : NULL;
}

bool imp_is_numbered(const char *name, const char *stem, const char *joint)
{
    if (strncmp(name, stem, strlen(stem)) != 0 || strncmp(name + strlen(stem), joint, strlen(joint)) != 0)
        return false;
    name += strlen(stem) + strlen(joint);
    return name[0] > '0' && strlen(name) < 4 && !name[strspn(name, "0123456789")];
}

bool imp_stores_column(const st_type_def *edges, const char *name)
{
    for (uint32_t i = 0; i < edges->property_count && !st_name_is_valid(name, strlen(name), true); i++) {
        const char *stored = edges->properties[i].name;
        if (imp_is_numbered(stored, name, "_") || (strncmp(stored, "edge_", 5) == 0 && strcmp(stored + 5, name) == 0))
            return true;
    }
    return st_type_find_property(edges, name) >= 0;
}

/* ---- columns ---- */

static const st_type_def *find_stored_type(const imp_job *job, const imp_group *group)
{
    return group->edge && !group->type->known ? imp_stored_edges(job, group->type->name) : group->type->known;
}

/* Is the column's heading empty? For an import, so is "Unnamed: N" in column N, which pandas writes for an empty one, unless the
 * graph's type has a property from that heading. */
static bool lacks_name(const imp_job *job, const imp_group *group, uint32_t column)
{
    const imp_table *table = group->source->table;
    const char *heading = table->columns[column].heading;
    char name[32];

    if (heading[0] != 'U' || table->json || job->schema_only)
        return !heading[0];
    (void)snprintf(name, sizeof name, "Unnamed: %u", column);
    if (strcmp(heading, name) != 0)
        return false;
    const st_type_def *stored = find_stored_type(job, group);
    (void)snprintf(name, sizeof name, "Unnamed_ %u", column);
    return !stored || (st_type_find_property(stored, name) < 0 && st_type_find_property(stored, heading) < 0);
}

/* As wk_heading_type, with the words of Neptune and those that neo4j has no counterpart for. */
static bool declared_type(wk_heading heading, st_type *ret_type)
{
    if (imp_has_word(&heading, "bool"))
        heading.word = (wk_name){"bool", 4};
    if (imp_has_word(&heading, "point duration") ||
        (imp_has_word(&heading, "ID") && heading.options.length && strcasestr(heading.options.text, "id-type:string")))
        heading.word = (wk_name){"string", 6};
    return wk_heading_type(&heading, ret_type);
}

/* Which endpoint a column belongs to, or -1. *ret_member: ".NAME" if it is one of several columns for it. */
static int endpoint_of(const imp_group *group, uint32_t column, const char **ret_member)
{
    const imp_table *table = group->source->table;
    const char *name = table->columns[column].heading;

    for (int end = 0; group->edge && end < 2; end++) {
        const char *main = table->columns[group->ends[end]].heading;
        size_t length = strcspn(main, ".");
        uint32_t members = 0;
        bool nested =
            main[length] &&
            wk_is_one_of(main, length, table->envelope ? "from to start end source target" : "from to src dst");
        for (uint32_t i = 0; nested && i < table->count; i++)
            members += strncmp(table->columns[i].heading, main, length + 1) == 0;
        if (column == group->ends[end] || (nested && strncmp(name, main, length + 1) == 0)) {
            *ret_member = members > 1 ? name + length : "";
            return end;
        }
    }
    return -1;
}

static bool is_taken(const imp_group *group, uint32_t column, const char *name)
{
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count; i++)
        if (i != column && (!table->converted || table->graphml || group->fields[i].values.count > 0) &&
            (group->fields[i].property
                 ? strcmp(group->fields[i].property->name, name) == 0
                 : i > column && i != group->source->layout.id && i != group->source->layout.labels[group->edge] &&
                       i != group->source->layout.kind && imp_equals(imp_heading_of(table, i).name, name)))
            return true;
    return !st_name_is_valid(name, strlen(name), group->edge);
}

/* Is this a member of the record itself, whose envelope has a member of the same name? */
static bool is_shadowed(const imp_group *group, uint32_t column)
{
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; table->envelope && i < table->count; i++)
        if (i != column && group->fields[i].values.count > 0 &&
            imp_equals(imp_heading_of(table, i).name, table->columns[column].heading))
            return true;
    return false;
}

/* Does the name look generated from `stem`, and is it free for this column? */
static bool is_reusable(const imp_job *job, const imp_group *group, uint32_t column, const char *stem, const char *name)
{
    bool reusable = imp_is_numbered(name, stem, "") && !is_taken(group, column, name);

    for (uint32_t i = 0; reusable && i < job->table_count; i++)
        reusable = imp_column_find(&job->tables[i], name, 0) == IMP_NONE;
    return reusable;
}

/* For a column that cannot have its own name: `stem` and its position. Columns move, so if the graph or an earlier
 * file has as many such names as there are columns with this heading, the columns get those in order. A remembered name comes
 * first, unless the type has other such names instead. */
static const char *generated_name(imp_job *job, const imp_group *group, uint32_t column, const char *stem)
{
    const imp_table *table = group->source->table;
    const st_type_def *known = group->edge ? imp_stored_edges(job, group->type->name) : group->type->known;
    const char *heading = table->columns[column].heading, *name = NULL;
    const bool is_unnamed = lacks_name(job, group, column);
    uint32_t alike = 0, wanted = 1, found = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        bool is_alike = strcmp(table->columns[i].heading, heading) == 0;
        if (is_unnamed)
            is_alike = group->fields[i].values.count > 0 && lacks_name(job, group, i);
        alike += is_alike;
        wanted += is_alike && i > column;
    }
    for (uint32_t i = 0; known && alike <= ALIKE_MAX && i < known->property_count && found <= wanted; i++)
        if (is_reusable(job, group, column, stem, known->properties[i].name) && found++ == 0)
            name = known->properties[i].name;
    IMP_EACH (const imp_property, p, name || alike > ALIKE_MAX ? NULL : group->type->properties)
        if (found <= wanted && is_reusable(job, group, column, stem, p->name) && found++ == 0)
            name = p->name;
    const char *remembered = imp_recall_repeated_property(job, table, column);
    const bool is_stored = known && st_type_find_property(known, remembered) >= 0;
    if ((is_stored || found != wanted) && is_reusable(job, group, column, stem, remembered))
        return remembered;
    return found == wanted ? name : imp_format(job, "%s%u", stem, column + 1);
}

/* The graph's key, if an earlier import made it of the ids that this file's edges use. An attribute of the same name
 * that comes or goes must not change that. */
static const char *key_of_ids(imp_job *job, const imp_group *group, uint32_t column)
{
    const st_type_def *known = group->type->known;
    const uint32_t id = group->source->layout.id;
    bool has_edges = false;

    if (group->edge || !known || known->key_count != 1 || id == IMP_NONE || !group->fields[id].values.count)
        return NULL;
    const char *key = known->properties[known->key[0]].name,
               *name = imp_valid_name(job, imp_heading_of(group->source->table, id).name),
               *other = imp_format(job, "node_%s", name);
    if (st_type_find_property(known, other) >= 0 && !is_taken(group, id, other))
        return column == id && strcmp(key, other) == 0 ? key : NULL;
    for (uint32_t i = 0; i < group->source->group_count; i++)
        has_edges |= group->source->groups[i]->edge;
    return has_edges && strcmp(key, name) == 0 ? key : NULL;
}

/* The only property that has the column's name in some spelling, unless another column has its exact name. NULL if there is none. */
static const char *match_property(const imp_table *table, uint32_t column, const st_type_def *type)
{
    const char *found = NULL;
    uint32_t count = 0;

    for (const st_property *each = type->properties; each < type->properties + type->property_count; each++)
        if (!st_property_is_hidden(each) && imp_column_resembles(table, column, each->name)) {
            found = each->name;
            count++;
        }
    if (count != 1)
        return NULL;
    const uint32_t best = imp_match_column(table, found);
    return best == column || best == IMP_NONE ? found : NULL;
}

/* Refuses a column that is one of several other spellings of a stored property. */
static sluice_status check_one_spelling(const imp_job *job, const imp_group *group, uint32_t column, const char *name,
                                        sluice_error *err)
{
    const imp_table *table = group->source->table;
    const st_type_def *stored = find_stored_type(job, group);

    if (!stored || imp_equals(imp_heading_of(table, column).name, name) || st_type_find_property(stored, name) < 0)
        return SLUICE_OK;
    const uint32_t other = imp_column_of(group, imp_property_find(group->type, name));
    if (other == IMP_NONE)
        return SLUICE_OK;
    return imp_fail(table, 1, SLUICE_INPUT_SYNTAX, "remove one of them, or name it x:IGNORE", err,
                    "columns \"%s\" and \"%s\" supply the same value twice", table->columns[other].heading,
                    table->columns[column].heading);
}

/* Refuses a column that now shares its valid name with another, since nothing tells which of them has filled that property. */
static sluice_status check_one_substitute(imp_job *job, const imp_group *group, uint32_t column, const char *name,
                                          sluice_error *err)
{
    const imp_table *table = group->source->table;
    const st_type_def *stored = find_stored_type(job, group);

    if (!stored || st_type_find_property(stored, name) >= 0)
        return SLUICE_OK;
    const char *valid = imp_column_name(job, table, column);
    if (st_type_find_property(stored, valid) < 0)
        return SLUICE_OK;
    const uint32_t other = imp_column_of(group, imp_property_find(group->type, valid));
    if (other == IMP_NONE || imp_equals(imp_heading_of(table, other).name, valid) ||
        strcmp(imp_column_name(job, table, other), valid) != 0)
        return SLUICE_OK;
    return imp_fail(table, 1, SLUICE_INPUT_SYNTAX, "rename the new one", err,
                    "columns \"%s\" and \"%s\" could both be the property %s", table->columns[other].heading,
                    table->columns[column].heading, valid);
}

static const char *property_name(imp_job *job, const imp_group *group, uint32_t column)
{
    const imp_table *table = group->source->table;
    const st_type_def *known = group->type->known;
    wk_heading heading = imp_heading_of(table, column);
    bool is_label = column == group->source->layout.labels[group->edge], is_id = imp_has_word(&heading, "ID");
    uint32_t position = column - (group->edge ? 2 : 0);
    st_type type;

    const bool is_unnamed = lacks_name(job, group, column);
    if (is_unnamed)
        heading = (wk_heading){.name = {"", 0}};
    if (heading.typed && !is_id && !is_label && !declared_type(heading, &type))
        heading.name.length = strlen(heading.name.text);
    const char *own = imp_format(job, "%.*s", (int)heading.name.length, heading.name.text),
               *name = imp_valid_name(job, heading.name);
    if (known && st_type_find_property(known, own) >= 0)
        name = own;
    else if (imp_renamed_link(job, table, known, own))
        return imp_renamed_link(job, table, known, own);
    else if (known && known->edge && is_id && st_type_find_property(known, "id") >= 0 && !known->key_count)
        return "id";
    else if (strcmp(own, "_row_id") == 0 || (known && is_id && !known->key_count))
        return "_row_id";
    else if (known && is_id)
        return known->properties[known->key[0]].name;
    else if (known && table->dialect.no_header && !table->dialect.columns && position < known->property_count)
        return known->properties[position].name;
    else if (job->schema_only && own[0] != '~' && st_name_is_valid(own, strlen(own), false))
        name = own;
    const st_type_def *stored = find_stored_type(job, group);
    const char *respelled =
        stored && !is_unnamed && st_type_find_property(stored, name) < 0 ? match_property(table, column, stored) : NULL;
    if (respelled && imp_match_column(table, respelled) == IMP_NONE)
        return respelled; /* for check_one_spelling */
    if (respelled)
        name = respelled;
    if (!name[0])
        name = is_id ? "id" : is_label ? "label" : generated_name(job, group, column, "column");
    const char *key = key_of_ids(job, group, column);
    if (key && (column == group->source->layout.id || strcmp(name, key) == 0))
        return column == group->source->layout.id ? key
                                                  : generated_name(job, group, column, imp_format(job, "%s_", name));
    bool yields =
        strcmp(name, own) != 0 || is_label || column == group->source->layout.id || is_shadowed(group, column);
    if (yields ? !is_taken(group, column, name)
               : st_name_is_valid(name, strlen(name), group->edge) &&
                     imp_column_of(group, imp_property_find(group->type, name)) == IMP_NONE)
        return name;
    const char *other = imp_format(job, "%s_%s", group->edge ? "edge" : "node", name);
    if (yields && !is_taken(group, column, other))
        return other;
    return generated_name(job, group, column, imp_format(job, "%s_", name));
}

static bool has_role(const imp_layout *layout, uint32_t column)
{
    for (uint32_t i = 0; i < layout->pairs.count; i++)
        if (column == layout->pairs.ends[i][0] || column == layout->pairs.ends[i][1])
            return true;
    return column == layout->id || column == layout->labels[0] || column == layout->labels[1];
}

bool imp_is_new_column(imp_job *job, const imp_table *table, const st_type_def *type, uint32_t column, const char *name)
{
    imp_layout layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE};

    if (!table->given.type[0] || (table->dialect.no_header && !table->dialect.columns) ||
        !st_name_is_valid(name, strlen(name), type->edge) ||
        strcmp(name, imp_valid_name(job, imp_heading_of(table, column).name)) != 0)
        return false;
    if (st_type_find_property(type, name) >= 0 || match_property(table, column, type))
        return false;
    imp_find_layout(job, table, &layout);
    return !layout.mixed && !has_role(&layout, column);
}

static sluice_status refuse_column(const imp_group *group, uint32_t column, sluice_status code, const char *cause,
                                   sluice_error *err)
{
    const imp_table *table = group->source->table;
    return imp_fail(table, 1, code,
                    code == SLUICE_RESOURCE_LIMIT ? "a type has at most 4096 properties"
                                                  : "`import` renames such columns; --ignore-unknown skips them",
                    err, "column \"%s\" %s", table->columns[column].heading, cause);
}

/* As in neo4j-admin's list of points, {x:1,y:2};{x:3,y:4}, and unlike in a JSON array. */
static bool has_braced_values(const imp_field *field)
{
    const char *example = field->values.untyped.shown; /* in quotes */
    return example && example[0] && example[1] == '{';
}

/* The property is declared as a string, so the points need another property or another graph. */
static void note_point_text(imp_job *job, const char *type, const char *name, const wk_heading *heading)
{
    const char *points =
        heading->array ? imp_format(job, "[p IN n.%s | point(p)]", name) : imp_format(job, "point(n.%s)", name);

    op_warn(job->call, OP_WARN_KEPT_AS_TEXT,
            "%s.%s keeps its points as text, which `SET n.%s_point = %s` converts in an open graph; to store points "
            "instead, run `sluice init NEW --open` and `sluice load NEW :%s=FILE`",
            type, name, name, points, type);
}

/* The loader writes the crs of the heading into each text that needs it. */
static const char *choose_point_suffix(imp_job *job, const imp_field *field, const wk_heading *heading)
{
    const char *type = ":string";

    if (heading->array)
        type = has_braced_values(field) ? ":string[]" : ":list<string>";
    if (heading->options.length > 0)
        return imp_format(job, "%s{%.*s}", type, (int)heading->options.length, heading->options.text);
    return heading->array && has_braced_values(field) ? type : "";
}

/* Does a load add this property for a column that the schema file of an export declares? */
static bool adds_exported_column(const imp_job *job, const imp_group *group, uint32_t column)
{
    const st_type_def *known = group->type->known;

    return job->as_loaded && imp_find_exported_type(group->source->table, column) != WK_UNTYPED &&
           (!known || st_type_find_property(known, group->fields[column].property->name) < 0);
}

/* The column's heading, with the type that --type or an export states for it. That overrides the type of a typed file too. */
static wk_heading find_heading(imp_job *job, const imp_group *group, uint32_t column)
{
    const imp_table *table = group->source->table;
    const wk_heading own = imp_heading_of(table, column);
    const imp_property *property = group->fields[column].property;
    const wk_column_type given = imp_find_column_type(job, table, column, group->type->name, property->name);

    if (!given.item.text && !own.typed && adds_exported_column(job, group, column)) {
        const char *exported = imp_format(job, ":%s", st_type_name(imp_find_exported_type(table, column)));
        return wk_heading_split(exported, strlen(exported));
    }
    if (!given.item.text || given.is_found || (!given.is_stated && wk_heading_type(&own, &(st_type){0})))
        return own;
    const char *text = imp_format(job, "%s", given.heading);
    return wk_heading_split(text, strlen(text));
}

static void take_declaration(imp_job *job, imp_group *group, uint32_t column)
{
    const imp_source *source = group->source;
    imp_field *field = &group->fields[column];
    imp_property *property = field->property;
    wk_heading heading = find_heading(job, group, column);
    st_type stored = source->table->columns[column].stored, type = stored;
    bool declared = declared_type(heading, &type);
    bool widened = !declared && field->values.outlier && (stored == ST_INT64 || st_vector_length(stored));

    if (widened) /* decimals without a fraction are int64 while they fit, so that they can be keys */
        stored = stored == ST_INT64 ? ST_DECIMAL_OF(ST_DECIMAL_DIGITS_MAX, 0) : ST_LIST_OF(ST_FLOAT32);
    if (declared && type == ST_DATE && imp_values_type(&field->values) == ST_TIMESTAMP) /* Neptune's Date */
        type = ST_TIMESTAMP;
    if (column == source->layout.labels[group->edge] && group->type->label_lists) {
        declared = heading.array = true;
        type = ST_LIST_OF(ST_STRING);
    }
    if (!declared && stored != WK_UNTYPED && !(declared = st_type_is_extended(type = stored)))
        imp_values_declare(&property->values, stored);
    if (declared && (!property->declared || widened || st_type_reads_as(property->type, type) ||
                     (property->type == ST_DATE && type == ST_TIMESTAMP)))
        property->type = type;
    if (imp_has_word(&heading, "point") && !property->declared && !imp_is_label_name(group->type->name))
        note_point_text(job, group->type->name, property->name, &heading);
    property->declared |= declared;
    const wk_heading own = imp_heading_of(source->table, column);
    const bool is_stated = heading.word.text != own.word.text, is_csv = source->table->format == WK_FORMAT_CSV;
    property->is_id |= imp_has_word(&own, "ID") || column == source->layout.id;
    source->table->as_text |= is_stated && !is_csv && !st_type_is_nested(type);
    field->suffix = "";
    field->spelling = NULL;
    field->reads_null_words = false;
    const bool converts_codes =
        is_csv && group->type->known && wk_heading_type(&heading, &stored) && st_type_is_number(stored);
    if (declared && (heading.array || heading.options.length || ((converts_codes || is_stated) && property->end < 0)) &&
        !imp_has_word(&heading, "ID point"))
        field->suffix = wk_heading_type(&heading, &stored) && !heading.malformed
                            ? heading.word.text - 1
                            : imp_format(job, ":%s[]", st_type_name(st_type_item(type)));
    if (imp_has_word(&heading, "point"))
        field->suffix = choose_point_suffix(job, field, &heading);
}

/* Does a column without values set a property of the graph to null? */
static bool clears_property(imp_job *job, const imp_group *group, uint32_t column)
{
    bool known = false;

    if (job->options.mode != CO_LOAD_UPSERT || !job->base || group->fields[column].nulls < group->rows ||
        !imp_heading_of(group->source->table, column).name.length || lacks_name(job, group, column))
        return false;
    const char *name = property_name(job, group, column);
    for (const st_type_def *type = job->base->types; type < job->base->types + job->base->type_count; type++) {
        if (type != group->type->known && !(group->edge && type->edge && st_type_has_label(type, group->type->name)))
            continue;
        const int at = st_type_find_property(type, name);
        if (!(known = at >= 0 && (type->properties[at].nullable || imp_evolves(job))))
            break;
    }
    return known;
}

/* Has the group values in a later column of the same name? Then this one is loaded even without values, or that one would take its
 * property. In a file of nodes and edges, the columns before the endpoints and those after them are named independently. */
static bool precedes_filled_namesake(const imp_group *group, uint32_t column)
{
    const imp_table *table = group->source->table;
    const imp_layout *layout = &group->source->layout;
    const wk_name name = imp_heading_of(table, column).name;
    uint32_t end = table->count;

    if (table->json || table->converted || name.length == 0)
        return false;
    if (layout->mixed && column < layout->ends[0] && layout->ends[0] != IMP_NONE)
        end = layout->ends[0];
    for (uint32_t i = column + 1; i < end; i++) {
        if (group->fields[i].values.count == 0)
            continue;
        const wk_heading other = imp_heading_of(table, i);
        if (other.name.length == name.length && memcmp(other.name.text, name.text, name.length) == 0 &&
            !imp_has_word(&other, "IGNORE ID LABEL TYPE START_ID END_ID"))
            return true;
    }
    return false;
}

static sluice_status map_column(imp_inference *in, imp_group *group, uint32_t column, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_source *source = group->source;
    const imp_table *table = source->table;
    const imp_column *from = &table->columns[column];
    imp_field *field = &group->fields[column];
    wk_heading heading = imp_heading_of(table, column);
    const char *member = "", *name;
    int end = endpoint_of(group, column, &member);
    bool is_label = column == source->layout.labels[group->edge];

    field->suffix = NULL;
    const bool is_unnamed = lacks_name(job, group, column);
    if (imp_has_word(&heading, "IGNORE") || column == source->layout.kind || strcmp(from->name, "@section") == 0 ||
        (end >= 0 && table->envelope && column != group->ends[end]))
        return SLUICE_OK;
    if (field->values.count == 0 && end < 0 && (source->group_count > 1 || table->converted || is_unnamed) &&
        !clears_property(job, group, column) && !precedes_filled_namesake(group, column))
        return table->sampled ? imp_need_all_rows(job, err) : SLUICE_OK;
    if (is_label && (!group->type->keeps_label || (job->schema_only && heading.typed))) {
        if (!group->type->shared && source->group_count == 1 &&
            (source->type || strcmp(group->label.text, group->type->name) == 0))
            field->suffix = ":LABEL"; /* the loader checks it */
        return SLUICE_OK;
    }
    name = end < 0 ? property_name(job, group, column)
                   : imp_format(job, "%s%s", end ? "to" : "from", table->envelope ? "" : member);
    bool invalid = end < 0 && !imp_equals(heading.name, name) && heading.name.length > 0 && !group->type->known &&
                   from->name[0] != '~';
    if (job->options.ignore_unknown && (from->stored == WK_UNREADABLE || (invalid && job->schema_only)))
        return SLUICE_OK;
    if (job->schema_only && end < 0 && !group->type->known && !table->envelope && !strstr(from->heading, ".id")) {
        /* A load without a plan cannot rename a column. */
        if (invalid)
            return refuse_column(group, column, SLUICE_INPUT_SYNTAX,
                                 from->name != from->heading ? "is named twice" : "is not a valid property name", err);
        if (imp_has_word(&heading, "ID") && !heading.name.length && strcmp(name, "id") != 0)
            return refuse_column(group, column, SLUICE_INPUT_SYNTAX, "has no name, and another is called \"id\"", err);
    }
    if (from->stored == WK_UNREADABLE) {
        sluice_error cause;
        wk_arrow_explain(&table->input, column, &cause);
        return imp_fail(table, 1, cause.code, imp_format(job, "%s with --ignore-unknown", cause.hint), err, "%s",
                        cause.text);
    }
    PF_TRY(check_one_spelling(job, group, column, name, err));
    if (end < 0)
        PF_TRY(check_one_substitute(job, group, column, name, err));
    PF_TRY(imp_property_get(job, group->type, name, &field->property, err));
    if (group->type->property_count > ST_SCHEMA_PROPERTIES_MAX + (group->edge ? 2 : 0))
        return refuse_column(group, column, SLUICE_RESOURCE_LIMIT, "exceeds the property limit", err);
    field->property->end = end;
    imp_values_merge(&field->property->values, &field->values);
    take_declaration(job, group, column);
    return SLUICE_OK;
}

static bool is_key_by_name(imp_job *job, const imp_type *type, const imp_property *property)
{
    const char *chosen = imp_choice(job, "key", type->name);

    return property->end >= 0 || property->is_id || wk_is_one_of(property->name, strlen(property->name), "id key") ||
           (chosen && strstr(imp_format(job, ",%s,", chosen), imp_format(job, ",%s,", property->name)));
}

/* The type of the values in the spelling that fits them all, which imp_settle_formats then applies. */
static st_type find_own_type(imp_job *job, const imp_type *type, const imp_property *property)
{
    imp_values values = property->values;

    if (values.words & WK_WORDS_OF_KEYS && values.kinds < 1u << WK_CELL_STORED && is_key_by_name(job, type, property))
        return ST_STRING;
    if (job->schema_only || !values.has_other_spelling || !values.untyped.shown ||
        is_key_by_name(job, type, property) || imp_ends_in_id(property->name))
        return imp_values_type(&values);
    const imp_spelling found = imp_find_spelling(job, values.untyped.table, &values);
    return imp_respell_values(&values, &found.spelling);
}

static sluice_status choose_type(imp_inference *in, const imp_type *type, imp_property *property, sluice_error *err)
{
    int known = type->known ? st_type_find_property(type->known, property->name) : -1;
    bool provisional = false;

    if (known >= 0 && property->values.count > 0)
        PF_TRY(imp_may_retype(in->job, type->known, property->name, &provisional, err));
    if (known >= 0 && !provisional)
        PF_TRY(imp_check_blocked_retype(in, type->known, property, err));
    known = provisional ? -1 : known;
    if (known >= 0)
        property->type = type->known->properties[known].type;
    if (known >= 0 || property->declared || property->name[0] == '_')
        return SLUICE_OK;
    if (!property->values.impossible)
        PF_TRY(imp_need_all_rows(in->job, err));
    property->type = find_own_type(in->job, type, property);
    property->dropped = (property->type == WK_UNTYPED || property->type == ST_JSON) && property->end < 0 &&
                        in->job->schema_only && in->job->options.ignore_unknown;
    if (property->type != WK_UNTYPED)
        return SLUICE_OK;
    const imp_example *misfit = &property->values.misfit;
    if (in->job->schema_only && !property->dropped && property->end < 0)
        return imp_fail(misfit->shown ? misfit->table : type->first->source->table, misfit->line,
                        SLUICE_CONSTRAINT_TYPE, "`import` loads such columns as text; --ignore-unknown skips them", err,
                        "column %s: %s has no common type with the other values that keeps them exact", property->name,
                        misfit->shown ? misfit->shown : "a value");
    property->type = ST_STRING;
    IMP_EACH (imp_group, group, in->groups)
        group->source->table->as_text |= group->type == type && !property->dropped && property->end < 0;
    return SLUICE_OK;
}

/* Is the label anything but the type's name, alone or in a list? */
static bool label_says_more(const imp_group *group)
{
    const char *text = group->label.text + strspn(group->label.text, "[\": \t\r\n");
    size_t length = strncmp(text, group->type->name, strlen(group->type->name)) == 0 ? strlen(group->type->name) : 0;
    return group->source->other_labels || text[length + strspn(text + length, "]\" \t\r\n")];
}

/* An earlier import that kept the label column decides, whatever labels this file has. */
static void follow_known_labels(imp_job *job, const imp_group *group)
{
    imp_type *type = group->type;
    const uint32_t column = group->source->layout.labels[0];

    if (group->edge || !type->known || column == IMP_NONE || job->schema_only || !st_type_stores_labels(type->known))
        return;
    const int at = st_type_find_property(type->known, property_name(job, group, column));
    type->keeps_label |= at >= 0 || imp_states_labels(group);
    type->label_lists |= at >= 0 && type->known->properties[at].type == ST_LIST_OF(ST_STRING) &&
                         group->fields[column].values.kinds < 1u << WK_CELL_STORED;
}

sluice_status imp_assign_types(imp_inference *in, bool edges, sluice_error *err)
{
    IMP_EACH (imp_group, group, in->groups) {
        if (group->edge != edges)
            continue;
        for (uint32_t i = 0; i < group->source->table->count; i++) /* edges may have been taken for nodes */
            group->fields[i].property = NULL;
        const char *own = imp_type_name(in, group), *name = own;
        PF_TRY(imp_place_nodes(in->job, group, &name, err));
        PF_TRY(imp_type_get(in, name, edges, &group->type, err));
        imp_type *type = group->type;
        type->first = type->first ? type->first : group;
        type->rows += group->rows;
        type->shares_nodes |= name != own;
        if (type->shares_nodes)
            continue;
        type->shared |= edges && group->source->table->shared && group->label.length > 0;
        type->keeps_label |= label_says_more(group);
        type->label_lists |= group->source->label_lists && !edges;
        follow_known_labels(in->job, group);
    }
    IMP_EACH (imp_group, group, in->groups)
        for (uint32_t i = 0; group->edge == edges && i < group->source->table->count; i++)
            PF_TRY(map_column(in, group, i, err));
    IMP_EACH (imp_type, type, in->types)
        IMP_EACH (imp_property, property, type->edge == edges ? type->properties : NULL)
            PF_TRY(choose_type(in, type, property, err));
    return SLUICE_OK;
}

void imp_note_unmapped(imp_job *job)
{
    for (const imp_table *table = job->tables; job->options.ignore_unknown && table < job->tables + job->table_count;
         table++)
        for (uint32_t i = 0; i < table->count; i++) {
            const imp_column *column = &table->columns[i];
            bool unwanted = job->entries ? !column->ignored : column->stored == WK_UNREADABLE || job->schema_only;
            if (unwanted && !column->used_at && !job->meets_links) /* the loader of a load reports them itself */
                op_warn(job->call, OP_WARN_COLUMN_IGNORED, "%s: --ignore-unknown skips column \"%s\"",
                        table->given.path, column->heading);
        }
}

sluice_status imp_add_finding(imp_inference *in, op_warning code, const char *text, sluice_error *err)
{
    PF_TRY(PF_ARENA_RESERVE(&in->job->arena, &in->findings, 1, err));
    in->findings.items[in->findings.count++] = (imp_finding_note){code, text};
    return SLUICE_OK;
}

void imp_report_findings(imp_job *job)
{
    for (size_t i = 0; job->inference && i < job->inference->findings.count; i++)
        op_warn(job->call, job->inference->findings.items[i].code, "warning: %s",
                job->inference->findings.items[i].text);
}
