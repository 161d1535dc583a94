/*
 * Checks the schema of a push, and what it means for the rows that the origin already has (push.h).
 *
 * Dropping a type or a property leaves its data in the files. A schema that names such an id again would show them, perhaps to a
 * token that never could read them. So that table must be sent in full.
 */
#include "adapters/common/commit.h"
#include "adapters/common/schema_check.h"
#include "adapters/merge/exchange.h"
#include "adapters/push/push_job.h"
#include "platform/array.h"
#include "store/graph/random_ids.h"
#include "store/schema/grow.h"
#include <stdlib.h>

/* Retired ids are no change of shape, and an undone change leaves some. But every later schema inherits them. */
#define WRITERS_RETIRED_MAX 4096u

/* A counted id that this graph has yet to hand out would later mean two things. */
static bool is_usable(uint64_t id, uint64_t first, uint64_t next)
{
    return (id >= first && id < next) || (id >= ST_RANDOM_ID_FIRST && id < 2 * ST_DERIVED_ID_FIRST);
}

static sluice_status check_ids(const push_plan *plan, sluice_error *err)
{
    const st_schema *schema = plan->schema;
    st_control control = {0};
    bool are_usable = true;
    PF_TRY(st_control_read(plan->write->graph, &control, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        are_usable &= is_usable(type->table, ST_FIRST_TABLE, control.next_table);
        for (uint32_t i = 0; i < type->property_count; i++)
            are_usable &= is_usable(type->properties[i].id, 1, control.next_property);
    }
    st_control_free(&control);
    return are_usable ? SLUICE_OK
                      : push_fail_malformed("its schema has an id that the origin has yet to hand out", err);
}

/* The stored form is checked only for its structure. The rules of a schema are those of its file. */
static sluice_status check_as_file(const st_schema *schema, sluice_error *err)
{
    pf_buffer text = {0};
    st_schema *parsed = NULL;
    sluice_status status = st_schema_format(schema, &text, err);
    if (status == SLUICE_OK)
        status = st_schema_parse((const char *)text.data, text.length, "the pushed schema", &parsed, err);
    st_schema_free(parsed);
    pf_buffer_free(&text);
    return status;
}

sluice_status push_read_schema(push_plan *plan, sluice_error *err)
{
    const st_frame *sent = &plan->job->received.schema;
    st_schema *older = st_snapshot_view(plan->write->base)->schema;
    if (!sent->bytes) {
        plan->schema = st_schema_share(older);
        return SLUICE_OK;
    }
    const sluice_status status = st_schema_decode(sent->bytes, (size_t)sent->size, &plan->schema, err);
    if (status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT)
        return push_fail_malformed("its schema is invalid", err);
    PF_TRY(status);
    PF_TRY(check_ids(plan, err));
    PF_TRY(check_as_file(plan->schema, err));
    PF_TRY(st_schema_inherit_retired(plan->schema, older, err));
    PF_TRY(st_schema_compare(older, plan->schema, &plan->evolution, err));
    const uint32_t retired = plan->schema->retired_count;
    const bool may_retire = retired <= older->retired_count || retired <= WRITERS_RETIRED_MAX;
    const bool may_evolve = plan->evolution.count == 0 || co_statements_may_make(older, plan->schema, &plan->evolution);
    if (!plan->job->push->keeps_schema || (may_retire && may_evolve))
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "the push changes the schema, which needs the role admin");
    pf_hint(err, "use a token with the role admin, or undo that change in the clone");
    return SLUICE_PERMISSION;
}

/* ---- the files that stay ---- */

static sluice_status find_column(st_snapshot *base, uint64_t table, uint64_t property, bool *found, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(base, table, &reader, err));
    for (uint32_t i = 0; !*found && i < st_table_reader_fragments(reader); i++) {
        st_fragment *fragment = NULL;
        PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
        *found = st_fragment_find_property(fragment, property) >= 0;
    }
    return SLUICE_OK;
}

/* Only the origin knows which of its files still have a dropped column, so the clone sends such a table when it is asked to. */
static sluice_status check_added_properties(push_plan *plan, const st_type_def *older, const st_type_def *newer,
                                            sluice_error *err)
{
    st_snapshot *base = plan->write->base;
    for (const st_property *added = newer->properties; added < newer->properties + newer->property_count; added++) {
        const bool is_unused =
            added->id >= ST_DERIVED_ID_FIRST && !st_schema_is_retired(st_snapshot_view(base)->schema, added->id);
        if (!is_unused && st_type_find_property_id(older, added->id) < 0)
            PF_TRY(find_column(base, newer->table, added->id, &plan->job->needs_tables, err));
    }
    return plan->job->needs_tables ? push_fail_malformed("it restores a property without all rows of its type", err)
                                   : SLUICE_OK;
}

static sluice_status check_table_files(push_plan *plan, const st_type_def *type, pushed_table *table, sluice_error *err)
{
    const st_view *base = st_snapshot_view(plan->write->base);
    const st_type_def *older = st_schema_find_table(base->schema, type->table);
    const st_table_entry *entry = st_view_table(base, type->table);
    if (table->replaces || !entry)
        return SLUICE_OK;
    if (st_transfer_keeps_files(base->schema, plan->schema, type))
        return check_added_properties(plan, older, type, err);
    if (table->is_sent || (older && entry->rows > 0))
        return push_fail_malformed("it changes how a table is stored, but does not replace it", err);
    table->replaces = true;
    PF_TRY(ad_commit_edit(plan->write, &(st_edit){.table = type->table, .replace = true}, NULL, err));
    return ad_commit_change_table(plan->write, type->table, err);
}

sluice_status push_check_files(push_plan *plan, sluice_error *err)
{
    for (uint32_t i = 0; plan->job->received.schema.bytes && i < plan->schema->type_count; i++)
        PF_TRY(check_table_files(plan, &plan->schema->types[i], &plan->tables[i], err));
    return SLUICE_OK;
}

sluice_status push_check_tightened(const push_plan *plan, st_snapshot *after, sluice_error *err)
{
    co_schema_plan checks = {.newer = plan->schema, .evolution = plan->evolution};
    PF_TRY(PF_NEW(checks.steps, (size_t)checks.evolution.count + 1, err));
    for (uint32_t i = 0; i < checks.evolution.count; i++) {
        const st_step *step = &checks.evolution.steps[i];
        bool needs_check = step->after && !plan->tables[step->after - plan->schema->types].replaces;
        if (needs_check && step->kind == ST_STEP_ADD_PROPERTY) { /* the other rows show its initial value */
            const st_property *added = &step->after->properties[step->property_after];
            needs_check = !added->nullable || added->initial.present;
        }
        checks.steps[i].cost = needs_check ? CO_COST_CHECKS : CO_COST_METADATA;
    }
    const sluice_status status = co_schema_check_rows(after, &checks, err);
    free(checks.steps);
    return status;
}
