/*
 * Finding nodes by their properties, and nodes and relationships by their element id (query/graph/graph.h).
 *
 * Stored rows come from a key or a tuple that has all values, or from a constraint (store/labels/rule_values.h). Those record only
 * the values as read. Otherwise they come from store/read/memos.h, which reads the table. A hash index of values, which follows the
 * writes, has the pending rows and the "irregular" stored ones, whose values no plain column holds. Each source only names
 * candidates: every one is compared with what is sought, in the order of a scan.
 */
#include "platform/test_switch.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_points.h"
#include "query/graph/id_form.h"
#include "store/read/key_text.h"
#include "store/schema/extra.h"

#define INDEX_ROW_BYTES 96u
#define FEW_ROWS        16u

typedef struct qy_index {
    qy_names properties;
    bool uses_columns; /* else all stored rows are irregular */
    bool was_searched, has_irregular_rows;
    qy_hashed_rows irregular; /* in graph->cache */
    qy_hashed_rows pending;   /* in graph->writes; the entries of a row's earlier values stay */
    qy_row_map tags;          /* by a pending row's number: under which it was last entered */
    struct qy_index *next;
} qy_index;

typedef struct search {
    qy_graph *graph;
    qy_table *table;
    const qy_names *labels, *properties;
    const qy_value *values;
    qy_refs *nodes;
    bool is_unique; /* the tuple that is probed */
} search;

static sluice_status consider(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    const search *sought = context;
    bool matches = true;
    (void)stop;
    if (qy_row_is_deleted(sought->table, row.id))
        return SLUICE_OK;
    pf_arena_reset(&graph->scratch);
    for (size_t i = 0; i < sought->properties->count && matches; i++) {
        qy_value value;
        PF_TRY(qy_row_property(graph, row, &sought->properties->items[i], &graph->scratch, &value, err));
        PF_TRY(qy_equals(&(qy_context){.graph = graph, .err = err}, value, sought->values[i], &value));
        matches = qy_is_true(value);
    }
    if (matches)
        PF_TRY(qy_row_matches(graph, row, sought->labels, &matches, err));
    return matches ? PF_ARRAY_PUSH(sought->nodes, err, row) : SLUICE_OK;
}

/* ---- keys and unique tuples ---- */

/* `column`: in the layout, as all columns of keys are. */
static size_t position_of(const qy_table *table, const qy_names *properties, uint32_t column)
{
    size_t at = column < qy_first_property(table) ? properties->count : 0;
    while (at < properties->count &&
           qy_table_column(table, &properties->items[at]) != (int)(column - qy_first_property(table)))
        at++;
    return at;
}

static bool is_sought(const void *context, uint32_t column)
{
    const search *sought = context;
    return position_of(sought->table, sought->properties, column) < sought->properties->count;
}

static st_access choose_run(const search *sought)
{
    return sought->table->stored ? st_choose_run(sought->table->stored, is_sought, sought) : (st_access){0};
}

/* *ret_fits is false if a column cannot hold its value. */
static sluice_status make_key(const search *sought, const uint32_t *columns, uint32_t count, qy_key *key,
                              bool *ret_fits, sluice_error *err)
{
    *ret_fits = true;
    key->count = 0;
    for (uint32_t i = 0; i < count && *ret_fits; i++)
        PF_TRY(qy_key_add_value(
            sought->graph, key, sought->table->stored->properties[columns[i] - qy_first_property(sought->table)].type,
            sought->values[position_of(sought->table, sought->properties, columns[i])], ret_fits, err));
    return SLUICE_OK;
}

static bool is_lookup(const qy_table *table, st_access run)
{
    return run.use == ST_RUN_UNIQUE && st_type_find_unique(table->stored, run.unique)->lookup;
}

/* A lookup tuple misses spilled values. */
static bool has_all_values(const qy_table *table, st_access run)
{
    return run.by == ST_BY_RUN && (!is_lookup(table, run) || !st_type_spills(table->stored));
}

static sluice_status take_place(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const search *sought = context;
    *stop = sought->is_unique;
    PF_TRY(qy_graph_step(sought->graph, err));
    return PF_ARRAY_PUSH(&sought->graph->candidates, err, ST_PLACE(fragment, position));
}

