/*
 * The rule `sum` assumes that each side still contains the changes in its merge base. An earlier merge without that rule
 * may have discarded one of them. If that happened on both sides, ours + theirs - base would subtract the change twice.
 * So the merges that only one side has are audited, and a counter that both sides have miscounted gets an unknown base.
 *
 * Commits do not record their rules, so the audit compares values. The **residue** of a counter in an earlier merge is
 *
 *     (merge - first parent) - (second parent - their base)
 *
 * and it is 0 if that merge added both changes. Each term is the sum over the rows of one diff, so no row is looked up.
 * Twins share one residue.
 *
 * Residues are kept in a fixed number of slots, so memory is bounded. Each counter owns a slot, by the hash of its row and
 * property. Only once the slots are nearly full do counters share them. To share one with a miscounted counter can add a
 * conflict; where all merges have summed, it changes nothing.
 *
 * Nothing is read unless both sides have merged since their base. If gc has expired what the audit of a side needs, that
 * side is trusted only for the counters whose rule the merge bases already stored.
 */
#include "adapters/merge/sums/merge_audit.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include "store/log/horizon.h"
#include <float.h>
#include <math.h>

#define SLOTS     (1u << 16)
#define PROBES    32u
#define DIFFS_MAX (2 * MRG_ANCESTORS_MAX) /* for the base of one earlier merge */

typedef struct findings { /* of one side */
    uint8_t miscounted[SLOTS / 8];
    bool has_miscounted;
    bool is_incomplete;
} findings;

struct mrg_doubts {
    findings sides[MRG_ANCESTORS];
    uint64_t *owners; /* by slot, for all earlier merges: the hash of a counter, or 0 */
};

typedef struct slot {
    double residue, tolerance; /* the latter bounds the rounding errors of the former */
    uint32_t parent;           /* union-find over twins; 0: this is a root, else the parent's index plus 1 */
} slot;

typedef struct earlier_merge {
    st_reach commit, source;
} earlier_merge;
typedef PF_ARRAY(earlier_merge) earlier_merges;

typedef struct audit {
    mrg_job *job;
    slot *slots;
    uint64_t *owners;
    uint32_t diffs; /* read for the current merge */
    uint64_t steps;
    mrg_room room;
} audit;

/* ---- slots ---- */

/* For a row that can have twins, this is its token (merge_twins.h). */
static sluice_status hash_row(st_table_reader *reader, uint64_t place, uint64_t *ret_hash, sluice_error *err)
{
    const st_type_def *type = reader->type;
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    st_row_key key;
    uint64_t id = 0;
    if (mrg_is_keyless(type)) {
        PF_TRY(st_place_row_id(reader, place, &id, err));
    } else if (st_has_generated_key(type)) {
        PF_TRY(mrg_read_cell(reader, place, (type->edge ? 2 : 0) + type->key[0], &key, err));
        id = (uint64_t)((const int64_t *)key.columns[0]->values)[key.row];
    } else {
        const uint32_t count = st_run_columns(type, ST_RUN_KEY, 0, columns);
        PF_TRY(st_row_key_read(reader, columns, count, (uint32_t)(place >> 32), (uint32_t)place, &key, err));
        id = st_key_hash_row(key.columns, count, key.row);
    }
    *ret_hash = mrg_token_of(type, id);
    return SLUICE_OK;
}

static uint64_t read_token(const mrg_item *twin)
{
    uint64_t token;
    PF_ASSERT(twin->kind == MRG_TWIN && twin->name.length == sizeof token);
    memcpy(&token, twin->name.bytes, sizeof token);
    return token;
}

static uint64_t hash_counter(uint64_t row, const char *property)
{
    return st_mix(row + pf_xxh64_of(property, strlen(property))) | UINT64_C(1) << 63; /* never 0 */
}

