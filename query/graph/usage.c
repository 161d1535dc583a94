/*
 * Recording the usage of statements (query/graph/usage.h). Beyond a limit, a record becomes coarser, which costs only time.
 */
#include "query/graph/usage.h"
#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "store/format/mix.h"

#define WRITTEN_MAX    4096u /* rows of a table */
#define PROPERTIES_MAX 1024u /* of a table */
#define SEARCHES_MAX   16u   /* likewise */
#define SOUGHT_MAX     ((size_t)1 << 26)
#define LEDGER_LIMIT   (2 * SOUGHT_MAX * sizeof(uint64_t) / PF_SPILL_FACTOR) /* so 2 MiB of hashes stay on the heap */

sluice_status qy_usage_begin(qy_graph *graph, sluice_error *err)
{
    PF_ASSERT(graph->writable && !graph->usage && graph->statement == 0);
    PF_TRY(PF_NEW(graph->usage, 1, err));
    return SLUICE_OK;
}

void qy_usage_free(qy_usage *usage)
{
    if (!usage)
        return;
    pf_arena_free(&usage->arena);
    pf_arena_free(&usage->spill);
    free(usage);
}

bool qy_usage_has_snapshot(const qy_graph *graph)
{
    return graph->usage && graph->usage->has_snapshot;
}

size_t qy_usage_footprint(const qy_graph *graph)
{
    const qy_usage *usage = graph->usage;
    return usage ? sizeof *usage + usage->arena.bytes + usage->spill.bytes + usage->ledger.budgets[PF_FOR_WRITES].mapped
                 : 0;
}

/* NULL if nothing is to be recorded. A failed allocation shows in the arena. */
static qy_table_usage *get_usage(const qy_graph *graph, const qy_table *table)
{
    qy_usage *usage = graph->usage;
    if (!usage || !graph->writable || !table->stored || usage->is_incomplete || usage->is_suspended ||
        usage->arena.failed)
        return NULL;
    if (table->index >= usage->tables.count &&
        PF_ARENA_RESERVE(&usage->arena, &usage->tables, table->index + 1u - usage->tables.count, NULL) != SLUICE_OK)
        return NULL;
    while (table->index >= usage->tables.count)
        usage->tables.items[usage->tables.count++] = NULL;
    qy_table_usage **use = &usage->tables.items[table->index];
    if (!*use && (*use = pf_arena_alloc(&usage->arena, 1, sizeof **use)))
        (*use)->table = table->id;
    return *use;
}

void qy_use_table(qy_graph *graph, const qy_table *table, qy_table_use kind)
{
    qy_table_usage *use = get_usage(graph, table);
    if (!use)
        return;
    use->is_listed |= kind == QY_LISTS && !graph->usage->is_searching;
    use->is_yielded |= kind == QY_YIELDS;
    use->reads_all |= kind == QY_READS_ALL;
    if (kind == QY_READS_ALL && !use->first_reader_of_all)
        use->first_reader_of_all = graph->usage->statement;
    use->creates |= kind == QY_CREATES_ROWS;
    use->deletes |= kind == QY_DELETES_ROWS;
    use->writes_extra |= kind == QY_WRITES_EXTRA;
}

void qy_usage_set_tentative(qy_graph *graph, bool is_tentative)
{
    if (graph->usage)
        graph->usage->is_tentative = is_tentative;
}

void qy_usage_next_statement(qy_graph *graph)
{
    if (graph->usage)
        graph->usage->statement++;
}

bool qy_usage_begin_algorithm(qy_graph *graph, bool is_snapshot)
{
    if (!graph->usage || graph->usage->is_suspended)
        return graph->usage != NULL;
    graph->usage->has_algorithm |= !is_snapshot;
    graph->usage->has_snapshot |= is_snapshot;
    graph->usage->is_suspended = is_snapshot;
    return false;
}

void qy_usage_end_algorithm(qy_graph *graph, bool was_suspended)
{
    if (graph->usage)
        graph->usage->is_suspended = was_suspended;
}

void qy_use_schema(qy_graph *graph)
{
    if (graph->usage)
        graph->usage->reads_schema = true;
}

void qy_use_everything(qy_graph *graph)
{
    if (graph->usage)
        graph->usage->is_incomplete = true;
}

