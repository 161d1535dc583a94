/* See schema_rewrite.h. */
#include "adapters/schema/schema_rewrite.h"
#include "adapters/common/commit.h"
#include "adapters/common/recast.h"
#include "adapters/schema/schema_convert.h"
#include "platform/array.h"
#include "platform/failpoint.h"
#include "store/read/reader.h"
#include "store/state/footprint.h"
#include "store/state/list.h"
#include "store/state/tail.h"
#include "worker/maintain/compact.h"
#include "worker/sink/sink.h"
#include <inttypes.h>

#define PART_ROWS  (UINT64_C(1) << 18) /* smaller fragments are combined */
#define PART_BYTES (UINT64_C(16) << 20)

typedef struct part_source {
    char name[sizeof((st_fragment_info *)0)->name];
    uint64_t origin;  /* store/state/tail.h */
    st_row_set *dead; /* its positions that the part lacks */
} part_source;

typedef struct schema_part {
    uint64_t table;
    part_source *sources;
    uint32_t *fragments; /* their numbers in the list of the present base */
    uint32_t count;
    uint64_t dead; /* rows of those fragments, in that base */
    bool useless;
    st_edit made; /* one add, or none if no row was live */
} schema_part;

static void free_part(schema_part *part)
{
    for (uint32_t i = 0; i < part->count; i++)
        st_row_set_free(part->sources[i].dead);
    free(part->sources);
    free(part->fragments);
    st_edit_free(&part->made);
}

void schema_rewrite_forget(schema_rewrite *rewrite)
{
    while (rewrite->part_count > 0)
        free_part(&rewrite->parts[--rewrite->part_count]);
    free(rewrite->parts);
    rewrite->parts = NULL;
}

bool schema_rewrites(const st_snapshot *base, const co_schema_plan *plan, const st_type_def *type)
{
    for (uint32_t i = 0; i < plan->evolution.count; i++)
        if (plan->steps[i].in_extra && plan->evolution.steps[i].after == type)
            return true;
    for (size_t i = 0; i < plan->spilled.count; i++)
        if (plan->spilled.items[i].follows && plan->spilled.items[i].table == type->table)
            return true;
    return co_schema_outdates(st_snapshot_view(base), plan->newer, type);
}

static bool moves_vectors(const co_schema_plan *plan, uint64_t table)
{
    for (size_t i = 0; i < plan->spilled.count; i++)
        if (plan->spilled.items[i].moves_vectors && plan->spilled.items[i].table == table)
            return true;
    return false;
}

static bool needs_parts(const schema_rewrite *rewrite, const st_snapshot *base, const co_schema_plan *plan,
                        const st_type_def *type)
{
    return schema_rewrites(base, plan, type) &&
           !(rewrite->job.replaces && rewrite->job.replaces(rewrite->job.context, base, type));
}

/* ---- parts ---- */

/* A new set, which the caller frees, also on failure. NULL is an empty set. */
static sluice_status subtract(const st_row_set *from, const st_row_set *less, st_row_set **ret_set, sluice_error *err)
{
    PF_TRY(st_row_set_new(ret_set, err));
    if (from)
        PF_TRY(st_row_set_add_set(*ret_set, from, err));
    return less ? st_row_set_remove_set(*ret_set, less, err) : SLUICE_OK;
}

static bool is_version_of(const st_fragment_info *fragment, const part_source *source)
{
    return source->origin ? st_tail_origin(fragment) == source->origin : strcmp(fragment->name, source->name) == 0;
}

/* Finds the part's fragments in the list. It is of no use if one has left the list, or has got a row back.
 * *ret_grown: one is a tail that has gained rows. */