static sluice_status note_candidates(const search *sought, sluice_error *err)
{
    const st_row_places *places = &sought->graph->candidates;
    for (size_t i = 0; i < places->count; i++)
        PF_TRY(qy_note_row(sought->graph, qy_row(sought->table, places->items[i]), QY_PROBE_ROW, err));
    return SLUICE_OK;
}

static sluice_status probe_tuple(search *sought, st_access run, const qy_key *key, sluice_error *err)
{
    qy_table *table = sought->table;
    const uint64_t hash = qy_key_hash(key);
    PF_TRY(qy_note(sought->graph, table, QY_PROBE_UNIQUE, run.unique, &hash, err));
    if (table->rows == 0)
        return SLUICE_OK;
    sought->is_unique = !is_lookup(table, run);
    PF_TRY(qy_table_open(sought->graph, table, err));
    PF_TRY(st_table_each_match(table->reader, ST_RUN_UNIQUE, run.unique, key->columns, key->count, 0, take_place,
                               sought, err));
    return note_candidates(sought, err);
}

static sluice_status probe(search *sought, st_access run, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    uint64_t place = QY_NO_ROW;
    bool fits = false;
    qy_key key;
    PF_TRY(make_key(sought, columns, st_run_columns(sought->table->stored, run.use, run.unique, columns), &key, &fits,
                    err));
    if (fits)
        PF_TRY(run.use == ST_RUN_UNIQUE ? probe_tuple(sought, run, &key, err)
                                        : qy_locate_key(sought->graph, sought->table, &key, &place, err));
    return place == QY_NO_ROW ? SLUICE_OK : PF_ARRAY_PUSH(&sought->graph->candidates, err, place);
}

/* ---- constraints ---- */

/* Do all equal values have its canonical bytes? A timestamp, for one, equals its instant in any zone. */
static bool is_canonical(qy_value value)
{
    const qy_kinds kinds = QY_NUMBERS | QY_IS(QY_STRING) | QY_IS(QY_BOOLEAN) | QY_IS(QY_DATE) | QY_IS(QY_BYTES);
    for (uint32_t i = 0; value.kind == QY_LIST && i < value.length; i++)
        if (!qy_has_kind(value.items[i], kinds))
            return false;
    return qy_has_kind(value, kinds | QY_IS(QY_LIST));
}

static size_t find_name(const qy_names *names, const char *text)
{
    size_t at = 0;
    while (at < names->count && !qy_name_is(&names->items[at], qy_cstring(text)))
        at++;
    return at;
}

/* Does the search fix the rule's value? Without values, any are assumed to do. */
static bool covers(const search *sought, const qy_names *labels, const st_rule *rule)
{
    for (uint32_t i = 0; i < rule->scope.count; i++)
        if (find_name(labels, rule->scope.labels[i]) == labels->count)
            return false;
    for (uint32_t i = 0; i < rule->count; i++) {
        const size_t at = find_name(sought->properties, rule->properties[i]);
        if (at == sought->properties->count || (sought->values && !is_canonical(sought->values[at])))
            return false;
    }
    return st_rule_extent(rule, sought->table->stored) != ST_NO_ROWS && !st_rule_is_nested(rule, sought->table->stored);
}

/* The labels that every match has. Of a choice, that is the only one that the table can have. */
static qy_names required_labels(const search *sought)
{
    qy_names only = {0};
    if (!qy_is_choice(sought->labels))
        return sought->labels ? *sought->labels : only;
    for (size_t i = 0; i < sought->labels->count; i++) {
        const qy_names label = {&sought->labels->items[i], 1};
        if (!qy_table_may_match(sought->table, &label))
            continue;
        if (only.count)
            return (qy_names){0};
        only = label;
    }
    return only;
}

/* An index into the snapshot's rules, or QY_ABSENT. */
static uint32_t choose_constraint(const search *sought)
{
    const st_schema *schema = qy_graph_view(sought->graph)->schema;
    const qy_names labels = required_labels(sought);
    for (size_t i = 0; sought->table->stored && i < labels.count; i++)
        QY_EACH_CONSTRAINT (rule, sought->graph, schema, qy_name_text(&labels.items[i]))
            if (covers(sought, &labels, &schema->rules[rule]))
                return rule;
    return QY_ABSENT;
}

