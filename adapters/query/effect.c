/*
 * The plan of a write from the effect of its statements (adapters/query/statement.h).
 *
 * The rows go through the mutation model, which checks constraints and adds its own reads. No read ends the write: after
 * any conflict the statements run again.
 */
#include "adapters/common/deletes.h"
#include "adapters/common/record_limits.h"
#include "adapters/common/schema_check.h"
#include "adapters/mutate/mutate_input.h"
#include "adapters/query/statement.h"
#include "store/format/json.h"
#include "store/graph/transaction.h"
#include "store/read/reader.h"

/* ---- rows ---- */

static void put_field(st_json *json, const qy_field *field, pf_buffer *text)
{
    text->length = 0;
    if (!field->datum.bytes)
        st_json_null(json);
    else if (field->type == ST_JSON)
        st_json_raw(json, field->datum.bytes, field->datum.length);
    else if (st_datum_text(field->type, field->datum, text, NULL) == SLUICE_OK)
        st_json_bytes_text(json, text->data ? (char *)text->data : "", text->length);
    else
        json->status = SLUICE_RESOURCE_LIMIT;
}

static const qy_field *put_key(st_json *json, const char *name, const qy_field *field, uint32_t count, pf_buffer *text)
{
    st_json_name(json, name);
    if (count > 1)
        st_json_array(json);
    for (uint32_t i = 0; i < count || i == 0; i++)
        put_field(json, field++, text);
    if (count > 1)
        st_json_array_end(json);
    return field;
}

