/*
 * A graph's life cycle, scans over its tables, and what the planner asks about them (query/graph/graph_impl.h).
 */
#include "platform/test_switch.h"
#include "platform/volume/allowance.h"
#include "query/graph/graph_impl.h"
#include "store/arrow/list.h"
#include "store/fragment/unpacked.h"

#define DEAD_WINDOW 32

/* ---- tables ---- */

int qy_table_column(const qy_table *table, qy_name *name)
{
    if (name->stamp_ == table->stamp || name->stamp_ == QY_NAME_FIXED)
        return name->meaning_;
    name->stamp_ = table->stamp;
    name->meaning_ = st_type_find_name(table->type, name->text, name->length);
    if (name->meaning_ >= 0 && st_property_is_hidden(&table->type->properties[name->meaning_]))
        name->meaning_ = -1;
    return name->meaning_;
}

/* ---- life cycle ---- */

sluice_status qy_graph_open(st_snapshot *snapshot, const pf_id *seed, qy_graph **ret_graph, sluice_error *err)
{
    qy_graph *graph;
    PF_TRY(PF_NEW(graph, 1, err));
    graph->snapshot = snapshot;
    graph->schema = qy_graph_view(graph)->schema;
    graph->writable = seed != NULL;
    graph->forces_bulk = seed && pf_test_switch("SLUICE_TEST_LARGE_WRITES", 0);
    qy_graph_open_ledger(graph);
    graph->next_id = seed ? pf_xxh64_of(seed->bytes, sizeof seed->bytes) : 0;
    const sluice_status status = qy_tables_reserve(graph, err);
    if (status == SLUICE_OK)
        *ret_graph = graph;
    else
        qy_graph_close(graph);
    return status;
}

void qy_graph_close(qy_graph *graph)
{
    if (!graph)
        return;
    for (size_t i = 0; i < graph->tables.count; i++) {
        qy_table *table = graph->tables.items[i];
        st_links_close(table->links);
        for (uint32_t end = 0; end < 2; end++)
            st_row_set_free(table->ends[end].unrecorded);
        st_row_set_free(table->detached);
    }
    for (size_t i = 0; i < graph->probes.count; i++)
        PF_ARRAY_FREE(&graph->probes.items[i].hashes);
    for (size_t i = 0; i < graph->held.count; i++)
        st_fragment_close(graph->held.items[i]);
    PF_ARRAY_FREE(&graph->held);
    PF_ARRAY_FREE(&graph->probes);
    qy_usage_free(graph->usage);
    PF_ARRAY_FREE(&graph->tables);
    PF_ARRAY_FREE(&graph->added[0]);
    PF_ARRAY_FREE(&graph->added[1]);
    free(graph->by_index);
    free(graph->room);
    qy_catalog_clear(&graph->grown_catalog);
    PF_ARRAY_FREE(&graph->links);
    PF_ARRAY_FREE(&graph->hops);
    pf_buffer_free(&graph->text);
    pf_buffer_free(&graph->canonical);
    PF_ARRAY_FREE(&graph->elements);
    PF_ARRAY_FREE(&graph->values);
    PF_ARRAY_FREE(&graph->candidates);
    pf_arena_free(&graph->arena);
    pf_arena_free(&graph->writes);
    pf_arena_free(&graph->cache);
    pf_arena_free(&graph->scratch);
    pf_arena_free(&graph->lookups);
    st_schema_free(graph->grown);
    free(graph);
}

const st_view *qy_graph_view(const qy_graph *graph)
{
    static st_schema no_types;
    static const st_view empty = {.schema = &no_types};
    return graph->snapshot ? st_snapshot_view(graph->snapshot) : &empty;
}

void qy_graph_begin(qy_graph *graph, st_watch watch)
{
    graph->watch = watch;
    graph->statement++;
    graph->baseline = graph->writable ? 0 : graph->arena.bytes;
}

void qy_graph_watch(qy_graph *graph, st_watch watch)
{
    graph->watch = watch;
}

sluice_status qy_spend(qy_graph *graph, uint64_t steps, sluice_error *err)
{
    return graph ? st_watch_step(graph->watch, steps, err) : SLUICE_OK;
}

uint64_t *qy_graph_reads(qy_graph *graph)
{
    return &graph->reads;
}

