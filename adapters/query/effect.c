/*
 * The plan of a write from the effect of its statements (adapters/query/statement.h).
 *
 * The rows are planned as a mutation, from memory or from a spool. That checks constraints and adds its own reads to the probes.
 */
#include "adapters/common/commit.h"
#include "adapters/common/growth.h"
#include "adapters/common/record_limits.h"
#include "adapters/common/schema_check.h"
#include "adapters/mutate/mutate_typed.h"
#include "adapters/query/statement.h"
#include "coord/read_set/rule_reads.h"
#include "platform/check.h"
#include "platform/files/spill.h"
#include "store/read/key_pass.h"
#include "store/read/key_text.h"
#include "store/rules/rule_check.h"

typedef struct effect_rows {
    const qy_effect *effect;
    const co_commit_options *options; /* may be NULL without a spool */
    st_watch watch;                   /* over ad_limits */
    mut_spool *spool;
} effect_rows;

mut_typed ad_record_of(const qy_write *write, mut_cell *cells)
{
    static const mut_op ops[] = {
        [QY_WRITE_DELETE] = MUT_DELETE, [QY_WRITE_UPDATE] = MUT_UPDATE, [QY_WRITE_INSERT] = MUT_INSERT};
    for (uint32_t i = 0; i < write->field_count; i++)
        cells[i] = (mut_cell){write->fields[i].property, write->fields[i].value};
    return (mut_typed){.op = ops[write->kind],
                       .type = write->type,
                       .key = write->key,
                       .ends = {write->ends[0], write->ends[1]},
                       .set = cells,
                       .set_count = write->field_count};
}

/* The batches do not depend on the memory limit, so one may exceed a worker's share. */
static sluice_status plan_spool(const effect_rows *rows, co_write *write, sluice_error *err)
{
    const st_watch worker_watch = {ad_deadline_step, rows->watch.context};
    if (rows->options->spills_heap)
        pf_spill_allow(true);
    const sluice_status status =
        mut_plan_spooled(write, rows->spool, &rows->options->pool, rows->watch, worker_watch, err);
    if (rows->options->spills_heap)
        pf_spill_allow(false);
    return status;
}

