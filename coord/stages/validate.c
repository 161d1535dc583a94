/*
 * See validate.h. The base's readers stay as they are, so their runs and memos serve commit after commit. The fragments that
 * the delta adds are read through a second snapshot, which has no other rows.
 */
#include "coord/stages/validate.h"
#include "coord/read_set/rule_reads.h"
#include "coord/stages/run.h"
#include "store/diff/touched.h"
#include "store/read/schema_search.h"
#include "store/rules/rule_check.h"

static_assert(offsetof(co_run, write) == 0, "a write is the start of its run");

void co_write_set_schema(co_write *write, st_schema *schema)
{
    co_run *run = (co_run *)write;
    st_schema *shared = st_schema_share(schema);
    st_schema_free(run->planned_schema);
    run->planned_schema = shared;
}

void co_write_restores(co_write *write)
{
    ((co_run *)write)->is_validated = true;
}

static sluice_status rely_on_value(void *context, const st_rule *rule, st_datum value, bool gained, sluice_error *err)
{
    co_write *write = context;
    PF_TRY(co_read_spread_value(&write->reads, rule, value, err));
    return gained ? co_change_spread_value(&write->delta.changes, rule, value, err) : SLUICE_OK;
}

static sluice_status rely_on_table(void *context, uint64_t table, sluice_error *err)
{
    co_read_set *reads = &((co_write *)context)->reads;
    return co_read_set_has_whole(reads, table)
               ? SLUICE_OK
               : co_read_set_add(reads, &(co_read){CO_READ_WHOLE_TABLE, {.table = table}}, err);
}

typedef struct progress {
    const co_run *run;
    uint64_t work; /* since the last check */
} progress;

static sluice_status check_run(void *context, uint64_t rows, sluice_error *err)
{
    progress *done = context;
    done->work += rows + 1;
    if (done->work < ST_WATCH_ROWS || done->run->is_guest)
        return SLUICE_OK;
    done->work = 0;
    return co_run_check(done->run, err);
}

static bool needs_validation(const st_schema *schema, uint32_t subject, uint32_t type)
{
    (void)subject;
    return st_type_needs_validation(schema, &schema->types[type]);
}

/* A substitution only moves rows, and deleting rows violates nothing. */
static bool adds_suspects(const co_write *write)
{
    const st_schema *schema = write->base->view->schema;
    for (uint32_t i = 0; i < write->delta.edit_count; i++) {
        const st_edit *edit = &write->delta.edits[i].edit;
        const st_type_def *type =
            edit->add_count > 0 && edit->out_count == 0 ? st_schema_find_table(schema, edit->table) : NULL;
        if (type && st_schema_passes(write->base, needs_validation, (uint32_t)(type - schema->types)))
            return true;
    }
    return false;
}

/* A load that converts a table has two edits of it. */
static sluice_status note_edit(st_snapshot *added, const st_edit *edit, st_written *all, uint32_t *count,
                               sluice_error *err)
{
    st_written *written = all;
    if (edit->out_count > 0 || !st_schema_find_table(added->view->schema, edit->table))
        return SLUICE_OK;
    while (written < all + *count && written->table != edit->table)
        written++;
    if (written == all + *count) {
        all[(*count)++] = (st_written){.table = edit->table};
        PF_TRY(st_row_set_new(&written->gone, err));
        PF_TRY(st_table_reader_get(added, edit->table, &written->added, err));
    }
    written->replaces |= edit->replace;
    PF_TRY(st_deleted_rows(added->graph, edit, written->gone, err));
    return st_snapshot_apply(added, edit, &(st_written){0}, err);
}

static sluice_status validate_edits(co_run *run, st_snapshot *after, sluice_error *err)
{
    static const st_reliance reliance = {rely_on_value, rely_on_table};
    co_write *write = &run->write;
    st_snapshot *added = NULL;
    st_written *written;
    sluice_status status = SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&write->arena, written, (size_t)write->delta.edit_count + 1, err));
    st_validation validation = {write->base,      after,
                                written,          .watch = {check_run, &(progress){run, 0}},
                                .context = write, .reliance = &reliance};
    PF_TRY(st_snapshot_recast(after, after->view->schema, &added, err));
    added->view->table_count = 0;
    for (uint32_t i = 0; i < write->delta.edit_count && status == SLUICE_OK; i++)
        status = note_edit(added, &write->delta.edits[i].edit, written, &validation.written_count, err);
    if (status == SLUICE_OK)
        status = st_validate(&validation, err);
    for (uint32_t i = 0; i < validation.written_count; i++)
        st_row_set_free(written[i].gone);
    st_snapshot_close(added);
    return status;
}

static sluice_status validate(co_run *run, sluice_error *err)
{
    co_write *write = &run->write;
    st_snapshot *after = NULL;
    if (!st_delta_changes_schema(&write->delta) && !(write->request->dry_run && run->planned_schema))
        return adds_suspects(write) ? validate_edits(run, write->base, err) : SLUICE_OK;
    if (!run->planned_schema && write->request->dry_run)
        return SLUICE_OK;
    if (!run->planned_schema)
        PF_TRY(st_graph_fetch_schema(write->graph, &write->delta.new_schema, &run->planned_schema, err));
    PF_TRY(st_snapshot_recast(write->base, run->planned_schema, &after, err));
    const sluice_status status = validate_edits(run, after, err);
    st_snapshot_close(after);
    return status;
}

sluice_status co_write_validate_early(co_write *write, sluice_error *err)
{
    co_run *run = (co_run *)write;
    if (!run->is_validated)
        PF_TRY(validate(run, err));
    run->is_validated = true;
    return SLUICE_OK;
}

sluice_status co_write_validate(co_write *write, sluice_status planned, sluice_error *err)
{
    co_run *run = (co_run *)write;
    const sluice_status status = planned == SLUICE_OK && !run->is_validated ? validate(run, err) : planned;
    st_schema_free(run->planned_schema);
    run->planned_schema = NULL;
    run->is_validated = false;
    return status;
}
