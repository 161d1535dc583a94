/* See deferred.h. */
#include "worker/load/deferred.h"

#include "platform/check.h"
#include "platform/process/memory.h"
#include "platform/test_switch.h"
#include "store/fragment/key_set.h"
#include "store/fragment/unpacked.h"

#define MEMORY_PART  8u /* of the process's memory for the rows, and half as much for their keys */
#define MEMORY_LEAST (UINT64_C(1) << 20)
#define MEMORY_MOST  (UINT64_C(64) << 20)
#define ITEM_BYTES   96u  /* an event, in an array that doubles */
#define COPY_RANGES  3u   /* a plain copy costs about as much as decompressing so many times */
#define FEW_PART     512u /* of a fragment's rows: more of them lie in nearly all of its blocks */
#define NO_KEY       SIZE_MAX

typedef struct wk_deferred_source source;

static uint64_t memory_allowed(void)
{
    const uint64_t items = (uint64_t)pf_test_switch("SLUICE_TEST_SPILL", 0);

    return items > 0 ? items * ITEM_BYTES : pf_memory_part(MEMORY_PART, MEMORY_LEAST, MEMORY_MOST);
}

uint64_t wk_deferred_capacity(void)
{
    return memory_allowed() / ITEM_BYTES;
}

void wk_deferred_free(wk_deferred *deferred)
{
    for (unsigned i = 0; i < WK_DEFERRED_SOURCES; i++)
        PF_ARRAY_FREE(&deferred->sources[i].rows);
}

/* ---- noting ---- */

static sluice_status add_row(wk_deferred *deferred, const wk_place *place, const wk_run_plan *plan, sluice_error *err)
{
    source *to = deferred->sources;

    while (to->side && (to->side != place->side || to->plan != plan)) {
        to++;
        PF_ALWAYS(to < deferred->sources + WK_DEFERRED_SOURCES);
    }
    to->side = place->side;
    to->plan = plan;
    deferred->rows++;
    return PF_ARRAY_PUSH(&to->rows, err,
                         (st_run_entry){wk_row_code(place->fragment, place->position), deferred->classes - 1});
}

sluice_status wk_deferred_assume(wk_deferred *deferred, const wk_place *first, const wk_run_plan *first_plan,
                                 const wk_place *place, const wk_run_plan *plan, sluice_error *err)
{
    if (!deferred->is_open) {
        deferred->is_open = true;
        deferred->classes++;
        PF_TRY(add_row(deferred, first, first_plan, err));
    }
    return add_row(deferred, place, plan, err);
}

void wk_deferred_forget_class(wk_deferred *deferred)
{
    if (!deferred->is_open)
        return;
    deferred->is_open = false;
    deferred->classes--;
    for (source *from = deferred->sources; from < deferred->sources + WK_DEFERRED_SOURCES; from++)
        while (from->rows.count > 0 && from->rows.items[from->rows.count - 1].position == deferred->classes) {
            from->rows.count--;
            deferred->rows--;
        }
}

/* ---- comparing ---- */

/* One pass over the rows. It takes the classes whose keys fit into memory, and leaves the others for the next. */
typedef struct comparing {
    wk_deferred *deferred;
    size_t *key_of;  /* per class: where its key starts in `keys`, or NO_KEY */
    pf_buffer keys;  /* each a size_t length and the canonical bytes */
    size_t keys_max; /* one key more may be added */
    bool equal;
} comparing;

static unsigned bits_of(uint64_t value)
{
    return 64 - (unsigned)__builtin_clzll(value | 1);
}

/* The sort expects evenly spread hashes, so the bits that the codes use are moved to the top meanwhile. */
static sluice_status sort_by_place(st_run_entry *rows, size_t count, sluice_error *err)
{
    uint64_t used = 0;

    for (size_t i = 0; i < count; i++)
        used |= rows[i].hash;
    const unsigned low = bits_of(used & UINT32_MAX), spare = 64 - low - bits_of(used >> 32);
    for (size_t i = 0; i < count; i++)
        rows[i].hash = (rows[i].hash >> 32 << low | (rows[i].hash & UINT32_MAX)) << spare;
    PF_TRY(st_run_sort(rows, count, err));
    for (size_t i = 0; i < count; i++) {
        const uint64_t packed = rows[i].hash >> spare;
        rows[i].hash = packed >> low << 32 | (packed & ((UINT64_C(1) << low) - 1));
    }
    return SLUICE_OK;
}

