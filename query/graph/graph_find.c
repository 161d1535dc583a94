/*
 * Finding nodes by their properties or their element id (query/graph/graph.h).
 *
 * Stored rows come from a key, a unique tuple, a sorted index, a scan or a hash index in memory. Pending rows come from that index, which
 * follows the writes. Each source only names candidates: every one is compared with what is sought.
 */
#include "query/graph/graph_impl.h"
#include "store/read/key_text.h"

#define INDEX_ROW_BYTES 96u
#define SEEK_ROWS       16u /* that are read in the time of one search of an index file */

typedef struct entry {
    uint64_t id;
    struct entry *previous; /* with the same hash */
} entry;

typedef struct qy_index {
    qy_names properties;
    bool has_stored_rows;
    uint64_t spent;    /* by searches without it, in rows */
    qy_lookup entries; /* the last of each hash; those of a row's earlier values stay */
    qy_lookup hashes;  /* by pending row: under which it was last entered */
    struct qy_index *next;
} qy_index;

typedef struct search {
    qy_graph *graph;
    qy_table *table;
    const qy_names *labels, *properties;
    const qy_value *values;
    qy_refs *nodes;
} search;

static sluice_status consider(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    const search *sought = context;
    qy_pending *pending = qy_pending_of(sought->table, row.id);
    bool matches = true;
    (void)stop;
    if (pending && (pending->deleted || pending->visit == graph->visit))
        return SLUICE_OK;
    if (pending)
        pending->visit = graph->visit;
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

static size_t position_of(const qy_table *table, const qy_names *properties, uint32_t column)
{
    size_t at = 0;
    while (at < properties->count && qy_table_column(table, &properties->items[at]) != (int)column)
        at++;
    return at;
}

static bool includes(const qy_table *table, const qy_names *properties, const uint32_t *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (position_of(table, properties, columns[i]) == properties->count)
            return false;
    return count > 0;
}

/* Is there a key (*ret_unique NULL) or a unique tuple to probe the stored rows with? */
static bool choose_probe(const qy_table *table, const qy_names *properties, const st_unique **ret_unique)
{
    const st_type_def *type = table->stored;
    *ret_unique = NULL;
    if (!type || includes(table, properties, type->key, type->key_count))
        return type != NULL;
    for (uint32_t i = 0; i < type->unique_count && !*ret_unique; i++)
        if (includes(table, properties, type->uniques[i].properties, type->uniques[i].count))
            *ret_unique = &type->uniques[i];
    return *ret_unique != NULL;
}

static sluice_status take_place(void *place, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)err;
    *(uint64_t *)place = (uint64_t)fragment << 32 | position;
    *stop = true;
    return SLUICE_OK;
}

static sluice_status locate_unique(search *sought, const st_unique *unique, const qy_key *key, uint64_t *ret_place,
                                   sluice_error *err)
{
    qy_table *table = sought->table;
    const uint64_t hash = qy_key_hash(key);
    PF_TRY(qy_note(sought->graph, table, QY_PROBE_UNIQUE, unique->id, &hash, err));
    if (table->rows == 0)
        return SLUICE_OK;
    PF_TRY(qy_table_open(sought->graph, table, err));
    PF_TRY(st_table_each_match(table->reader, ST_RUN_UNIQUE, unique->id, key->columns, key->count, 0, take_place,
                               ret_place, err));
    return *ret_place == QY_NO_ROW ? SLUICE_OK
                                   : qy_note_row(sought->graph, qy_row(table, *ret_place), QY_PROBE_ROW, err);
}

static sluice_status probe(search *sought, const st_unique *unique, sluice_error *err)
{
    const st_type_def *type = sought->table->stored;
    const uint32_t *columns = unique ? unique->properties : type->key;
    uint64_t place = QY_NO_ROW;
    qy_key key;
    key.count = 0;
    for (uint32_t i = 0; i < (unique ? unique->count : type->key_count); i++) {
        bool fits = false;
        const qy_value value = sought->values[position_of(sought->table, sought->properties, columns[i])];
        PF_TRY(qy_key_add_value(sought->graph, &key, type->properties[columns[i]].type, value, &fits, err));
        if (!fits)
            return SLUICE_OK;
    }
    PF_TRY(unique ? locate_unique(sought, unique, &key, &place, err)
                  : qy_locate_key(sought->graph, sought->table, &key, &place, err));
    return place == QY_NO_ROW ? SLUICE_OK : consider(sought->graph, qy_row(sought->table, place), sought, NULL, err);
}

/* ---- hash indexes ---- */

