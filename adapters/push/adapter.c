/*
 * The adapter of pushed rows: it creates the branch of a push, with one commit (push.h).
 *
 * That commit is a merge of the clone's commit, whose history counts as a branch that gc has removed. Its branch is built
 * before it has a name, as that of a load is (coord/targets/new_branch.c). Truth table of what recovery finds:
 *
 * | intent    | in the branch's history | read set    | what is done                                      |
 * |-----------|-------------------------|-------------|---------------------------------------------------|
 * | none      | -                       | -           | nothing: gc removes what was staged               |
 * | armed     | not                     | -           | discard: gc removes the branch's directory        |
 * | confirmed | not                     | still valid | roll forward: create the ref, audit, retire       |
 * | confirmed | its commit, equal delta | -           | published: audit, retire                          |
 *
 * No row changes the target branch. The clone's next push deletes a branch that was not merged.
 */
#include "adapters/common/commit.h"
#include "adapters/merge/exchange.h"
#include "adapters/push/push_job.h"
#include "adapters/registry.h"
#include "coord/effects.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/state/notes.h"
#include <stdio.h>
#include <stdlib.h>

sluice_status push_fail_malformed(const char *fault, sluice_error *err)
{
    pf_fail(err, SLUICE_INPUT_SYNTAX, "the push is malformed: %s", fault);
    pf_hint(err, "send it with the command `push`; if that has sent it, verify the clone");
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status fail_imports(sluice_error *err)
{
    pf_fail(err, SLUICE_PERMISSION, "the push changes what the graph remembers of imports, which needs the role admin");
    pf_hint(err, "use a token with the role admin; or undo that commit in the clone, and write its rows with `load`");
    return SLUICE_PERMISSION;
}

static sluice_status inspect_table(void *context, const st_sent_table *sent, const st_row_set *deleted,
                                   sluice_error *err)
{
    push_plan *plan = context;
    plan->current = (uint32_t)(st_schema_find_table(plan->schema, sent->table) - plan->schema->types);
    pushed_table *table = &plan->tables[plan->current];
    const st_view *base = st_snapshot_view(plan->write->base);
    const st_table_entry *entry =
        st_schema_find_table(base->schema, sent->table) ? st_view_table(base, sent->table) : NULL;
    if (table->is_sent || st_row_set_count(deleted) > (entry && !sent->replace ? entry->rows : 0))
        return push_fail_malformed("it has a table twice, or deletes more rows than that has", err);
    table->is_sent = true;
    table->replaces = sent->replace;
    PF_TRY(st_row_set_new(&table->added, err));
    PF_TRY(st_row_set_new(&table->deleted, err));
    return deleted ? st_row_set_add_set(table->deleted, deleted, err) : SLUICE_OK;
}

static sluice_status plan_commit(push_plan *plan, sluice_error *err)
{
    co_write *write = plan->write;
    st_commit *commit = &write->delta.commit;
    received_commit received = plan->job->received;
    const st_frame *notes = &received.notes, *mark = &received.mark;
    received.inspector = &(receive_inspector){plan, inspect_table, push_inspect_block};
    PF_ASSERT(pf_id_equal(&st_snapshot_view(write->base)->head, &received.sent.commit.parents[0]));
    if (received.sent.is_whole || received.changes.bytes ||
        (mark->bytes && !co_is_merge_mark((const char *)mark->bytes, (size_t)mark->size)) ||
        (notes->bytes && !st_utf8_is_valid(notes->bytes, (size_t)notes->size)))
        return push_fail_malformed("its commit is invalid", err);
    (void)snprintf(commit->kind, sizeof commit->kind, "%s", ad_merge.kind);
    commit->parents[1] = received.sent.commit.id;
    received.sent.commit.id = commit->id; /* the sender chooses no id in this graph's history */
    PF_TRY(receive_plan_unseen(&received, write, err));
    PF_TRY(push_read_schema(plan, err));
    PF_TRY(PF_NEW(plan->tables, (size_t)plan->schema->type_count + 1, err));
    const sluice_status status = receive_plan_state(&received, write, plan->schema, err);
    if (status == SLUICE_CORRUPT ||
        status == SLUICE_UNSUPPORTED_FORMAT) /* it reads the frames, and no table of the base */
        return push_fail_malformed("its notes or tables are invalid", err);
    PF_TRY(status);
    if (plan->job->push->keeps_schema && st_delta_changes_imports(&write->delta))
        return fail_imports(err);
    PF_TRY(push_check_files(plan, err));
    PF_TRY(push_check_rows(plan, err)); /* the rules of labels are checked for every plan */
    write->lineage = true;
    return ad_gate_branch(write, err);
}

static sluice_status plan(void *context, co_write *write, sluice_error *err)
{
    push_plan planned = {.job = context, .write = write};
    const sluice_status status = plan_commit(&planned, err);
    for (uint32_t i = 0; planned.tables && i < planned.schema->type_count; i++) {
        st_row_set_free(planned.tables[i].added);
        st_row_set_free(planned.tables[i].deleted);
    }
    free(planned.tables);
    st_evolution_free(&planned.evolution);
    st_schema_free(planned.schema);
    return status;
}

const co_adapter ad_push = {.kind = "push",
                            .version = 1,
                            .arms = true,
                            .replays = true,
                            .retry_budget = 4,
                            .plan = plan,
                            .effects = &co_effects};
