/*
 * From the segments of all tasks to a layout (leader.h). A route has the segments of one input for one table, in order.
 *
 * A sync or an overwrite must also empty the tables of a name that get no row, so each of them gets a route without rows.
 */
#include "ops/input/bind/leader.h"
#include "store/format/mix.h"
#include "store/fragment/sorter.h"
#include "store/schema/large.h"
#include "store/schema/open_hint.h"

#define NO_SEGMENT    SIZE_MAX
#define EDGE_RUNS     3u                  /* its key and its endpoints */
#define LEAST_RECORDS (UINT64_C(1) << 17) /* of a chunk that is divided for the sorter */

typedef struct listed_segment {
    uint64_t records, bytes;
    size_t first_extent, extent_count;
    size_t next; /* in its route */
} listed_segment;

typedef struct open_route {
    bind_layout_route route; /* its table is 0 while it has only rejects */
    size_t first, last;      /* segments */
    uint32_t rank;           /* for sorting: the position of its type, or 0; */
    uint64_t order;          /* then its input and its first row */
} open_route;

typedef struct route_list {
    bind_state *binder;
    PF_ARRAY(open_route) routes;
    PF_ARRAY(listed_segment) segments;
    PF_ARRAY(bind_extent) extents;
    pf_number_map numbers; /* of the routes, by input and table. The table 0 stands for an input's first */
    pf_number_map tables;  /* that have a route */
    pf_number_map settled; /* for bind_grow_columns */
} route_list;

/* ---- routes ---- */

static uint64_t hash_route(uint32_t input, uint64_t table)
{
    return st_mix(st_mix(input) + table);
}

static open_route *find_route(const route_list *all, uint32_t input, uint64_t table)
{
    const size_t at = pf_number_map_find(&all->numbers, hash_route(input, table));
    return at == PF_NO_POSITION ? NULL : &all->routes.items[at];
}

/* Any route can carry rejects. The first table of an input takes over one that has only those. */
static sluice_status get_route(route_list *all, uint32_t input, uint64_t table, open_route **ret_route,
                               sluice_error *err)
{
    open_route *first = find_route(all, input, 0);

    if ((*ret_route = find_route(all, input, table)))
        return SLUICE_OK;
    if (!first || first->route.table) {
        const bind_layout_route route = {input, .file = all->binder->inputs[input].table->number};
        PF_TRY(pf_number_map_add(&all->numbers, hash_route(input, 0), all->routes.count, err));
        PF_TRY(PF_ARRAY_PUSH(&all->routes, err, (open_route){route, .first = NO_SEGMENT}));
        first = &all->routes.items[all->routes.count - 1];
    }
    first->route.table = table;
    *ret_route = first;
    PF_TRY(pf_number_map_add(&all->tables, table, 0, err));
    return pf_number_map_add(&all->numbers, hash_route(input, table), (size_t)(first - all->routes.items), err);
}

static sluice_status add_edge_type(bind_state *binder, bind_segment *segment, sluice_error *err)
{
    const bind_input *input = &binder->inputs[segment->input];
    st_schema *schema = binder->leader->schema;

    PF_TRY(st_route_edge(&input->policy, schema, input->labels.names[0], segment->ends[0], segment->ends[1],
                         &segment->table, err));
    return bind_check_edge_type(binder, input, st_schema_find_table(schema, segment->table), err);
}

static sluice_status take_segment(route_list *all, co_result *result, sluice_error *err)
{
    bind_segment segment;
    open_route *own;

    co_take_copy(result, &segment, sizeof segment);
    const co_result wishes = co_take(result), extents = co_take(result);
    const size_t count = extents.length / sizeof(bind_extent);
    if (segment.ends[0])
        PF_TRY(add_edge_type(all->binder, &segment, err));
    PF_TRY(bind_grow_columns(all->binder, &segment, wishes, &all->settled, err));
    PF_TRY(get_route(all, segment.input, segment.table, &own, err));
    *(own->first == NO_SEGMENT ? &own->first : &all->segments.items[own->last].next) = all->segments.count;
    own->last = all->segments.count;
    own->route.rows += segment.rows;
    PF_TRY(PF_ARRAY_PUSH(&all->segments, err,
                         (listed_segment){segment.records, segment.bytes, all->extents.count, count, NO_SEGMENT}));
    return PF_ARRAY_EXTEND(&all->extents, (const bind_extent *)(const void *)extents.data, count, err);
}

