/*
 * The cardinality of a declared edge type also counts the relationships that statements put into other types: those with its
 * label between nodes that have the labels of its endpoints (rule_impl.h).
 *
 * A node's relationships are counted for each one that is suspect, or whose endpoint has gained such labels. The verdict rests
 * on all those tables, and on the node tables whose rows can change their labels.
 */
#include "store/read/semi_join.h"
#include "store/rules/rule_impl.h"

typedef struct limit_check {
    const st_validator *validator;
    const st_type_def *declared;
    st_scope label, ends[2];
    unsigned near; /* the endpoint whose relationships are limited */
    uint64_t most;
    bool is_new, has_relied;
    st_elements edges, incident, nodes; /* scratch */
} limit_check;

static const st_type_def *end_type(const st_schema *schema, const st_type_def *edge, unsigned end)
{
    return &schema->types[end == 0 ? edge->from : edge->to];
}

static uint64_t limit_of(const st_type_def *edge, unsigned end)
{
    return !edge->edge || edge->shared ? ST_NO_LIMIT : end == 0 ? edge->max_out : edge->max_in;
}

static limit_check begin(const st_schema *schema, const st_type_def *declared)
{
    return (limit_check){
        .declared = declared,
        .label = st_scope_of_type(declared),
        .ends = {st_scope_of_type(end_type(schema, declared, 0)), st_scope_of_type(end_type(schema, declared, 1))}};
}

static bool counts_type(const limit_check *check, const st_schema *schema, const st_type_def *type)
{
    return st_scope_extent(&check->label, type) != ST_NO_ROWS &&
           (type->table == check->declared->table || st_has_generated_key(type)) &&
           st_scope_extent(&check->ends[0], end_type(schema, type, 0)) != ST_NO_ROWS &&
           st_scope_extent(&check->ends[1], end_type(schema, type, 1)) != ST_NO_ROWS;
}

static bool is_spread(const limit_check *check, const st_schema *schema)
{
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (&schema->types[i] != check->declared && counts_type(check, schema, &schema->types[i]))
            return true;
    return false;
}

static bool is_concerned(const limit_check *check, const st_schema *schema, const st_type_def *type)
{
    return counts_type(check, schema, type) || st_scope_extent(&check->ends[0], type) == ST_SOME_ROWS ||
           st_scope_extent(&check->ends[1], type) == ST_SOME_ROWS;
}

bool st_cover_reaches(const st_schema *schema, const st_type_def *declared, const st_type_def *type)
{
    const limit_check check = begin(schema, declared);
    return is_concerned(&check, schema, type) && is_spread(&check, schema);
}

static bool declares_limits(const st_schema *schema, uint32_t subject, uint32_t type)
{
    (void)subject;
    return limit_of(&schema->types[type], 0) != ST_NO_LIMIT || limit_of(&schema->types[type], 1) != ST_NO_LIMIT;
}

bool st_limits_reach(const st_schema *schema, uint32_t type, uint32_t declared)
{
    return declares_limits(schema, 0, declared) &&
           st_cover_reaches(schema, &schema->types[declared], &schema->types[type]);
}

/* ---- following relationships ---- */

typedef struct joining {
    const st_row_part *part;
    st_elements *rows;
} joining;

static sluice_status take_match(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const joining *join = context;
    const st_element row = {join->part->reader, ST_PLACE(fragment, position)};
    bool has = false;
    (void)stop;
    PF_TRY(st_part_has(join->part, row.place, &has, err));
    return has ? PF_ARRAY_PUSH(join->rows, err, row) : SLUICE_OK;
}

/* Appends the part's edges at this end of a node, or its node at this end of an edge. */
static sluice_status join_part(st_element row, unsigned end, const st_row_part *part, st_elements *rows,
                               sluice_error *err)
{
    const st_run_use use = end == 0 ? ST_RUN_FROM : ST_RUN_TO;
    const bool of_edge = row.reader->type->edge;
    if (part->first == part->end)
        return SLUICE_OK;
    const unsigned probed = part->reader->probed; /* an endpoint stays as long as its edge does */
    PF_TRY(st_join_row(&(st_join_side){row.reader, .use = of_edge ? use : ST_RUN_KEY}, row.place,
                       &(st_join_side){part->reader, .use = of_edge ? ST_RUN_KEY : use}, take_match,
                       &(joining){part, rows}, err));
    part->reader->probed = probed;
    return SLUICE_OK;
}

/* Without a reader, unless the node has the labels. */
static sluice_status find_end(limit_check *check, const st_validation *state, st_element edge, unsigned end,
                              st_element *ret_node, sluice_error *err)
{
    st_row_part parts[2];
    bool is_in = false;
    check->nodes.count = 0;
    PF_TRY(st_parts_of(state, end_type(edge.reader->schema, edge.reader->type, end), parts, err));
    for (unsigned i = 0; i < 2; i++)
        PF_TRY(join_part(edge, end, &parts[i], &check->nodes, err));
    if (check->nodes.count > 0)
        PF_TRY(st_element_in_scope(check->nodes.items[0], &check->ends[end], &is_in, err));
    *ret_node = is_in ? check->nodes.items[0] : (st_element){0};
    return SLUICE_OK;
}