/* The first row of a class gives it its key. */
static sluice_status compare_key(comparing *c, const wk_key *key, size_t *key_at, sluice_error *err)
{
    pf_buffer *keys = &c->keys;
    size_t length = 0, room;

    do {
        PF_TRY(pf_buffer_reserve(keys, sizeof length + length, err));
        room = keys->capacity - keys->length - sizeof length;
        length = st_key_bytes(key->columns, key->count, key->row, keys->data + keys->length + sizeof length, room);
    } while (length > room);
    uint8_t *own = keys->data + keys->length;
    memcpy(own, &length, sizeof length);
    if (*key_at == NO_KEY) {
        *key_at = keys->length;
        keys->length += sizeof length + length;
        return SLUICE_OK;
    }
    const uint8_t *first = keys->data + *key_at;
    c->equal = memcmp(own, first, sizeof length) == 0 && memcmp(own, first, sizeof length + length) == 0;
    return SLUICE_OK;
}

/* The rows are those of one fragment. */
static sluice_status compare_rows(comparing *c, const source *from, const st_run_entry *rows, size_t count,
                                  sluice_error *err)
{
    const wk_deferred *deferred = c->deferred;
    const bool is_repeated =
        deferred->ranges > COPY_RANGES || (deferred->has_overflowed && st_unpacked_is_over_budget());
    wk_scan scan;
    sluice_status status = wk_scan_begin(from->side, from->plan, (uint32_t)(rows->hash >> 32),
                                         is_repeated ? count * deferred->ranges : 0, &scan, err);

    scan.keeps = true; /* the next probe of a small load may read the same batches */
    scan.reads_few = count <= 1 + wk_side_rows(from->side, scan.fragment) / FEW_PART;
    for (size_t i = 0; i < count && c->equal && status == SLUICE_OK; i++) {
        size_t *key_at = &c->key_of[rows[i].position];
        if (*key_at == NO_KEY && c->keys.length > c->keys_max)
            continue;
        status = wk_scan_seek(&scan, (uint32_t)rows[i].hash, err);
        if (status == SLUICE_OK)
            status = compare_key(c, &scan.key, key_at, err);
    }
    wk_scan_end(&scan);
    return status;
}

static bool is_in_same_fragment(const st_run_entry *a, const st_run_entry *b)
{
    return a->hash >> 32 == b->hash >> 32;
}

/* Each range starts at another fragment, so that tasks that need plain copies make different ones at the same time. */
static sluice_status compare_source(comparing *c, const source *from, sluice_error *err)
{
    const st_run_entry *rows = from->rows.items;
    const size_t count = from->rows.count;
    size_t at = (size_t)((c->deferred->start >> 32) * count >> 32);

    while (at > 0 && is_in_same_fragment(&rows[at - 1], &rows[at]))
        at--;
    for (size_t left = count; left > 0 && c->equal;) {
        size_t end = at + 1;
        while (end < count && is_in_same_fragment(&rows[at], &rows[end]))
            end++;
        PF_TRY(compare_rows(c, from, rows + at, end - at, err));
        left -= end - at;
        at = end % count;
    }
    return SLUICE_OK;
}

static void drop_compared(comparing *c, source *from)
{
    size_t kept = 0;

    for (size_t i = 0; i < from->rows.count; i++)
        if (c->key_of[from->rows.items[i].position] == NO_KEY)
            from->rows.items[kept++] = from->rows.items[i];
    c->deferred->rows -= from->rows.count - kept;
    from->rows.count = kept;
}

static sluice_status compare_all(comparing *c, sluice_error *err)
{
    wk_deferred *deferred = c->deferred;
    source *const end = deferred->sources + WK_DEFERRED_SOURCES;

    PF_TRY(PF_NEW(c->key_of, deferred->classes, err));
    for (source *from = deferred->sources; from < end && from->side; from++)
        PF_TRY(sort_by_place(from->rows.items, from->rows.count, err));
    while (deferred->rows > 0 && c->equal) {
        c->keys.length = 0;
        for (uint32_t i = 0; i < deferred->classes; i++)
            c->key_of[i] = NO_KEY;
        for (source *from = deferred->sources; from < end; from++)
            PF_TRY(compare_source(c, from, err));
        for (source *from = deferred->sources; from < end; from++)
            drop_compared(c, from);
    }
    return SLUICE_OK;
}

sluice_status wk_deferred_confirm(wk_deferred *deferred, bool *ret_equal, sluice_error *err)
{
    comparing c = {.deferred = deferred, .keys_max = (size_t)memory_allowed() / 2, .equal = true};
    const sluice_status status = deferred->rows > 0 ? compare_all(&c, err) : SLUICE_OK;

    for (unsigned i = 0; i < WK_DEFERRED_SOURCES; i++)
        deferred->sources[i].rows.count = 0;
    deferred->rows = deferred->classes = 0;
    deferred->is_open = false;
    *ret_equal = c.equal;
    free(c.key_of);
    pf_buffer_free(&c.keys);
    return status;
}