static sluice_status probe_constraint(search *sought, uint32_t number, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    const st_rule *rule = &qy_graph_view(graph)->schema->rules[number];
    graph->canonical.length = graph->elements.count = 0;
    for (uint32_t i = 0; i < rule->count; i++)
        PF_TRY(qy_add_canonical(graph, sought->values[find_name(sought->properties, rule->properties[i])], err));
    PF_TRY(qy_note_value(graph, sought->table, number, err));
    if (sought->table->rows == 0)
        return SLUICE_OK;
    PF_TRY(qy_table_open(graph, sought->table, err));
    PF_TRY(st_rule_find_in(rule, sought->table->reader, st_bytes_of(&graph->canonical), &graph->elements, err));
    for (size_t i = 0; i < graph->elements.count; i++)
        PF_TRY(PF_ARRAY_PUSH(&graph->candidates, err, graph->elements.items[i].place));
    return note_candidates(sought, err);
}

/* ---- hash indexes ---- */

static sluice_status enter(qy_graph *graph, qy_index *index, qy_ref row, const qy_pending *pending, sluice_error *err)
{
    uint64_t hash = 0;
    uint32_t *last = NULL;
    pf_arena_reset(&graph->scratch);
    for (size_t i = 0; i < index->properties.count; i++) {
        qy_value value;
        PF_TRY(qy_row_property(graph, row, &index->properties.items[i], &graph->scratch, &value, err));
        if (value.kind == QY_NULL)
            return SLUICE_OK;
        PF_TRY(qy_hash_all(graph, &value, 1, &hash, err));
    }
    const uint32_t tag = qy_hash_tag(hash);
    if (!pending)
        return qy_hashed_rows_add(&index->irregular, &graph->cache, tag, row.id, err);
    PF_TRY(qy_row_map_enter(&index->tags, &graph->writes, pending->number, &last, err));
    if (*last == tag)
        return SLUICE_OK;
    *last = tag;
    return qy_hashed_rows_add(&index->pending, &graph->writes, tag, row.id, err);
}

static sluice_status enter_stored(qy_graph *graph, qy_ref row, void *index, bool *stop, sluice_error *err)
{
    (void)stop;
    return qy_pending_of(qy_table_of(graph, row), row.id) ? SLUICE_OK : enter(graph, index, row, NULL, err);
}

static sluice_status enter_pending(qy_graph *graph, qy_index *index, const qy_pending *row, sluice_error *err)
{
    PF_TRY(enter(graph, index, qy_pending_ref(row), row, err));
    return qy_graph_step(graph, err);
}

static sluice_status make_index(search *sought, qy_index **ret_index, sluice_error *err)
{
    pf_arena *arena = &sought->graph->cache;
    qy_index *index;
    qy_name *names;
    PF_TRY(PF_ARENA_NEW(arena, index, 1, err));
    PF_TRY(PF_ARENA_NEW(arena, names, sought->properties->count, err));
    for (size_t i = 0; i < sought->properties->count; i++) {
        names[i] = sought->properties->items[i];
        if (!(names[i].text = pf_arena_copy(arena, names[i].text, names[i].length)))
            return pf_fail_memory(err);
    }
    *index = (qy_index){.properties = {names, sought->properties->count}, .next = sought->table->indexes};
    for (size_t i = 0; i < sought->properties->count && !pf_test_without("memos"); i++) {
        const int column = qy_stored_column(sought->table, &names[i]);
        index->uses_columns |= column < 0 || !st_type_is_nested(sought->table->stored->properties[column].type);
    }
    *ret_index = sought->table->indexes = index;
    for (size_t i = 0; i < sought->table->pending.count; i++)
        PF_TRY(enter_pending(sought->graph, index, qy_pending_at(&sought->table->pending, i), err));
    return SLUICE_OK;
}

/* The index for the search, with all pending rows in it. */
static sluice_status get_index(search *sought, qy_index **ret_index, sluice_error *err)
{
    qy_table *table = sought->table;
    *ret_index = NULL;
    for (qy_index *index = table->indexes; index; index = index->next) {
        for (size_t i = 0; i < table->stale.count; i++)
            PF_TRY(enter_pending(sought->graph, index, table->stale.items[i], err));
        if (qy_same_names(&index->properties, sought->properties))
            *ret_index = index;
    }
    while (table->stale.count > 0)
        table->stale.items[--table->stale.count]->stale = false;
    return *ret_index ? SLUICE_OK : make_index(sought, ret_index, err);
}

