/*
 * The table of a memo (memo.h). A note has only the hash of its key, so two keys can share one. The first to get an entry
 * then keeps it, and the other is never remembered.
 */
#include "query/run/memo.h"

#include "platform/check.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include "store/format/mix.h"

#define LOOKUP_SHARE 128 /* steps of the run, for each that lookups may waste */
#define BURST        32  /* lookups after a pause, so that a key that repeats in consecutive rows is found */
#define FREE_STEPS   128 /* of the first lookups, so that a single hub gets its entry before any pause */
#define LEAST_NOTES  64
#define HASHED_PARTS 8  /* of a list, map or path, so that a long one costs no more than a short one */
#define STEP_BYTES   64 /* that a copy of a value takes for each step of qy_order_cost, about */

typedef struct qy_memo_note {
    uint64_t hash;
    uint64_t passes; /* 0: the note is free */
    qy_memo_entry *entry;
} note;

/* ---- memory ---- */

static void empty_if_due(qy_memo *memo)
{
    if (!memo->must_empty)
        return;
    pf_arena_free(&memo->arena);
    memset(&memo->notes, 0, sizeof memo->notes);
    memo->note_count = memo->bytes = 0;
    memo->must_empty = memo->has_entries = false;
}

static void evict(void *context)
{
    qy_memo *memo = context;
    memo->must_empty |= memo->arena.bytes > 0;
    if (!memo->is_open)
        empty_if_due(memo);
}

sluice_status qy_memo_open(qy_run *run, const qy_memo_plan *plan, qy_memo **ret_memo)
{
    qy_state *s = &run->states[plan->id];
    if (!s->memo) {
        const uint64_t limit = run->options.memory_bytes;
        PF_TRY(PF_NEW(s->memo, 1, run->cx.err));
        *s->memo = (qy_memo){.plan = plan,
                             .debt = -(int64_t)FREE_STEPS * LOOKUP_SHARE,
                             .arena = {.limit = limit, .budget = &run->ledger->budgets[PF_FOR_SUBQUERIES]},
                             .scratch = {.limit = limit, .budget = &run->ledger->budgets[PF_FOR_VALUES]},
                             .most_bytes = pf_consumer_ceiling(PF_FOR_SUBQUERIES, limit)};
        pf_cache_register(&s->memo->evictable, s->memo->arena.budget, evict, s->memo);
    }
    empty_if_due(s->memo);
    s->memo->is_open = true;
    *ret_memo = s->memo;
    return SLUICE_OK;
}

void qy_memo_close(qy_memo *memo)
{
    memo->is_open = false;
    empty_if_due(memo);
}

void qy_memo_free(qy_memo *memo)
{
    pf_cache_unregister(&memo->evictable);
    pf_arena_free(&memo->arena);
    pf_arena_free(&memo->scratch);
    free(memo->hub);
    free(memo);
}

static void count_bytes(qy_memo *memo, uint64_t bytes)
{
    const bool has_one_entry = qy_is_independent_join(memo->plan);
    memo->bytes += bytes;
    memo->has_failed |= memo->arena.failed || (memo->arena.budget->ledger->lacks_file & PF_BIT_OF(PF_FOR_SUBQUERIES));
    memo->must_empty |= memo->has_failed || (memo->bytes > memo->most_bytes && !has_one_entry);
}

sluice_status qy_memo_account(qy_run *run, qy_memo *memo, sluice_status status, uint64_t bytes)
{
    PF_ASSERT(memo->is_open);
    count_bytes(memo, bytes);
    if (status == SLUICE_OK || !memo->arena.failed || run->interrupted)
        return status;
    pf_error_clear(run->cx.err);
    return SLUICE_OK;
}

/* ---- keys ---- */

static uint64_t hash_part(uint64_t hash, qy_value value)
{
    hash += value.kind;
    if (qy_has_kind(value, QY_ENTITIES))
        return st_mix(hash + value.id + ((uint64_t)value.table << 47));
    return st_mix(hash + (qy_has_kind(value, QY_CONTAINERS) ? value.length : qy_hash(value)));
}

