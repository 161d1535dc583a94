/* See graph_move.h. */
#include "query/graph/graph_move.h"
#include "platform/test_switch.h"
#include "query/graph/graph_impl.h"
#include "store/labels/spilled_vectors.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"

/* The numbers that a new index moves at most. More might exceed a host's time limit, so that the index could not be created. */
#define MOVED_ITEMS_MAX 20000000

typedef struct mover {
    qy_name name;
    st_type type; /* of the column */
    uint64_t count;
    pf_arena arena; /* of one row, since a write resets the graph's scratch arena */
    st_datum_room room;
} mover;

/* Adds a missing column, and replaces a vector that has no value yet. A closed schema keeps its columns. */
static sluice_status choose_column(qy_graph *graph, qy_table *table, qy_name *name, st_type wanted, sluice_error *err)
{
    const int column = qy_table_column(table, name);
    if (!graph->schema->open)
        return SLUICE_OK;
    if (column < 0)
        return qy_want_column(graph, table, name, wanted, err);
    const st_property *property = &table->type->properties[column];
    if (wanted != ST_EXACT_VECTORS || st_vector_length(property->type) == 0 || !st_property_is_inferred(property))
        return SLUICE_OK;
    return qy_retype_if_empty(graph, table, column, wanted, err);
}

static sluice_status move_row(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    mover *move = context;
    qy_context cx = {.arena = &move->arena, .graph = graph, .err = err};
    qy_fit fit = QY_FIT_NONE;
    qy_value spilled;

    (void)stop;
    pf_arena_reset(&move->arena);
    PF_TRY(qy_row_spilled(graph, row, &move->arena, &spilled, err));
    const qy_value *value = qy_map_find(spilled, qy_name_text(&move->name));
    if (value && value->kind != QY_NULL)
        PF_TRY(qy_to_datum(&cx, move->type, *value, &move->room, &(st_datum){0}, &fit));
    if (fit != QY_FIT_EXACT)
        return SLUICE_OK;
    move->count++;
    const qy_changes changes = graph->changes;
    PF_TRY(qy_graph_set(graph, row, &move->name, *value, err));
    graph->changes = changes;
    return SLUICE_OK;
}

static sluice_status move_into_column(qy_graph *graph, qy_table *table, qy_name name, uint64_t *ret_moved,
                                      sluice_error *err)
{
    const int column = qy_table_column(table, &name);
    *ret_moved = 0;
    if (column < 0 || !qy_table_spills(table))
        return SLUICE_OK;
    mover move = {name, .type = table->type->properties[column].type};
    table->settled = table->type->properties[column].id; /* so that no write retypes it */
    const sluice_status status = qy_table_each(graph, table, move_row, &move, err);
    *ret_moved = move.count;
    pf_arena_free(&move.arena);
    pf_buffer_free(&move.room.buffer);
    return status;
}

/* ---- the vectors of an index ---- */

static sluice_status keep_warning(qy_graph *graph, const char *text, sluice_error *err)
{
    graph->index_warning = pf_arena_copy(&graph->arena, text, strlen(text));
    return graph->index_warning ? SLUICE_OK : pf_fail_memory(err);
}

typedef struct vector_moves {
    const st_rule *index;
    uint64_t room, items; /* the bytes and numbers that the earlier tables have left */
    bool has_others, lacks_room;
} vector_moves;

static sluice_status move_table(qy_graph *graph, qy_table *table, vector_moves *all, sluice_error *err)
{
    const st_rule *index = all->index;
    qy_name name = {.text = index->properties[0], .length = (uint32_t)strlen(index->properties[0])};
    st_spilled_vectors survey;
    uint64_t bytes = 0;

    PF_TRY(st_survey_vectors(graph->snapshot, table->id, index, ST_EXACT_VECTORS, 0, graph->watch, &survey, err));
    if (survey.fitting + survey.others == 0)
        return SLUICE_OK;
    /* Also if none moves: the index files of a list cover its spilled values. */
    PF_TRY(choose_column(graph, table, &name, ST_EXACT_VECTORS, err));
    const st_type column = st_column_for_vectors(graph->schema, table->type, name.text, index->dimensions);
    PF_TRY(st_survey_vectors(graph->snapshot, table->id, index, column, all->items, graph->watch, &survey, err));
    all->has_others |= survey.is_partial;
    all->has_others |= survey.others > 0 && !st_has_exact_vectors(table->type, name.text);
    if (survey.fitting == 0 || survey.is_partial)
        return SLUICE_OK;
    PF_TRY(st_estimate_move(graph->snapshot, table->id, &survey, false, &bytes, err));
    if (bytes > all->room) {
        all->lacks_room = true;
        return SLUICE_OK;
    }
    all->room -= bytes;
    all->items -= survey.items;
    return move_into_column(graph, table, name, &(uint64_t){0}, err);
}