static sluice_status search_index(search *sought, const qy_index *index, sluice_error *err)
{
    uint64_t hash = 0;
    if (index->irregular.count == 0 && index->pending.count == 0)
        return SLUICE_OK;
    PF_TRY(qy_hash_all(sought->graph, sought->values, sought->properties->count, &hash, err));
    const qy_hashed_rows *const sources[] = {&index->irregular, &index->pending};
    for (size_t i = 0; i < 2; i++)
        for (const qy_hashed_row *at = qy_hashed_rows_find(sources[i], qy_hash_tag(hash)); at; at = at->previous)
            PF_TRY(PF_ARRAY_PUSH(&sought->graph->candidates, err, at->id));
    return SLUICE_OK;
}

/* ---- searches ---- */

static bool may_have_properties(const qy_table *table, const qy_names *properties)
{
    for (size_t i = 0; i < properties->count && !qy_table_spills(table); i++)
        if (qy_table_column(table, &properties->items[i]) < 0)
            return false;
    return true;
}

bool qy_graph_is_indexed(qy_graph *graph, const qy_names *labels, const qy_names *properties)
{
    QY_EACH_TABLE (table, graph, false, labels) {
        const search sought = {graph, table, labels, .properties = properties};
        if (may_have_properties(table, properties) && choose_run(&sought).by != ST_BY_RUN &&
            choose_constraint(&sought) == QY_ABSENT)
            return false;
    }
    return true;
}

/* *ret_done is false if a value has no hash, or is so common that a hash of all values is better. */
static sluice_status search_extra_values(search *sought, bool *ret_done, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    *ret_done = false;
    for (size_t i = 0; i < sought->properties->count; i++) {
        const qy_name *name = &sought->properties->items[i];
        if (!is_canonical(sought->values[i]))
            return SLUICE_OK;
        graph->canonical.length = 0;
        PF_TRY(qy_add_canonical(graph, sought->values[i], err));
        PF_TRY(st_select_extra_equal(sought->table->reader, name->text, name->length, st_bytes_of(&graph->canonical),
                                     &(st_effort){.watch = graph->watch}, &graph->candidates, err));
    }
    *ret_done = sought->properties->count == 1 || graph->candidates.count <= FEW_ROWS;
    return SLUICE_OK;
}

/* *ret_done is false without a point index for some value, or if a repeated search is better served by a hash. */
static sluice_status search_points(search *sought, const qy_index *index, bool *ret_done, sluice_error *err)
{
    st_row_places *rows = &sought->graph->candidates;
    *ret_done = false;
    for (size_t i = 0; i < sought->properties->count && !*ret_done; i++) {
        const qy_predicate test = {.kind = QY_PREDICATE_TEST,
                                   .op = QY_EQUAL,
                                   .property = &sought->properties->items[i],
                                   .value = sought->values[i]};
        if (!qy_test_is_spatial(sought->table, &test))
            continue;
        rows->count = 0;
        PF_TRY(qy_add_point_rows(sought->graph, sought->table, &test, rows, err));
        *ret_done = !index->was_searched || rows->count <= FEW_ROWS;
    }
    return SLUICE_OK;
}