void qy_memo_complete_key(const qy_run *run, const qy_memo_plan *plan, qy_key_set keys, qy_memo_key *key)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < plan->keys.count; i++)
        if (keys >> i & 1)
            key->values[key->count++] = run->frame[plan->keys.items[i]];
    for (const qy_value *value = key->values; value < key->values + key->count; value++) {
        const size_t parts = qy_has_kind(*value, QY_CONTAINERS) ? qy_part_count(*value) : 0;
        hash = hash_part(hash, *value);
        for (size_t i = 0; i < parts && i < HASHED_PARTS; i++)
            hash = hash_part(hash, value->items[i]);
    }
    key->hash = hash;
}

static bool are_identical(const qy_value *a, const qy_value *b, size_t count);

/* `a` is a copy, which shares no items. So the walk is no longer than its memory. */
static bool is_identical(qy_value a, qy_value b)
{
    if (a.kind != b.kind || a.length != b.length)
        return false;
    if (qy_has_kind(a, QY_ENTITIES))
        return qy_is_element(a, qy_ref_of(b));
    if (qy_has_kind(a, QY_CONTAINERS))
        return are_identical(a.items, b.items, qy_part_count(a));
    if (a.kind == QY_POINT)
        return memcmp(a.boxed, b.boxed, sizeof *qy_point_of(a)) == 0;
    if (qy_has_kind(a, QY_TEMPORALS) && a.offset != b.offset)
        return false;
    if (qy_has_kind(a, QY_TEMPORALS) && qy_boxed_size(a) > 0)
        return qy_boxed_size(a) == qy_boxed_size(b) && memcmp(a.boxed, b.boxed, qy_boxed_size(a)) == 0;
    if (qy_has_kind(a, QY_TEMPORALS | QY_NUMBERS)) /* by their bits, since 0.0 and -0.0 differ */
        return a.integer == b.integer;
    return qy_order(a, b) == 0;
}

static bool are_identical(const qy_value *a, const qy_value *b, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!is_identical(a[i], b[i]))
            return false;
    return true;
}

/* ---- notes and entries ---- */

/* The note with that hash, or the free one where it belongs. */
static note *find_note(const qy_memo *memo, uint64_t hash)
{
    for (uint64_t at = hash;; at++) {
        note *found = &memo->notes.items[at & (memo->notes.count - 1)];
        if (found->hash == hash || !found->passes)
            return found;
    }
}

qy_memo_entry *qy_memo_find(const qy_memo *memo, const qy_memo_key *key, uint64_t *ret_passes)
{
    const note *found = memo->note_count ? find_note(memo, key->hash) : &(note){0};
    const bool is_foreign = found->entry && !are_identical(found->entry->key, key->values, key->count);
    *ret_passes = is_foreign ? 0 : found->passes;
    return is_foreign ? NULL : found->entry;
}

uint64_t qy_memo_passes(const qy_memo *memo, uint64_t hash)
{
    return memo->note_count ? find_note(memo, hash)->passes : 0;
}

static void grow_notes(qy_memo *memo)
{
    const typeof(memo->notes) old = memo->notes;
    const size_t count = old.count ? 4 * old.count : LEAST_NOTES;
    count_bytes(memo, (count - old.count) * sizeof(note));
    if (!qy_memo_can_keep(memo))
        return;
    memset(&memo->notes, 0, sizeof memo->notes);
    if (!pf_arena_grow(&memo->arena, &memo->notes.items, &memo->notes.capacity, 0, count, sizeof(note))) {
        memo->notes = old;
        count_bytes(memo, 0);
        return;
    }
    memo->notes.count = count;
    memset(memo->notes.items, 0, count * sizeof(note));
    QY_EACH (each, old)
        if (each->passes)
            *find_note(memo, each->hash) = *each;
    pf_arena_drop(&memo->arena, old.items, old.capacity * sizeof(note));
}

