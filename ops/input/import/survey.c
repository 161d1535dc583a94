/*
 * The first pass of inference: sorts rows into groups, names their types, and gives each type its properties.
 */
#include "ops/input/import/survey.h"
#include "ops/input/import/recall.h"
#include "store/schema/scope.h"
#include "worker/ingest/arrow_floats.h"
#include "worker/ingest/arrow_input.h"

#define GROUPS_MAX     4096u      /* of a table */
#define FIELDS_MAX     (1u << 20) /* columns of all groups */
#define ALIKE_MAX      32u  /* more columns with one heading are named by position alone, which bounds the search */
#define LAYOUT_COLUMNS 512u /* JSON members that first appear after so many are plain properties */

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

/* Is the name `stem`, `joint` and the number of a column? */
static bool is_numbered(const char *name, const char *stem, const char *joint)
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
        if (is_numbered(stored, name, "_") || (strncmp(stored, "edge_", 5) == 0 && strcmp(stored + 5, name) == 0))
            return true;
    }
    return st_type_find_property(edges, name) >= 0;
}

/* ---- groups ---- */

/* Is the current row an edge? *ret_by_section: its section says so, whatever its members are called. */
static bool is_edge_row(const imp_table *table, const imp_layout *layout, bool *ret_by_section)
{
    const wk_cell *section = imp_has_value(table, layout->section) ? &table->cells[layout->section] : NULL;

    if ((*ret_by_section = section && imp_is_one_of(section->text, section->length, IMP_NODE_NAMES)))
        return false;
    if (section && imp_is_one_of(section->text, section->length, IMP_EDGE_NAMES " relationship"))
        for (uint32_t i = 0; i < layout->pairs.count; i++)
            *ret_by_section |= imp_has_value(table, layout->pairs.ends[i][0]);
    return *ret_by_section || (layout->mixed ? imp_has_value(table, layout->ends[1]) : layout->ends[1] != IMP_NONE);
}

static sluice_status fit_fields(imp_inference *in, imp_group *group, sluice_error *err)
{
    const imp_table *table = group->source->table;
    const imp_field *old = group->fields;

    if (group->room >= table->count)
        return SLUICE_OK;
    if ((in->fields += table->room) > FIELDS_MAX)
        return imp_fail(table, table->line, SLUICE_RESOURCE_LIMIT, "TYPE=FILE keeps labels as a property", err,
                        "too many combinations of labels and columns");
    IMP_NEW(in->job, group->fields, table->room);
    if (old)
        memcpy(group->fields, old, group->room * sizeof *old);
    group->room = table->room;
    return SLUICE_OK;
}

static sluice_status add_group(imp_inference *in, imp_source *source, bool edge, wk_cell label, sluice_error *err)
{
    const imp_table *table = source->table;
    imp_group *group, **old = source->groups;
    uint32_t count = source->group_count;

    if (count == GROUPS_MAX)
        return imp_fail(table, table->line, SLUICE_RESOURCE_LIMIT, "TYPE=FILE keeps labels as a property", err,
                        "more than %u different labels", GROUPS_MAX);
    if (label.length > 4096 || !st_utf8_is_valid(label.text, label.length) || memchr(label.text, 0, label.length))
        return imp_fail(table, table->line, SLUICE_INPUT_SYNTAX, NULL, err,
                        "the label is not UTF-8 text of at most 4096 bytes");
    if ((count & (count - 1)) == 0) {
        IMP_NEW(in->job, source->groups, 2 * count + 1);
        if (count)
            memcpy(source->groups, old, count * sizeof *old);
    }
    IMP_NEW(in->job, group, 1);
    label.text = imp_format(in->job, "%.*s", (int)label.length, label.text);
    label.length = strlen(label.text);
    *group = (imp_group){.source = source, .edge = edge, .label = label};
    source->groups[source->group_count++] = group;
    return SLUICE_OK;
}

