/*
 * The recorded order of a statement's sorts (query/run/ties.h): entries that the first run appends, and that later runs
 * search by hash.
 */
#include "query/run/ties.h"

#include "platform/check.h"
#include "query/graph/graph_identity.h"
#include "query/run/run.h"
#include "store/format/mix.h"
#include <stdlib.h>

#define ENTRIES_MAX    ((size_t)1 << 20)
#define UNRECORDED_KEY (UINT64_C(1) << 62) /* in the id of a stand-in; no reference has it */

typedef struct entry {
    uint64_t hash;
    uint64_t value; /* a row's position, or the id that a key's reference had */
    uint32_t taken; /* in the first entry with this hash: how many of them this run has given out */
} entry;

struct qy_ties {
    PF_ARRAY(entry) entries;
    uint64_t runs;
    bool orders_result;
    /* Of the current run: */
    bool reordered;
    const qy_op *last_sort; /* NULL unless the result streams from it */
    uint64_t returned;
};

sluice_status qy_ties_create(qy_ties **ret_ties, sluice_error *err)
{
    return PF_NEW(*ret_ties, 1, err);
}

void qy_ties_free(qy_ties *ties)
{
    if (ties)
        PF_ARRAY_FREE(&ties->entries);
    free(ties);
}

size_t qy_ties_bytes(const qy_ties *ties)
{
    return ties ? sizeof *ties + ties->entries.capacity * sizeof(entry) : 0;
}

/* ---- whether the order of the result was asked for ---- */

static bool returns_one_row_at_most(const qy_clause *clause)
{
    const qy_expr *limit = clause->limit;
    return (clause->aggregates.count && !clause->keys.count) ||
           (limit && limit->kind == QY_X_LITERAL && limit->value.kind == QY_INTEGER && limit->value.integer <= 1);
}

/* UNWIND and procedures count as ordered, since they may return the items of a list that was sorted. */
static bool may_be_ordered(const qy_query *query)
{
    QY_EACH (branch, query->branches) {
        bool ordered = false;
        QY_EACH (each, branch->clauses) {
            const qy_clause *clause = *each;
            if (clause->kind == QY_C_WITH || clause->kind == QY_C_RETURN)
                ordered = (ordered || clause->order.count) && !returns_one_row_at_most(clause);
            else if (clause->kind == QY_C_SUBQUERY)
                ordered = ordered || may_be_ordered(clause->query);
            else
                ordered = ordered || clause->kind == QY_C_UNWIND || clause->kind == QY_C_PROCEDURE;
        }
        if (ordered)
            return true;
    }
    return false;
}

/* Does it return all that follows from one input row before it reads the next, and in an order that no ORDER BY decides? */
static bool streams_in_open_order(const qy_op *op)
{
    const qy_clause *clause = op->clause;
    if (op->pipeline || op->type->finish || clause->kind == QY_C_UNWIND || clause->kind == QY_C_PROCEDURE)
        return false;
    return clause->kind != QY_C_SUBQUERY || !may_be_ordered(clause->query);
}

static const qy_op *find_last_sort(const qy_plan *plan)
{
    const qy_op *op = plan->root;
    while (op && streams_in_open_order(op))
        op = op->input;
    return op && op->type == &qy_op_sort ? op : NULL;
}

uint64_t qy_ties_next_group(qy_run *run)
{
    qy_ties *ties = run->ties;
    ties->returned++;
    if (!ties->orders_result)
        return 0;
    return ties->last_sort ? run->states[ties->last_sort->id].returned : ties->returned;
}

/* ---- runs ---- */

static int compare_entries(const void *left, const void *right)
{
    const entry *a = left, *b = right;
    return a->hash != b->hash ? (a->hash > b->hash) - (a->hash < b->hash)
                              : (a->value > b->value) - (a->value < b->value);
}

void qy_ties_use(qy_ties *ties, qy_run *run)
{
    if (ties->runs == 0)
        ties->orders_result = may_be_ordered(run->ast->query);
    else if (ties->runs == 1 && ties->entries.count > 1)
        qsort(ties->entries.items, ties->entries.count, sizeof(entry), compare_entries);
    QY_EACH (each, ties->entries)
        each->taken = 0;
    ties->runs++;
    ties->reordered = false;
    ties->last_sort = find_last_sort(run->plan);
    ties->returned = 0;
    run->ties = ties;
}

void qy_ties_start_again(qy_run *run)
{
    qy_ties *ties = run->ties;
    if (--ties->runs == 0)
        ties->entries.count = 0;
    qy_ties_use(ties, run);
}

bool qy_ties_are_recorded(const qy_ties *ties)
{
    return ties && ties->runs == 1 && ties->entries.count < ENTRIES_MAX;
}

bool qy_ties_are_followed(const qy_ties *ties)
{
    return ties && ties->runs > 1 && !ties->reordered;
}