void qy_memo_note(qy_memo *memo, uint64_t hash)
{
    PF_ASSERT(memo->is_open);
    if (2 * memo->note_count >= memo->notes.count)
        grow_notes(memo);
    if (!qy_memo_can_keep(memo))
        return;
    note *found = find_note(memo, hash);
    memo->note_count += found->passes++ == 0;
    found->hash = hash;
}

void qy_memo_count_lookup(const qy_run *run, qy_memo *memo, uint64_t cost, uint64_t saved)
{
    const int64_t least_debt = INT64_MIN / 2, gain = (int64_t)(saved < UINT32_MAX ? saved : UINT32_MAX);
    memo->debt += LOOKUP_SHARE * ((int64_t)cost - gain);
    if (memo->debt < least_debt)
        memo->debt = least_debt;
    if (memo->debt > (int64_t)run->steps)
        memo->next_step = (uint64_t)memo->debt + cost * BURST * LOOKUP_SHARE;
}

sluice_status qy_memo_copy(qy_run *run, qy_memo *memo, qy_value value, qy_value *ret)
{
    const uint64_t steps = qy_order_cost(value);
    count_bytes(memo, sizeof value + STEP_BYTES * (steps < UINT32_MAX ? steps : UINT32_MAX));
    *ret = qy_null();
    if (!qy_memo_can_keep(memo))
        return SLUICE_OK;
    return qy_copy(run->graph, &memo->arena, value, ret, run->cx.err);
}

static sluice_status new_entry(qy_run *run, qy_memo *memo, const qy_memo_key *key, qy_memo_entry **ret_entry)
{
    note *found = find_note(memo, key->hash);
    qy_value *values;
    PF_ASSERT(found->passes > 0 && !(found->entry && found->entry->is_complete));
    if ((*ret_entry = found->entry)) { /* its pass was abandoned */
        found->entry->rows.count = found->entry->count = 0;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_NEW(&memo->arena, values, key->count, run->cx.err));
    for (size_t i = 0; i < key->count; i++)
        PF_TRY(qy_memo_copy(run, memo, key->values[i], &values[i]));
    PF_TRY(PF_ARENA_NEW(&memo->arena, *ret_entry, 1, run->cx.err));
    found->entry = *ret_entry;
    found->entry->key = values;
    memo->has_entries = true;
    return SLUICE_OK;
}

sluice_status qy_memo_add_entry(qy_run *run, qy_memo *memo, const qy_memo_key *key, qy_memo_entry **ret_entry)
{
    return qy_memo_account(run, memo, new_entry(run, memo, key, ret_entry), sizeof(qy_memo_entry));
}

static sluice_status copy_row(qy_run *run, qy_memo *memo, qy_memo_entry *entry)
{
    PF_TRY(PF_ARENA_RESERVE(&memo->arena, &entry->rows, memo->plan->outputs.count, run->cx.err));
    QY_EACH (slot, memo->plan->outputs)
        PF_TRY(qy_memo_copy(run, memo, run->frame[*slot], &entry->rows.items[entry->rows.count++]));
    memo->has_failed |= ++entry->count == UINT32_MAX;
    return SLUICE_OK;
}

sluice_status qy_memo_add_row(qy_run *run, qy_memo *memo, qy_memo_entry *entry)
{
    return qy_memo_account(run, memo, copy_row(run, memo, entry), 0);
}

/* ---- reading rows ---- */

sluice_status qy_memo_forgive(qy_run *run, const qy_memo *memo, sluice_status status, bool *failed)
{
    const bool may_depend_on_row = qy_is_value_error(status) || status == SLUICE_INPUT_SYNTAX || memo->scratch.failed;
    if (status == SLUICE_OK || !may_depend_on_row || run->interrupted)
        return status;
    pf_error_clear(run->cx.err);
    *failed = true;
    return SLUICE_OK;
}