/* ---- properties ---- */

/* The search begins at the last hit, since each row uses the same properties in the same order. */
static qy_used_property *find_property(qy_table_usage *use, qy_value name)
{
    for (size_t i = 0; i < use->properties.count; i++) {
        if (qy_name_is(&use->properties.items[use->last_property_].name, name))
            return &use->properties.items[use->last_property_];
        use->last_property_ = use->last_property_ + 1 < use->properties.count ? use->last_property_ + 1 : 0;
    }
    return NULL;
}

void qy_use_property(qy_graph *graph, const qy_table *table, const qy_name *name, unsigned uses)
{
    qy_table_usage *use = get_usage(graph, table);
    if (!use)
        return;
    pf_arena *arena = &graph->usage->arena;
    qy_used_property *known = find_property(use, qy_name_text(name));
    if (!known && use->properties.count == PROPERTIES_MAX) {
        qy_use_everything(graph);
        return;
    }
    if (!known) {
        if (PF_ARENA_RESERVE(arena, &use->properties, 1, NULL) != SLUICE_OK)
            return;
        known = &use->properties.items[use->properties.count++];
        *known = (qy_used_property){.name = {pf_arena_copy(arena, name->text, name->length), .length = name->length}};
    }
    known->uses |= uses;
    if (uses & QY_USE_READ && !known->first_reader)
        known->first_reader = graph->usage->statement;
}

static bool is_earlier(const qy_usage *usage, uint64_t statement)
{
    return statement > 0 && statement < usage->statement;
}

bool qy_was_read_earlier(const qy_graph *graph, const qy_table *table, const qy_name *name)
{
    if (!graph->usage || graph->usage->statement <= 1 || !table->stored)
        return false;
    qy_table_usage *use = get_usage(graph, table);
    if (!use) /* the record is incomplete */
        return true;
    const qy_used_property *known = find_property(use, qy_name_text(name));
    return is_earlier(graph->usage, use->first_reader_of_all) ||
           (known && is_earlier(graph->usage, known->first_reader));
}

/* ---- searches ---- */

uint64_t qy_hash_sought(const qy_table_usage *use, uint64_t first, uint64_t second)
{
    return st_mix(st_mix(st_mix(use->table) + first) + second);
}

static void add_sought(qy_usage *usage, qy_table_usage *use, uint64_t first, uint64_t second)
{
    if (!usage->spill.budget) {
        pf_ledger_init(&usage->ledger, NULL);
        pf_ledger_begin(&usage->ledger, LEDGER_LIMIT);
        usage->spill.budget = &usage->ledger.budgets[PF_FOR_WRITES];
    }
    if (usage->sought.count == SOUGHT_MAX || usage->ledger.lacks_file ||
        PF_ARENA_RESERVE(&usage->spill, &usage->sought, 1, NULL) != SLUICE_OK)
        use->is_listed = true;
    else
        usage->sought.items[usage->sought.count++] = qy_hash_sought(use, first, second);
}

static void add_search(pf_arena *arena, qy_table_usage *use, const qy_names *properties)
{
    qy_name *names = pf_arena_copy(arena, properties->items, properties->count * sizeof *names);
    for (size_t i = 0; names && i < properties->count; i++)
        names[i].text = pf_arena_copy(arena, names[i].text, names[i].length);
    if (PF_ARENA_RESERVE(arena, &use->searches, 1, NULL) == SLUICE_OK)
        use->searches.items[use->searches.count++] = (qy_names){names, properties->count};
}

bool qy_usage_wants_searches(qy_graph *graph, const qy_table *table)
{
    qy_table_usage *use = get_usage(graph, table);
    if (use && graph->usage->is_tentative && graph->usage->sought.count >= QY_FEW_ROWS)
        use->is_listed = true;
    return use && !use->is_listed;
}

void qy_use_search(qy_graph *graph, const qy_table *table, const qy_names *properties, uint64_t hash)
{
    qy_table_usage *use = get_usage(graph, table);
    size_t number = 0;
    if (!use)
        return;
    while (number < use->searches.count && !qy_same_names(&use->searches.items[number], properties))
        number++;
    for (size_t i = 0; number == use->searches.count && i < properties->count; i++)
        qy_use_property(graph, table, &properties->items[i], QY_USE_READ);
    if (number == SEARCHES_MAX)
        use->is_listed = true;
    else if (number == use->searches.count)
        add_search(&graph->usage->arena, use, properties);
    if (qy_usage_wants_searches(graph, table))
        add_sought(graph->usage, use, number, hash);
}