/* Failing those, the rows in which a sought property has spilled are candidates, until a second search enters them into the index. */
static sluice_status search_extra(search *sought, qy_index *index, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    st_row_places *rows = &graph->candidates;
    bool is_done = false;
    PF_ASSERT(rows->count == 0);
    PF_TRY(qy_table_spills(sought->table) ? search_extra_values(sought, &is_done, err) : SLUICE_OK);
    PF_TRY(is_done ? SLUICE_OK : search_points(sought, index, &is_done, err));
    if (is_done)
        return SLUICE_OK;
    rows->count = 0;
    for (size_t i = 0; i < sought->properties->count; i++)
        PF_TRY(qy_table_extra_rows(graph, sought->table, &sought->properties->items[i], rows, err));
    if (rows->count > 0 && (!index->was_searched || !qy_may_cache(graph, rows->count * INDEX_ROW_BYTES)))
        return SLUICE_OK;
    while (rows->count > 0) {
        PF_TRY(enter_stored(graph, qy_row(sought->table, rows->items[--rows->count]), index, NULL, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    index->has_irregular_rows = true;
    return SLUICE_OK;
}

static sluice_status search_columns(search *sought, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    uint32_t columns[ST_RUN_COLUMNS_MAX], count = 0;
    st_effort effort = {.watch = graph->watch, .unpacked = &graph->unpacked};
    bool fits = false;
    qy_key key;
    for (size_t i = 0; i < sought->properties->count && count < ST_RUN_COLUMNS_MAX; i++) {
        const int column = qy_stored_column(sought->table, &sought->properties->items[i]);
        if (column < 0)
            return SLUICE_OK;
        if (!st_type_is_nested(sought->table->stored->properties[column].type))
            columns[count++] = (uint32_t)column + qy_first_property(sought->table);
    }
    PF_TRY(make_key(sought, columns, count, &key, &fits, err));
    const st_equality equality = {columns, key.columns, count};
    const sluice_status status =
        fits ? st_select_equal(sought->table->reader, &equality, &effort, &graph->candidates, err) : SLUICE_OK;
    graph->reads += effort.examined;
    return status;
}

/* Without a run. *ret_all: every row is a candidate. */
static sluice_status search_stored(search *sought, qy_index *index, bool *ret_all, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    qy_table *table = sought->table;
    PF_TRY(qy_note_scan(graph, table, err));
    if (table->rows == 0)
        return SLUICE_OK;
    PF_TRY(qy_table_open(graph, table, err));
    for (size_t i = 0; i < sought->properties->count && index->uses_columns; i++) {
        const int column = qy_stored_column(table, &sought->properties->items[i]);
        if ((*ret_all =
                 column >= 0 && !qy_compares_alike(table->stored->properties[column].type, &sought->values[i], 1)))
            return SLUICE_OK;
    }
    if (index->uses_columns) {
        PF_TRY(index->has_irregular_rows ? SLUICE_OK : search_extra(sought, index, err));
        PF_TRY(search_columns(sought, err));
    } else if (!index->has_irregular_rows) {
        *ret_all = !index->was_searched || !qy_may_cache(graph, table->rows * INDEX_ROW_BYTES);
        PF_TRY(*ret_all ? SLUICE_OK : qy_table_each(graph, table, enter_stored, index, err));
        index->has_irregular_rows = !*ret_all;
    }
    index->was_searched = true;
    return SLUICE_OK;
}

static sluice_status find_rows(search *sought, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    const st_access run = choose_run(sought);
    const bool by_run = has_all_values(sought->table, run);
    const uint32_t rule = by_run ? QY_ABSENT : choose_constraint(sought);
    qy_index *index = NULL;
    bool all = false;
    graph->candidates.count = 0;
    if ((!by_run && rule == QY_ABSENT) || sought->table->pending.count > 0)
        PF_TRY(get_index(sought, &index, err));
    PF_TRY(by_run              ? probe(sought, run, err)
           : rule != QY_ABSENT ? probe_constraint(sought, rule, err)
                               : search_stored(sought, index, &all, err));
    if (all)
        return qy_table_each(graph, sought->table, consider, sought, err);
    if (index)
        PF_TRY(search_index(sought, index, err));
    qy_order_rows(&graph->candidates);
    for (size_t i = 0; i < graph->candidates.count; i++) {
        PF_TRY(consider(graph, qy_row(sought->table, graph->candidates.items[i]), sought, NULL, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

/* Its usage is the sought values, even if it scans for them or their columns do not exist yet. */
static sluice_status search_table(search *sought, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    uint64_t hash = 0;
    if (graph->usage) {
        PF_TRY(qy_hash_all(graph, sought->values, sought->properties->count, &hash, err));
        qy_use_search(graph, sought->table, sought->properties, hash);
        graph->usage->is_searching = true;
    }
    const sluice_status status =
        may_have_properties(sought->table, sought->properties) ? find_rows(sought, err) : SLUICE_OK;
    if (graph->usage)
        graph->usage->is_searching = false;
    return status;
}

sluice_status qy_table_find(qy_graph *graph, qy_table *table, const qy_names *labels, const qy_names *properties,
                            const qy_value *values, qy_refs *rows, sluice_error *err)
{
    return search_table(&(search){graph, table, labels, properties, values, .nodes = rows}, err);
}

sluice_status qy_graph_find(qy_graph *graph, const qy_names *labels, const qy_names *properties, const qy_value *values,
                            qy_refs *nodes, sluice_error *err)
{
    for (size_t i = 0; i < properties->count; i++)
        if (values[i].kind == QY_NULL)
            return SLUICE_OK;
    QY_EACH_TABLE (table, graph, false, labels)
        PF_TRY(qy_table_find(graph, table, labels, properties, values, nodes, err));
    return SLUICE_OK;
}

/* ---- element ids ---- */

static sluice_status find_key(qy_graph *graph, qy_table *table, const st_key_values *parsed, qy_refs *nodes,
                              sluice_error *err)
{
    qy_context cx = {.arena = &graph->scratch, .err = err};
    bool by_values = table->type->key_count > 0;
    qy_name names[ST_KEY_MEMBERS_MAX];
    qy_value values[ST_KEY_MEMBERS_MAX];
    search sought = {graph, table, NULL, &(qy_names){names, table->type->key_count}, values, .nodes = nodes};
    uint64_t place = QY_NO_ROW;
    qy_key key;
    for (uint32_t i = 0; i < table->type->key_count; i++) {
        const st_column *column = parsed->columns[i];
        const char *name = table->type->properties[table->type->key[i]].name;
        names[i] = (qy_name){name, (uint32_t)strlen(name), (int32_t)table->type->key[i], .stamp_ = QY_NAME_FIXED};
        PF_TRY(qy_show_datum(&cx, column->type, st_column_datum(column, 0), &values[i]));
        by_values &= values[i].kind != QY_STRING || column->type == ST_STRING;
    }
    if (by_values)
        return search_table(&sought, err);
    /* A row id, or a key that no value holds and that only a stored row can have. */
    sought.properties = &(qy_names){0};
    qy_use_table(graph, table, QY_LISTS);
    key.count = 0;
    if (table->type->key_count == 0) {
        const uint64_t index = *(const uint64_t *)parsed->columns[0]->values - table->first_id;
        if (table->ids_shown && index < table->pending.count && qy_pending_at(&table->pending, index)->id & QY_NEW_ROW)
            return consider(graph, qy_pending_ref(qy_pending_at(&table->pending, index)), &sought, NULL, err);
        qy_key_add(&key, ST_ROW_ID, st_column_datum(parsed->columns[0], 0));
    }
    for (uint32_t i = 0; i < table->type->key_count; i++)
        qy_key_add(&key, parsed->columns[i]->type, st_column_datum(parsed->columns[i], 0));
    PF_TRY(qy_locate_key(graph, table, &key, &place, err));
    return place == QY_NO_ROW ? SLUICE_OK : consider(graph, qy_row(table, place), &sought, NULL, err);
}

/* NULL unless the id starts with the name of such a type. *ret_key is the JSON that follows. */
static qy_table *table_of_id(qy_graph *graph, qy_value id, bool edges, st_datum *ret_key)
{
    id = qy_native_id(graph, edges, id);
    const char *colon = memchr(id.text, ':', id.length);
    const size_t prefix = colon ? (size_t)(colon - id.text) : 0;
    char name[256] = "";
    const st_type_def *type =
        prefix > 0 && prefix < sizeof name ? st_schema_find(graph->schema, memcpy(name, id.text, prefix)) : NULL;
    if (!type || type->edge != edges || strlen(name) != prefix)
        return NULL;
    *ret_key = (st_datum){colon + 1, id.length - prefix - 1};
    return qy_table_at(graph, (uint32_t)(type - graph->schema->types));
}

/* The table has nodes, or else relationships without a key, whose row ids read like those of nodes. */
static sluice_status find_json_key(qy_graph *graph, qy_table *table, st_datum json, qy_refs *rows, sluice_error *err)
{
    const st_type_def keyless = {.name = table->type->name};
    st_key_values key = {0};
    sluice_status status =
        st_key_parse_json(table->type->edge ? &keyless : table->type, json.bytes, json.length, &key, NULL);
    if (status == SLUICE_OK)
        status = find_key(graph, table, &key, rows, err);
    else /* a text that is no key names no row */
        status = status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
    st_key_values_free(&key);
    return status;
}

sluice_status qy_graph_find_element(qy_graph *graph, const char *id, size_t length, qy_refs *nodes, sluice_error *err)
{
    st_datum key;
    PF_TRY(qy_visit(graph, qy_string(id, length), err));
    qy_table *table = table_of_id(graph, qy_string(id, length), false, &key);
    return table ? find_json_key(graph, table, key, nodes, err) : SLUICE_OK;
}

/* The comma or bracket after so many scalars of a JSON array, from the one at `at` on; or the end of the text. */
static size_t skip_members(st_datum json, size_t at, uint32_t count)
{
    const char *text = json.bytes;
    for (bool is_quoted = false; at < json.length; at++) {
        if (is_quoted && text[at] == '\\')
            at++;
        else if (text[at] == '"')
            is_quoted = !is_quoted;
        else if (!is_quoted && (text[at] == ',' || text[at] == ']') && --count == 0)
            return at;
    }
    return json.length;
}

/* Appends the node whose key starts at *at in the JSON array, and moves *at to the next member. */
static sluice_status find_endpoint(qy_graph *graph, qy_table *nodes, st_datum json, size_t *at, qy_refs *found,
                                   sluice_error *err)
{
    const uint32_t members = nodes->type->key_count > 0 ? nodes->type->key_count : 1;
    const size_t first = *at, end = skip_members(json, first, members), brackets = members > 1;
    if (end == json.length)
        return SLUICE_OK;
    *at = end + 1;
    pf_buffer key = {0};
    sluice_status status;
    PF_GOTO(status, done, pf_buffer_append(&key, "[", 1, err));
    PF_GOTO(status, done, pf_buffer_append(&key, (const char *)json.bytes + first, end - first, err));
    PF_GOTO(status, done, pf_buffer_append(&key, "]", 1, err));
    status = find_json_key(graph, nodes, (st_datum){key.data + !brackets, end - first + 2 * brackets}, found, err);
done:
    pf_buffer_free(&key);
    return status;
}

/* The key of a relationship starts with those of its endpoints. Appends all of the table's between those two. */
static sluice_status find_between(qy_graph *graph, const qy_table *edges, st_datum json, qy_refs *found,
                                  sluice_error *err)
{
    const size_t first = found->count;
    size_t at = 1;
    for (uint32_t end = 0; end < 2 && found->count == first + end; end++)
        PF_TRY(find_endpoint(graph, edges->ends[end].nodes, json, &at, found, err));
    graph->hops.count = 0;
    if (found->count == first + 2)
        PF_TRY(qy_graph_expand(graph, found->items[first], &(qy_step){.direction = ST_OUT}, &found->items[first + 1],
                               &graph->hops, err));
    found->count = first;
    for (size_t i = 0; i < graph->hops.count; i++)
        if (graph->hops.items[i].relationship.table == edges->index)
            PF_TRY(PF_ARRAY_PUSH(found, err, graph->hops.items[i].relationship));
    return SLUICE_OK;
}

sluice_status qy_graph_find_relationship(qy_graph *graph, qy_value id, qy_refs *relationships, sluice_error *err)
{
    const size_t first = relationships->count;
    size_t kept = first;
    st_datum key;
    PF_TRY(qy_visit(graph, id, err));
    qy_table *table = table_of_id(graph, id, true, &key);
    if (!table)
        return SLUICE_OK;
    const bool is_keyless = qy_is_keyless(table->type);
    PF_TRY(is_keyless ? find_json_key(graph, table, key, relationships, err)
                      : find_between(graph, table, key, relationships, err));
    for (size_t i = first; i < relationships->count; i++) {
        qy_value own;
        pf_arena_reset(&graph->scratch);
        PF_TRY(qy_graph_element_id(graph, relationships->items[i], &graph->scratch, &own, err));
        PF_TRY(qy_graph_step(graph, err));
        if (qy_compare_text(own, id) == 0)
            relationships->items[kept++] = relationships->items[i];
    }
    relationships->count = kept;
    /* A relationship with this row id may return, by a revert or a merge. */
    return is_keyless && kept == first ? qy_note_scan(graph, table, err) : SLUICE_OK;
}