static sluice_status locate(schema_part *part, const st_table_list *list, bool *ret_usable, bool *ret_grown,
                            sluice_error *err)
{
    uint32_t at = 0;
    for (uint32_t i = 0; i < part->count; i++) {
        st_row_set *revived = NULL;
        while (at < list->count && !is_version_of(&list->fragments[at].fragment, &part->sources[i]))
            at++;
        if (!(*ret_usable = at < list->count))
            return SLUICE_OK;
        part->fragments[i] = at;
        *ret_grown |= strcmp(list->fragments[at].fragment.name, part->sources[i].name) != 0;
        sluice_status status = subtract(part->sources[i].dead, list->dead[at], &revived, err);
        *ret_usable = st_row_set_count(revived) == 0;
        st_row_set_free(revived);
        if (status != SLUICE_OK || !*ret_usable)
            return status;
    }
    return SLUICE_OK;
}

/* A node of this type may have another value for its new key now. */
static void give_up_edges(schema_rewrite *rewrite, const st_schema *older, const st_schema *newer,
                          const st_type_def *node)
{
    if (node->edge || !schema_needs_nodes(older, newer, node))
        return;
    for (uint32_t i = 0; i < rewrite->part_count; i++) {
        const st_type_def *edge = st_schema_find_table(newer, rewrite->parts[i].table);
        rewrite->parts[i].useless |=
            edge->edge && (&newer->types[edge->from] == node || &newer->types[edge->to] == node);
    }
}

static sluice_status drop_useless_parts(schema_rewrite *rewrite, st_snapshot *base, const co_schema_plan *plan,
                                        sluice_error *err)
{
    const st_schema *newer = plan->newer;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < rewrite->part_count; i++) {
        schema_part *part = &rewrite->parts[i];
        st_table_reader *reader = NULL;
        uint64_t dead = 0;
        bool usable = false, grown = false;
        PF_TRY(st_table_reader_get(base, part->table, &reader, err));
        PF_TRY(locate(part, &reader->list, &usable, &grown, err));
        for (uint32_t k = 0; usable && k < part->count; k++)
            dead += reader->list.dead_count[part->fragments[k]];
        if (!usable || dead != part->dead)
            give_up_edges(rewrite, reader->schema, newer, st_schema_find_table(newer, part->table));
        part->useless |= !usable || grown || !schema_rewrites(base, plan, st_schema_find_table(newer, part->table));
        part->dead = dead;
    }
    for (uint32_t i = 0; i < rewrite->part_count; i++)
        if (rewrite->parts[i].useless)
            free_part(&rewrite->parts[i]);
        else
            rewrite->parts[kept++] = rewrite->parts[i];
    rewrite->part_count = kept;
    return SLUICE_OK;
}

static sluice_status add_source(schema_part *part, const st_table_list *list, uint32_t fragment, sluice_error *err)
{
    PF_TRY(PF_RESIZE(part->sources, (size_t)part->count + 1, err));
    PF_TRY(PF_RESIZE(part->fragments, (size_t)part->count + 1, err));
    part_source *source = &part->sources[part->count];
    memcpy(source->name, list->fragments[fragment].fragment.name, sizeof source->name);
    source->origin = st_tail_origin(&list->fragments[fragment].fragment);
    source->dead = NULL;
    part->dead += list->dead_count[fragment];
    part->fragments[part->count++] = fragment;
    return subtract(list->dead[fragment], NULL, &source->dead, err);
}

