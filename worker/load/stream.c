#include "worker/load/stream.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/adjacency.h"
#include "store/fragment/heap.h"
#include "store/fragment/run_filter.h"
#include <stdlib.h>
#include <string.h>

typedef struct source {
    wk_entries in;
    uint32_t fragment;
    bool only_hashes;
    bool may_have_dead; /* when its stream was opened */
    st_run_cursor cursor;
    const st_run_entry *at, *end; /* of the block being read */
} source;

struct wk_stream {
    wk_side *side;
    source *sources;
    uint32_t count;
    struct head { /* a source that has an entry, and the hash of that */
        uint64_t hash;
        uint32_t source;
    } *heap; /* the least first */
    uint32_t heap_count;
};

static void close_sources(source *sources, uint32_t count)
{
    for (uint32_t i = 0; sources && i < count; i++)
        if (sources[i].in.own)
            st_run_close(sources[i].in.run);
    free(sources);
}

static sluice_status open_sources(wk_side *side, st_run_use use, uint32_t unique, source **ret_sources,
                                  uint32_t *ret_count, sluice_error *err)
{
    uint32_t count = wk_side_count(side);
    source *sources = calloc((size_t)count + 1, sizeof *sources);

    *ret_sources = NULL;
    *ret_count = 0;
    if (sources == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++) {
        sources[i].fragment = i;
        sluice_status status = wk_side_entries(side, i, use, unique, &sources[i].in, err);
        if (status != SLUICE_OK) {
            close_sources(sources, i);
            return status;
        }
    }
    *ret_sources = sources;
    *ret_count = count;
    return SLUICE_OK;
}

/* The first of sorted entries whose hash is at least `hash`. */
static const st_run_entry *lower_bound(const wk_entries *in, uint64_t hash)
{
    uint64_t low = 0, high = in->count;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (in->entries[middle].hash < hash)
            low = middle + 1;
        else
            high = middle;
    }
    return in->entries + low;
}

/* Positions a source before its first entry in the range. */
static sluice_status seek(source *s, wk_range range, sluice_error *err)
{
    s->at = s->end = NULL;
    if (s->in.run)
        return st_run_seek(s->in.run, range.low, range.high, &s->cursor, err);
    if (s->in.count == 0)
        return SLUICE_OK;
    s->at = lower_bound(&s->in, range.low);
    s->end = range.high == UINT64_MAX ? s->in.entries + s->in.count : lower_bound(&s->in, range.high + 1);
    return SLUICE_OK;
}

/* The next block of a source's entries; none at its end. */
static sluice_status refill(source *s, sluice_error *err)
{
    uint64_t count = 0;

    if (s->in.run == NULL)
        return SLUICE_OK;
    PF_TRY((s->only_hashes ? st_run_next_nodes : st_run_next_many)(&s->cursor, &s->at, &count, err));
    s->end = s->at + count;
    return SLUICE_OK;
}

/* ---- the heap ---- */

static inline bool is_before(const struct head *a, const struct head *b)
{
    return a->hash != b->hash ? a->hash < b->hash : a->source < b->source;
}

ST_DEFINE_HEAP(heap, struct head, is_before)

/* Moves a source to the first live entry from where it stands; *ret_any false at its end. */
static sluice_status settle(wk_stream *stream, source *s, bool *ret_any, sluice_error *err)
{
    for (;; s->at++) {
        if (s->at == s->end)
            PF_TRY(refill(s, err));
        *ret_any = s->at != s->end;
        if (!*ret_any || !s->may_have_dead || !wk_side_is_dead(stream->side, s->fragment, s->at->position))
            return SLUICE_OK;
    }
}

static sluice_status start(wk_stream *stream, wk_range range, sluice_error *err)
{
    for (uint32_t i = 0; i < stream->count; i++) {
        bool any = false;
        stream->sources[i].may_have_dead = wk_side_may_have_dead(stream->side, i);
        PF_TRY(seek(&stream->sources[i], range, err));
        PF_TRY(settle(stream, &stream->sources[i], &any, err));
        if (any)
            stream->heap[stream->heap_count++] = (struct head){stream->sources[i].at->hash, i};
    }
    heap_build(stream->heap, stream->heap_count);
    return SLUICE_OK;
}

