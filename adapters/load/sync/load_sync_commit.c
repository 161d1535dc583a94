/*
 * The guards of a sync, and what it declares (see load_sync.c).
 *
 * The covered rows must equal the input at the commit, not only at the base. So the plan restarts after every concurrent
 * commit that may have changed them:
 *
 *   | type    | --where | is read                                                                           |
 *   | keyed   | no      | every row                                                                         |
 *   | keyed   | yes     | the keys of the input and of removed rows; of all others, the filter's properties |
 *   | keyed   |         | if its input only adds rows: every insert                                         |
 *   | keyless |         | the table, since its inserts are in no change set                                 |
 *
 * It also reads the nodes that the filter names. What it changes is declared by key, so it disturbs only writers of the rows that differ.
 */
#include "adapters/common/commit.h"
#include "adapters/load/load_carried.h"
#include "adapters/load/load_limit.h"
#include "adapters/load/sync/load_sync.h"
#include "platform/join.h"
#include "store/labels/row_filter.h"
#include "store/read/row_cursor.h"
#include <inttypes.h>
#include <stdio.h>

/* ---- guards ---- */

static load_loss find_loss(const load_job *job, const st_type_def *type)
{
    const load_sync_type *sync = load_sync_of(job, type);
    const wk_catalogue *written = job->plan.added;
    load_loss loss = {type->name, sync->covered, st_row_set_count(sync->vanished), .has_key = load_limit_has_key(type)};

    for (uint32_t i = 0; loss.deleted > 0 && i < written->count; i++)
        if (written->items[i].table == type->table && !written->items[i].updates)
            loss.added += written->items[i].add.fragment.rows - load_row_sets_count(written->dead, i);
    for (uint32_t i = 0; loss.deleted > 0 && i < job->spec->input_count && !load_commits_parts(job); i++)
        loss.is_derived |= job->files[i].columns.type == type && job->spec->options->inputs[i].is_derived;
    return loss;
}

static sluice_status check_limit(const load_job *job, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    const st_schema *schema = job->payload.schema;
    uint64_t counted = 0;

    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const load_sync_type *sync = load_sync_of(job, job->files[i].columns.type);
        PF_TRY(load_limit_check_empty(job, i, st_row_set_count(sync->vanished), err));
    }
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        load_loss loss = find_loss(job, type);
        const sluice_status status = load_limit_check_share(options, loss, err);
        if (status != SLUICE_OK) {
            pf_details(err, "{\"table\":\"%" PRIu64 "\"}", type->table);
            return status;
        }
        loss.deleted = st_row_set_count(load_sync_of(job, type)->removed); /* with the detached edges */
        counted += load_limit_counted(options, loss);
    }
    return load_limit_check_count(options, counted, err);
}

sluice_status load_sync_find_in_input(const load_sync_type *sync, const st_row_set *edges, uint64_t *ret_place,
                                      sluice_error *err)
{
    st_row_cursor cursor = {.reader = sync->diff.reader};
    st_row_iterator rows = {.set = edges};
    const st_column **columns = NULL;
    sluice_status status = SLUICE_OK;
    uint64_t row_bytes = 0;

    *ret_place = WK_DIFF_NO_ROW;
    if (!sync->diff.type)
        return SLUICE_OK;
    const uint32_t count = sync->diff.type->property_count + 2;
    PF_TRY(PF_NEW(columns, count, err));
    for (uint64_t place; *ret_place == WK_DIFF_NO_ROW && st_row_next(&rows, &place);) {
        PF_GOTO(status, done, st_row_cursor_load(&cursor, place, err));
        for (uint32_t i = 0; i < count; i++)
            columns[i] = &cursor.columns[i];
        uint8_t keep = !sync->diff.covered || st_row_set_contains(sync->diff.covered, place);
        if (sync->filter)
            PF_GOTO(status, done, st_row_filter_decide(sync->filter, columns, cursor.row, 1, &keep, err));
        if (keep)
            *ret_place = place;
        st_reader_limit_unpacked(cursor.reader, (uint32_t)(place >> 32), &row_bytes);
    }
done:
    st_row_cursor_close(&cursor);
    free(columns);
    return status;
}

static sluice_status copy_row(void *context, const wk_diff_row *row, sluice_error *err)
{
    (void)err;
    *(wk_diff_row *)context = *row;
    return SLUICE_OK;
}

/* Makes the fault one of the record that repeats this stored row. */
static sluice_status locate_in_input(load_job *job, const wk_diff *diff, uint64_t place, wk_fault *fault,
                                     sluice_error *err)
{
    st_row_set *places = NULL;
    wk_diff_row row = {0};

    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = st_row_set_add(places, place, err);
    if (status == SLUICE_OK)
        status = wk_diff_each_row(diff, diff->reader, NULL, places, copy_row, &row, err);
    st_row_set_free(places);
    PF_TRY(status);
    PF_TRY(wk_diff_find_staged(diff, &row, 1, err));
    PF_ALWAYS(row.place != WK_DIFF_NO_ROW); /* or the stored row would have vanished */
    const wk_staged *item = &job->catalogue.items[row.place >> 32];
    fault->argument = item->argument;
    fault->record = wk_staged_record(item, (uint32_t)row.place);
    return load_fault_locate(job, item, fault, err);
}

