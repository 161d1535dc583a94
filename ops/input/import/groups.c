/*
 * The survey, which is the first pass of inference: it sorts the rows into groups (survey.h) and counts their values. Later passes
 * visit the rows by these groups.
 *
 * A worker surveys its piece from nothing, and the caller appends those groups to the table's. Only the first piece of a table may
 * add columns or change the layout in a worker, since the others do not know what came before them.
 */
#include "ops/input/import/recall.h"
#include "ops/input/import/survey.h"
#include "worker/ingest/arrow_floats.h"
#include "worker/ingest/padding.h"

#define GROUPS_MAX     4096u      /* of a table */
#define FIELDS_MAX     (1u << 20) /* columns of all groups */
#define LAYOUT_COLUMNS 512u       /* JSON members that first appear after so many are plain properties */
#define PREVIEW_ROWS   100u       /* from which the caller learns the usual members of JSON, before workers need them */

/* ---- groups ---- */

/* Is the current row an edge? *ret_by_section: its section says so, whatever its members are called. */
static bool is_edge_row(const imp_table *table, const imp_layout *layout, bool *ret_by_section)
{
    const wk_cell *section = imp_has_value(table, layout->section) ? &table->cells[layout->section] : NULL;

    if ((*ret_by_section = section && wk_is_one_of(section->text, section->length, IMP_NODE_NAMES)))
        return false;
    if (section && wk_is_one_of(section->text, section->length, IMP_EDGE_NAMES " relationship"))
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

typedef struct group_name {
    bool edge, by_section;
    wk_cell label;
    wk_name section; /* its text is NULL unless the layout is sectioned */
} group_name;

/* Leaves the name in job->key. *ret_group is NULL if the table has no such group yet. */
static sluice_status find_group(imp_job *job, const imp_source *source, const group_name *name, imp_group **ret_group,
                                sluice_error *err)
{
    PF_TRY(imp_key_set(job, &name->label, ST_STRING, err));
    PF_TRY(pf_buffer_append(&job->key, (bool[]){name->edge, name->label.kind == WK_CELL_NULL}, 2 * sizeof(bool), err));
    if (name->section.text)
        PF_TRY(
            imp_key_append(job, &(wk_cell){WK_CELL_STRING, name->section.text, name->section.length}, ST_STRING, err));
    const imp_key *found = imp_key_find(job, source->set);
    *ret_group = found ? source->groups[found->row_hash] : NULL;
    return SLUICE_OK;
}

static sluice_status get_group(imp_inference *in, imp_source *source, const group_name *name, imp_group **ret_group,
                               sluice_error *err)
{
    imp_key *added;

    PF_TRY(find_group(in->job, source, name, ret_group, err));
    if (*ret_group)
        return SLUICE_OK;
    PF_TRY(imp_key_add(in->job, source->set, &added, err));
    added->row_hash = source->group_count;
    PF_TRY(add_group(in, source, name->edge, name->label, err));
    *ret_group = source->groups[source->group_count - 1];
    if (name->section.text) {
        (*ret_group)->section = imp_format(in->job, "%.*s", (int)name->section.length, name->section.text);
        (*ret_group)->by_section = name->by_section;
    }
    return SLUICE_OK;
}

static sluice_status group_of_row(imp_inference *in, imp_source *source, imp_group **ret_group, sluice_error *err)
{
    const imp_table *table = source->table;
    const imp_layout *layout = &source->layout;
    group_name name = {.label = {WK_CELL_NULL, "", 0}};

    name.edge = is_edge_row(table, layout, &name.by_section);
    const uint32_t column = source->type ? IMP_NONE : layout->labels[name.edge];
    if (source->group_count && !layout->mixed && column == IMP_NONE) {
        *ret_group = source->groups[0];
        return SLUICE_OK;
    }
    if (imp_has_value(table, column))
        name.label =
            name.edge && table->shared ? (wk_cell){WK_CELL_BARE, "shared", strlen("shared")} : table->cells[column];
    if (layout->sectioned && imp_has_value(table, layout->section))
        name.section = (wk_name){table->cells[layout->section].text, table->cells[layout->section].length};
    return get_group(in, source, &name, ret_group, err);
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

/* ---- later passes ---- */

typedef struct group_visit {
    imp_inference *in;
    const imp_group_pass *pass;
    uint64_t limit;
    imp_source *source; /* of the piece at hand */
    uint32_t columns;   /* that the survey has seen in it */
} group_visit;

static sluice_status visit_row(void *context, imp_table *table, sluice_error *err)
{
    const group_visit *visit = context;
    imp_group *group;

    PF_TRY(group_of_row(visit->in, visit->source, &group, err));
    if (!group->rows || table->count != visit->columns) { /* the survey saw no such row */
        PF_TRY(imp_need_all_rows(visit->in->job, err));
        return imp_fail(table, table->line, SLUICE_INPUT_CHANGED, NULL, err, "the file changed while it was read");
    }
    return group->work ? visit->pass->each(visit->in, group, err) : SLUICE_OK;
}

static uint64_t count_visited(void *context, const imp_table *table)
{
    const group_visit *visit = context;
    const imp_source *source = &visit->in->sources[table->number];

    for (uint32_t i = 0; i < source->group_count; i++)
        if (source->groups[i]->work)
            return visit->limit;
    return 0;
}

static sluice_status visit_piece(void *context, imp_piece *piece, sluice_error *err)
{
    group_visit visit = *(const group_visit *)context;
    const imp_group_pass *pass = visit.pass;

    visit.source = &visit.in->sources[piece->scan.table->number];
    visit.columns = piece->scan.table->count;
    PF_TRY(imp_tally_all(visit.in->job, pass->tallies, err));
    for (uint32_t i = 0; pass->declare && i < visit.source->group_count; i++)
        if (visit.source->groups[i]->work)
            PF_TRY(pass->declare(visit.in, visit.source->groups[i], err));
    piece->scan.each = visit_row;
    piece->scan.context = &visit;
    PF_TRY(scan_without_floats(&piece->scan, visit.source, err));
    return pass->finish ? pass->finish(visit.in, pass->combiner.context, err) : SLUICE_OK;
}

sluice_status imp_scan_groups(imp_inference *in, uint64_t limit, const imp_group_pass *pass, sluice_error *err)
{
    group_visit visit = {in, pass, .limit = limit};
    return imp_pass_run(in->job, &(imp_pass){&visit, count_visited, visit_piece, .combiner = pass->combiner}, err);
}

sluice_status imp_scan_group(imp_inference *in, const imp_group *group, uint64_t limit, const imp_group_pass *pass,
                             void *work, sluice_error *err)
{
    IMP_EACH (imp_group, other, in->groups)
        other->work = other == group ? work : NULL;
    return imp_scan_groups(in, limit, pass, err);
}

sluice_status imp_scan_type(imp_inference *in, const imp_type *type, const imp_group_pass *pass, void *work,
                            sluice_error *err)
{
    IMP_EACH (imp_group, group, in->groups)
        group->work = type && group->type == type ? work : NULL;
    return imp_scan_groups(in, in->limit, pass, err);
}

/* ---- surveying a piece ---- */

typedef struct group_scan {
    imp_inference *in;
    imp_source *source;
    uint32_t columns; /* that the table had before this row */
    bool restart;
} group_scan;

typedef struct survey {
    imp_inference *in;
    bool restart; /* a later piece has changed the layout of a table, whose groups are now empty */
} survey;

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

static void note_padding(imp_job *job, imp_group *group)
{
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count; i++)
        if (wk_is_padded(table->cells[i].text, table->cells[i].length) && !group->fields[i].first_padded.shown)
            group->fields[i].first_padded = imp_example_of(job, table, &table->cells[i]);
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
        wk_is_one_of(table->cells[kind].text, table->cells[kind].length, "relationship edge"))
        return imp_fail(table, table->line, SLUICE_INPUT_SYNTAX, "endpoints belong in start and end, or from and to",
                        err, "this record is marked as an edge, but has no endpoints");
    PF_TRY(fit_fields(s->in, group, err));
    group->rows++;
    note_padding(s->in->job, group);
    for (uint32_t i = 0; i < table->count; i++) {
        imp_field *field = &group->fields[i];
        const wk_cell *cell = &table->cells[i];
        imp_values_add(s->in->job, &field->values, table, cell);
        field->nulls += cell->kind == WK_CELL_NULL;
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

/* The type that a header gives all rows: :ID{label:T}, or :ID(T) in a file called T or one that updates T. Labels are then
 * subtypes. */
static const char *header_type(imp_job *job, const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        wk_heading heading = imp_heading_of(table, i);
        if (!imp_has_word(&heading, "ID"))
            continue;
        const char *label = heading.options.length ? strstr(heading.options.text, "label:") : NULL;
        const char *name = imp_valid_name(job, label ? (wk_name){label + 6, strcspn(label + 6, ",}")} : heading.space);
        if (name[0] && (label || imp_is_similar(name, table->stem) || imp_updates_id_space(job, table, name)))
            return name;
    }
    return NULL;
}

static void forget_groups(imp_job *job, imp_source *source)
{
    source->group_count = 0;
    source->set = ++job->sets;
}

/* The labels of nodes are never guessed from a sample, but the other tables need not wait for that. */
static uint64_t count_surveyed(void *context, const imp_table *table)
{
    const imp_inference *in = ((const survey *)context)->in;
    const imp_source *source = &in->sources[table->number];
    const bool is_labelled = source->layout.labels[0] != IMP_NONE && source->layout.ends[0] == IMP_NONE;

    if (source->is_surveyed)
        return 0;
    return is_labelled ? IMP_ALL_ROWS : in->limit;
}

/* *ret_restart: the layout has changed, and the piece is not the first. */
static sluice_status survey_rows(survey *all, const imp_piece *piece, bool *ret_restart, sluice_error *err)
{
    imp_scan scan = piece->scan;
    imp_source *source = &all->in->sources[scan.table->number];
    group_scan rows = {all->in, source, .columns = piece->is_first ? 0 : scan.table->count};

    scan.each = survey_row;
    scan.context = &rows;
    for (;;) {
        PF_TRY(scan_without_floats(&scan, source, err));
        *ret_restart = rows.restart;
        if (!rows.restart)
            return SLUICE_OK;
        forget_groups(scan.job, source);
        if (!piece->is_first)
            return SLUICE_OK;
        if (!scan.chunk)
            scan.limit = count_surveyed(all, scan.table);
        rows.restart = false;
    }
}

/* ---- the survey of a worker ---- */

typedef struct saved_source {
    imp_source source;
    imp_layout first_layout;     /* from which the worker started */
    uint32_t first_count, count; /* of the table's columns */
} saved_source;

static sluice_status put_text(pf_buffer *saved, const char *text, sluice_error *err)
{
    return co_put(saved, text, strlen(text), err);
}

static wk_name take_text(co_result *saved)
{
    const co_result text = co_take(saved);
    return (wk_name){(const char *)text.data, text.length};
}

static sluice_status save_group(const imp_group *group, pf_buffer *saved, sluice_error *err)
{
    const uint32_t count = group->source->table->count;
    pf_buffer texts = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(co_put(saved, group, sizeof *group, err));
    PF_TRY(put_text(saved, group->label.text, err));
    PF_TRY(put_text(saved, group->section ? group->section : "", err));
    PF_TRY(co_put(saved, group->fields, (group->room < count ? group->room : count) * sizeof *group->fields, err));
    IMP_EACH (const imp_text, text, group->label_texts)
        PF_GOTO(status, done, put_text(&texts, text->text, err));
    status = co_put(saved, texts.data, texts.length, err);
done:
    pf_buffer_free(&texts);
    return status;
}

static sluice_status survey_in_worker(survey *all, const imp_piece *piece, sluice_error *err)
{
    imp_job *job = all->in->job;
    const imp_table *table = piece->scan.table;
    imp_source *source = &all->in->sources[table->number];
    const imp_source before = *source;
    const uint64_t fields = all->in->fields;
    saved_source head = {.first_layout = source->layout, .first_count = table->count};
    bool restart;

    forget_groups(job, source);
    PF_TRY(survey_rows(all, piece, &restart, err));
    if (restart || (!piece->is_first && table->count != head.first_count))
        return imp_require_caller(job, err);
    head.source = *source;
    head.count = table->count;
    PF_TRY(co_put(&job->task->saved, &head, sizeof head, err));
    for (uint32_t i = head.first_count; i < table->count; i++)
        PF_TRY(put_text(&job->task->saved, table->columns[i].heading, err));
    for (uint32_t i = 0; i < source->group_count; i++)
        PF_TRY(save_group(source->groups[i], &job->task->saved, err));
    *source = before;
    all->in->fields = fields;
    return SLUICE_OK;
}

typedef struct taken_group {
    imp_group group; /* its pointers are the worker's */
    group_name name;
    const imp_field *fields;
    uint32_t count;
    co_result label_texts;
} taken_group;

static taken_group take_group(co_result *saved)
{
    taken_group taken;

    co_take_copy(saved, &taken.group, sizeof taken.group);
    const wk_name label = take_text(saved), section = take_text(saved);
    taken.name = (group_name){taken.group.edge,
                              taken.group.by_section,
                              {taken.group.label.kind, label.text, label.length},
                              taken.group.section ? section : (wk_name){0}};
    const co_result fields = co_take(saved);
    taken.fields = (const void *)fields.data;
    taken.count = (uint32_t)(fields.length / sizeof *taken.fields);
    taken.label_texts = co_take(saved);
    return taken;
}

/* The groups of a piece cannot be appended if a message must name one of its rows, and the earlier rows decide which. */
static sluice_status may_append_groups(const imp_inference *in, const imp_source *source, const saved_source *head,
                                       co_result groups, bool *ret_may, sluice_error *err)
{
    uint64_t added = 0;

    *ret_may = true;
    while (groups.length > 0 && *ret_may) {
        const taken_group taken = take_group(&groups);
        imp_group *group;
        PF_TRY(find_group(in->job, source, &taken.name, &group, err));
        added += !group;
        for (uint32_t i = 0; group && i < taken.count && i < group->room; i++)
            *ret_may &= imp_values_may_append(&group->fields[i].values, &taken.fields[i].values);
    }
    const uint64_t most_fields = in->fields + added * (2 * head->count + 8);
    *ret_may &= source->group_count + added <= GROUPS_MAX && most_fields <= FIELDS_MAX;
    return SLUICE_OK;
}

static sluice_status append_group(imp_inference *in, imp_source *source, taken_group taken, sluice_error *err)
{
    imp_group *group;

    PF_TRY(get_group(in, source, &taken.name, &group, err));
    PF_TRY(fit_fields(in, group, err));
    group->rows += taken.group.rows;
    for (uint32_t i = 0; i < taken.count; i++) {
        imp_values_append(in->job, &group->fields[i].values, &taken.fields[i].values);
        group->fields[i].nulls += taken.fields[i].nulls;
        imp_merge_example(in->job, &group->fields[i].first_padded, NULL, &taken.fields[i].first_padded, 0);
    }
    while (taken.label_texts.length > 0) {
        const wk_name text = take_text(&taken.label_texts);
        PF_TRY(imp_note_labels(in->job, group, &(wk_cell){WK_CELL_STRING, text.text, text.length}, err));
    }
    group->has_many_labels |= taken.group.has_many_labels;
    return SLUICE_OK;
}

static sluice_status take_survey(void *context, const imp_piece *piece, co_result *saved, imp_verdict *ret_verdict,
                                 sluice_error *err)
{
    imp_inference *in = ((survey *)context)->in;
    imp_table *table = piece->scan.table;
    imp_source *source = &in->sources[table->number];
    saved_source head;
    bool is_valid = false;

    co_take_copy(saved, &head, sizeof head);
    co_result headings = *saved;
    for (uint32_t i = head.first_count; i < head.count; i++)
        (void)co_take(saved);
    if (memcmp(&head.first_layout, &source->layout, sizeof source->layout) == 0)
        PF_TRY(may_append_groups(in, source, &head, *saved, &is_valid, err));
    if (!is_valid) {
        *ret_verdict = IMP_STALE;
        return SLUICE_OK;
    }
    for (uint32_t i = head.first_count; i < head.count; i++)
        PF_TRY(imp_column_add(in->job, table, take_text(&headings), WK_UNTYPED, err));
    source->layout = head.source.layout;
    source->other_labels |= head.source.other_labels;
    source->label_lists |= head.source.label_lists;
    while (saved->length > 0)
        PF_TRY(append_group(in, source, take_group(saved), err));
    source->is_surveyed = piece->is_last;
    return SLUICE_OK;
}

/* ---- the survey ---- */

static sluice_status survey_piece(void *context, imp_piece *piece, sluice_error *err)
{
    survey *all = context;

    if (all->in->job->task)
        return survey_in_worker(all, piece, err);
    PF_TRY(survey_rows(all, piece, &all->restart, err));
    all->in->sources[piece->scan.table->number].is_surveyed = piece->is_last && !all->restart;
    return SLUICE_OK;
}

/* Without its columns, every chunk of JSON would be returned to the caller. An error recurs in the survey. */
static sluice_status preview_columns(survey *all, imp_source *source, sluice_error *err)
{
    imp_job *job = all->in->job;
    const uint64_t fields = all->in->fields;
    group_scan rows = {all->in, source, .restart = true};
    bool is_divided = false;

    if (source->table->json && count_surveyed(all, source->table) == IMP_ALL_ROWS)
        PF_TRY(imp_is_divided(job, source->table, &is_divided, err));
    while (is_divided && rows.restart) {
        rows.restart = false;
        (void)imp_scan_run(&(imp_scan){job, source->table, PREVIEW_ROWS, survey_row, &rows, .with_malformed = false},
                           NULL);
        forget_groups(job, source);
    }
    all->in->fields = fields;
    return SLUICE_OK;
}

static sluice_status survey_tables(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;
    survey all = {.in = in};

    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        imp_source *source = &in->sources[table->number];
        *source = (imp_source){table, .layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE},
                               .type = table->given.type[0] ? table->given.type : header_type(job, table)};
        imp_find_layout(job, table, &source->layout);
        forget_groups(job, source);
        PF_TRY(preview_columns(&all, source, err));
    }
    do {
        all.restart = false;
        PF_TRY(imp_pass_run(
            job, &(imp_pass){&all, count_surveyed, survey_piece, take_survey, .is_halted = &all.restart}, err));
    } while (all.restart);
    return SLUICE_OK;
}

static sluice_status list_groups(imp_inference *in, imp_source *source, sluice_error *err)
{
    imp_table *table = source->table;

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
    PF_TRY(survey_tables(in, err));
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(list_groups(in, &in->sources[i], err));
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