static sluice_status make_stream(wk_side *side, source *sources, uint32_t count, wk_range range, wk_stream **ret_stream,
                                 sluice_error *err)
{
    sluice_status status;
    wk_stream *stream = calloc(1, sizeof *stream);

    *ret_stream = NULL;
    if (stream == NULL) {
        close_sources(sources, count);
        return pf_fail_memory(err);
    }
    stream->side = side;
    stream->sources = sources;
    stream->count = count;
    stream->heap = calloc((size_t)count + 1, sizeof *stream->heap);
    status = stream->heap ? start(stream, range, err) : pf_fail_memory(err);
    if (status == SLUICE_OK)
        *ret_stream = stream;
    else
        wk_stream_close(stream);
    return status;
}

sluice_status wk_stream_open(wk_side *side, st_run_use use, uint32_t unique, wk_range range, wk_stream **ret_stream,
                             sluice_error *err)
{
    source *sources = NULL;
    uint32_t count = 0;

    PF_TRY(open_sources(side, use, unique, &sources, &count, err));
    return make_stream(side, sources, count, range, ret_stream, err);
}

void wk_stream_close(wk_stream *stream)
{
    if (stream == NULL)
        return;
    close_sources(stream->sources, stream->count);
    free(stream->heap);
    free(stream);
}

bool wk_stream_peek(const wk_stream *stream, uint64_t *ret_hash)
{
    if (stream->heap_count == 0)
        return false;
    *ret_hash = stream->heap[0].hash;
    return true;
}

static sluice_status drop_first(wk_stream *stream, sluice_error *err)
{
    bool any = false;
    source *s = &stream->sources[stream->heap[0].source];

    s->at++;
    PF_TRY(settle(stream, s, &any, err));
    if (any)
        stream->heap[0].hash = s->at->hash;
    else
        stream->heap[0] = stream->heap[--stream->heap_count];
    if (stream->heap_count > 0)
        heap_sift(stream->heap, stream->heap_count, 0);
    return SLUICE_OK;
}

sluice_status wk_stream_next(wk_stream *stream, wk_place *ret_place, sluice_error *err)
{
    PF_ASSERT(stream->heap_count > 0);
    const source *s = &stream->sources[stream->heap[0].source];
    *ret_place = (wk_place){.side = stream->side, .fragment = s->fragment, .position = s->at->position};
    return drop_first(stream, err);
}

sluice_status wk_stream_skip(wk_stream *stream, uint64_t hash, sluice_error *err)
{
    uint64_t next;

    while (wk_stream_peek(stream, &next) && next < hash)
        PF_TRY(drop_first(stream, err));
    return SLUICE_OK;
}

sluice_status wk_stream_skip_singles(wk_stream *stream, sluice_error *err)
{
    struct head *heap = stream->heap;

    while (stream->heap_count > 0) {
        source *s = &stream->sources[heap[0].source];
        const uint64_t hash = heap[0].hash;
        if (s->end - s->at < 2 || s->at[1].hash == hash || (stream->heap_count > 1 && heap[1].hash == hash) ||
            (stream->heap_count > 2 && heap[2].hash == hash))
            break;
        if (s->may_have_dead) {
            PF_TRY(drop_first(stream, err));
            continue;
        }
        heap[0].hash = (++s->at)->hash;
        heap_sift(heap, stream->heap_count, 0);
    }
    return SLUICE_OK;
}

sluice_status wk_stream_skip_hash(wk_stream *stream, uint64_t hash, sluice_error *err)
{
    uint64_t next;

    while (wk_stream_peek(stream, &next) && next == hash) {
        source *s = &stream->sources[stream->heap[0].source];
        while (s->end - s->at > 1 && s->at[1].hash == hash) /* they need no place in the heap */
            s->at++;
        PF_TRY(drop_first(stream, err));
    }
    return SLUICE_OK;
}

/* ---- draining: the hashes are cut into windows by their leading bits, and each window is sorted in the cache ---- */