/* A sort in a subquery does not count: its starts follow the outer rows, whose order may be open. */
void qy_ties_note_reordering(const qy_sorting *sorting)
{
    QY_EACH (branch, sorting->run->ast->query->branches)
        QY_EACH (clause, branch->clauses)
            sorting->run->ties->reordered |= *clause == sorting->op->clause;
}

/* ---- hashes that are the same in every snapshot ---- */

static sluice_status add_to_hash(qy_run *run, qy_value value, uint64_t *hash)
{
    uint64_t part = value.kind;
    PF_TRY(qy_visit(run->graph, value, run->cx.err));
    if (qy_has_kind(value, QY_ENTITIES))
        PF_TRY(qy_graph_identity(run->graph, qy_ref_of(value), &part, run->cx.err));
    else if (!qy_has_kind(value, QY_CONTAINERS))
        part = qy_hash(value);
    else
        for (size_t i = 0; i < qy_part_count(value); i++)
            PF_TRY(add_to_hash(run, value.items[i], &part));
    *hash = st_mix(*hash + 1) ^ part;
    return SLUICE_OK;
}

static uint64_t hash_of_start(const qy_sorting *sorting)
{
    return st_mix(st_mix(sorting->op->clause->time) + sorting->earlier_starts);
}

static bool is_column(const qy_clause *clause, uint32_t slot)
{
    QY_EACH (item, clause->items)
        if (item->slot == slot)
            return true;
    return false;
}

/* After DISTINCT, the other slots are those of whichever duplicate came first. */
static sluice_status hash_row(const qy_sorting *sorting, const qy_value *slots, uint64_t *ret_hash)
{
    const qy_op *op = sorting->op;
    *ret_hash = hash_of_start(sorting);
    for (size_t i = 0; i < op->slots.count; i++)
        if (!op->clause->distinct || is_column(op->clause, op->slots.items[i]))
            PF_TRY(add_to_hash(sorting->run, slots[i], ret_hash));
    return SLUICE_OK;
}

static sluice_status hash_key(const qy_sorting *sorting, qy_value key, uint64_t *ret_hash)
{
    *ret_hash = ~hash_of_start(sorting);
    return add_to_hash(sorting->run, key, ret_hash);
}

/* With LIMIT, the record would lack the elements that were cut off, and so their order. */
static bool needs_stand_in(const qy_sorting *sorting, qy_value key)
{
    return qy_has_kind(key, QY_ENTITIES) && !sorting->op->clause->limit;
}

/* ---- recording and following ---- */

sluice_status qy_ties_record(const qy_sorting *sorting, const qy_value *keys, const qy_value *slots, size_t position)
{
    qy_run *run = sorting->run;
    uint64_t hash;
    PF_ASSERT(qy_ties_are_recorded(run->ties));
    for (size_t i = 0; i < sorting->op->clause->order.count; i++) {
        if (!needs_stand_in(sorting, keys[i]))
            continue;
        PF_TRY(hash_key(sorting, keys[i], &hash));
        PF_TRY(PF_ARRAY_PUSH(&run->ties->entries, run->cx.err, (entry){.hash = hash, .value = keys[i].id}));
    }
    PF_TRY(hash_row(sorting, slots, &hash));
    return PF_ARRAY_PUSH(&run->ties->entries, run->cx.err, (entry){.hash = hash, .value = position});
}

/* The first entry with this hash, or NULL. */
static entry *find_entry(const qy_ties *ties, uint64_t hash)
{
    size_t low = 0;
    for (size_t high = ties->entries.count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (ties->entries.items[middle].hash < hash)
            low = middle + 1;
        else
            high = middle;
    }
    return low < ties->entries.count && ties->entries.items[low].hash == hash ? &ties->entries.items[low] : NULL;
}

static sluice_status replace_key(const qy_sorting *sorting, qy_value *key)
{
    uint64_t hash;
    PF_TRY(hash_key(sorting, *key, &hash));
    const entry *recorded = find_entry(sorting->run->ties, hash);
    key->id = recorded ? recorded->value : key->id | UNRECORDED_KEY;
    return SLUICE_OK;
}

sluice_status qy_ties_place(const qy_sorting *sorting, qy_value *keys, const qy_value *slots, int64_t *ret_position)
{
    const qy_ties *ties = sorting->run->ties;
    uint64_t hash;
    PF_ASSERT(ties->runs > 1);
    *ret_position = QY_NO_POSITION;
    for (size_t i = 0; i < sorting->op->clause->order.count; i++)
        if (needs_stand_in(sorting, keys[i]))
            PF_TRY(replace_key(sorting, &keys[i]));
    if (ties->reordered)
        return SLUICE_OK;
    PF_TRY(hash_row(sorting, slots, &hash));
    entry *first = find_entry(ties, hash);
    if (first && first + first->taken < ties->entries.items + ties->entries.count && first[first->taken].hash == hash)
        *ret_position = (int64_t)first[first->taken++].value;
    return SLUICE_OK;
}