static sluice_status put_record(const st_schema *schema, const qy_write *row, pf_buffer *lines, pf_buffer *text,
                                sluice_error *err)
{
    static const char *const ops[] = {"delete", "update", "insert"};
    const st_type_def *type = st_schema_find_table(schema, row->table);
    const qy_field *field = row->fields;
    const bool by_id =
        row->kind != QY_WRITE_INSERT && (type->edge ? type->identity == ST_EDGE_PARALLEL : !type->key_count);
    st_json json;
    st_json_begin(&json, lines);
    st_json_object(&json);
    st_json_named_text(&json, "op", ops[row->kind]);
    st_json_named_text(&json, type->edge ? "edge" : "node", type->name);
    if (by_id)
        field = put_key(&json, "_row_id", field, 1, text);
    if (!by_id && type->edge) {
        field = put_key(&json, "from", field, schema->types[type->from].key_count, text);
        field = put_key(&json, "to", field, schema->types[type->to].key_count, text);
    }
    if (type->key_count > 0)
        field = put_key(&json, "key", field, type->key_count, text);
    if (row->kind != QY_WRITE_DELETE) {
        st_json_name(&json, "set");
        st_json_object(&json);
        for (; field < row->fields + row->count; field++)
            (void)put_key(&json, type->properties[field->property].name, field, 1, text);
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

static sluice_status plan_rows(co_write *write, const qy_effect *effect, const ad_pool *pool, st_watch watch,
                               sluice_error *err)
{
    const co_mutate_options options = {.path = "statement", .pool = *pool};
    pf_buffer lines = {0}, text = {0};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < effect->writes.count && status == SLUICE_OK; i++)
        status = put_record(st_snapshot_view(write->base)->schema, &effect->writes.items[i], &lines, &text, err);
    mut_input input = {.job = {.graph = write->graph, .watch = watch},
                       .options = &options,
                       .text = {.bytes = (char *)lines.data, .length = lines.length}};
    if (status == SLUICE_OK && lines.length > 0)
        status = mut_plan(&input, write, err);
    mut_input_free(&input);
    pf_buffer_free(&lines);
    pf_buffer_free(&text);
    return status;
}

/* ---- reads ---- */

static const struct {
    co_read_kind kind;
    st_space space;
} reads[QY_PROBE_KINDS] = {
    [QY_PROBE_TABLE] = {CO_READ_WHOLE_TABLE, ST_SPACE_WHOLE_TABLE},
    [QY_PROBE_ABSENT] = {CO_READ_KEY_ABSENT, ST_SPACE_KEY_INSERTED},
    [QY_PROBE_PRESENT] = {CO_READ_KEY_PRESENT, ST_SPACE_KEY_DELETED},
    [QY_PROBE_ROW] = {CO_READ_ROW, ST_SPACE_ROW_UPDATED},
    [QY_PROBE_EDGES] = {CO_READ_EDGES_EMPTY, ST_SPACE_ENDPOINT_USED},
    [QY_PROBE_UNIQUE] = {CO_READ_UNIQUE_ABSENT, ST_SPACE_UNIQUE_SET},
};

static sluice_status add_read(co_write *write, qy_probe *probe, sluice_error *err)
{
    co_read read = {.kind = reads[probe->kind].kind,
                    .set = {.table = probe->table,
                            .space = reads[probe->kind].space,
                            .unique = probe->unique,
                            .hashes = probe->hashes.items,
                            .hash_count = probe->hashes.count}};
    ad_sort_hashes(&read.set);
    if (probe->whole || read.set.hash_count > AD_LISTED_MAX)
        read.set = (st_change){.table = probe->table, .space = read.set.space, .unique = probe->unique, .whole = true};
    PF_TRY(co_read_set_add(&write->reads, &read, err));
    if (read.set.hashes)
        probe->hashes.items = NULL;
    return SLUICE_OK;
}

static sluice_status add_reads(co_write *write, qy_effect *effect, sluice_error *err)
{
    for (co_read *read = write->reads.reads; write->reads.count > 0 && read < write->reads.reads + write->reads.count;
         read++)
        if (co_read_kind_ends(read->kind)) {
            read->kind = CO_READ_ROW;
            read->set.property = 0;
        }
    for (size_t i = 0; i < effect->probes.count; i++)
        PF_TRY(add_read(write, &effect->probes.items[i], err));
    return SLUICE_OK;
}

/* ---- a grown schema ---- */

/* Growth demands nothing of stored rows, except for new unique constraints. */
static sluice_status check_stored_rows(st_snapshot *base, st_schema *grown, sluice_error *err)
{
    co_schema_plan plan = {.newer = grown};
    PF_TRY(st_schema_compare(st_snapshot_view(base)->schema, grown, &plan.evolution, err));
    sluice_status status = PF_NEW(plan.steps, plan.evolution.count, err);
    for (uint32_t i = 0; i < plan.evolution.count && status == SLUICE_OK; i++)
        if (plan.evolution.steps[i].kind == ST_STEP_ADD_UNIQUE)
            plan.steps[i].cost = CO_COST_CHECKS;
    if (status == SLUICE_OK)
        status = co_schema_check(base, &plan, err);
    free(plan.steps);
    st_evolution_free(&plan.evolution);
    return status;
}

static sluice_status stage_schema(co_write *write, st_schema *grown, sluice_error *err)
{
    const st_schema *stored = st_snapshot_view(write->base)->schema;
    write->arms = true;
    write->row_records = false;
    for (uint32_t i = 0; i < grown->type_count; i++)
        if (!st_schema_find_table(stored, grown->types[i].table))
            PF_TRY(st_table_make_folders(st_graph_volume(write->graph), grown->types[i].table, err));
    if (write->request->dry_run)
        return st_schema_identity(grown, &write->delta.new_schema, err);
    return st_graph_store_schema(write->graph, grown, &write->delta.new_schema, err);
}

/* Workers would open the base under its own schema, so this process does all the work. */
static sluice_status plan_with_schema(co_write *write, const qy_effect *effect, st_watch watch, sluice_error *err)
{
    st_snapshot *base = write->base, *recast = NULL;
    PF_TRY(check_stored_rows(base, effect->schema, err));
    PF_TRY(stage_schema(write, effect->schema, err));
    PF_TRY(st_snapshot_recast(base, effect->schema, &recast, err));
    recast->view->schema_identity = write->delta.new_schema;
    write->base = recast;
    sluice_status status = plan_rows(write, effect, &(ad_pool){0}, watch, err);
    write->base = base;
    st_snapshot_close(recast);
    PF_TRY(status);
    PF_TRY(PF_RESIZE(write->gates, 1, err)); /* it excludes every other writer of the branch */
    write->gates[0] =
        (lk_gate_key){.kind = LK_GATE_SCHEMA, .incarnation = st_snapshot_view(base)->incarnation, .exclusive = true};
    write->gate_count = 1;
    return SLUICE_OK;
}

sluice_status ad_plan_effect(co_write *write, qy_effect *effect, const ad_pool *pool, st_watch watch, sluice_error *err)
{
    PF_TRY(effect->schema ? plan_with_schema(write, effect, watch, err) : plan_rows(write, effect, pool, watch, err));
    return add_reads(write, effect, err);
}