#define WINDOW_ENTRIES 4096u /* about, and as many more for each run: */
#define RUN_ENTRIES    8u

typedef PF_ARRAY(st_run_entry) entry_array;

/* The entries lose the leading bits, since the sort expects evenly spread hashes. */
static sluice_status take_window(const wk_side *side, source *s, unsigned bits, uint64_t high, entry_array *window,
                                 sluice_error *err)
{
    while (s->at != s->end && s->at->hash <= high) {
        const st_run_entry *at = s->at, *end = s->end - at > ST_RUN_PACKET ? at + ST_RUN_PACKET : s->end;
        PF_TRY(PF_ARRAY_RESERVE(window, ST_RUN_PACKET, err));
        st_run_entry *to = window->items + window->count;
        for (; at < end && at->hash <= high; at++)
            if (!s->may_have_dead || !wk_side_is_dead(side, s->fragment, at->position))
                *to++ = (st_run_entry){at->hash << bits, wk_row_code(s->fragment, at->position)};
        window->count = (size_t)(to - window->items);
        if ((s->at = at) == s->end)
            PF_TRY(refill(s, err));
    }
    return SLUICE_OK;
}

sluice_status wk_stream_drain(wk_stream *stream, wk_sorted_fn *each, void *context, sluice_error *err)
{
    entry_array window = {0};
    uint64_t entries = 0, low = 0;
    unsigned bits = 0;
    sluice_status status;

    for (uint32_t i = 0; i < stream->count; i++) {
        entries += stream->sources[i].in.count;
    }
    while (entries >> bits > WINDOW_ENTRIES + (uint64_t)RUN_ENTRIES * stream->count)
        bits++;
    stream->heap_count = 0;
    do {
        const uint64_t high = low | UINT64_MAX >> bits;
        window.count = 0;
        for (uint32_t i = 0; i < stream->count; i++)
            PF_GOTO(status, done, take_window(stream->side, &stream->sources[i], bits, high, &window, err));
        PF_GOTO(status, done, st_run_sort(window.items, window.count, err));
        for (size_t i = 0; i < window.count; i++)
            window.items[i].hash = low | window.items[i].hash >> bits;
        if (window.count > 0)
            PF_GOTO(status, done, each(context, window.items, window.count, err));
        low = high + 1;
    } while (low != 0);
done:
    free(window.items);
    return status;
}

/* ---- without an order ---- */

sluice_status wk_stream_entries(wk_side *side, st_run_use use, wk_range range, uint64_t *ret_count, sluice_error *err)
{
    source *sources = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;

    *ret_count = 0;
    PF_TRY(open_sources(side, use, 0, &sources, &count, err));
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        source *s = &sources[i];
        status = seek(s, range, err);
        if (status == SLUICE_OK)
            *ret_count += s->in.run ? s->cursor.end - s->cursor.next : (uint64_t)(s->end - s->at);
    }
    close_sources(sources, count);
    return status;
}

sluice_status wk_stream_blocks(wk_side *side, st_run_use use, wk_range range, bool only_hashes, wk_block_fn *each,
                               void *context, sluice_error *err)
{
    const pf_sha256 *read = NULL; /* the adjacency whose nodes were given last */
    source *sources = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;

    PF_TRY(open_sources(side, use, 0, &sources, &count, err));
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++) {
        source *s = &sources[i];
        s->only_hashes = only_hashes && s->in.run && st_run_is_shared(s->in.run);
        if (s->only_hashes && read && pf_sha256_equal(read, st_run_file(s->in.run)))
            continue;
        read = s->only_hashes ? st_run_file(s->in.run) : read;
        status = seek(s, range, err);
        for (;;) {
            if (status == SLUICE_OK && s->at == s->end)
                status = refill(s, err);
            if (status != SLUICE_OK || s->at == s->end)
                break;
            status = each(context, s->fragment, s->at, (uint64_t)(s->end - s->at), err);
            s->at = s->end;
        }
    }
    close_sources(sources, count);
    return status;
}

/* ---- places ---- */