static sluice_status group_of_row(imp_inference *in, imp_source *source, imp_group **ret_group, sluice_error *err)
{
    const imp_table *table = source->table;
    const imp_layout *layout = &source->layout;
    bool by_section, edge = is_edge_row(table, layout, &by_section);
    const wk_cell *section =
        layout->sectioned && imp_has_value(table, layout->section) ? &table->cells[layout->section] : NULL;
    uint32_t column = source->type ? IMP_NONE : layout->labels[edge];
    wk_cell label = imp_has_value(table, column) ? table->cells[column] : (wk_cell){WK_CELL_NULL, "", 0};
    imp_key *added;

    if (source->group_count && !layout->mixed && column == IMP_NONE) {
        *ret_group = source->groups[0];
        return SLUICE_OK;
    }
    if (edge && table->shared && label.kind != WK_CELL_NULL)
        label = (wk_cell){WK_CELL_BARE, "shared", strlen("shared")};
    PF_TRY(imp_key_set(in->job, &label, ST_STRING, err));
    PF_TRY(pf_buffer_append(&in->job->key, (bool[]){edge, label.kind == WK_CELL_NULL}, 2 * sizeof(bool), err));
    if (section)
        PF_TRY(imp_key_append(in->job, section, ST_STRING, err));
    const imp_key *found = imp_key_find(in->job, source->set);
    if (!found) {
        PF_TRY(imp_key_add(in->job, source->set, &added, err));
        added->row_hash = source->group_count;
        found = added;
        PF_TRY(add_group(in, source, edge, label, err));
    }
    *ret_group = source->groups[found->row_hash];
    if (section && !(*ret_group)->section) {
        (*ret_group)->section = imp_format(in->job, "%.*s", (int)section->length, section->text);
        (*ret_group)->by_section = by_section;
    }
    return SLUICE_OK;
}

/* Do all groups store the column as a list in a type of the graph? The survey begins without groups. */
static bool stays_a_list(const imp_source *source, uint32_t column)
{
    for (uint32_t i = 0; i < source->group_count; i++) {
        const imp_group *group = source->groups[i];
        const imp_property *property = group->fields[column].property;
        if (!group->type || !group->type->known || !property || !st_type_has_items(property->type))
            return false;
    }
    return true;
}

/* Printing the floats of a vector would take far longer than loading it. A list of finite numbers tells inference nothing
 * that its column's type does not. */
static sluice_status scan_without_floats(const imp_scan *scan, const imp_source *source, sluice_error *err)
{
    const imp_layout *layout = &source->layout;
    imp_column *columns = scan->table->columns;
    const uint32_t count = scan->table->json ? 0 : scan->table->count;
    wk_floats *floats = calloc((size_t)count + 1, sizeof *floats);

    if (!floats)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++) {
        const st_type type = floats[i].type = columns[i].stored;
        const bool shapes_row = i == layout->labels[0] || i == layout->labels[1] || i == layout->ends[0] ||
                                i == layout->ends[1] || i == layout->kind || i == layout->section;
        if (!shapes_row && stays_a_list(source, i) && st_type_has_items(type) &&
            (st_type_item(type) == ST_FLOAT32 || st_type_item(type) == ST_FLOAT64))
            columns[i].floats = &floats[i];
    }
    const sluice_status status = imp_scan_run(scan, err);
    for (uint32_t i = 0; i < count; i++) {
        columns[i].floats = NULL;
        pf_buffer_free(&floats[i].room.buffer);
    }
    free(floats);
    return status;
}

typedef struct group_scan {
    imp_inference *in;
    imp_source *source;
    imp_group_fn *each;
    uint32_t columns; /* that the table had before this row */
    bool restart;
} group_scan;

static sluice_status visit_row(void *context, imp_table *table, sluice_error *err)
{
    group_scan *s = context;
    imp_group *group;

    PF_TRY(group_of_row(s->in, s->source, &group, err));
    if (!group->rows || table->count != s->columns) { /* the survey saw no such row */
        PF_TRY(imp_need_all_rows(s->in->job, err));
        return imp_fail(table, table->line, SLUICE_INPUT_CHANGED, NULL, err, "the file changed while it was read");
    }
    return group->work ? s->each(s->in, group, err) : SLUICE_OK;
}

sluice_status imp_scan_groups(imp_inference *in, uint64_t limit, imp_group_fn *each, sluice_error *err)
{
    for (imp_source *source = in->sources; source < in->sources + in->job->table_count; source++) {
        group_scan s = {in, source, each, .columns = source->table->count};
        bool wanted = false;
        for (uint32_t i = 0; i < source->group_count; i++)
            wanted |= source->groups[i]->work != NULL;
        if (wanted)
            PF_TRY(scan_without_floats(
                &(imp_scan){in->job, source->table, limit, visit_row, &s, .with_malformed = false}, source, err));
    }
    return SLUICE_OK;
}

