/*
 * The rows that an operator has seen (seen_rows.h), in hash tables with chaining.
 *
 * Two rows with the same key may still differ in the relationships that later hops must avoid. A row is then new only if
 * those hops could take relationships that it allows, and that each remembered row forbids. With p relationships in a row
 * and q later hops, at most C(p + q, p) rows of a key are new.
 */
#include "query/run/seen_rows.h"

#include "platform/check.h"
#include "store/format/mix.h"

#define STEPS_PER_TEST   128 /* of the run; they pay for one test, */
#define TESTS_PER_REPEAT 4   /* and each repeated row pays for so many */
#define FIRST_BUCKETS    32
#define MAX_BUCKETS      ((size_t)1 << 20)
#define MAX_TEXT         256 /* bytes of a string that is copied */
#define MAX_ALIKE        35  /* C(QY_MAX_AVOIDED + QY_MAX_LATER_HOPS, QY_MAX_AVOIDED) */

typedef struct seen_row {
    struct seen_row *next;
    uint32_t hash, count;
    qy_value values[]; /* the key, and then the avoided relationships */
} seen_row;

typedef struct row_table {
    pf_arena arena;
    seen_row **buckets;
    size_t bucket_count, row_count;
    int64_t next_test; /* the step of the run from which it is used again */
} row_table;

typedef struct qy_seen_rows {
    row_table whole, narrow; /* by the whole key, and by its first narrow_count values */
    pf_cache evictable;
} qy_seen_rows;

/* ---- values ---- */

bool qy_is_compared_by_value(qy_value value)
{
    if (value.kind == QY_STRING)
        return value.length <= MAX_TEXT;
    return qy_has_kind(value, QY_ENTITIES | QY_NUMBERS | QY_IS(QY_BOOLEAN) | QY_IS(QY_NULL));
}

/* The operator, at or before `source`, whose current row determines the slot's value. NULL if none counts its rows. */
static const qy_op *find_producer(const qy_op *source, uint32_t slot)
{
    while (source && source->clause->first_slot > slot && !source->type->finish && !source->slots.count)
        source = source->input;
    return source && !(source->relationship && source->relationship->variable_length) ? source : NULL;
}

/* Replaces a value by one whose bytes identify it, unless it is a short string. False if there is none. */
static bool identify(const qy_run *run, const qy_op *source, uint32_t slot, qy_value *value)
{
    if (!qy_is_compared_by_value(*value)) {
        const qy_op *producer = find_producer(source, slot);
        if (!producer)
            return false;
        *value = (qy_value){.kind = QY_KINDS, .id = run->states[producer->id].returned};
    } else if (value->kind == QY_NULL || value->kind == QY_BOOLEAN) {
        *value = (qy_value){.kind = value->kind, .id = qy_is_true(*value)};
    } else if (qy_has_kind(*value, QY_NUMBERS)) {
        value->table = 0;
    }
    return true;
}

static uint32_t hash_key(const qy_value *key, size_t width)
{
    uint64_t hash = 0;
    for (const qy_value *value = key; value < key + width; value++)
        hash = st_mix(hash + (value->kind == QY_STRING ? qy_hash(*value) : value->id ^ (uint64_t)value->table << 47));
    return (uint32_t)hash;
}

static bool is_same_key(const qy_value *a, const qy_value *b, size_t width)
{
    for (size_t i = 0; i < width; i++) {
        if (a[i].kind != b[i].kind)
            return false;
        if (a[i].kind == QY_STRING ? qy_compare_text(a[i], b[i]) != 0 : !qy_is_element(a[i], qy_ref_of(b[i])))
            return false;
    }
    return true;
}

/* ---- avoided relationships ---- */

typedef struct hop_search {
    const seen_row *alike[MAX_ALIKE]; /* the remembered rows with the tested row's key */
    size_t alike_count, width;
    const qy_value *own; /* the relationships that the tested row forbids */
    size_t own_count;
    qy_value taken[QY_MAX_LATER_HOPS];
} hop_search;