static sluice_status plan_rows(void *context, co_write *write, sluice_error *err)
{
    const effect_rows *rows = context;
    const qy_effect *effect = rows->effect;
    mut_typed *records;
    if (rows->spool)
        return plan_spool(rows, write, err);
    if (effect->writes.count == 0)
        return SLUICE_OK;
    if (effect->writes.count > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a commit changes at most %d rows", INT32_MAX);
    PF_TRY(PF_ARENA_NEW(&write->arena, records, effect->writes.count, err));
    for (size_t i = 0; i < effect->writes.count; i++) {
        const qy_write *row = &effect->writes.items[i];
        mut_cell *cells;
        PF_TRY(PF_ARENA_NEW(&write->arena, cells, row->field_count, err));
        records[i] = ad_record_of(row, cells);
    }
    return mut_plan_typed(write, records, (uint32_t)effect->writes.count, &(co_caller){0}, rows->watch, err);
}

static sluice_status add_read(co_write *write, const qy_probe *probe, sluice_error *err)
{
    static const co_read_kind kinds[QY_PROBE_KINDS] = {
        [QY_PROBE_TABLE] = CO_READ_WHOLE_TABLE,   [QY_PROBE_ABSENT] = CO_READ_KEY_ABSENT,
        [QY_PROBE_PRESENT] = CO_READ_KEY_PRESENT, [QY_PROBE_ROW] = CO_READ_ROW,
        [QY_PROBE_EDGES] = CO_READ_EDGES_EMPTY,   [QY_PROBE_UNIQUE] = CO_READ_UNIQUE_ABSENT};
    const ad_keys keys = {.type = st_schema_find_table(st_snapshot_view(write->base)->schema, probe->table),
                          .use = probe->kind == QY_PROBE_UNIQUE ? ST_RUN_UNIQUE : ST_RUN_KEY,
                          .unique = probe->unique,
                          .listed_max = probe->whole ? 0 : AD_LISTED_MAX,
                          .hashes = probe->hashes.items,
                          .hash_count = probe->hashes.count};
    return keys.hash_count > 0 ? ad_commit_read(write, kinds[probe->kind], &keys, err)
                               : ad_commit_read_table(write, kinds[probe->kind], probe->table, err);
}

/* ---- a grown schema ---- */

static bool is_never_elsewhere(void *context, const st_step *step, uint64_t row_id)
{
    (void)context, (void)step, (void)row_id;
    return false;
}

/* Names the value, since statements do not show the keys of rows. */
static sluice_status refuse_duplicate(void *context, const co_schema_breach *breach, sluice_error *err)
{
    const st_unique *unique = breach->step->unique;
    st_table_reader *reader = NULL;
    st_row_key tuple;
    pf_buffer value = {0};
    char names[160];
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;
    sluice_status status;
    PF_TRY(st_table_reader_get(context, breach->type->table, &reader, err));
    PF_TRY(st_reader_find_row(reader, breach->row_id, &found, &fragment, &position, err));
    PF_ALWAYS(found && !breach->type->edge);
    PF_TRY(st_row_key_read(reader, unique->properties, unique->count, fragment, position, &tuple, err));
    PF_GOTO(status, done, st_key_to_json(tuple.columns, unique->count, tuple.row, &value, err));
    co_unique_names(breach->type, unique, names, sizeof names);
    status = pf_fail_private(err, SLUICE_CONSTRAINT_UNIQUE, "two rows violate a new unique constraint",
                             "%s.%s cannot be unique: several nodes have the value %.*s", breach->type->name, names,
                             (int)value.length, (const char *)value.data);
    pf_hint(err, "change or delete the duplicates, then create the constraint again; nothing has changed");
done:
    pf_buffer_free(&value);
    return status;
}

/* On the rows as the plan leaves them. */
static sluice_status check_tuple(const co_write *write, st_schema *grown, st_step step, st_watch progress,
                                 sluice_error *err)
{
    st_snapshot *rows = NULL;
    sluice_status status = st_snapshot_recast(write->base, grown, &rows, err);
    const co_schema_watch watch = {rows, is_never_elsewhere, refuse_duplicate, progress};
    for (uint32_t i = 0; i < write->delta.edit_count && status == SLUICE_OK; i++)
        if (write->delta.edits[i].edit.table == step.after->table)
            status = st_snapshot_apply(rows, &write->delta.edits[i].edit, &(st_written){0}, err);
    if (status == SLUICE_OK)
        status = co_schema_look(rows, &(st_evolution){.steps = &step, .count = 1}, &watch, err);
    st_snapshot_close(rows);
    return status;
}

/* Growth demands nothing of stored rows, except for new declared tuples. Rules across types are the validator's. */
static sluice_status check_new_tuples(const co_write *write, st_schema *grown, st_watch progress, sluice_error *err)
{
    for (uint32_t t = 0; t < grown->type_count; t++) {
        const st_type_def *type = &grown->types[t];
        const st_type_def *stored =
            st_type_declares_unique(type) ? st_schema_find_table(write->base->view->schema, type->table) : NULL;
        for (uint32_t i = 0; stored && i < type->unique_count; i++) {
            const st_unique *unique = &type->uniques[i], *old = st_type_find_unique(stored, unique->id);
            if (!unique->lookup && (!old || old->lookup))
                PF_TRY(check_tuple(write, grown, (st_step){ST_STEP_ADD_UNIQUE, stored, type, -1, -1, .unique = unique},
                                   progress, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status plan_with_schema(co_write *write, effect_rows *rows, sluice_error *err)
{
    PF_TRY(ad_plan_grown(write, rows->effect->schema, plan_rows, rows, err));
    PF_TRY(check_new_tuples(write, rows->effect->schema, rows->watch, err));
    return ad_gate_schema(write, err);
}

sluice_status ad_plan_effect(const ad_writer *writer, co_write *write, const qy_effect *effect, mut_spool *spool,
                             sluice_error *err)
{
    effect_rows rows = {effect, writer->options, {ad_limits_step, writer->limits}, spool};
    /* The effect of a redo covers only the stale rows. */
    PF_TRY(qy_effect_mark(&writer->effect, st_snapshot_view(write->base)->schema, &write->delta, err));
    PF_TRY(effect->schema ? plan_with_schema(write, &rows, err) : plan_rows(&rows, write, err));
    for (size_t i = 0; i < effect->probes.count; i++)
        PF_TRY(add_read(write, &effect->probes.items[i], err));
    const st_schema *schema = st_snapshot_view(write->base)->schema;
    for (size_t i = 0; i < effect->values.count; i++) {
        const qy_value_probe *probe = &effect->values.items[i];
        PF_TRY(co_read_value(&write->reads, write->base, &schema->rules[probe->rule], probe->value, err));
    }
    return SLUICE_OK;
}