void wk_places_free(wk_places *places)
{
    free(places->items);
    memset(places, 0, sizeof *places);
}

sluice_status wk_places_add(wk_places *places, const wk_place *place, sluice_error *err)
{
    if (places->count == places->room) {
        uint32_t room = places->room ? places->room * 2 : 16;
        PF_TRY(PF_RESIZE(places->items, room, err));
        places->room = room;
    }
    places->items[places->count++] = *place;
    return SLUICE_OK;
}

/* ---- look-ups ---- */

#define BATCH_HASHES     512u /* so that a batch stays in the fastest cache */
#define BATCH_MIN_HASHES 64u  /* from which batches pay for reading the asker's entries twice, */
#define BATCH_MIN_RUNS   4u   /* and from so many runs */

typedef struct answer {
    uint64_t hash;
    uint64_t position; /* of the first entry */
    uint32_t fragment;
    uint32_t entries; /* a hash with several is probed again when it is asked for */
} answer;

typedef struct batch {
    wk_stream *coming; /* the asker's hashes after this batch */
    wk_stream *known;  /* NULL, or hashes that will not be asked for */
    bool one;
    answer answers[BATCH_HASHES]; /* in ascending order */
    uint32_t count, next;
    st_sought_hash sought[BATCH_HASHES]; /* in the runs that are still to be probed */
    uint32_t answer_of[BATCH_HASHES];
    uint32_t sought_count;
    wk_places found; /* by one probe */
} batch;

struct wk_lookup {
    wk_side *side;
    wk_range range;
    bool gains_by_batches;
    batch *batch;      /* NULL: each hash is probed alone */
    wk_stream *stream; /* walked; or NULL, */
    source *sources;   /* and these are probed */
    st_run **runs;     /* of the probed sources */
    uint32_t count;
};

/* Entries of the runs that may lie in a part of the range of all hashes. */
static uint64_t estimate(const source *sources, uint32_t count, wk_range range)
{
    uint64_t entries = 0;

    for (uint32_t i = 0; i < count; i++)
        entries += sources[i].in.count;
    uint64_t parts = range.low == 0 && range.high == UINT64_MAX ? 1 : UINT64_MAX / (range.high - range.low + 1);
    return entries / (parts ? parts : 1);
}

/* Of probing for one hash, in entries walked. An endpoint may be in every run. A key or unique tuple lives in one at
 * most, and the filters of the others answer for about as much as an entry of a single run costs. A walk through
 * several runs also pays for each level of its heap. */
static uint64_t probe_cost(st_run_use use, uint64_t runs)
{
    enum { KEY_COST = 12 };
    uint64_t levels = 1;

    while (runs >> levels)
        levels++;
    return use == ST_RUN_FROM || use == ST_RUN_TO ? WK_PROBE_COST * runs : (KEY_COST + runs) / levels;
}

static int by_size_descending(const void *a, const void *b)
{
    const source *one = a, *two = b;
    if (one->in.count != two->in.count)
        return pf_compare_u64(&two->in.count, &one->in.count);
    return (one->fragment > two->fragment) - (one->fragment < two->fragment);
}

/* A stored key has one live row, so the order of the runs changes no answer, and the largest is the likeliest. */
static sluice_status prepare_probing(wk_lookup *lookup, st_run_use use, uint64_t expected, sluice_error *err)
{
    if (use == ST_RUN_KEY && wk_side_is_base(lookup->side) && expected > lookup->count)
        pf_items_sort(lookup->sources, lookup->count, sizeof *lookup->sources, by_size_descending);
    lookup->gains_by_batches =
        (use == ST_RUN_KEY || use == ST_RUN_UNIQUE) && expected >= BATCH_MIN_HASHES && lookup->count >= BATCH_MIN_RUNS;
    lookup->runs = calloc((size_t)lookup->count + 1, sizeof(st_run *));
    if (lookup->runs == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < lookup->count; i++)
        lookup->runs[i] = lookup->sources[i].in.run;
    return SLUICE_OK;
}