/* Puts the fragments that no part has into new ones, and adds their rows to *work. */
static sluice_status add_parts(schema_rewrite *rewrite, co_write *write, uint64_t table, uint64_t *work,
                               sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t rows = PART_ROWS, bytes = 0;
    bool *covered;

    PF_TRY(st_table_reader_get(write->base, table, &reader, err));
    PF_TRY(PF_ARENA_NEW(&write->arena, covered, (size_t)reader->list.count + 1, err));
    for (uint32_t p = 0; p < rewrite->part_count; p++)
        for (uint32_t i = 0; rewrite->parts[p].table == table && i < rewrite->parts[p].count; i++)
            covered[rewrite->parts[p].fragments[i]] = true;
    for (uint32_t i = 0; i < reader->list.count; i++) {
        const st_fragment_info *info = &reader->list.fragments[i].fragment;
        const uint64_t row_bytes = st_add_plain_bytes(&reader->list.fragments[i]);
        if (covered[i] || info->rows == reader->list.dead_count[i])
            continue;
        const bool may_grow = info->attached && i + 1 == reader->list.count; /* then only its own part is lost */
        if (may_grow || rows + info->rows > PART_ROWS || bytes + row_bytes > PART_BYTES ||
            rewrite->parts[rewrite->part_count - 1].count == SCHEMA_PART_FRAGMENTS) {
            PF_TRY(PF_APPEND(rewrite->parts, rewrite->part_count, err, (schema_part){.table = table}));
            rows = bytes = 0;
        }
        PF_TRY(add_source(&rewrite->parts[rewrite->part_count - 1], &reader->list, i, err));
        rows += info->rows;
        bytes += row_bytes;
        *work += info->rows;
    }
    return SLUICE_OK;
}

/* ---- tasks ---- */

sluice_status schema_rewrite_part(const schema_task *part, const st_schema *newer,
                                  const st_label_changes *label_changes, uint32_t round, co_task *task,
                                  sluice_error *err)
{
    schema_conversion conversion = {task->base,
                                    newer,
                                    st_schema_find_table(newer, part->table),
                                    task->watch,
                                    .label_changes = label_changes,
                                    .moves_vectors = part->moves_vectors};
    wk_compaction compaction = {.volume = task->spool.volume,
                                .base = task->base,
                                .fragments = part->fragments,
                                .count = part->count,
                                .number = (uint64_t)task->index * WK_SINK_NAMES,
                                .spool = &task->spool,
                                .conversion = {newer, conversion.after, schema_convert_rows, &conversion}};
    char attempt[PF_ID_TEXT];
    st_edit made = {0};
    bool tried = false;
    sluice_status status;

    pf_id_text(&task->spool.attempt, attempt);
    (void)snprintf(compaction.prefix, sizeof compaction.prefix, "%s-%x-", attempt, round & 0xFFFF);
    PF_GOTO(status, done, schema_conversion_open(&conversion, err));
    compaction.type = conversion.before;
    PF_GOTO(status, done, wk_compact(&compaction, &made, &tried, err));
    status = co_put_adds(&task->result, &made, err);
done:
    st_edit_free(&made);
    schema_conversion_close(&conversion);
    return status;
}

typedef struct new_parts {
    const schema_task *parts;
    const co_schema_plan *plan;
} new_parts;

static sluice_status rewrite_part(void *context, co_task *task, sluice_error *err)
{
    const new_parts *tasks = context;
    return schema_rewrite_part(&tasks->parts[task->index], tasks->plan->newer, &tasks->plan->label_changes,
                               task->write->plan_number, task, err);
}

static sluice_status collect_part(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    const new_parts *tasks = context;
    return co_take_adds(result, tasks->parts[index].made, err);
}

