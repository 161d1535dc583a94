/*
 * Turning pending rows into an effect (query/graph/effect.h).
 */
#include "platform/check.h"
#include "query/graph/graph_impl.h"

typedef struct gathering {
    qy_graph *graph;
    pf_arena *arena; /* for what a write points to */
    qy_write_fn *each;
    void *context;
    bool reads_stored_keys;
    st_datum_room room;
    sluice_error *err;
} gathering;

static sluice_status keep(gathering *all, st_datum *datum)
{
    if (datum->bytes && !(datum->bytes = pf_arena_copy(all->arena, datum->bytes, datum->length)))
        return pf_fail_memory(all->err);
    return SLUICE_OK;
}

static sluice_status encode_cell(gathering *all, const qy_table *table, uint32_t column, qy_value value,
                                 qy_field *field)
{
    qy_context cx = {.arena = &all->graph->scratch, .err = all->err};
    qy_fit fit = QY_FIT_EXACT;
    field->property = column;
    if (value.kind == QY_NULL)
        return SLUICE_OK;
    if ((int)column == table->extra_column) {
        all->room.buffer.length = 0;
        PF_TRY(qy_write_spilled(all->graph, &cx, value, &all->room.buffer));
        field->value = (st_datum){all->room.buffer.data, all->room.buffer.length};
    } else {
        PF_TRY(qy_to_datum(&cx, table->type->properties[column].type, value, &all->room, &field->value, &fit));
    }
    if (fit == QY_FIT_NONE)
        return pf_fail(all->err, SLUICE_INTERNAL, "a pending value does not fit its column");
    return keep(all, &field->value);
}

/* The last members of `key`, which are the key of `type`. Old fragments may hold them in narrower types. */
static sluice_status keep_key(gathering *all, const qy_key *key, const st_type_def *type, const st_datum **ret_members)
{
    const uint32_t count = type->key_count > 0 ? type->key_count : qy_is_keyless(type) && key->count > 0;
    st_datum *members;
    PF_TRY(PF_ARENA_NEW(all->arena, members, count, all->err));
    for (uint32_t i = 0; i < count; i++) {
        const st_column *member = key->columns[key->count - count + i];
        const bool narrow = type->key_count > 0 && member->type != type->properties[type->key[i]].type;
        const int64_t integer = member->type == ST_INT32 ? *(const int32_t *)member->values : 0;
        const double real = member->type == ST_FLOAT32 ? (double)*(const float *)member->values : 0;
        members[i] = !narrow ? st_column_datum(member, 0)
                             : (st_datum){member->type == ST_INT32 ? (const void *)&integer : &real, sizeof real};
        PF_TRY(keep(all, &members[i]));
    }
    *ret_members = count > 0 ? members : NULL;
    return SLUICE_OK;
}

static sluice_status add_write(gathering *all, const qy_table *table, const qy_pending *row, qy_write_kind kind)
{
    qy_write write = {.kind = kind, .type = (uint32_t)(table->type - all->graph->schema->types)};
    const uint32_t width = kind == QY_WRITE_DELETE ? 0 : table->type->property_count;
    uint32_t written = 0;
    qy_field *fields;
    qy_key key;
    pf_arena_reset(&all->graph->scratch);
    for (uint32_t i = 0; i < width; i++)
        written += qy_written_cell(row, (int)i) != NULL;
    if (kind == QY_WRITE_UPDATE && written == 0) /* after a rollback */
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(all->arena, fields, written, all->err));
    for (uint32_t i = 0; i < width; i++)
        if (qy_written_cell(row, (int)i) && !st_type_key_has(table->type, i))
            PF_TRY(encode_cell(all, table, i, *qy_written_cell(row, (int)i), &fields[write.field_count++]));
    write.fields = fields;
    write.place = row->id;
    if (kind != QY_WRITE_INSERT && !all->reads_stored_keys)
        return all->each(all->context, &write, all->err);
    for (uint32_t end = 0; end < 2 && table->type->edge; end++) {
        key.count = 0;
        PF_TRY(qy_key_add_end(all->graph, &key, qy_pending_ref(row), end, all->err));
        PF_TRY(keep_key(all, &key, table->ends[end].nodes->type, &write.ends[end]));
    }
    key.count = 0;
    PF_TRY(qy_key_add_row(all->graph, &key, qy_pending_ref(row), all->err));
    PF_TRY(keep_key(all, &key, table->type, &write.key));
    return all->each(all->context, &write, all->err);
}