static bool contains(const qy_value *relationships, size_t count, qy_value wanted)
{
    for (size_t i = 0; i < count; i++)
        if (qy_is_element(relationships[i], qy_ref_of(wanted)))
            return true;
    return false;
}

/* The first remembered row that allows all relationships taken so far, or NULL. */
static const seen_row *find_allowing_row(const hop_search *x, size_t taken)
{
    for (size_t i = 0; i < x->alike_count; i++) {
        const seen_row *row = x->alike[i];
        size_t at = x->width;
        while (at < row->count && !contains(x->taken, taken, row->values[at]))
            at++;
        if (at == row->count)
            return row;
    }
    return NULL;
}

/* Can the remaining hops take relationships so that only the tested row allows them all? */
static bool allows_new_hops(hop_search *x, size_t taken, size_t hops)
{
    const seen_row *row = find_allowing_row(x, taken);
    if (!row)
        return true;
    if (taken == hops)
        return false;
    PF_ALWAYS(taken < QY_MAX_LATER_HOPS);
    for (size_t i = x->width; i < row->count; i++) {
        x->taken[taken] = row->values[i];
        if (!contains(x->own, x->own_count, row->values[i]) && allows_new_hops(x, taken + 1, hops))
            return true;
    }
    return false;
}

/* ---- tables ---- */

static void clear_table(row_table *table)
{
    if (table->arena.block)
        pf_arena_reset(&table->arena);
    table->buckets = NULL;
    table->bucket_count = table->row_count = 0;
}

static void evict_rows(void *context)
{
    qy_seen_rows *seen = context;
    clear_table(&seen->whole);
    clear_table(&seen->narrow);
    pf_arena_free(&seen->whole.arena);
    pf_arena_free(&seen->narrow.arena);
}

static void link_row(row_table *table, seen_row *row)
{
    seen_row **bucket = &table->buckets[row->hash & (table->bucket_count - 1)];
    row->next = *bucket;
    *bucket = row;
}

/* Doubles a full table, or empties one that may not grow. False without memory. */
static bool make_room(row_table *table)
{
    if (table->bucket_count == MAX_BUCKETS || !pf_budget_has_room(table->arena.budget, 2 * table->arena.bytes))
        clear_table(table);
    seen_row **old = table->buckets;
    const size_t old_count = table->bucket_count, count = old_count ? 2 * old_count : FIRST_BUCKETS;
    seen_row **buckets = pf_arena_alloc(&table->arena, count, sizeof(seen_row *));
    if (!buckets)
        return false;
    table->buckets = buckets;
    table->bucket_count = count;
    for (size_t i = 0; i < old_count; i++)
        while (old[i]) {
            seen_row *row = old[i];
            old[i] = row->next;
            link_row(table, row);
        }
    return true;
}

/* Without memory, the row is not remembered. */
static void remember_row(row_table *table, const qy_value *values, size_t count, uint32_t hash)
{
    if (table->row_count == table->bucket_count && !make_room(table))
        return;
    seen_row *row = pf_arena_alloc(&table->arena, 1, sizeof *row + count * sizeof *values);
    if (!row)
        return;
    row->hash = hash;
    row->count = (uint32_t)count;
    for (size_t i = 0; i < count; i++) {
        row->values[i] = values[i];
        if (values[i].kind == QY_STRING &&
            !(row->values[i].text = pf_arena_copy(&table->arena, values[i].text, values[i].length)))
            return;
    }
    link_row(table, row);
    table->row_count++;
}

/* Of `count` values, the first `width` are the key. */
static bool is_repeated(row_table *table, const qy_value *values, size_t width, size_t count, size_t hops)
{
    const uint32_t hash = hash_key(values, width);
    hop_search x; /* not zeroed, for speed */
    x.alike_count = 0;
    x.width = width;
    x.own = values + width;
    x.own_count = count - width;
    const seen_row *row = table->buckets ? table->buckets[hash & (table->bucket_count - 1)] : NULL;
    for (; row && x.alike_count < MAX_ALIKE; row = row->next)
        if (row->hash == hash && is_same_key(row->values, values, width))
            x.alike[x.alike_count++] = row;
    if (!allows_new_hops(&x, 0, hops)) {
        table->next_test -= (int64_t)STEPS_PER_TEST * TESTS_PER_REPEAT;
        return true;
    }
    remember_row(table, values, count, hash);
    return false;
}