static sluice_status take_task(route_list *all, uint32_t task, pf_buffer *buffer, sluice_error *err)
{
    const bind_state *binder = all->binder;
    const bool has_nodes = task < binder->node_tasks;
    co_result result;
    size_t count;

    buffer->length = 0;
    PF_TRY(co_result_read(&binder->load->runner, has_nodes ? &bind_nodes_phase : &bind_edges_phase,
                          has_nodes ? task : task - binder->node_tasks, buffer, &result, err));
    PF_TRY(bind_result_take(&result, NULL, NULL, NULL, err));
    co_take_copy(&result, &count, sizeof count);
    for (size_t i = 0; i < count; i++)
        PF_TRY(take_segment(all, &result, err));
    if (!has_nodes)
        PF_TRY(bind_take_connections(binder->leader, &result, err));
    return imp_check_in(binder->job, err);
}

static bool may_share_label(const st_type_def *a, const st_type_def *b)
{
    for (uint32_t i = 0; i < st_type_label_count(a); i++)
        if (st_type_may_have_label(b, st_type_label(a, i)))
            return true;
    for (uint32_t i = 0; i < st_type_label_count(b); i++)
        if (st_type_may_have_label(a, st_type_label(b, i)))
            return true;
    return a == b;
}

static bool joins_like_nodes(const st_schema *schema, const st_type_def *a, const st_type_def *b)
{
    return may_share_label(&schema->types[a->from], &schema->types[b->from]) &&
           may_share_label(&schema->types[a->to], &schema->types[b->to]);
}

/* Notes a table without rows, unless some input has its relationship type between nodes that share labels with its ends. */
static sluice_status note_unfilled(const route_list *all, uint32_t number, uint64_t table, sluice_error *err)
{
    const bind_input *inputs = all->binder->inputs;
    bind_leader *leader = all->binder->leader;
    const st_type_def *edges = st_schema_find_table(leader->schema, table);
    uint64_t filled = 0;

    for (const open_route *own = all->routes.items; own < all->routes.items + all->routes.count; own++) {
        const bind_input *input = &inputs[own->route.input];
        if (!own->route.table || !input->edge || input->label_hash != inputs[number].label_hash)
            continue;
        filled = own->route.table;
        if (joins_like_nodes(leader->schema, st_schema_find_table(leader->schema, filled), edges))
            return SLUICE_OK;
    }
    return filled ? PF_ARRAY_PUSH(&leader->unfilled, err, (bind_unfilled){number, table, filled}) : SLUICE_OK;
}

/* It must precede the empty routes. The rows that a shared table gets may be of another relationship type. */
static sluice_status find_unfilled(const route_list *all, uint32_t number, sluice_error *err)
{
    const bind_input *input = &all->binder->inputs[number];

    if (!input->starts_name || !bind_spares_other_ends(all->binder, input))
        return SLUICE_OK;
    for (const st_part *part = input->source->parts; part < input->source->parts + input->source->part_count; part++)
        if (part->type->shared || pf_number_map_find(&all->tables, part->type->table) == PF_NO_POSITION)
            PF_TRY(note_unfilled(all, number, part->type->table, err));
    return SLUICE_OK;
}

/* One route covers a table, but a sync checks each table of an empty input. */
static sluice_status add_empty_routes(route_list *all, uint32_t number, sluice_error *err)
{
    const st_source *source = all->binder->inputs[number].source;
    const open_route *first = find_route(all, number, 0);
    const bool is_empty = !first || !first->route.table;

    for (uint32_t i = 0; i < source->part_count && (bind_replaces(all->binder) || (is_empty && first && i == 0)); i++)
        if (is_empty || pf_number_map_find(&all->tables, source->parts[i].type->table) == PF_NO_POSITION)
            PF_TRY(get_route(all, number, source->parts[i].type->table, &(open_route *){0}, err));
    return SLUICE_OK;
}