static sluice_status keep_counted(limit_check *check, const st_validation *state, unsigned far, st_elements *edges,
                                  sluice_error *err)
{
    size_t kept = 0;
    for (size_t i = 0; i < edges->count; i++) {
        st_element node = {0};
        bool is_in = false;
        PF_TRY(st_element_in_scope(edges->items[i], &check->label, &is_in, err));
        if (is_in)
            PF_TRY(find_end(check, state, edges->items[i], far, &node, err));
        if (node.reader)
            edges->items[kept++] = edges->items[i];
    }
    edges->count = kept;
    return st_watch_step(state->watch, 0, err);
}

/* The relationships that count and have the node at this end. The kept ones come first. */
static sluice_status list_edges(limit_check *check, const st_validation *state, st_element node, unsigned end,
                                st_elements *edges, sluice_error *err)
{
    const st_schema *schema = state->after->view->schema;
    bool is_in = false;
    edges->count = 0;
    if (node.reader)
        PF_TRY(st_element_in_scope(node, &check->ends[end], &is_in, err));
    for (uint32_t i = 0; is_in && i < 2 * schema->type_count; i++) {
        const st_type_def *type = &schema->types[i % schema->type_count];
        st_row_part parts[2];
        if (!type->edge || end_type(schema, type, end)->table != node.reader->table ||
            !counts_type(check, schema, type))
            continue;
        PF_TRY(st_parts_of(state, type, parts, err));
        PF_TRY(join_part(node, end, &parts[i / schema->type_count], edges, err));
    }
    return keep_counted(check, state, 1 - end, edges, err);
}

/* ---- counting ---- */

static sluice_status rely(limit_check *check, sluice_error *err)
{
    const st_schema *schema = check->validator->schema;
    for (uint32_t i = 0; i < schema->type_count && !check->has_relied; i++)
        if (is_concerned(check, schema, &schema->types[i]))
            PF_TRY(st_rely_on_table(check->validator, &schema->types[i], err));
    check->has_relied = true;
    return SLUICE_OK;
}

/* Unless the node had as many before. */
static sluice_status refuse(limit_check *check, st_element node, size_t count, st_element culprit, sluice_error *err)
{
    st_element before = {0};
    char caption[ST_SHOWN_ROOM], labels[ST_SHOWN_ROOM];
    sluice_error error = {0};
    if (!check->is_new) {
        PF_TRY(st_row_before(check->validator, node, &before, err));
        PF_TRY(list_edges(check, &(st_validation){.after = check->validator->job->before}, before, check->near,
                          &check->edges, err));
        if (count <= check->edges.count)
            return SLUICE_OK;
    }
    PF_TRY(st_caption_text(node, caption, err));
    pf_fail_private(&error, SLUICE_CONSTRAINT_CARDINALITY, "a node has too many edges",
                    "%s %s has more than %llu %s %s relationships", st_scope_text(&check->ends[check->near], labels),
                    caption, (unsigned long long)check->most, check->near == 0 ? "outgoing" : "incoming",
                    check->label.labels[0]);
    pf_hint(&error, "the cardinality of %s holds for all nodes with the labels of its endpoints",
            check->declared->name);
    return st_report_violation(check->validator, &(st_violation){&error, .row = culprit}, err);
}

/* If the culprit is the edge itself, later ones do not count against it. */
static sluice_status count_at(limit_check *check, st_element edge, st_element culprit, sluice_error *err)
{
    st_element node = {0};
    size_t count = 0;
    bool is_met = false, is_declared = true;
    PF_TRY(find_end(check, check->validator->job, edge, check->near, &node, err));
    PF_TRY(list_edges(check, check->validator->job, node, check->near, &check->edges, err));
    while (count < check->edges.count && !is_met) {
        const st_element *at = &check->edges.items[count++];
        is_declared &= at->reader->table == check->declared->table;
        is_met = at->reader == culprit.reader && at->place == culprit.place;
    }
    if (count <= check->most || is_declared || (culprit.reader->type->edge && !is_met))
        return SLUICE_OK;
    return refuse(check, node, count, culprit, err);
}