static sluice_status refuse_orphan(load_job *job, const struct load_orphan *orphan, sluice_error *err)
{
    const st_type_def *edge = orphan->type;
    const wk_probe probe = {.rule = WK_RULE_STRANDED,
                            .type = edge,
                            .node = &job->payload.schema->types[orphan->use == ST_RUN_TO ? edge->to : edge->from],
                            .plan.use = orphan->use};
    const wk_event event = {.other_item = (uint32_t)(orphan->place >> 32), .other_position = (uint32_t)orphan->place};
    wk_fault fault = {0};

    PF_TRY(load_fault_of_stranded(job, &probe, &event, &fault, err));
    if (orphan->in_input)
        PF_TRY(locate_in_input(job, &load_sync_of(job, edge)->diff, orphan->place, &fault, err));
    (void)snprintf(fault.hint, sizeof fault.hint, "%s",
                   orphan->in_input ? "the input has this edge: add its node, or remove the edge"
                                    : "--detach deletes such edges with their nodes");
    return load_fail(job, &fault, err);
}

/* The limits come first: a truncated input also orphans edges, and --detach would be the wrong remedy. */
sluice_status load_sync_guard(load_job *job, co_write *write, sluice_error *err)
{
    const load_sync_state *state = job->plan.state;
    const wk_catalogue *written = job->plan.added;
    st_commit *commit = &write->delta.commit;

    (void)PF_JOIN(commit->kind, sizeof commit->kind, "sync"); /* merges must tell it from a load that only adds rows */
    for (uint32_t i = 0; i < job->payload.schema->type_count; i++)
        commit->deleted += st_row_set_count(state->types[i].removed);
    PF_TRY(check_limit(job, err));
    if (state->orphan.type)
        return refuse_orphan(job, &state->orphan, err);
    for (uint32_t i = 0; job->spec->options->dry_run && i < written->count; i++) /* else declaring counts them */
        *(written->items[i].updates ? &commit->updated : &commit->inserted) +=
            written->items[i].add.fragment.rows - load_row_sets_count(written->dead, i);
    return load_sync_note_emptied(job, err);
}

/* ---- the commit ---- */

/* Meets every insert and delete, and every update of the property; 0: of any. */
static sluice_status read_all_rows(const st_type_def *type, uint64_t property, co_write *write, sluice_error *err)
{
    const co_read read = {CO_READ_ROW, {.table = type->table, .property = property, .whole = true}};
    return co_read_set_add(&write->reads, &read, err);
}

/* Meets every insert. The staged input has no runs, so its keys cannot be read one by one. */
static sluice_status read_new_keys(const st_type_def *type, co_write *write, sluice_error *err)
{
    return co_read_set_add(&write->reads, &(co_read){CO_READ_KEY_ABSENT, {.table = type->table, .whole = true}}, err);
}

static sluice_status read_filtered(const load_sync_type *sync, co_write *write, sluice_error *err)
{
    const st_type_def *type = sync->diff.type;
    const uint32_t endpoints = type->edge ? 2 : 0;
    bool *needed = NULL;

    PF_TRY(PF_NEW(needed, endpoints + type->property_count, err));
    st_filter_mark(sync->filter, needed);
    sluice_status status = read_new_keys(type, write, err);
    for (uint32_t i = 0; i < type->property_count && status == SLUICE_OK; i++)
        if (needed[endpoints + i])
            status = read_all_rows(type, type->properties[i].id, write, err);
    free(needed);
    return status;
}

static sluice_status read_covered(const load_sync_type *sync, co_write *write, sluice_error *err)
{
    const st_type_def *type = sync->diff.type;

    PF_TRY(ad_gate_table(write, type->table, false, err));
    if (sync->nothing)
        return read_new_keys(type, write, err);
    if (!wk_type_has_key(type))
        return ad_commit_read_table(write, CO_READ_WHOLE_TABLE, type->table, err);
    return sync->filter ? read_filtered(sync, write, err) : read_all_rows(type, 0, write, err);
}

/* A deleted node must get no edge meanwhile. */
static sluice_status read_no_edges(const load_job *job, const load_sync_type *sync, co_write *write, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    const ad_keys nodes = {.type = sync->diff.reader->type,
                           .use = ST_RUN_KEY,
                           .listed_max = ST_LISTED_HASHES_MAX,
                           .reader = sync->diff.reader,
                           .places = sync->removed};

    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        if (edge->edge &&
            (&schema->types[edge->from] == sync->diff.type || &schema->types[edge->to] == sync->diff.type))
            PF_TRY(ad_gate_table(write, edge->table, false, err));
    return ad_commit_read(write, CO_READ_EDGES_EMPTY, &nodes, err);
}

sluice_status load_sync_declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    const load_sync_type *sync = load_sync_of(job, type);

    if (!sync->diff.type)
        return load_declare_delete(job, type, sync->removed, write, err);
    wk_gone *gone = NULL;
    PF_TRY(load_gone_get(job, type, &gone, err));
    PF_TRY(load_declare_upsert(job, gone, sync->removed, write, err));
    if (!type->edge && st_row_set_count(sync->removed) > 0)
        PF_TRY(read_no_edges(job, sync, write, err));
    PF_TRY(load_sync_read_named(job, sync, write, err));
    return read_covered(sync, write, err);
}