sluice_status wk_lookup_open(wk_side *side, st_run_use use, uint32_t unique, wk_range range, uint64_t expected,
                             wk_lookup **ret_lookup, sluice_error *err)
{
    wk_lookup *lookup = calloc(1, sizeof *lookup);
    sluice_status status;

    if (lookup == NULL)
        return pf_fail_memory(err);
    lookup->side = side;
    lookup->range = range;
    status = open_sources(side, use, unique, &lookup->sources, &lookup->count, err);
    if (status == SLUICE_OK &&
        expected * probe_cost(use, lookup->count) >= estimate(lookup->sources, lookup->count, range)) {
        source *sources = lookup->sources;
        lookup->sources = NULL;
        status = make_stream(side, sources, lookup->count, range, &lookup->stream, err);
    } else if (status == SLUICE_OK) {
        status = prepare_probing(lookup, use, expected, err);
    }
    if (status == SLUICE_OK)
        *ret_lookup = lookup;
    else
        wk_lookup_close(lookup);
    return status;
}

void wk_lookup_close(wk_lookup *lookup)
{
    if (lookup == NULL)
        return;
    if (lookup->batch) {
        wk_stream_close(lookup->batch->coming);
        wk_stream_close(lookup->batch->known);
        wk_places_free(&lookup->batch->found);
        free(lookup->batch);
    }
    wk_stream_close(lookup->stream);
    close_sources(lookup->sources, lookup->count);
    free(lookup->runs);
    free(lookup);
}

static sluice_status find_walking(wk_lookup *lookup, uint64_t hash, bool one, wk_places *places, sluice_error *err)
{
    uint64_t next;
    wk_place place;

    PF_TRY(wk_stream_skip(lookup->stream, hash, err));
    while (wk_stream_peek(lookup->stream, &next) && next == hash) {
        PF_TRY(wk_stream_next(lookup->stream, &place, err));
        PF_TRY(wk_places_add(places, &place, err));
        if (one)
            return SLUICE_OK; /* the rest is passed over by the next question */
    }
    return SLUICE_OK;
}

static sluice_status probe(wk_lookup *lookup, source *s, uint64_t hash, bool one, wk_places *places, sluice_error *err)
{
    PF_TRY(seek(s, (wk_range){hash, hash}, err));
    for (;; s->at++) {
        if (s->at == s->end)
            PF_TRY(refill(s, err));
        if (s->at == s->end)
            return SLUICE_OK;
        if (wk_side_is_dead(lookup->side, s->fragment, s->at->position))
            continue;
        wk_place place = {.side = lookup->side, .fragment = s->fragment, .position = s->at->position};
        PF_TRY(wk_places_add(places, &place, err));
        if (one)
            return SLUICE_OK;
    }
}

static sluice_status find_probing(wk_lookup *lookup, uint64_t hash, bool one, wk_places *places, sluice_error *err)
{
    const uint32_t before = places->count;

    for (uint32_t i = 0; i < lookup->count && !(one && places->count > before); i++) {
        bool may = true;
        i = st_runs_skip_absent(lookup->runs, i, lookup->count, hash);
        if (i == lookup->count)
            break;
        if (lookup->runs[i])
            PF_TRY(st_run_may_contain(lookup->runs[i], hash, &may, err));
        if (may)
            PF_TRY(probe(lookup, &lookup->sources[i], hash, one, places, err));
    }
    return SLUICE_OK;
}

/* ---- look-ups in batches: one run after the other is probed for many hashes, so that the reads of memory overlap.
 * No answer depends on this, since a hash that is not in the batch is probed alone. ---- */

/* Opens another stream over runs that are open already, and borrows them. */
static sluice_status borrow_stream(wk_side *side, const source *lenders, uint32_t count, wk_range range,
                                   wk_stream **ret_stream, sluice_error *err)
{
    source *sources = NULL;

    PF_TRY(PF_NEW(sources, (size_t)count + 1, err));
    for (uint32_t i = 0; i < count; i++) {
        sources[i].in = lenders[i].in;
        sources[i].in.own = false;
        sources[i].fragment = lenders[i].fragment;
    }
    return make_stream(side, sources, count, range, ret_stream, err);
}