static sluice_status add_writes(gathering *all, bool deleted, bool edges)
{
    for (size_t t = 0; t < all->graph->tables.count; t++) {
        const qy_table *table = all->graph->tables.items[t];
        if (table->type->edge != edges || (deleted && !table->has_deleted))
            continue;
        for (size_t i = 0; i < table->pending.count; i++) {
            const qy_pending *row = qy_pending_at(&table->pending, i);
            bool is_new = row->id & QY_NEW_ROW;
            if (row->deleted == deleted && !(deleted && is_new))
                PF_TRY(add_write(all, table, row,
                                 deleted  ? QY_WRITE_DELETE
                                 : is_new ? QY_WRITE_INSERT
                                          : QY_WRITE_UPDATE));
            PF_TRY(qy_graph_step(all->graph, all->err));
        }
    }
    return SLUICE_OK;
}

static int compare_tables(const void *a, const void *b)
{
    return (*(qy_table *const *)a)->index - (*(qy_table *const *)b)->index;
}

static sluice_status pass_writes(gathering *all)
{
    sluice_status status;
    PF_ASSERT(all->graph->writable);
    PF_ARRAY_SORT(&all->graph->tables, compare_tables);
    PF_GOTO(status, done, add_writes(all, true, true));
    PF_GOTO(status, done, add_writes(all, true, false));
    PF_GOTO(status, done, add_writes(all, false, false));
    status = add_writes(all, false, true);
done:
    pf_buffer_free(&all->room.buffer);
    return status;
}

sluice_status qy_graph_each_write(qy_graph *graph, qy_write_fn *each, void *context, sluice_error *err)
{
    return pass_writes(&(gathering){graph, &graph->scratch, each, context, .err = err});
}

sluice_status qy_graph_effect_without_writes(qy_graph *graph, qy_effect *ret_effect, sluice_error *err)
{
    gathering all = {.graph = graph, .arena = &ret_effect->arena, .err = err};
    PF_ASSERT(graph->writable);
    *ret_effect = (qy_effect){0};
    qy_graph_make_room_for_commit(graph);
    PF_ARRAY_SORT(&graph->tables, compare_tables);
    PF_TRY(qy_record_read_rows(graph, err));
    PF_TRY(qy_links_record(graph, err));
    PF_TRY(qy_use_written_rows(graph, err));
    PF_TRY(qy_effect_add_written(ret_effect, graph, err));
    PF_TRY(PF_ARRAY_EXTEND(&ret_effect->probes, graph->probes.items, graph->probes.count, err));
    graph->probes.count = 0; /* their hashes have moved */
    ret_effect->usage = qy_usage_end(graph);
    ret_effect->values = graph->values;
    graph->values = (qy_value_probes){0};
    for (size_t i = 0; i < ret_effect->values.count; i++)
        PF_TRY(keep(&all, &ret_effect->values.items[i].value));
    ret_effect->schema = graph->grown ? st_schema_share(graph->grown) : NULL;
    return SLUICE_OK;
}

static sluice_status list_write(void *effect, const qy_write *write, sluice_error *err)
{
    return PF_ARRAY_PUSH(&((qy_effect *)effect)->writes, err, *write);
}

sluice_status qy_graph_effect(qy_graph *graph, qy_effect *ret_effect, sluice_error *err)
{
    PF_TRY(qy_graph_effect_without_writes(graph, ret_effect, err));
    return pass_writes(
        &(gathering){graph, &ret_effect->arena, list_write, ret_effect, .reads_stored_keys = true, .err = err});
}

uint64_t qy_graph_pending_rows(const qy_graph *graph)
{
    uint64_t rows = 0;
    for (size_t i = 0; i < graph->tables.count; i++)
        rows += graph->tables.items[i]->pending.count;
    return rows;
}

bool qy_graph_has_spilled(const qy_graph *graph)
{
    return graph->writes.budget->mapped > 0;
}

void qy_effect_free(qy_effect *effect)
{
    for (size_t i = 0; i < effect->probes.count; i++)
        PF_ARRAY_FREE(&effect->probes.items[i].hashes);
    PF_ARRAY_FREE(&effect->probes);
    PF_ARRAY_FREE(&effect->values);
    PF_ARRAY_FREE(&effect->writes);
    pf_arena_free(&effect->arena);
    st_schema_free(effect->schema);
    qy_usage_free(effect->usage);
    *effect = (qy_effect){0};
}

const st_schema *qy_graph_schema(const qy_graph *graph)
{
    return graph->schema;
}