sluice_status imp_scan_type(imp_inference *in, const imp_type *type, imp_group_fn *each, void *work, sluice_error *err)
{
    IMP_EACH (imp_group, group, in->groups)
        group->work = type && group->type == type ? work : NULL;
    return imp_scan_groups(in, in->limit, each, err);
}

/* A later JSON record may change what the columns mean; the survey of the table then starts again. */
static bool update_layout(group_scan *s, const imp_table *table)
{
    imp_layout *layout = &s->source->layout, before = *layout;

    if (table->json && !table->given.type[0] && layout->ends[0] != IMP_NONE)
        layout->mixed |= table->cells[layout->ends[0]].kind == WK_CELL_ABSENT &&
                         table->cells[layout->ends[1]].kind == WK_CELL_ABSENT;
    if (table->row == 1 || layout->mixed != before.mixed || (table->count != s->columns && s->columns < LAYOUT_COLUMNS))
        imp_find_layout(s->in->job, table, layout);
    s->columns = table->count;
    bool by_section, edge = is_edge_row(table, layout, &by_section);
    layout->sectioned |= by_section && (layout->pairs.count > 1 || edge != imp_has_value(table, layout->ends[1]));
    return memcmp(layout, &before, sizeof before) != 0;
}

static sluice_status survey_row(void *context, imp_table *table, sluice_error *err)
{
    group_scan *s = context;
    imp_group *group;

    if (update_layout(s, table)) {
        s->restart = table->stop = true;
        return SLUICE_OK;
    }
    PF_TRY(group_of_row(s->in, s->source, &group, err));
    uint32_t kind = s->source->layout.kind;
    if (!group->edge && imp_has_value(table, kind) &&
        imp_is_one_of(table->cells[kind].text, table->cells[kind].length, "relationship edge"))
        return imp_fail(table, table->line, SLUICE_INPUT_SYNTAX, "endpoints belong in start and end, or from and to",
                        err, "this record is marked as an edge, but has no endpoints");
    PF_TRY(fit_fields(s->in, group, err));
    group->rows++;
    for (uint32_t i = 0; i < table->count; i++) {
        imp_values_add(s->in->job, &group->fields[i].values, table, &table->cells[i]);
        group->fields[i].nulls += table->cells[i].kind == WK_CELL_NULL;
    }
    uint32_t label = s->source->layout.labels[group->edge];
    if (label != IMP_NONE && !group->edge)
        PF_TRY(imp_note_labels(s->in->job, group, &table->cells[label], err));
    if (imp_has_value(table, label)) {
        const wk_cell *cell = &table->cells[label];
        s->source->other_labels |= s->source->type && !imp_equals((wk_name){cell->text, cell->length}, s->source->type);
        s->source->label_lists |= cell->kind < WK_CELL_LIST && memchr(cell->text, ';', cell->length);
    }
    return SLUICE_OK;
}

/* The type that a header gives all rows: :ID{label:T}, or :ID(T) in a file called T, where labels are subtypes. */
static const char *header_type(imp_job *job, const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        wk_heading heading = imp_heading_of(table, i);
        if (!imp_has_word(&heading, "ID"))
            continue;
        const char *label = heading.options.length ? strstr(heading.options.text, "label:") : NULL;
        const char *name = imp_valid_name(job, label ? (wk_name){label + 6, strcspn(label + 6, ",}")} : heading.space);
        if (name[0] && (label || imp_is_similar(name, table->stem)))
            return name;
    }
    return NULL;
}