static sluice_status make_parts(schema_rewrite *rewrite, co_write *write, const co_schema_plan *plan, sluice_error *err)
{
    static const co_task_phase phase = {"rewrite", rewrite_part, collect_part, .worker_work = PART_ROWS};
    uint64_t work = 0;

    PF_TRY(drop_useless_parts(rewrite, write->base, plan, err));
    const uint32_t kept = rewrite->part_count;
    for (uint32_t i = 0; i < plan->newer->type_count; i++)
        if (needs_parts(rewrite, write->base, plan, &plan->newer->types[i]))
            PF_TRY(add_parts(rewrite, write, plan->newer->types[i].table, &work, err));
    PF_TRY(co_write_need_attempt(write, err));
    write->attempt->litter = true; /* a check may fail, and a later plan may drop a part */
    if (rewrite->part_count == kept)
        return SLUICE_OK;
    const uint32_t count = rewrite->part_count - kept;
    schema_task *parts;
    PF_TRY(PF_ARENA_NEW(&write->arena, parts, count, err));
    for (uint32_t i = 0; i < count; i++) {
        schema_part *part = &rewrite->parts[kept + i];
        parts[i] = (schema_task){part->table, part->count, .made = &part->made,
                                 .moves_vectors = moves_vectors(plan, part->table)};
        memcpy(parts[i].fragments, part->fragments, part->count * sizeof *part->fragments);
    }
    if (rewrite->job.run)
        return rewrite->job.run(rewrite->job.context, write, parts, count, err);
    const co_tasks tasks = {&phase, &(new_parts){parts, plan}, count, work};
    return co_write_tasks(write, &rewrite->pool, rewrite->watch, &tasks, err);
}

/* ---- the rewritten tables ---- */

/* The ids of the rows that the part has and the base has deleted since. */
static sluice_status find_deleted(const schema_part *part, st_table_reader *old, st_row_set *ids, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < part->count && status == SLUICE_OK; i++) {
        const st_edit_add *add = &old->list.fragments[part->fragments[i]];
        st_row_set *positions = NULL;
        status = subtract(old->list.dead[part->fragments[i]], part->sources[i].dead, &positions, err);
        if (status == SLUICE_OK && st_row_set_count(positions) > 0)
            status = st_row_ids_of(st_graph_volume(old->graph), part->table,
                                   &(st_item){.add = *add, .low = add->first_row}, positions, ids, err);
        st_row_set_free(positions);
    }
    return status;
}

/* An updated row keeps its id, and its new version is in a later part. So each part's deletions are applied before the
 * next part is listed. */
static sluice_status list_part(const schema_part *part, st_snapshot *base, st_snapshot *rewritten, sluice_error *err)
{
    st_table_reader *old = NULL, *reader = NULL;
    st_row_set *ids = NULL;
    sluice_status status;

    PF_TRY(st_row_set_new(&ids, err));
    PF_GOTO(status, done, st_table_reader_get(base, part->table, &old, err));
    PF_GOTO(status, done, st_table_reader_get(rewritten, part->table, &reader, err));
    for (uint32_t i = 0; i < part->made.add_count; i++)
        PF_GOTO(status, done, st_reader_append(reader, &part->made.adds[i], ids, err)); /* still empty */
    PF_GOTO(status, done, find_deleted(part, old, ids, err));
    status = st_reader_hide(reader, ids, err);
done:
    st_row_set_free(ids);
    return status;
}

static sluice_status replace_table(co_write *write, st_snapshot *rewritten, uint64_t table, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t rows = 0;
    char keys[64];

    (void)snprintf(keys, sizeof keys, "tables/%" PRIu64 "/keys", table);
    PF_TRY(st_table_reader_get(rewritten, table, &reader, err));
    if (reader->list.count > 0) /* an empty table may have no directories */
        PF_TRY(pf_sync_dir(st_graph_volume(write->graph), keys, err));
    for (uint32_t i = 0; i < reader->list.count; i++)
        rows += reader->list.fragments[i].fragment.rows - reader->list.dead_count[i];
    PF_ALWAYS(rows == st_view_table(st_snapshot_view(write->base), table)->rows);
    PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, table, err));
    PF_TRY(ad_commit_replace(write, table, &reader->list, err));
    return ad_gate_table(write, table, true, err);
}

/* ---- keys and unique tuples ---- */

/* Has the base values of all these properties, in the types that they have now? */
static bool is_stored(const st_type_def *before, const st_type_def *after, const uint32_t *members, uint32_t count)
{
    bool stored = true;
    for (uint32_t i = 0; stored && i < count; i++) {
        const int at = st_type_find_property_id(before, after->properties[members[i]].id);
        stored = at >= 0 && st_type_keeps_values(before->properties[at].type, after->properties[members[i]].type);
    }
    return stored;
}