/* The counter's own slot, or else a free one, or else the one that it shares. */
static uint32_t find_slot(const uint64_t *owners, uint64_t counter)
{
    for (uint32_t i = 0; i < PROBES; i++) {
        const uint32_t index = (uint32_t)((counter + i) % SLOTS);
        if (owners[index] == counter || owners[index] == 0)
            return index;
    }
    return (uint32_t)(counter % SLOTS);
}

static uint32_t claim_slot(audit *of, uint64_t row, const char *property)
{
    const uint64_t counter = hash_counter(row, property);
    const uint32_t index = find_slot(of->owners, counter);
    if (of->owners[index] == 0)
        of->owners[index] = counter;
    return index;
}

static slot *find_root(slot *slots, uint32_t index)
{
    uint32_t root = index;
    while (slots[root].parent)
        root = slots[root].parent - 1;
    while (index != root) {
        const uint32_t next = slots[index].parent - 1;
        slots[index].parent = root + 1;
        index = next;
    }
    return &slots[root];
}

static void join_slot(slot *slots, slot *root, uint32_t index)
{
    slot *other = find_root(slots, index);
    if (other == root)
        return;
    root->residue += other->residue;
    root->tolerance += other->tolerance;
    other->parent = (uint32_t)(root - slots) + 1;
}

/* ---- residues ---- */

static sluice_status add_row(audit *of, st_table_reader *reader, uint64_t place, double sign, sluice_error *err)
{
    const mrg_job *job = of->job;
    const st_type_def *merged = st_schema_find_table(mrg_schema(job), reader->type->table);
    mrg_element element;
    uint64_t row = 0;
    pf_arena_reset(&of->room.arena);
    PF_TRY(mrg_element_read(&of->room, reader, NULL, place, &element, err));
    PF_TRY(hash_row(reader, place, &row, err));
    for (size_t i = 0; i < element.count; i++) {
        const mrg_item *item = &element.items[i];
        qy_value value;
        if (item->kind != MRG_PROPERTY)
            continue;
        const char *name = mrg_name_in(reader->schema, reader->type, item->name.bytes, mrg_schema(job));
        if (!mrg_may_sum(job, merged, name))
            continue;
        PF_TRY(mrg_item_value(&of->room, item, &value, err));
        if (value.kind != QY_INTEGER && !(qy_has_kind(value, QY_NUMBERS) && isfinite(value.real)))
            continue;
        const double number = value.kind == QY_INTEGER ? (double)value.integer : value.real;
        slot *root = find_root(of->slots, claim_slot(of, row, name));
        root->residue += sign * number;
        root->tolerance += fabs(number) * (item->type == ST_FLOAT32 ? (double)FLT_EPSILON : DBL_EPSILON) +
                           fabs(root->residue) * DBL_EPSILON;
        for (size_t k = element.count; element.items[--k].kind == MRG_TWIN;)
            join_slot(of->slots, root, claim_slot(of, read_token(&element.items[k]), name));
    }
    return SLUICE_OK;
}

static sluice_status add_rows(audit *of, st_snapshot *snapshot, uint64_t table, const st_row_set *places, double sign,
                              sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_iterator rows = {.set = places};
    uint64_t row_bytes = 0;
    if (!places || st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    for (uint64_t place; st_row_next(&rows, &place);) {
        PF_TRY(add_row(of, reader, place, sign, err));
        st_reader_limit_unpacked(reader, (uint32_t)(place >> 32), &row_bytes);
        PF_TRY(mrg_step(of->job, of->steps++, err));
    }
    return SLUICE_OK;
}

/* NOT_FOUND if gc has removed the entire log of a deleted branch. */
static sluice_status check_log_exists(st_graph *graph, const st_reach *commit, sluice_error *err)
{
    bool exists = false;
    PF_TRY(mrg_log_exists(graph, commit->incarnation, &exists, err));
    return exists ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "the history of a deleted branch has expired");
}