/* The loader takes rejects only as rows of some type. Any will do, unless an overwrite would empty it. */
static sluice_status borrow_table(route_list *all, open_route *own, sluice_error *err)
{
    const bind_input *input = &all->binder->inputs[own->route.input];
    const st_scope labels = {.count = input->edge ? 0 : input->labels.count,
                             .labels = (const char *const *)input->labels.names};
    st_schema *schema = all->binder->leader->schema;
    const uint64_t first = schema->type_count > 0 ? schema->types[0].table : 0;
    uint64_t table = bind_replaces(all->binder) ? 0 : first;

    for (const open_route *other = all->routes.items; other < all->routes.items + all->routes.count; other++)
        table = other->route.table ? other->route.table : table;
    if (!table && !schema->open)
        return imp_fail(input->table, 0, SLUICE_INPUT_SYNTAX, ST_OPEN_HINT "; or add one with `schema apply`", err,
                        "the schema has no type for %s", input->name);
    if (!table)
        PF_TRY(input->edge && first ? st_route_edge(&input->policy, schema, labels.labels[0], first, first, &table, err)
                                    : st_route_node(&input->policy, schema, &labels, &table, err));
    own->route.borrowed = true;
    own->route.table = table;
    return SLUICE_OK;
}

static int compare_routes(const void *left, const void *right)
{
    const open_route *a = left, *b = right;

    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return (a->order > b->order) - (a->order < b->order);
}

/* Only consecutive inputs share fragments, so the many routes of a large schema are ordered by type. */
static void sort_routes(route_list *all)
{
    const st_schema *schema = all->binder->leader->schema;
    const bool by_type = st_schema_is_large(schema);

    for (size_t i = 0; i < all->routes.count; i++) {
        open_route *own = &all->routes.items[i];
        own->order = (uint64_t)own->route.input << 32 | i;
        own->rank = by_type ? (uint32_t)(st_schema_find_table(schema, own->route.table) - schema->types) : 0;
    }
    PF_ARRAY_SORT(&all->routes, compare_routes);
}

static sluice_status list_routes(route_list *all, sluice_error *err)
{
    const bind_state *binder = all->binder;
    pf_buffer buffer = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t task = 0; status == SLUICE_OK && task + 1 < binder->tasks.count; task++)
        status = take_task(all, task, &buffer, err);
    pf_buffer_free(&buffer);
    PF_TRY(status);
    for (uint32_t i = 0; i < binder->input_count; i++)
        PF_TRY(find_unfilled(all, i, err));
    for (uint32_t i = 0; i < binder->input_count; i++)
        PF_TRY(add_empty_routes(all, i, err));
    for (size_t i = 0; i < all->routes.count; i++)
        if (!all->routes.items[i].route.table)
            PF_TRY(borrow_table(all, &all->routes.items[i], err));
    sort_routes(all);
    return SLUICE_OK;
}

/* ---- the layout ---- */

typedef struct layout_parts {
    PF_ARRAY(bind_layout_route) routes;
    PF_ARRAY(wk_chunk) chunks;
    PF_ARRAY(bind_extent) extents;
    pf_arena arena;
} layout_parts;

static sluice_status begin_chunk(layout_parts *parts, const bind_layout_route *route, sluice_error *err)
{
    return PF_ARRAY_PUSH(&parts->chunks, err, (wk_chunk){parts->extents.count, 0, route->records, 1});
}

/* A segment whose keys would not fit the sorter's memory is divided evenly, since a spill costs more than another fragment. */
static sluice_status add_extents(const route_list *all, const listed_segment *segment, bind_layout_route *route,
                                 layout_parts *parts, sluice_error *err)
{
    const uint64_t capacity = st_sorter_capacity(EDGE_RUNS) / 8 * 7; /* an extent may exceed its share */
    const uint64_t most = capacity < LEAST_RECORDS ? LEAST_RECORDS : capacity;
    const uint64_t share = segment->records / (segment->records / most + 1);
    uint64_t records = 0; /* of the segment, in the last chunk */

    for (size_t i = 0; i < segment->extent_count; i++) {
        const bind_extent *extent = &all->extents.items[segment->first_extent + i];
        if (records > share) {
            PF_TRY(begin_chunk(parts, route, err));
            records = 0;
        }
        PF_TRY(PF_ARRAY_PUSH(&parts->extents, err, *extent));
        parts->chunks.items[parts->chunks.count - 1].records += extent->records;
        route->records += extent->records;
        records += extent->records;
    }
    return SLUICE_OK;
}