sluice_status qy_memo_try(qy_run *run, qy_memo *memo, qy_expr *e, qy_value *ret, bool *failed)
{
    pf_arena *arena = run->cx.arena;
    if (memo->scratch.used || memo->scratch.failed)
        pf_arena_reset(&memo->scratch);
    run->cx.arena = &memo->scratch;
    const sluice_status status = qy_eval(run, e, ret);
    run->cx.arena = arena;
    if (status != SLUICE_OK)
        *ret = qy_null();
    return qy_memo_forgive(run, memo, status, failed);
}

/* Sets *ret_bucket to NULL if a value is null, which equals nothing. */
static sluice_status find_bucket(qy_run *run, qy_memo *memo, const qy_memo_entry *entry, const qy_exprs *exprs,
                                 uint32_t **ret_bucket, bool *failed)
{
    uint64_t hash = 0;
    bool has_null = false;
    QY_EACH (e, *exprs) {
        qy_value value;
        PF_TRY(qy_memo_try(run, memo, *e, &value, failed));
        PF_TRY(qy_hash_all(run->graph, &value, 1, &hash, run->cx.err));
        has_null |= value.kind == QY_NULL;
    }
    *ret_bucket = has_null ? NULL : &entry->buckets[hash % entry->count];
    return qy_tick(run, 1);
}

static const qy_value *row_of(const qy_memo *memo, const qy_memo_entry *entry, size_t index)
{
    PF_ASSERT(entry->is_complete && index < entry->count);
    if (!memo->plan->outputs.count)
        return entry->key; /* any address will do for a row without values */
    return entry->rows.items + index * memo->plan->outputs.count;
}

/* Each bucket has its rows in their order. */
static sluice_status hash_rows(qy_run *run, qy_memo *memo, qy_memo_entry *entry)
{
    bool failed = false;
    entry->cannot_hash = true;
    PF_TRY(PF_ARENA_NEW(&memo->arena, entry->buckets, entry->count, run->cx.err));
    PF_TRY(PF_ARENA_NEW(&memo->arena, entry->chains, entry->count, run->cx.err));
    for (uint32_t i = entry->count; i-- > 0 && !failed;) {
        uint32_t *bucket = NULL;
        qy_memo_load(run, memo, row_of(memo, entry, i));
        PF_TRY(find_bucket(run, memo, entry, &memo->plan->hashed, &bucket, &failed));
        if (bucket) {
            entry->chains[i] = *bucket;
            *bucket = i + 1;
        }
    }
    entry->cannot_hash = failed;
    return SLUICE_OK;
}

/* If an expression fails, no row is skipped, and the filter reports the error. */
sluice_status qy_memo_start(qy_run *run, qy_memo *memo, qy_memo_entry *entry, qy_memo_cursor *ret_cursor)
{
    uint32_t *bucket = NULL;
    bool failed = false;
    *ret_cursor = (qy_memo_cursor){entry, .next = entry->count > 0};
    if (!memo->plan->hashed.count || !entry->count)
        return SLUICE_OK;
    if (!entry->buckets && !entry->cannot_hash)
        PF_TRY(qy_memo_account(run, memo, hash_rows(run, memo, entry), 2 * sizeof *bucket * entry->count));
    if (entry->cannot_hash)
        return SLUICE_OK;
    PF_TRY(find_bucket(run, memo, entry, &memo->plan->probes, &bucket, &failed));
    if (!failed)
        *ret_cursor = (qy_memo_cursor){entry, bucket ? *bucket : 0, .follows_bucket = true};
    return SLUICE_OK;
}

const qy_value *qy_memo_next(const qy_memo *memo, qy_memo_cursor *cursor)
{
    const uint32_t number = cursor->next;
    PF_ASSERT(memo->is_open);
    if (!number)
        return NULL;
    if (cursor->follows_bucket)
        cursor->next = cursor->entry->chains[number - 1];
    else
        cursor->next = number < cursor->entry->count ? number + 1 : 0;
    return row_of(memo, cursor->entry, number - 1);
}

void qy_memo_load(qy_run *run, const qy_memo *memo, const qy_value *row)
{
    QY_EACH (slot, memo->plan->outputs)
        run->frame[*slot] = *row++;
}