/* ---- tests ---- */

/* NULL without memory. */
static qy_seen_rows *open_tables(qy_run *run, const qy_repeat_test *test, qy_state *s)
{
    if (s->seen || !(s->seen = calloc(1, sizeof *s->seen)))
        return s->seen;
    pf_budget *budget = &run->ledger->budgets[PF_FOR_REPEATS];
    s->seen->whole = (row_table){.arena.budget = budget, .next_test = test->drops ? 0 : INT64_MAX};
    s->seen->narrow = (row_table){.arena.budget = budget, .next_test = test->narrow_repeat ? 0 : INT64_MAX};
    pf_cache_register(&s->seen->evictable, budget, evict_rows, s->seen);
    return s->seen;
}

static bool pay_for_test(const qy_run *run, const qy_repeat_test *test, row_table *table)
{
    if (table->next_test == INT64_MAX || (table->next_test > (int64_t)run->steps && !test->tests_all))
        return false;
    table->next_test += STEPS_PER_TEST;
    return true;
}

/* Copies the key, and the relationships of each avoided slot, to `row`. Returns their number. */
static size_t flatten(const qy_repeat_test *test, const qy_value *values, qy_value *row)
{
    size_t count = 0;
    for (size_t i = 0; i < test->slots.count; i++) {
        const bool is_list = i >= test->key_count && values[i].kind == QY_LIST;
        for (size_t k = 0; k < (is_list ? values[i].length : 1); k++) {
            PF_ALWAYS(count < test->key_count + QY_MAX_AVOIDED);
            row[count++] = is_list ? values[i].items[k] : values[i];
        }
    }
    return count;
}

qy_repeat qy_test_row(qy_run *run, const qy_op *op, const qy_op *source, qy_value *values)
{
    const qy_repeat_test *test = op->repeats;
    qy_state *s = &run->states[op->id];
    qy_seen_rows *seen = open_tables(run, test, s);
    if (!seen || (run->deferring && run->states[op->input->id].failed))
        return QY_NEEDS_ALL_ROWS;
    const bool tests_whole = pay_for_test(run, test, &seen->whole);
    const bool tests_narrow = pay_for_test(run, test, &seen->narrow);
    size_t identified = 0;
    while (identified < test->key_count && identify(run, source, test->slots.items[identified], &values[identified]))
        identified++;
    qy_value row[QY_MAX_TESTED];
    qy_repeat repeat = QY_NEEDS_ALL_ROWS;
    if (tests_whole && identified == test->key_count &&
        is_repeated(&seen->whole, row, test->key_count, flatten(test, values, row), test->later_hops))
        repeat = QY_NEEDS_NO_ROW;
    else if (tests_narrow && identified >= test->narrow_count &&
             is_repeated(&seen->narrow, values, test->narrow_count, test->narrow_count, 0))
        repeat = test->narrow_repeat;
    s->next_test = seen->whole.next_test < seen->narrow.next_test ? seen->whole.next_test : seen->narrow.next_test;
    s->profile.repeated += repeat != QY_NEEDS_ALL_ROWS;
    return repeat;
}

qy_repeat qy_test_input(qy_run *run, const qy_op *op)
{
    qy_value values[QY_MAX_TESTED];
    if (!qy_is_test_due(run, op))
        return QY_NEEDS_ALL_ROWS;
    for (size_t i = 0; i < op->repeats->slots.count; i++)
        values[i] = run->frame[op->repeats->slots.items[i]];
    return qy_test_row(run, op, op->input, values);
}

void qy_forget_rows(qy_state *s)
{
    if (!s->seen)
        return;
    clear_table(&s->seen->whole);
    clear_table(&s->seen->narrow);
}

void qy_free_seen_rows(qy_state *s)
{
    if (!s->seen)
        return;
    pf_cache_unregister(&s->seen->evictable);
    evict_rows(s->seen);
    free(s->seen);
}