/* Small segments share a chunk, so that a table with few rows gets few fragments. */
static sluice_status divide_route(const route_list *all, const open_route *own, layout_parts *parts, sluice_error *err)
{
    const bind_state *binder = all->binder;
    const st_type_def *stored = st_schema_find_table(binder->base, own->route.table);
    bind_layout_route route = own->route;
    uint64_t bytes = 0, rows = 0;

    if (stored)
        PF_TRY(st_snapshot_count(binder->snapshot, stored, &rows, err));
    route.has_stored_rows = rows > 0;
    route.first_chunk = (uint32_t)parts->chunks.count;
    PF_TRY(begin_chunk(parts, &route, err));
    for (size_t at = own->first; at != NO_SEGMENT; at = all->segments.items[at].next) {
        const listed_segment *segment = &all->segments.items[at];
        if (bytes > 0 && bytes + segment->bytes > binder->load->given->chunk) {
            PF_TRY(begin_chunk(parts, &route, err));
            bytes = 0;
        }
        PF_TRY(add_extents(all, segment, &route, parts, err));
        route.bytes += segment->bytes;
        bytes += segment->bytes;
    }
    route.chunk_count = (uint32_t)parts->chunks.count - route.first_chunk;
    return PF_ARRAY_PUSH(&parts->routes, err, route);
}

/* A sync stands for an overwrite that covers only some rows of a table. */
static sluice_status overwrites_by_sync(const route_list *all, layout_parts *parts, bool *ret_does, sluice_error *err)
{
    const bind_state *binder = all->binder;
    const st_schema *schema = binder->leader->schema;
    co_load_options options = binder->job->options;
    co_load_input *inputs;

    PF_TRY(PF_ARENA_NEW(&parts->arena, inputs, parts->routes.count + 1, err));
    for (size_t i = 0; i < parts->routes.count; i++)
        inputs[i].type = st_schema_find_table(schema, parts->routes.items[i].table)->name;
    options.inputs = inputs;
    options.input_count = (uint32_t)parts->routes.count;
    PF_TRY(bind_list_scopes(binder, &parts->arena, &options, err));
    PF_TRY(co_load_limit_overwrite(&options, binder->snapshot, err));
    *ret_does = options.overwrites;
    return SLUICE_OK;
}

static sluice_status put_layout(const route_list *all, layout_parts *parts, pf_buffer *layout, sluice_error *err)
{
    const bind_state *binder = all->binder;
    bind_layout_head head;

    for (size_t i = 0; i < all->routes.count; i++)
        PF_TRY(divide_route(all, &all->routes.items[i], parts, err));
    memset(&head, 0, sizeof head); /* equal layouts must have equal bytes */
    head.base_schema = st_snapshot_view(binder->snapshot)->schema_identity;
    head.binding = binder->number;
    head.input_count = binder->input_count;
    head.limits_shares = binder->limits_shares;
    if (binder->mode == CO_LOAD_OVERWRITE)
        PF_TRY(overwrites_by_sync(all, parts, &head.overwrites, err));
    PF_TRY(co_put(layout, &head, sizeof head, err));
    PF_TRY(bind_put_schema(binder, binder->leader->schema, layout, err));
    PF_TRY(co_put(layout, parts->routes.items, parts->routes.count * sizeof *parts->routes.items, err));
    PF_TRY(co_put(layout, parts->chunks.items, parts->chunks.count * sizeof *parts->chunks.items, err));
    PF_TRY(co_put(layout, parts->extents.items, parts->extents.count * sizeof *parts->extents.items, err));
    for (uint32_t i = 0; i < binder->input_count; i++)
        PF_TRY(co_put(layout, binder->inputs[i].name, strlen(binder->inputs[i].name) + 1, err));
    PF_TRY(co_put(layout, binder->leader->notes.data, binder->leader->notes.length, err));
    return co_put(layout, binder->leader->emptied.text.data, binder->leader->emptied.text.length, err);
}

sluice_status bind_write_layout(bind_state *binder, pf_buffer *layout, sluice_error *err)
{
    route_list all = {.binder = binder};
    layout_parts parts = {0};

    sluice_status status = list_routes(&all, err);
    if (status == SLUICE_OK)
        status = put_layout(&all, &parts, layout, err);
    free(parts.routes.items);
    free(parts.chunks.items);
    free(parts.extents.items);
    pf_arena_free(&parts.arena);
    free(all.routes.items);
    free(all.segments.items);
    free(all.extents.items);
    pf_number_map_free(&all.numbers);
    pf_number_map_free(&all.tables);
    pf_number_map_free(&all.settled);
    return status;
}