/* New keys are checked in the base first, where rows still have the keys by which users can find them. */
static sluice_status check_new_keys(st_snapshot *base, const co_schema_plan *plan, st_watch watch, sluice_error *err)
{
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        const st_step *step = &plan->evolution.steps[i];
        if (step->kind == ST_STEP_KEY && plan->steps[i].cost == CO_COST_REWRITES)
            PF_TRY(co_schema_check_key(base, step->after, watch, err));
    }
    return SLUICE_OK;
}

/* Different texts may convert to one value, such as "1.5" and "1.50". */
static sluice_status check_converted(st_snapshot *rewritten, const st_type_def *before, const st_type_def *after,
                                     st_watch watch, sluice_error *err)
{
    if (!is_stored(before, after, after->key, after->key_count))
        PF_TRY(co_schema_check_key(rewritten, after, watch, err));
    for (uint32_t i = 0; i < after->unique_count; i++) {
        st_step step = {ST_STEP_ADD_UNIQUE, before, after, -1, -1, .unique = &after->uniques[i]};
        if (!step.unique->lookup && !is_stored(before, after, step.unique->properties, step.unique->count))
            PF_TRY(co_schema_look(rewritten, &(st_evolution){&step, 1}, NULL, err));
    }
    return SLUICE_OK;
}

sluice_status schema_rewrite_run(schema_rewrite *rewrite, co_write *write, const co_schema_plan *plan,
                                 sluice_error *err)
{
    const st_schema *older = st_snapshot_view(write->base)->schema;
    const st_type_def *types = plan->newer->types, *end = types + plan->newer->type_count;
    st_snapshot *rewritten = NULL;
    sluice_status status;

    PF_TRY(check_new_keys(write->base, plan, rewrite->watch, err));
    if ((status = make_parts(rewrite, write, plan, err)) != SLUICE_OK) {
        schema_rewrite_forget(rewrite); /* some lack their fragment */
        return status;
    }
    PF_TRY(PF_FAILPOINT(SCHEMA_AFTER_REWRITE, err));
    PF_TRY(st_snapshot_recast(write->base, plan->newer, &rewritten, err));
    for (const st_type_def *type = types; type < end; type++)
        if (schema_rewrites(write->base, plan, type))
            PF_GOTO(status, done, ad_recast_table(rewritten, type->table, NULL, &write->arena, err));
    for (uint32_t i = 0; i < rewrite->part_count; i++)
        PF_GOTO(status, done, list_part(&rewrite->parts[i], write->base, rewritten, err));
    PF_GOTO(status, done, co_schema_check_rows(rewritten, plan, err));
    for (const st_type_def *type = types; type < end; type++) {
        if (!needs_parts(rewrite, write->base, plan, type))
            continue;
        PF_GOTO(status, done,
                check_converted(rewritten, st_schema_find_table(older, type->table), type, rewrite->watch, err));
        PF_GOTO(status, done, replace_table(write, rewritten, type->table, err));
    }
done:
    st_snapshot_close(rewritten);
    return status;
}

sluice_status schema_rewrite_dry(st_snapshot *base, const co_schema_plan *plan, st_watch watch, sluice_error *err)
{
    PF_TRY(check_new_keys(base, plan, watch, err));
    for (uint32_t i = 0; i < plan->newer->type_count; i++) {
        schema_conversion conversion = {base, plan->newer, &plan->newer->types[i], watch,
                                        .label_changes = &plan->label_changes};
        if (!schema_rewrites(base, plan, conversion.after))
            continue;
        sluice_status status = schema_conversion_open(&conversion, err);
        if (status == SLUICE_OK)
            status = schema_convert_dry(&conversion, err);
        schema_conversion_close(&conversion);
        PF_TRY(status);
    }
    return SLUICE_OK;
}