void qy_use_endpoints(qy_graph *graph, const qy_table *edges, uint64_t from, uint64_t to)
{
    qy_table_usage *use = get_usage(graph, edges);
    if (!use || use->is_listed)
        return;
    use->is_sought_by_endpoints = true;
    add_sought(graph->usage, use, from, to);
}

/* ---- the end ---- */

/* If another commit changed the rest of a written tuple, no check would compare the result with the plan's other rows. */
static void use_tuple(qy_graph *graph, const qy_table *table, qy_table_usage *use, const st_unique *tuple)
{
    bool is_written = false;
    for (uint32_t i = 0; i < tuple->count; i++) {
        const qy_used_property *member =
            find_property(use, qy_cstring(table->type->properties[tuple->properties[i]].name));
        is_written |= member && member->uses & QY_USE_WRITTEN;
    }
    for (uint32_t i = 0; is_written && i < tuple->count; i++) {
        const char *name = table->type->properties[tuple->properties[i]].name;
        qy_use_property(graph, table, &(qy_name){name, .length = (uint32_t)strlen(name)}, QY_USE_READ);
    }
}

static void add_implied_uses(qy_graph *graph, const qy_table *table, qy_table_usage *use)
{
    const st_type_def *type = table->type;
    use->reads_all |= use->creates && use->deletes; /* a row that is created again loses all other properties */
    use->is_listed |= use->creates && type->edge && (type->max_out != ST_NO_LIMIT || type->max_in != ST_NO_LIMIT);
    for (uint32_t i = 0; i < type->unique_count && !graph->usage->arena.failed; i++)
        use_tuple(graph, table, use, &type->uniques[i]);
    for (uint32_t end = 0; end < 2 && type->edge && (use->is_listed || use->searches.count > 0); end++) {
        qy_table_usage *nodes = get_usage(graph, table->ends[end].nodes);
        if (nodes)
            nodes->is_reached = true;
    }
}

static sluice_status list_written(pf_arena *arena, const qy_table *table, qy_table_usage *use, sluice_error *err)
{
    if (table->pending.stored_count > WRITTEN_MAX)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_RESERVE(arena, &use->written, table->pending.stored_count, err));
    for (size_t i = 0; use->written.count < table->pending.stored_count; i++) {
        const uint64_t place = qy_pending_at(&table->pending, i)->id;
        if (!(place & QY_NEW_ROW))
            PF_TRY(st_reader_row_id(table->reader, (uint32_t)(place >> 32), (uint32_t)place,
                                    &use->written.items[use->written.count++], err));
    }
    PF_ARRAY_SORT(&use->written, pf_compare_u64);
    use->knows_written = true;
    return SLUICE_OK;
}

sluice_status qy_use_written_rows(qy_graph *graph, sluice_error *err)
{
    qy_usage *usage = graph->usage;
    if (!usage || graph->reads + usage->sought.count <= QY_FEW_ROWS)
        return SLUICE_OK;
    for (size_t i = 0; i < usage->tables.count; i++)
        if (usage->tables.items[i])
            PF_TRY(list_written(&usage->arena, graph->by_index[i], usage->tables.items[i], err));
    return SLUICE_OK;
}

qy_usage *qy_usage_end(qy_graph *graph)
{
    qy_usage *usage = graph->usage;
    size_t count = 0;
    if (!usage)
        return NULL;
    for (size_t i = 0; i < usage->tables.count; i++)
        if (usage->tables.items[i])
            add_implied_uses(graph, graph->by_index[i], usage->tables.items[i]);
    for (size_t i = 0; i < usage->tables.count; i++)
        if (usage->tables.items[i])
            usage->tables.items[count++] = usage->tables.items[i];
    usage->tables.count = count;
    usage->examined = graph->reads + usage->sought.count;
    usage->memory_limit = graph->ledger.limit;
    graph->usage = NULL;
    if (!usage->is_incomplete && !usage->arena.failed)
        return usage;
    qy_usage_free(usage);
    return NULL;
}