static sluice_status enter(qy_graph *graph, qy_index *index, qy_ref row, bool pending, sluice_error *err)
{
    uint64_t hash = 0, *last = pending ? qy_lookup_get(&index->hashes, row.id) : NULL;
    entry *added;
    pf_arena_reset(&graph->scratch);
    for (size_t i = 0; i < index->properties.count; i++) {
        qy_value value;
        PF_TRY(qy_row_property(graph, row, &index->properties.items[i], &graph->scratch, &value, err));
        if (value.kind == QY_NULL)
            return SLUICE_OK;
        PF_TRY(qy_hash_all(graph, &value, 1, &hash, err));
    }
    if (last && *last == hash)
        return SLUICE_OK;
    pf_arena *arena = pending ? &graph->arena : &graph->cache;
    if (pending && !last) {
        PF_TRY(PF_ARENA_NEW(arena, last, 1, err));
        PF_TRY(qy_lookup_put(&index->hashes, arena, row.id, last, err));
    }
    if (last)
        *last = hash;
    PF_TRY(PF_ARENA_NEW(arena, added, 1, err));
    *added = (entry){row.id, qy_lookup_get(&index->entries, hash)};
    return qy_lookup_put(&index->entries, arena, hash, added, err);
}

static sluice_status enter_stored(qy_graph *graph, qy_ref row, void *index, bool *stop, sluice_error *err)
{
    (void)stop;
    return qy_pending_of(qy_table_of(graph, row), row.id) ? SLUICE_OK : enter(graph, index, row, false, err);
}