qy_context *qy_caller_context(const qy_graph *graph)
{
    return graph->caller.cx;
}

void qy_graph_set_caller(qy_graph *graph, qy_caller caller)
{
    graph->caller = caller;
}

size_t qy_graph_memory(const qy_graph *graph)
{
    return graph->arena.bytes - graph->baseline + graph->writes.bytes;
}

size_t qy_graph_footprint(const qy_graph *graph)
{
    return graph->arena.bytes + graph->cache.bytes + graph->probes.count * sizeof(qy_probe) +
           graph->room_used * sizeof(qy_table) + graph->grown_catalog.arena.bytes + graph->writes.bytes +
           graph->writes.budget->mapped + graph->lookups.bytes;
}

bool qy_graph_is_worth_keeping(const qy_graph *graph)
{
    /* The files of its columns last until it is closed, and count towards a quota. */
    const uint64_t files = graph->ledger.budgets[PF_FOR_COLUMNS].mapped;
    if (files > 0 && (pf_allowance_quota() > 0 || files > st_unpacked_budget()))
        return false;
    return (graph->unpacked == 0 && graph->held.count == 0) || !st_unpacked_is_over_budget();
}

/* ---- labels ---- */

static bool list_has(qy_value list, const qy_name *name)
{
    for (uint32_t i = 0; i < list.length; i++)
        if (list.items[i].kind == QY_STRING && qy_name_is(name, list.items[i]))
            return true;
    return false;
}

static bool is_own(const qy_table *table, const qy_name *label)
{
    return table->label.kind == QY_STRING ? qy_name_is(label, table->label)
                                          : qy_type_has_label(table->type, qy_name_text(label));
}

static bool is_shared_label(const qy_graph *graph, qy_name *label)
{
    if (label->stamp_ != graph->stamp)
        label->meaning_ = qy_labels_have(&graph->schema->shared_labels, qy_name_text(label));
    label->stamp_ = graph->stamp;
    return label->meaning_;
}

static bool may_have(const qy_table *table, qy_name *label)
{
    if (!qy_table_stores_labels(table))
        return is_own(table, label);
    return table->type->edge ? is_shared_label(table->graph, label)
                             : is_own(table, label) || qy_labels_have(&table->type->other_labels, qy_name_text(label));
}

bool qy_table_may_match(const qy_table *table, const qy_names *labels)
{
    const bool any = table->type->edge || qy_is_choice(labels);
    for (size_t i = 0; labels && i < labels->count; i++)
        if (may_have(table, &labels->items[i]) == any)
            return any;
    return !any || !labels || labels->count == 0;
}

static bool cell_has(const qy_table *table, const qy_value *pending, st_datum stored, const qy_name *label)
{
    if (pending ? pending->kind == QY_NULL : !stored.bytes)
        return is_own(table, label);
    if (table->type->edge)
        return qy_name_is(label, pending ? *pending : qy_string(stored.bytes, stored.length));
    if (pending)
        return list_has(*pending, label);
    for (st_datum item; st_items_next(ST_LIST_OF(ST_STRING), &stored, &item);)
        if (item.bytes && qy_name_is(label, qy_string(item.bytes, item.length)))
            return true;
    return false;
}

sluice_status qy_row_matches(qy_graph *graph, qy_ref row, const qy_names *labels, bool *ret_matches, sluice_error *err)
{
    const qy_table *table = qy_table_of(graph, row);
    const qy_value *pending = NULL;
    st_datum stored = {0};
    *ret_matches = true;
    if (!qy_tests_rows(table, labels))
        return SLUICE_OK;
    PF_TRY(qy_label_cell(graph, row, &pending, &stored, err));
    const bool any = table->type->edge || qy_is_choice(labels);
    for (size_t i = 0; i < labels->count; i++)
        if ((*ret_matches = cell_has(table, pending, stored, &labels->items[i])) == any)
            break;
    return stored.length < QY_STEP_BYTES ? SLUICE_OK : qy_spend(graph, stored.length / QY_STEP_BYTES, err);
}

/* ---- scans ---- */

typedef struct dead_rows {  /* for consecutive positions, so that a live row costs no search */
    const st_row_set *rest; /* NULL once it is read to its end */
    uint64_t next, count;
    uint64_t positions[DEAD_WINDOW];
} dead_rows;