sluice_status qy_move_vectors(qy_graph *graph, const st_rule *index, sluice_error *err)
{
    vector_moves all = {index, .room = st_room_for_move(graph->snapshot),
                        .items = (uint64_t)pf_test_switch("SLUICE_TEST_MOVED_ITEMS", MOVED_ITEMS_MAX)};
    char text[ST_UNINDEXED_WARNING_BYTES];

    for (uint32_t i = 0; i < graph->schema->type_count; i++) {
        const st_type_def *type = &graph->schema->types[i];
        if (st_type_spills(type) && st_rule_extent(index, type) != ST_NO_ROWS)
            PF_TRY(move_table(graph, qy_table_at(graph, i), &all, err));
    }
    if (!all.has_others && !all.lacks_room)
        return SLUICE_OK;
    st_describe_unindexed(index, all.lacks_room, text);
    return keep_warning(graph, text, err);
}

sluice_status qy_warn_of_unindexed(qy_graph *graph, const st_rule *index, sluice_error *err)
{
    char text[ST_UNINDEXED_WARNING_BYTES];

    /* After earlier writes of a transaction, the snapshot may be outdated. */
    if (index->kind != ST_RULE_VECTOR || qy_graph_pending_rows(graph) > 0)
        return SLUICE_OK;
    PF_TRY(st_check_vectors_indexed(graph->snapshot, index, graph->watch, text, err));
    return text[0] ? keep_warning(graph, text, err) : SLUICE_OK;
}

/* ---- the procedure ---- */

static sluice_status take_text(qy_graph *graph, qy_value value, const char **ret_text, sluice_error *err)
{
    if (value.kind != QY_STRING || memchr(value.text, 0, value.length))
        return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "the arguments of sluice.moveValues must be strings without U+0000");
    *ret_text = pf_arena_copy(&graph->scratch, value.text, value.length);
    return *ret_text ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status find_arguments(qy_graph *graph, const qy_value arguments[3], qy_table **ret_table,
                                    st_type *ret_wanted, sluice_error *err)
{
    const char *texts[3] = {"", "", ""};
    for (unsigned i = 0; i < 3; i++)
        PF_TRY(take_text(graph, arguments[i], &texts[i], err));
    /* The role `write` may call this, so it must not add a column that rounds the values of other writers. */
    if (!st_type_parse(texts[2], ret_wanted) || (*ret_wanted != ST_STRING && *ret_wanted != ST_EXACT_VECTORS))
        return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "the column type must be 'string' or 'list<float64>', not `%s`", texts[2]);
    const st_type_def *type = st_schema_find(graph->schema, texts[0]);
    if (type)
        return qy_table_for(graph, type->table, ret_table, err);
    const sluice_status status =
        qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "the schema has no type `%s`", texts[0]);
    pf_hint(err, "name a type, not a label; `sluice count GRAPH` lists the types");
    return status;
}

sluice_status qy_move_values(qy_graph *graph, const qy_value arguments[3], uint64_t *ret_moved, sluice_error *err)
{
    qy_table *table = NULL;
    st_type wanted = ST_KINDS;

    *ret_moved = 0;
    PF_TRY(qy_check_writable(graph, err));
    PF_TRY(find_arguments(graph, arguments, &table, &wanted, err));
    PF_ALWAYS(table);
    qy_name name = {.text = arguments[1].text, .length = arguments[1].length};
    qy_use_everything(graph);
    PF_TRY(choose_column(graph, table, &name, wanted, err));
    return move_into_column(graph, table, name, ret_moved, err);
}