static sluice_status enter_rows(qy_graph *graph, qy_index *index, const qy_pending_rows *rows, sluice_error *err)
{
    for (size_t i = 0; i < rows->count; i++) {
        PF_TRY(enter(graph, index, rows->items[i]->ref, true, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

static bool same_names(const qy_names *a, const qy_names *b)
{
    for (size_t i = 0; i < a->count && a->count == b->count; i++)
        if (!qy_name_is(&a->items[i], qy_string(b->items[i].text, b->items[i].length)) ||
            (a->items[i].stamp_ == QY_NAME_FIXED) != (b->items[i].stamp_ == QY_NAME_FIXED))
            return false;
    return a->count == b->count;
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
    *ret_index = sought->table->indexes = index;
    return enter_rows(sought->graph, index, &sought->table->pending, err);
}

/* The index for the search, with all pending rows in it. */
static sluice_status get_index(search *sought, qy_index **ret_index, sluice_error *err)
{
    qy_table *table = sought->table;
    *ret_index = NULL;
    for (qy_index *index = table->indexes; index; index = index->next) {
        PF_TRY(enter_rows(sought->graph, index, &table->stale, err));
        if (same_names(&index->properties, sought->properties))
            *ret_index = index;
    }
    while (table->stale.count > 0)
        table->stale.items[--table->stale.count]->stale = false;
    return *ret_index ? SLUICE_OK : make_index(sought, ret_index, err);
}

static sluice_status search_index(search *sought, const qy_index *index, sluice_error *err)
{
    qy_refs *nodes = sought->nodes;
    size_t first = nodes->count;
    uint64_t hash = 0;
    PF_TRY(qy_hash_all(sought->graph, sought->values, sought->properties->count, &hash, err));
    for (const entry *at = qy_lookup_get(&index->entries, hash); at; at = at->previous) {
        PF_TRY(consider(sought->graph, qy_row(sought->table, at->id), sought, NULL, err));
        PF_TRY(qy_graph_step(sought->graph, err));
    }
    QY_REVERSE(nodes, first); /* into the order of a scan */
    return SLUICE_OK;
}

/* ---- searches ---- */

static bool may_have_properties(const qy_table *table, const qy_names *labels, const qy_names *properties)
{
    if (table->type->edge || !qy_table_may_match(table, labels))
        return false;
    for (size_t i = 0; i < properties->count && table->extra_column < 0; i++)
        if (qy_table_column(table, &properties->items[i]) < 0)
            return false;
    return true;
}

bool qy_graph_is_indexed(qy_graph *graph, const qy_names *labels, const qy_names *properties)
{
    const st_unique *unique = NULL;
    for (size_t i = 0; i < graph->tables.count; i++) {
        const qy_table *table = graph->tables.items[i];
        if (may_have_properties(table, labels, properties) && !choose_probe(table, properties, &unique))
            return false;
    }
    return true;
}

/* The stored rows, through a sorted index on the property at this position. */
static sluice_status search_sorted(search *sought, size_t at, uint64_t *spent, sluice_error *err)
{
    const qy_seek seek = {
        .property = &sought->properties->items[at], .bounds = {{QY_EQUAL, sought->values[at]}}, .count = 1};
    qy_scan scan = {0};
    qy_refs rows = {0};
    sluice_status status = SLUICE_OK;
    for (bool finished = false; !finished; rows.count = 0) {
        PF_GOTO(
            status, done,
            qy_table_next_candidates(sought->graph, sought->table, &seek, &scan, ST_WATCH_ROWS, &rows, &finished, err));
        *spent += SEEK_ROWS + rows.count;
        for (size_t i = 0; i < rows.count; i++) {
            PF_GOTO(status, done, consider(sought->graph, rows.items[i], sought, NULL, err));
            PF_GOTO(status, done, qy_graph_step(sought->graph, err));
        }
    }
done:
    PF_ARRAY_FREE(&rows);
    return status;
}

static sluice_status search_table(search *sought, sluice_error *err)
{
    qy_graph *graph = sought->graph;
    qy_table *table = sought->table;
    const st_unique *unique = NULL;
    qy_index *index = NULL;
    const bool probes = choose_probe(table, sought->properties, &unique);
    graph->visit++;
    if (probes)
        PF_TRY(probe(sought, unique, err));
    if (probes && table->pending.count == 0)
        return SLUICE_OK;
    PF_TRY(get_index(sought, &index, err));
    if (!probes && !index->has_stored_rows) {
        if (table->rows > 0 && (index->spent < table->rows || !qy_may_cache(graph, table->rows * INDEX_ROW_BYTES))) {
            for (size_t i = 0; i < sought->properties->count; i++)
                if (qy_table_index(table, &sought->properties->items[i])) {
                    PF_TRY(search_sorted(sought, i, &index->spent, err));
                    return search_index(sought, index, err);
                }
            index->spent += table->rows;
            return qy_table_each(graph, table, consider, sought, err);
        }
        PF_TRY(qy_table_each(graph, table, enter_stored, index, err));
        index->has_stored_rows = true;
    }
    return search_index(sought, index, err);
}

sluice_status qy_graph_find(qy_graph *graph, const qy_names *labels, const qy_names *properties, const qy_value *values,
                            qy_refs *nodes, sluice_error *err)
{
    for (size_t i = 0; i < properties->count; i++)
        if (values[i].kind == QY_NULL)
            return SLUICE_OK;
    for (size_t i = 0; i < graph->tables.count; i++) {
        search sought = {graph, graph->tables.items[i], labels, properties, values, nodes};
        if (may_have_properties(sought.table, labels, properties))
            PF_TRY(search_table(&sought, err));
    }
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
    search sought = {graph, table, NULL, &(qy_names){names, table->type->key_count}, values, nodes};
    uint64_t place = QY_NO_ROW;
    qy_key key;
    for (uint32_t i = 0; i < table->type->key_count; i++) {
        const st_column *column = parsed->columns[i];
        const char *name = table->type->properties[table->type->key[i]].name;
        names[i] = (qy_name){name, (uint32_t)strlen(name), (int32_t)table->type->key[i], QY_NAME_FIXED};
        PF_TRY(qy_show_datum(&cx, column->type, st_column_datum(column, 0), &values[i]));
        by_values &= values[i].kind != QY_STRING || column->type == ST_STRING;
    }
    if (by_values)
        return search_table(&sought, err);
    /* A row id, or a key that no value holds and that only a stored row can have. */
    sought.properties = &(qy_names){0};
    graph->visit++;
    key.count = 0;
    if (table->type->key_count == 0) {
        const uint64_t index = *(const uint64_t *)parsed->columns[0]->values - table->first_id;
        if (table->ids_shown && index < table->pending.count && table->pending.items[index]->ref.id & QY_NEW_ROW)
            return consider(graph, table->pending.items[index]->ref, &sought, NULL, err);
        qy_key_add(&key, ST_ROW_ID, st_column_datum(parsed->columns[0], 0));
    }
    for (uint32_t i = 0; i < table->type->key_count; i++)
        qy_key_add(&key, parsed->columns[i]->type, st_column_datum(parsed->columns[i], 0));
    PF_TRY(qy_locate_key(graph, table, &key, &place, err));
    return place == QY_NO_ROW ? SLUICE_OK : consider(graph, qy_row(table, place), &sought, NULL, err);
}

sluice_status qy_graph_find_element(qy_graph *graph, const char *id, size_t length, qy_refs *nodes, sluice_error *err)
{
    PF_TRY(qy_visit(graph, qy_string(id, length), err));
    const char *colon = memchr(id, ':', length);
    for (size_t i = 0; colon && i < graph->tables.count; i++) {
        qy_table *table = graph->tables.items[i];
        const qy_name name = {.text = id, .length = (uint32_t)(colon - id)};
        st_key_values key = {0};
        if (table->type->edge || !qy_name_is(&name, qy_cstring(table->type->name)))
            continue;
        sluice_status status = st_key_parse_json(table->type, colon + 1, length - name.length - 1, &key, NULL);
        if (status == SLUICE_OK)
            status = find_key(graph, table, &key, nodes, err);
        else /* a text that is no key names no node */
            status = status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
        st_key_values_free(&key);
        return status;
    }
    return SLUICE_OK;
}