/* Sets check->incident. */
static sluice_status list_gained(limit_check *check, st_element node, unsigned end, sluice_error *err)
{
    st_element before = {0};
    bool is_in = false, was_in = false;
    check->incident.count = 0;
    PF_TRY(st_element_in_scope(node, &check->ends[end], &is_in, err));
    if (is_in)
        PF_TRY(st_row_before(check->validator, node, &before, err));
    if (before.reader)
        PF_TRY(st_element_in_scope(before, &check->ends[end], &was_in, err));
    if (!is_in || was_in)
        return SLUICE_OK;
    PF_TRY(list_edges(check, check->validator->job, node, end, &check->incident, err));
    bool is_known = before.reader != NULL; /* to other writers; an overwrite gives such a node a new row id */
    for (size_t i = 0; i < check->incident.count && !is_known; i++) {
        PF_TRY(st_row_before(check->validator, check->incident.items[i], &before, err));
        is_known = before.reader != NULL;
    }
    return is_known ? rely(check, err) : SLUICE_OK;
}

static sluice_status check_node(limit_check *check, st_element node, unsigned end, sluice_error *err)
{
    PF_TRY(list_gained(check, node, end, err));
    for (size_t i = 0; i < check->incident.count && (i == 0 || end != check->near); i++)
        PF_TRY(count_at(check, check->incident.items[i], node, err));
    return SLUICE_OK;
}

static sluice_status check_row(void *context, st_element row, bool is_written, sluice_error *err)
{
    limit_check *check = context;
    bool is_in = false;
    (void)is_written;
    if (!row.reader->type->edge) {
        PF_TRY(check_node(check, row, 0, err));
        return check_node(check, row, 1, err);
    }
    PF_TRY(st_element_in_scope(row, &check->label, &is_in, err));
    if (!is_in)
        return SLUICE_OK;
    PF_TRY(rely(check, err));
    return count_at(check, row, row, err);
}

static sluice_status check_limit(limit_check *check, sluice_error *err)
{
    const st_validator *validator = check->validator;
    const st_schema *schema = validator->schema;
    const st_type_def *before = st_declared_before(validator, check->declared);
    check->is_new = !before || limit_of(before, check->near) > check->most;
    for (uint32_t i = 0; check->is_new && i < schema->type_count; i++)
        if (counts_type(check, schema, &schema->types[i]) && is_spread(check, schema))
            PF_TRY(st_each_suspect(validator, &schema->types[i], true, check_row, check, err));
    for (size_t i = 0; !check->is_new && i < validator->suspects.count; i++) {
        const st_suspect *suspect = &validator->suspects.items[i];
        if ((is_concerned(check, schema, suspect->type) || (suspect->entirely && !suspect->type->edge)) &&
            is_spread(check, schema))
            PF_TRY(st_each_suspect(validator, suspect->type, suspect->entirely, check_row, check, err));
    }
    return SLUICE_OK;
}

static sluice_status check_end(const st_validator *validator, const st_type_def *declared, unsigned end,
                               sluice_error *err)
{
    limit_check check = begin(validator->schema, declared);
    check.validator = validator;
    check.near = end;
    check.most = limit_of(declared, end);
    const sluice_status status = check_limit(&check, err);
    free(check.edges.items);
    free(check.incident.items);
    free(check.nodes.items);
    return status;
}

sluice_status st_check_limits(const st_validator *validator, sluice_error *err)
{
    const st_schema *schema = validator->schema;
    const uint32_t first = st_schema_search(validator->job->after, declares_limits, 0, 0, schema->type_count);
    for (uint32_t i = first; (i = st_next_declared(validator, st_limits_reach, i)) < schema->type_count; i++)
        for (unsigned end = 0; end < 2; end++)
            if (limit_of(&schema->types[i], end) != ST_NO_LIMIT)
                PF_TRY(check_end(validator, &schema->types[i], end, err));
    return SLUICE_OK;
}

/* ---- for the properties of relationships ---- */

sluice_status st_is_covered(const st_validator *validator, const st_type_def *declared, st_element edge, bool is_before,
                            bool *ret_covered, sluice_error *err)
{
    const st_validation before = {.after = validator->job->before};
    limit_check check = begin(validator->schema, declared);
    sluice_status status = SLUICE_OK;
    *ret_covered = true;
    for (unsigned end = 0; end < 2 && *ret_covered && status == SLUICE_OK; end++) {
        st_element node = {0};
        status = find_end(&check, is_before ? &before : validator->job, edge, end, &node, err);
        *ret_covered = node.reader != NULL;
        if (status == SLUICE_OK && !node.reader && !is_before)
            status = st_rely_on_table(validator, end_type(edge.reader->schema, edge.reader->type, end), err);
    }
    free(check.nodes.items);
    return status;
}

sluice_status st_newly_covered(const st_validator *validator, const st_type_def *declared, st_element node,
                               unsigned end, st_elements *edges, sluice_error *err)
{
    limit_check check = begin(validator->schema, declared);
    check.validator = validator;
    check.incident = *edges;
    const sluice_status status = list_gained(&check, node, end, err);
    *edges = check.incident;
    free(check.nodes.items);
    return status;
}