sluice_status wk_lookup_follow(wk_lookup *lookup, const wk_stream *asker, const wk_lookup *asked_first, bool one,
                               sluice_error *err)
{
    if (!lookup || !lookup->gains_by_batches)
        return SLUICE_OK;
    PF_ASSERT(!lookup->batch && !lookup->stream);
    PF_TRY(PF_NEW(lookup->batch, 1, err));
    lookup->batch->one = one;
    PF_TRY(borrow_stream(asker->side, asker->sources, asker->count, lookup->range, &lookup->batch->coming, err));
    if (!asked_first)
        return SLUICE_OK;
    const source *known = asked_first->stream ? asked_first->stream->sources : asked_first->sources;
    return borrow_stream(asked_first->side, known, asked_first->count, lookup->range, &lookup->batch->known, err);
}

/* Replaces the batch by the coming hashes from `first` on. */
static sluice_status gather_batch(batch *b, uint64_t first, sluice_error *err)
{
    uint64_t hash, known;

    b->count = b->next = 0;
    PF_TRY(wk_stream_skip(b->coming, first, err));
    while (b->count < BATCH_HASHES && wk_stream_peek(b->coming, &hash)) {
        PF_TRY(wk_stream_skip_hash(b->coming, hash, err));
        if (b->known)
            PF_TRY(wk_stream_skip(b->known, hash, err));
        if (b->known && wk_stream_peek(b->known, &known) && known == hash)
            continue;
        b->answers[b->count] = (answer){.hash = hash};
        b->sought[b->count] = st_sought_hash_of(hash);
        b->answer_of[b->count] = b->count;
        b->count++;
    }
    b->sought_count = b->count;
    return SLUICE_OK;
}

static sluice_status probe_batch(wk_lookup *lookup, source *s, sluice_error *err)
{
    batch *b = lookup->batch;
    uint32_t selected[BATCH_HASHES], count = 0;

    if (s->in.run)
        PF_TRY(st_run_select(s->in.run, b->sought, b->sought_count, selected, &count, err));
    for (; !s->in.run && count < b->sought_count; count++)
        selected[count] = count;
    while (count > 0) { /* from the end, since the last hash takes the place of one that is settled */
        const uint32_t at = selected[--count];
        answer *own = &b->answers[b->answer_of[at]];
        b->found.count = 0;
        PF_TRY(probe(lookup, s, own->hash, b->one, &b->found, err));
        if (b->found.count == 0)
            continue;
        *own = (answer){own->hash, b->found.items[0].position, s->fragment, own->entries + b->found.count};
        if (b->one || own->entries > 1) {
            b->sought_count--;
            b->sought[at] = b->sought[b->sought_count];
            b->answer_of[at] = b->answer_of[b->sought_count];
        }
    }
    return SLUICE_OK;
}

static sluice_status find_in_batch(wk_lookup *lookup, uint64_t hash, wk_places *places, sluice_error *err)
{
    batch *b = lookup->batch;

    while (b->next < b->count && b->answers[b->next].hash < hash)
        b->next++;
    if (b->next == b->count) {
        PF_TRY(gather_batch(b, hash, err));
        for (uint32_t i = 0; i < lookup->count && b->sought_count > 0; i++)
            PF_TRY(probe_batch(lookup, &lookup->sources[i], err));
    }
    const answer *own = &b->answers[b->next];
    if (b->count == 0 || own->hash != hash || own->entries > 1)
        return find_probing(lookup, hash, b->one, places, err);
    if (own->entries == 0)
        return SLUICE_OK;
    return wk_places_add(places, &(wk_place){lookup->side, own->fragment, own->position}, err);
}

sluice_status wk_lookup_find(wk_lookup *lookup, uint64_t hash, bool one, wk_places *places, sluice_error *err)
{
    if (lookup->stream)
        return find_walking(lookup, hash, one, places, err);
    if (!lookup->batch)
        return find_probing(lookup, hash, one, places, err);
    PF_ASSERT(one == lookup->batch->one);
    return find_in_batch(lookup, hash, places, err);
}