static inline bool is_dead(dead_rows *dead, uint64_t position)
{
    if (dead->rest && dead->next == dead->count) {
        dead->next = 0;
        dead->count = st_row_set_read(dead->rest, position, dead->positions, DEAD_WINDOW);
        dead->rest = dead->count > 0 ? dead->rest : NULL;
    }
    const bool found = dead->rest && dead->positions[dead->next] == position;
    dead->next += found;
    return found;
}

sluice_status qy_table_next_rows(qy_graph *graph, qy_table *table, qy_scan *scan, size_t limit, qy_refs *rows,
                                 bool *ret_done, sluice_error *err)
{
    PF_TRY(qy_note_scan(graph, table, err));
    if (table->rows > 0)
        PF_TRY(qy_table_open(graph, table, err));
    const st_table_list *list = table->rows > 0 ? st_table_reader_list(table->reader) : NULL;
    while (list && scan->position_ == 0 && scan->fragment_ < list->count &&
           list->dead_count[scan->fragment_] == list->fragments[scan->fragment_].fragment.rows)
        scan->fragment_++;
    bool stored = list && scan->fragment_ < list->count;
    uint64_t count = stored ? list->fragments[scan->fragment_].fragment.rows : table->pending.count;
    uint64_t end = count - scan->position_ > limit ? scan->position_ + limit : count;
    dead_rows dead = {.rest = stored && list->dead_count[scan->fragment_] > 0 ? list->dead[scan->fragment_] : NULL};
    PF_TRY(PF_ARRAY_RESERVE(rows, end - scan->position_, err));
    for (uint64_t at = scan->position_; at < end; at++) {
        uint64_t id = stored ? (uint64_t)scan->fragment_ << 32 | at : qy_pending_at(&table->pending, at)->id;
        bool live = stored ? !is_dead(&dead, at) : id & QY_NEW_ROW;
        if (live && !qy_row_is_deleted(table, id))
            rows->items[rows->count++] = qy_row(table, id);
    }
    graph->reads += end - scan->position_;
    *ret_done = !stored && end == count;
    scan->position_ = end < count ? end : 0;
    scan->fragment_ = *ret_done ? 0 : scan->fragment_ + (end == count);
    return SLUICE_OK;
}

sluice_status qy_table_each(qy_graph *graph, qy_table *table, qy_row_fn *each, void *context, sluice_error *err)
{
    qy_scan scan = {0};
    qy_refs rows = {0};
    sluice_status status = SLUICE_OK;
    for (bool finished = false, stop = false; !finished && !stop; rows.count = 0) {
        PF_GOTO(status, done, qy_table_next_rows(graph, table, &scan, ST_WATCH_ROWS, &rows, &finished, err));
        for (size_t i = 0; i < rows.count && !stop; i++) {
            PF_GOTO(status, done, each(graph, rows.items[i], context, &stop, err));
            PF_GOTO(status, done, qy_graph_step(graph, err));
        }
    }
done:
    PF_ARRAY_FREE(&rows);
    return status;
}

typedef struct counting {
    const qy_names *labels;
    uint64_t count;
} counting;

static sluice_status count_row(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    counting *so_far = context;
    bool matches = false;
    (void)stop;
    PF_TRY(qy_row_matches(graph, row, so_far->labels, &matches, err));
    so_far->count += matches;
    return SLUICE_OK;
}

sluice_status qy_graph_count_nodes(qy_graph *graph, const qy_names *labels, uint64_t *ret_count, sluice_error *err)
{
    counting so_far = {labels, 0};
    QY_EACH_TABLE (table, graph, false, labels) {
        PF_TRY(qy_note_scan(graph, table, err));
        if (table->pending.count > 0 || qy_tests_rows(table, labels))
            PF_TRY(qy_table_each(graph, table, count_row, &so_far, err));
        else
            so_far.count += table->rows;
    }
    *ret_count = so_far.count;
    return SLUICE_OK;
}

/* ---- names ---- */