/* Adds sign * (to - from) to the residues. */
static sluice_status add_diff(audit *of, const st_reach *from, const st_reach *to, double sign, sluice_error *err)
{
    const st_schema *schema = mrg_schema(of->job);
    st_snapshot *before = NULL, *after = NULL;
    st_diff_rows rows = {0};
    sluice_status status;
    PF_GOTO(status, done, st_snapshot_open_commit(of->job->graph, from, &before, err));
    PF_GOTO(status, done, st_snapshot_open_commit(of->job->graph, to, &after, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (!mrg_has_rule(of->job, type, ST_SETTLE_SUM))
            continue;
        st_diff_rows_free(&rows);
        PF_GOTO(status, done, st_diff_candidates(before, after, type->table, &rows, err));
        PF_GOTO(status, done, add_rows(of, after, type->table, rows.to, sign, err));
        PF_GOTO(status, done, add_rows(of, before, type->table, rows.from, -sign, err));
    }
done:
    st_diff_rows_free(&rows);
    st_snapshot_close(after);
    st_snapshot_close(before);
    return status;
}

/* The merge bases of `count` commits and `other`. The caller frees them, also on failure. */
static sluice_status find_bases(st_graph *graph, const st_reach *commits, size_t count, const st_reach *other,
                                mrg_commits *ret_bases, sluice_error *err)
{
    uint32_t found = 0;
    PF_TRY(st_commit_bases(graph, commits, (uint32_t)count, other, &ret_bases->items, &found, err));
    ret_bases->count = ret_bases->capacity = found;
    for (uint32_t i = 0; i < found; i++)
        PF_TRY(check_log_exists(graph, &ret_bases->items[i], err));
    return SLUICE_OK;
}

/* Adds sign * (commit - the virtual base of `bases`), which is planned as in merge_base.c.
 * The depth is bounded by DIFFS_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status add_changes(audit *of, const mrg_commits *bases, const st_reach *commit, double sign,
                                 sluice_error *err)
{
    if (++of->diffs > DIFFS_MAX)
        return pf_fail(err, SLUICE_NOT_FOUND, "an earlier merge has too many ancestors");
    sluice_status status = add_diff(of, &bases->items[0], commit, sign, err);
    for (size_t i = 1; i < bases->count && status == SLUICE_OK; i++) {
        mrg_commits older = {0};
        status = find_bases(of->job->graph, bases->items, i, &bases->items[i], &older, err);
        if (status == SLUICE_OK)
            status = add_changes(of, &older, &bases->items[i], -sign, err);
        free(older.items);
    }
    return status;
}

/* ---- earlier merges ---- */

static sluice_status have_in_history(st_graph *graph, const mrg_commits *commits, const st_reach *sought,
                                     bool *ret_have, sluice_error *err)
{
    mrg_commits bases = {0};
    const sluice_status status = find_bases(graph, commits->items, commits->count, sought, &bases, err);
    *ret_have = bases.count == 1 && bases.items->incarnation == sought->incarnation &&
                bases.items->generation == sought->generation && bases.items->index == sought->index;
    free(bases.items);
    return status;
}

/* A fast-forward discards nothing. Nor does a merge discard a change that both of its parents have. */
static sluice_status is_harmless(const mrg_job *job, const st_reach *parent, const mrg_commits *bases, bool *ret_is,
                                 sluice_error *err)
{
    PF_TRY(have_in_history(job->graph, bases, parent, ret_is, err));
    if (*ret_is)
        return SLUICE_OK;
    *ret_is = true;
    for (uint32_t i = 0; i < job->base_count && *ret_is; i++) {
        st_reach shared;
        PF_TRY(st_view_place(job->graph, st_snapshot_view(job->bases[i].snapshot), &shared, err));
        PF_TRY(have_in_history(job->graph, bases, &shared, ret_is, err));
    }
    return SLUICE_OK;
}

static sluice_status find_parent(st_graph *graph, const st_reach *commit, st_reach *ret_parent, sluice_error *err)
{
    st_log *log = NULL;
    if (commit->index > 0) {
        *ret_parent = (st_reach){commit->incarnation, commit->generation, commit->index - 1};
        return SLUICE_OK;
    }
    PF_TRY(st_graph_log(graph, commit->incarnation, &log, err));
    return st_commit_place(graph, log, commit->generation - 1, ret_parent, err);
}

/* NOT_FOUND if something that it needs has expired. */
static sluice_status audit_merge(audit *of, const earlier_merge *merge, findings *found, sluice_error *err)
{
    st_graph *graph = of->job->graph;
    mrg_commits bases = {0};
    st_reach parent;
    bool harmless = false;
    sluice_status status;
    PF_TRY(check_log_exists(graph, &merge->source, err));
    PF_TRY(find_parent(graph, &merge->commit, &parent, err));
    PF_GOTO(status, done, find_bases(graph, &parent, 1, &merge->source, &bases, err));
    PF_GOTO(status, done, is_harmless(of->job, &parent, &bases, &harmless, err));
    if (harmless)
        goto done;
    memset(of->slots, 0, SLOTS * sizeof *of->slots);
    of->diffs = 0;
    PF_GOTO(status, done, add_changes(of, &bases, &merge->source, -1, err));
    PF_GOTO(status, done, add_diff(of, &parent, &merge->commit, 1, err));
    for (uint32_t i = 0; i < SLOTS; i++) {
        const slot *root = find_root(of->slots, i);
        if (fabs(root->residue) > root->tolerance) {
            st_bit_set(found->miscounted, i);
            found->has_miscounted = true;
        }
    }
done:
    free(bases.items);
    return status;
}

static sluice_status audit_side(audit *of, const earlier_merges *merges, findings *found, sluice_error *err)
{
    for (size_t i = 0; i < merges->count; i++) {
        const sluice_status status = audit_merge(of, &merges->items[i], found, err);
        if (status != SLUICE_NOT_FOUND) {
            PF_TRY(status);
            continue;
        }
        pf_error_clear(err);
        found->is_incomplete = true;
    }
    return SLUICE_OK;
}

/* Appends the merges of one log, up to `reach`, that `other` lacks. */
static sluice_status list_merges(st_graph *graph, const st_reach *reach, const st_history *other,
                                 earlier_merges *merges, findings *found, sluice_error *err)
{
    st_log *log = NULL;
    sluice_status status = check_log_exists(graph, reach, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        found->is_incomplete = true;
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_TRY(st_graph_log(graph, reach->incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    for (st_reach at = *reach; status == SLUICE_OK && at.generation >= st_log_first(log) && !st_history_has(other, &at);
         at.index = ST_INDEX_LAST) {
        st_record record = {0};
        st_generation generation = {0};
        status = st_generation_read_unless_dropped(log, at.generation, &record, &generation, err);
        found->is_incomplete |= st_log_known_until(log, at.generation) != at.generation;
        for (uint32_t i = 0; i < generation.commit_count && i <= at.index && status == SLUICE_OK; i++) {
            const st_reach commit = {at.incarnation, at.generation, i};
            if (generation.commits[i].merged_count > 0 && !st_history_has(other, &commit))
                status = PF_ARRAY_PUSH(merges, err, (earlier_merge){commit, generation.commits[i].merged[0]});
        }
        if (status == SLUICE_OK && generation.merge >= at.generation)
            status = pf_fail(err, SLUICE_CORRUPT, "a pointer to a merge leads forward");
        at.generation = generation.merge;
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

sluice_status mrg_audit_merges(mrg_job *job, const st_history *target, sluice_error *err)
{
    const st_history *histories[MRG_ANCESTORS] = {[MRG_TARGET] = target, [MRG_SOURCE] = &job->source_history};
    earlier_merges merges[MRG_ANCESTORS] = {0};
    struct mrg_doubts *doubts;
    audit of = {.job = job};
    sluice_status status = SLUICE_OK;
    if (!mrg_has_sums(job))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&job->write->arena, doubts, 1, err));
    for (uint32_t side = MRG_ANCESTORS; side-- > 0;) { /* most sources have merged nothing */
        for (uint32_t i = 0; i < histories[side]->count; i++)
            if (!st_history_has(histories[!side], &histories[side]->items[i]))
                PF_GOTO(status, done,
                        list_merges(job->graph, &histories[side]->items[i], histories[!side], &merges[side],
                                    &doubts->sides[side], err));
        if (merges[side].count == 0 && !doubts->sides[side].is_incomplete)
            goto done;
    }
    PF_GOTO(status, done, PF_NEW(of.slots, SLOTS, err));
    PF_GOTO(status, done, PF_ARENA_NEW(&job->write->arena, doubts->owners, SLOTS, err));
    of.owners = doubts->owners;
    /* One side without a doubt suffices, so the one with fewer merges goes first. */
    for (uint32_t i = 0; i < MRG_ANCESTORS; i++) {
        const uint32_t side = i ^ (merges[MRG_SOURCE].count < merges[MRG_TARGET].count);
        PF_GOTO(status, done, audit_side(&of, &merges[side], &doubts->sides[side], err));
        if (!doubts->sides[side].has_miscounted && !doubts->sides[side].is_incomplete)
            goto done;
    }
    job->doubts = doubts;
done:
    free(of.slots);
    mrg_room_free(&of.room);
    free(merges[MRG_TARGET].items);
    free(merges[MRG_SOURCE].items);
    return status;
}

/* ---- one row ---- */

static bool is_miscounted(const findings *found, const uint64_t *owners, const uint64_t rows[MRG_ANCESTORS],
                          const mrg_element sides[CO_SIDES], const char *property)
{
    for (co_merge_side side = CO_SIDE_OURS; side < CO_SIDES; side++)
        for (size_t i = sides[side].count; i-- > 0 && sides[side].items[i].kind == MRG_TWIN;)
            if (st_bit(found->miscounted, find_slot(owners, hash_counter(read_token(&sides[side].items[i]), property))))
                return true;
    return st_bit(found->miscounted, find_slot(owners, hash_counter(rows[MRG_TARGET], property))) ||
           st_bit(found->miscounted, find_slot(owners, hash_counter(rows[MRG_SOURCE], property)));
}

static bool bases_store_sum(const mrg_job *job, const char *property)
{
    for (uint32_t i = 0; i < job->base_count; i++)
        if (!mrg_names_sum(&st_snapshot_view(job->bases[i].snapshot)->schema->merge_rules, property))
            return false;
    return true;
}

sluice_status mrg_doubt_base(const mrg_job *job, mrg_room *room, const mrg_table *table, const mrg_change *change,
                             mrg_element sides[CO_SIDES], sluice_error *err)
{
    uint64_t rows[MRG_ANCESTORS];
    if (!job->doubts)
        return SLUICE_OK;
    PF_TRY(hash_row(table->target, change->target, &rows[MRG_TARGET], err));
    PF_TRY(hash_row(table->source, change->source, &rows[MRG_SOURCE], err));
    for (size_t i = 0; i < sides[CO_SIDE_BASE].count; i++) {
        mrg_item *base = &sides[CO_SIDE_BASE].items[i];
        const char *name = base->name.bytes;
        unsigned miscounted = 0, suspected = 0;
        bool unchanged = false;
        if (base->kind != MRG_PROPERTY || mrg_rules_of(job, table->type, sides, name) != MRG_SETTLEMENT(ST_SETTLE_SUM))
            continue;
        for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
            const findings *found = &job->doubts->sides[side];
            if (is_miscounted(found, job->doubts->owners, rows, sides, name))
                miscounted++;
            else
                suspected += found->is_incomplete && !bases_store_sum(job, name);
        }
        if (miscounted + suspected < MRG_ANCESTORS)
            continue;
        /* A mere suspicion must not turn each change of one side into a conflict. */
        for (co_merge_side side = CO_SIDE_OURS; side < CO_SIDES && suspected > 0 && !unchanged; side++)
            PF_TRY(mrg_item_same(room, base, mrg_element_find(&sides[side], MRG_PROPERTY, name), &unchanged, err));
        base->ambiguous |= !unchanged;
    }
    return SLUICE_OK;
}