static sluice_status survey_table(imp_inference *in, imp_source *source, imp_table *table, sluice_error *err)
{
    group_scan s = {.in = in, .source = source};

    *source = (imp_source){table, .layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE},
                           .type = table->given.type[0] ? table->given.type : header_type(in->job, table)};
    imp_find_layout(in->job, table, &source->layout);
    do {
        s.restart = false;
        source->group_count = 0;
        source->set = ++in->job->sets;
        /* The labels of nodes are never guessed from a sample, but the other tables need not wait for that. */
        bool labelled = source->layout.labels[0] != IMP_NONE && source->layout.ends[0] == IMP_NONE;
        PF_TRY(scan_without_floats(
            &(imp_scan){in->job, table, labelled ? IMP_ALL_ROWS : in->limit, survey_row, &s, .with_malformed = false},
            source, err));
    } while (s.restart);
    in->job->sampled |= table->sampled = table->truncated;
    if (table->row > 0 && source->group_count == 0)
        return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, "without --on-error skip, the first one is reported", err,
                        "all rows are malformed");
    if (table->json && table->row == 1 && !source->type && imp_column_find(table, "nodes", 0) != IMP_NONE)
        return imp_fail(
            table, 1, SLUICE_INPUT_SYNTAX,
            "a document needs --format json, and its nodes in an array of objects; TYPE=FILE loads it as one row", err,
            "the only record looks like a whole graph");
    if (table->json && !source->type && imp_column_find(table, "outE", 0) != IMP_NONE)
        return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, "export the graph as GraphML; TYPE=FILE loads the nodes alone",
                        err, "the edges are nested in their nodes (GraphSON), which is not supported");
    bool edge = source->layout.ends[0] != IMP_NONE;
    if (source->group_count == 0 && (source->type || (table->count && source->layout.labels[edge] == IMP_NONE)))
        PF_TRY(add_group(in, source, edge, (wk_cell){WK_CELL_NULL, "", 0}, err));
    for (uint32_t i = 0; i < source->group_count; i++) {
        PF_TRY(fit_fields(in, source->groups[i], err));
        *in->last_group = source->groups[i];
        in->last_group = &source->groups[i]->next;
    }
    return SLUICE_OK;
}

/* ---- columns ---- */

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
            imp_is_one_of(main, length, table->envelope ? "from to start end source target" : "from to src dst");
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
    bool reusable = is_numbered(name, stem, "") && !is_taken(group, column, name);

    for (uint32_t i = 0; reusable && i < job->table_count; i++)
        reusable = imp_column_find(&job->tables[i], name, 0) == IMP_NONE;
    return reusable;
}

/* For a column that cannot have its own name: `stem` and its position. Columns move, so if the graph or an earlier
 * file has as many such names as there are columns with this heading, the columns get those in order. */