static sluice_status add_labels(qy_graph *graph, qy_ref row, void *names, bool *stop, sluice_error *err)
{
    qy_value labels;
    uint32_t index = 0;
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_row_labels(graph, row, &graph->scratch, &labels, err));
    for (uint32_t i = 0; i < labels.length; i++)
        PF_TRY(qy_set_add(names, &labels.items[i], &index, err));
    *stop = !qy_table_stores_labels(qy_table_of(graph, row));
    return SLUICE_OK;
}

static sluice_status add_extra_names(qy_graph *graph, qy_ref row, void *names, bool *stop, sluice_error *err)
{
    qy_value extra;
    uint32_t index = 0;
    (void)stop;
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_row_spilled(graph, row, &graph->scratch, &extra, err));
    for (uint32_t i = 0; i < extra.length; i++)
        PF_TRY(qy_set_add(names, &extra.entries[i].key, &index, err));
    return SLUICE_OK;
}

static sluice_status add_property_names(qy_graph *graph, qy_table *table, qy_set *names, sluice_error *err)
{
    uint32_t index = 0;
    for (uint32_t i = 0; i < table->type->property_count; i++) {
        const qy_value name = qy_cstring(table->type->properties[i].name);
        if (!st_property_is_hidden(&table->type->properties[i]))
            PF_TRY(qy_set_add(names, &name, &index, err));
    }
    qy_use_table(graph, table, QY_READS_ALL);
    return qy_table_spills(table) ? qy_table_each(graph, table, add_extra_names, names, err) : SLUICE_OK;
}

int qy_compare_values(const void *a, const void *b)
{
    return qy_order(*(const qy_value *)a, *(const qy_value *)b);
}

sluice_status qy_graph_names(qy_graph *graph, qy_name_kind kind, pf_arena *arena, qy_value *ret_list, sluice_error *err)
{
    qy_set names = {.arena = arena, .width = 1};
    for (uint32_t i = 0; i < graph->schema->type_count; i++) {
        if (kind == QY_NAME_PROPERTY)
            PF_TRY(add_property_names(graph, qy_table_at(graph, i), &names, err));
        else if (graph->schema->types[i].edge == (kind == QY_NAME_TYPE))
            PF_TRY(qy_table_each(graph, qy_table_at(graph, i), add_labels, &names, err));
    }
    pf_items_sort(names.tuples, names.count, sizeof *names.tuples, qy_compare_values);
    return qy_list(&(qy_context){.arena = arena, .err = err}, names.tuples, names.count, ret_list);
}

/* ---- statistics ---- */

bool qy_graph_knows(qy_graph *graph, qy_name_kind kind, qy_name *name)
{
    if (kind == QY_NAME_CONSTRAINT)
        return qy_knows_constraint(graph, name);
    if (kind != QY_NAME_PROPERTY)
        return qy_next_table(graph, kind == QY_NAME_TYPE, &(qy_names){name, 1}, 0) != NULL;
    return qy_ask(graph, graph->schema, (qy_question){QY_TYPES_WITH, .subject = qy_name_text(name)}, 0) != QY_ABSENT;
}

static double estimate_rows(const qy_table *table)
{
    return (double)(table->rows + table->pending.count - table->pending.stored_count);
}

double qy_graph_estimate_nodes(qy_graph *graph, const qy_names *labels)
{
    double nodes = 0;
    QY_EACH_TABLE (table, graph, false, labels)
        nodes += estimate_rows(table);
    return nodes;
}

double qy_graph_estimate_degree(qy_graph *graph, const qy_names *labels, const qy_names *types, st_direction direction,
                                const qy_names *far_labels)
{
    double edges = 0, nodes = 0;
    const qy_table *far = qy_next_table(graph, false, far_labels, 0); /* if it is the only one */
    far = far && !qy_next_table(graph, false, far_labels, far->ordinal + 1) ? far : NULL;
    QY_EACH_TABLE (near, graph, false, labels) {
        const double before = edges;
        for (uint32_t end = 0; end < 2; end++)
            for (const qy_table *table = NULL;
                 qy_follows(direction, end) && (table = qy_next_edges(graph, near, end, far, table));)
                if (qy_table_may_match(table, types) && qy_table_may_match(table->ends[!end].nodes, far_labels))
                    edges += estimate_rows(table);
        if (edges > before || (labels && labels->count > 0)) /* else the pattern is hardly about this type */
            nodes += estimate_rows(near);
    }
    return nodes > 0 ? edges / nodes : 0;
}