static const char *generated_name(imp_job *job, const imp_group *group, uint32_t column, const char *stem)
{
    const imp_table *table = group->source->table;
    const st_type_def *known = group->edge ? imp_stored_edges(job, group->type->name) : group->type->known;
    const char *heading = table->columns[column].heading, *name = NULL;
    uint32_t alike = 0, wanted = 1, found = 0;

    for (uint32_t i = 0; i < table->count; i++)
        if (strcmp(table->columns[i].heading, heading) == 0 && (heading[0] || group->fields[i].values.count > 0)) {
            alike++;
            wanted += i > column;
        }
    for (uint32_t i = 0; known && alike <= ALIKE_MAX && i < known->property_count && found <= wanted; i++)
        if (is_reusable(job, group, column, stem, known->properties[i].name) && found++ == 0)
            name = known->properties[i].name;
    IMP_EACH (const imp_property, p, name || alike > ALIKE_MAX ? NULL : group->type->properties)
        if (found <= wanted && is_reusable(job, group, column, stem, p->name) && found++ == 0)
            name = p->name;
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

static const char *property_name(imp_job *job, const imp_group *group, uint32_t column)
{
    const imp_table *table = group->source->table;
    const st_type_def *known = group->type->known;
    wk_heading heading = imp_heading_of(table, column);
    bool is_label = column == group->source->layout.labels[group->edge], is_id = imp_has_word(&heading, "ID");
    uint32_t position = column - (group->edge ? 2 : 0);
    st_type type;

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
    for (uint32_t i = 0; known && i < known->property_count && st_type_find_property(known, name) < 0; i++)
        if (st_ascii_is(name, strlen(name), known->properties[i].name))
            name = known->properties[i].name;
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
    for (const st_property *each = type->properties; each < type->properties + type->property_count; each++)
        if (st_ascii_is(name, strlen(name), each->name))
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

    op_note(job->call,
            "%s.%s keeps its points as text%s; to store points instead, run `sluice init NEW --open` and "
            "`sluice load NEW :%s=FILE`",
            type, name,
            heading->options.length
                ? ", without the crs of the header"
                : imp_format(job, ", which `SET n.%s_point = %s` converts in an open graph", name, points),
            type);
}

static void take_declaration(imp_job *job, imp_group *group, uint32_t column)
{
    const imp_source *source = group->source;
    imp_field *field = &group->fields[column];
    imp_property *property = field->property;
    wk_heading heading = imp_heading_of(source->table, column);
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
    if (declared && (!property->declared || widened || st_type_widens(property->type, type) ||
                     (property->type == ST_DATE && type == ST_TIMESTAMP)))
        property->type = type;
    if (imp_has_word(&heading, "point") && !property->declared && !imp_is_label_name(group->type->name))
        note_point_text(job, group->type->name, property->name, &heading);
    property->declared |= declared;
    property->is_id |= imp_has_word(&heading, "ID") || column == source->layout.id;
    field->suffix = "";
    if (declared && (heading.array || heading.options.length) && !imp_has_word(&heading, "ID point"))
        field->suffix = wk_heading_type(&heading, &stored) && !heading.malformed
                            ? heading.word.text - 1
                            : imp_format(job, ":%s[]", st_type_name(st_type_item(type)));
    if (heading.array && imp_has_word(&heading, "point") && has_braced_values(field))
        field->suffix = ":string[]";
}

/* Does a column without values set a property of the graph to null? */
static bool clears_property(imp_job *job, const imp_group *group, uint32_t column)
{
    bool known = false;

    if (job->options.mode != CO_LOAD_UPSERT || !job->base || group->fields[column].nulls < group->rows ||
        !imp_heading_of(group->source->table, column).name.length)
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
    if (imp_has_word(&heading, "IGNORE") || column == source->layout.kind || strcmp(from->name, "@section") == 0 ||
        (end >= 0 && table->envelope && column != group->ends[end]))
        return SLUICE_OK;
    if (field->values.count == 0 && end < 0 && (source->group_count > 1 || table->converted || !from->heading[0]) &&
        !clears_property(job, group, column))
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
    PF_TRY(imp_property_get(job, group->type, name, &field->property, err));
    if (group->type->property_count > ST_SCHEMA_PROPERTIES_MAX + (group->edge ? 2 : 0))
        return refuse_column(group, column, SLUICE_RESOURCE_LIMIT, "exceeds the property limit", err);
    field->property->end = end;
    imp_values_merge(&field->property->values, &field->values);
    take_declaration(job, group, column);
    return SLUICE_OK;
}

static sluice_status choose_type(imp_inference *in, const imp_type *type, imp_property *property, sluice_error *err)
{
    int known = type->known ? st_type_find_property(type->known, property->name) : -1;
    bool provisional = false;

    if (known >= 0 && property->values.count > 0)
        PF_TRY(imp_may_retype(in->job, type->known, property->name, &provisional, err));
    known = provisional ? -1 : known;
    if (known >= 0)
        property->type = type->known->properties[known].type;
    if (known >= 0 || property->declared || property->name[0] == '_')
        return SLUICE_OK;
    if (!property->values.impossible)
        PF_TRY(imp_need_all_rows(in->job, err));
    property->type = imp_values_type(&property->values);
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
    type->keeps_label |= at >= 0;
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

sluice_status imp_survey(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;

    in->last_group = &in->groups;
    IMP_NEW(job, in->sources, job->table_count);
    for (uint32_t i = 0; job->base && i < job->base->type_count; i++) {
        imp_type *type;
        PF_TRY(imp_type_get(in, job->base->types[i].name, job->base->types[i].edge, &type, err));
        type->known = &job->base->types[i];
    }
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(survey_table(in, &in->sources[i], &job->tables[i], err));
    if (!in->groups && job->table_count)
        return imp_fail(job->tables, 0, SLUICE_USAGE, "TYPE=FILE names the type of a file without rows", err,
                        "there are no records to infer types from");
    IMP_EACH (imp_group, group, in->groups) {
        memcpy(group->ends, group->source->layout.ends, sizeof group->ends);
        if (group->source->group_count > 1 && group->source->table->sampled)
            PF_TRY(imp_need_all_rows(job, err));
    }
    if (!job->sampled)
        in->limit = IMP_ALL_ROWS;
    return SLUICE_OK;
}

void imp_note_unmapped(imp_job *job)
{
    for (const imp_table *table = job->tables; job->options.ignore_unknown && table < job->tables + job->table_count;
         table++)
        for (uint32_t i = 0; i < table->count; i++) {
            const imp_column *column = &table->columns[i];
            bool unwanted = job->entries ? !column->ignored : column->stored == WK_UNREADABLE || job->schema_only;
            if (unwanted && !column->used_at)
                op_note(job->call, "%s: --ignore-unknown skips column \"%s\"", table->given.path, column->heading);
        }
}
