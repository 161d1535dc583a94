#include "worker/load/probe.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/test_switch.h"
#include "store/state/layout.h"
#include "worker/load/by_values.h"
#include "worker/load/ends.h"
#include "worker/load/group.h"
#include <stdlib.h>
#include <string.h>

#define RANGE_ENTRIES (UINT64_C(1) << 20) /* about so many entries of the load in one range */
/* Every range's task opens every run, so without a small bound that work grows with the square of the load. */
#define RANGES_MAX 64u
/* Few entries in a large base cost what they read of its runs: each about so many entries, in up to so many ranges. */
#define SEARCH_ENTRIES 128u
#define SEARCH_RANGES  8u
#define SCATTER_RANGES 5u /* fewer ranges each read the keys in place, which costs less than a copy */

/* ---- what is to be checked ---- */

static uint64_t entries_of(const wk_catalogue *catalogue, const st_type_def *type, const wk_run_plan *plan)
{
    uint64_t entries = 0;

    for (uint32_t i = 0; i < catalogue->count; i++) {
        const wk_staged *item = &catalogue->items[i];
        for (uint32_t r = 0; item->table == type->table && r < item->add.run_count; r++)
            if (item->add.runs[r].use == plan->use && item->add.runs[r].unique == plan->unique)
                entries += item->add.runs[r].info.entries;
    }
    return entries;
}

static bool is_in_catalogue(const wk_catalogue *catalogue, const st_type_def *type)
{
    for (uint32_t i = 0; i < catalogue->count; i++)
        if (catalogue->items[i].table == type->table && catalogue->items[i].add.fragment.rows > 0)
            return true;
    return false;
}

static void add_probe(wk_probe *probes, uint32_t *count, wk_rule rule, const st_type_def *type, const st_type_def *node,
                      const wk_run_plan *plan, uint64_t limit)
{
    probes[(*count)++] = (wk_probe){.rule = rule, .type = type, .node = node, .plan = *plan, .limit = limit};
}

static void add_probes_of(const st_schema *schema, const st_type_def *type, const wk_run_plan *plan, wk_probe *probes,
                          uint32_t *count)
{
    const st_type_def *node = NULL;
    uint64_t limit = ST_NO_LIMIT;

    switch (plan->use) {
    case ST_RUN_KEY:
        add_probe(probes, count, type->edge ? WK_RULE_IDENTITY : WK_RULE_KEY, type, NULL, plan, 0);
        break;
    case ST_RUN_UNIQUE:
        if (!st_type_find_unique(type, plan->unique)->lookup)
            add_probe(probes, count, WK_RULE_UNIQUE, type, NULL, plan, 0);
        break;
    case ST_RUN_FROM:
    case ST_RUN_TO:
        node = &schema->types[plan->use == ST_RUN_FROM ? type->from : type->to];
        limit = plan->use == ST_RUN_FROM ? type->max_out : type->max_in;
        add_probe(probes, count, WK_RULE_ENDS, type, node, plan, 0);
        if (limit != ST_NO_LIMIT)
            add_probe(probes, count, WK_RULE_COUNTS, type, node, plan, limit);
        break;
    }
}

static int by_rule(const void *a, const void *b)
{
    const wk_probe *left = a, *right = b;
    return (left->rule > right->rule) - (left->rule < right->rule);
}

sluice_status wk_probes_make(const st_schema *schema, const wk_catalogue *catalogue, wk_probe **ret_probes,
                             uint32_t *ret_count, sluice_error *err)
{
    wk_probe *probes = NULL;
    uint32_t count = 0, room = 0;

    *ret_probes = NULL;
    *ret_count = 0;
    for (uint32_t t = 0; t < schema->type_count; t++) {
        const st_type_def *type = &schema->types[t];
        wk_run_plan *plans = NULL;
        uint32_t plan_count = 0;
        if (!is_in_catalogue(catalogue, type))
            continue;
        sluice_status status = wk_run_plans(type, &plans, &plan_count, err);
        room += 2 * plan_count;
        wk_probe *grown = status == SLUICE_OK ? realloc(probes, ((size_t)room + 1) * sizeof *probes) : NULL;
        if (grown == NULL) {
            free(plans);
            free(probes);
            return status == SLUICE_OK ? pf_fail_memory(err) : status;
        }
        probes = grown;
        for (uint32_t p = 0; p < plan_count; p++)
            add_probes_of(schema, type, &plans[p], probes, &count);
        free(plans);
    }
    for (uint32_t i = 0; i < count; i++)
        probes[i].entries = entries_of(catalogue, probes[i].type, &probes[i].plan);
    /* Stable, since types and plans come in one order and sorting moves rules only: see the test of order. */
    for (uint32_t i = 1; i < count; i++)
        for (uint32_t j = i; j > 0 && by_rule(&probes[j - 1], &probes[j]) > 0; j--) {
            wk_probe swapped = probes[j];
            probes[j] = probes[j - 1];
            probes[j - 1] = swapped;
        }
    *ret_probes = probes;
    *ret_count = count;
    return SLUICE_OK;
}

sluice_status wk_probe_make_stranded(const st_type_def *type, const st_type_def *node, st_run_use use,
                                     st_snapshot *base, wk_probe *ret_probe, sluice_error *err)
{
    *ret_probe = (wk_probe){.rule = WK_RULE_STRANDED, .type = type, .node = node, .node_alone = true};
    ret_probe->plan = (wk_run_plan){.use = use, .columns = {use == ST_RUN_TO}, .count = 1};
    return st_snapshot_count(base, type, &ret_probe->entries, err);
}

static uint64_t range_entries(void)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_RANGE");
    unsigned long entries = value ? strtoul(value, NULL, 10) : 0;
    if (entries > 0 && entries < RANGE_ENTRIES)
        return entries;
#endif
    return RANGE_ENTRIES;
}

uint32_t wk_probe_ranges(const wk_probe *probe)
{
    uint64_t ranges = probe->entries / range_entries() + 1;
    const uint64_t read =
        probe->searched / SEARCH_ENTRIES < probe->entries ? probe->searched : probe->entries * SEARCH_ENTRIES;
    const uint64_t searching = 2 * read / RANGE_ENTRIES < SEARCH_RANGES ? 2 * read / RANGE_ENTRIES : SEARCH_RANGES;

    ranges = ranges > searching ? ranges : searching;
    return ranges < RANGES_MAX ? (uint32_t)ranges : RANGES_MAX;
}

wk_range wk_probe_range(uint32_t ranges, uint32_t number)
{
    const uint64_t first = ((uint64_t)number << WK_BUCKET_BITS) / ranges;
    const uint64_t last = (((uint64_t)number + 1) << WK_BUCKET_BITS) / ranges - 1;

    PF_ASSERT(number < ranges && ranges <= 1u << WK_BUCKET_BITS);
    return (wk_range){first << (64 - WK_BUCKET_BITS), last << (64 - WK_BUCKET_BITS) | UINT64_MAX >> WK_BUCKET_BITS};
}

/* At least two, so that small tests have several. */
static uint32_t count_files(uint64_t rows)
{
    return (uint32_t)(rows / RANGE_ENTRIES) + 2;
}

sluice_status wk_probe_count_files(wk_probe *probe, st_snapshot *base, const wk_catalogue *catalogue, sluice_error *err)
{
    const uint64_t ranges = probe->entries / range_entries() + 1;
    bool exact = false;

    PF_ASSERT(probe->rule == WK_RULE_ENDS || probe->rule == WK_RULE_STRANDED);
    if (ranges < SCATTER_RANGES || !wk_type_has_key(probe->node) || pf_test_without("scattered-keys"))
        return SLUICE_OK;
    PF_TRY(wk_run_is_exact(st_snapshot_view(base)->schema, probe->type, &probe->plan, &exact, err));
    uint64_t nodes = entries_of(catalogue, probe->node, &(wk_run_plan){.use = ST_RUN_KEY});
    uint64_t stored = 0;
    if (!probe->node_alone)
        PF_TRY(st_snapshot_count(base, probe->node, &stored, err));
    nodes += stored;
    if (exact || nodes / probe->entries > 2 * ranges) /* then the ranges together read less than a copy of the nodes */
        return SLUICE_OK;
    probe->end_files.count = count_files(probe->entries);
    probe->node_files.count = count_files(nodes);
    return SLUICE_OK;
}

/* ---- checking ---- */

typedef struct found_rows { /* of an event; a place without a side is absent */
    wk_place place, other;
} found_rows;

typedef struct checking {
    const wk_probe_run *run;
    const wk_probe *probe;
    bool exact;
    wk_side *load, *base; /* of the type whose rows are checked */
    wk_side *node_load, *node_base;
    wk_run_plan node_plan; /* the node's key */
    wk_stream *stream;     /* the load's entries, which drive the check */
    wk_stream *behind;     /* the same once more, where the last one counts */
    wk_lookup *lookup_load, *lookup_base;
    wk_places places;
    wk_group group;
    struct ordered_place *same; /* entries of one hash, where they do not come in order of the input */
    uint32_t same_count, same_room, same_next;
    wk_missing missing;      /* ends: if known, only these hashes need checking */
    wk_run_plan joined_plan; /* delete: where the rows of the base hold the key */
    /* Keys are compared later (deferred.h), and events wait for that. If keys with equal hashes then differ, the check
     * starts again and compares at once. It finds the same events first, and passes over those that were delivered. */
    wk_deferred deferred;
    PF_ARRAY(found_rows) waiting;
    uint64_t capacity;
    uint64_t delivered, passed_over;
    bool has_collision;
} checking;

static sluice_status deliver(checking *c, const found_rows *found, sluice_error *err)
{
    const wk_place *place = &found->place, *other = &found->other;
    wk_event event = {.probe = c->run->number};

    if (c->delivered++ < c->passed_over)
        return SLUICE_OK;
    if (place->side) {
        event.item = wk_side_item(place->side, place->fragment);
        event.position = place->position;
        wk_origin origin;
        PF_TRY(wk_side_origin(place->side, place->fragment, place->position, &origin, err));
        event.argument = origin.chunk->argument;
        event.record = origin.record;
    }
    if (other->side) {
        event.has_other = true;
        event.other_in_base = wk_side_is_base(other->side);
        event.other_item = event.other_in_base ? other->fragment : wk_side_item(other->side, other->fragment);
        event.other_position = other->position;
    }
    return c->run->each(c->run->context, &event, err);
}

/* After a collision it returns CANCELLED without setting `err`. */
static sluice_status confirm_waiting(checking *c, sluice_error *err)
{
    bool equal = false;

    PF_TRY(wk_deferred_confirm(&c->deferred, &equal, err));
    c->has_collision = !equal;
    if (c->has_collision)
        return SLUICE_CANCELLED;
    for (size_t i = 0; i < c->waiting.count; i++)
        PF_TRY(deliver(c, &c->waiting.items[i], err));
    c->waiting.count = 0;
    return SLUICE_OK;
}

static sluice_status confirm_if_full(checking *c, sluice_error *err)
{
    if (c->deferred.rows + c->waiting.count <= c->capacity)
        return SLUICE_OK;
    c->deferred.has_overflowed = true;
    return confirm_waiting(c, err);
}

static sluice_status report(checking *c, const wk_place *place, const wk_place *other, sluice_error *err)
{
    found_rows found = {0};

    if (place)
        found.place = *place;
    if (other)
        found.other = *other;
    if (c->deferred.rows == 0 && c->waiting.count == 0)
        return deliver(c, &found, err);
    PF_TRY(PF_ARRAY_PUSH(&c->waiting, err, found));
    return confirm_if_full(c, err);
}

static sluice_status find_member(checking *c, const wk_place *place, const wk_run_plan *plan, uint32_t *ret_member,
                                 sluice_error *err)
{
    PF_TRY(wk_group_find(&c->group, place, plan, ret_member, err));
    return confirm_if_full(c, err);
}

/* ---- entries of one hash, in order of the input ---- */

typedef struct ordered_place {
    wk_place place;
    uint32_t argument;
    uint64_t record;
} ordered_place;

static int by_input(const void *a, const void *b)
{
    const ordered_place *left = a, *right = b;
    if (left->argument != right->argument)
        return left->argument < right->argument ? -1 : 1;
    return left->record < right->record ? -1 : left->record > right->record;
}

/* Added and updated rows of a chunk are in two fragments, each in an order of its own: all entries of the hash are
 * gathered, beginning with the first, and sorted. */
static sluice_status gather(checking *c, uint64_t hash, wk_place place, sluice_error *err)
{
    uint64_t next;

    c->same_count = c->same_next = 0;
    for (;;) {
        if (c->same_count == c->same_room) {
            uint32_t room = c->same_room ? c->same_room * 2 : 16;
            PF_TRY(PF_RESIZE(c->same, room, err));
            c->same_room = room;
        }
        wk_origin origin;
        PF_TRY(wk_side_origin(place.side, place.fragment, place.position, &origin, err));
        c->same[c->same_count++] = (ordered_place){place, origin.chunk->argument, origin.record};
        if (!wk_stream_peek(c->stream, &next) || next != hash)
            break;
        PF_TRY(wk_stream_next(c->stream, &place, err));
    }
    qsort(c->same, c->same_count, sizeof *c->same, by_input);
    return SLUICE_OK;
}

/* The next entry of the hash; false: there is none. */
static sluice_status next_same(checking *c, uint64_t hash, wk_place *place, bool *ret_any, sluice_error *err)
{
    uint64_t next;

    if (c->run->catalogue->spool != NULL) {
        *ret_any = c->same_next < c->same_count;
        if (*ret_any)
            *place = c->same[c->same_next++].place;
        return SLUICE_OK;
    }
    *ret_any = wk_stream_peek(c->stream, &next) && next == hash;
    return *ret_any ? wk_stream_next(c->stream, place, err) : SLUICE_OK;
}

/* Key, unique, identity: the entries of one hash, the first of which was taken already. */
static sluice_status check_new(checking *c, uint64_t hash, wk_place place, sluice_error *err)
{
    const wk_run_plan *plan = &c->probe->plan;
    bool any = true;

    if (c->run->catalogue->spool != NULL) {
        PF_TRY(gather(c, hash, place, err));
        PF_TRY(next_same(c, hash, &place, &any, err));
    }
    wk_group_clear(&c->group, c->exact);
    for (uint32_t i = 0; i < c->places.count; i++)
        PF_TRY(wk_group_add(&c->group, &c->places.items[i], plan, err));
    while (any) {
        uint32_t member;
        PF_TRY(find_member(c, &place, plan, &member, err));
        if (member == UINT32_MAX) {
            PF_TRY(wk_group_add(&c->group, &place, plan, err));
        } else {
            PF_TRY(report(c, &place, &c->group.members.items[member], err));
        }
        PF_TRY(next_same(c, hash, &place, &any, err));
    }
    return SLUICE_OK;
}

static sluice_status side_of_load(const wk_probe_run *run, const st_type_def *type, wk_side **ret_side,
                                  sluice_error *err)
{
    PF_TRY(wk_side_of_load(run->volume, type, run->catalogue, ret_side, err));
    wk_side_set_spool(*ret_side, run->spool);
    return SLUICE_OK;
}

static sluice_status side_of_base(const wk_probe_run *run, const st_type_def *type, wk_side **ret_side,
                                  sluice_error *err)
{
    PF_TRY(wk_side_of_base(run->base, type, ret_side, err));
    wk_side_set_spool(*ret_side, run->spool);
    return SLUICE_OK;
}

/* A side that does not count has no look-up. */
static sluice_status find_in(wk_lookup *lookup, uint64_t hash, bool one, wk_places *places, sluice_error *err)
{
    return lookup ? wk_lookup_find(lookup, hash, one, places, err) : SLUICE_OK;
}

static sluice_status run_new(checking *c, sluice_error *err)
{
    uint64_t hash, next;
    wk_place place;

    PF_TRY(wk_lookup_follow(c->lookup_base, c->stream, NULL, c->exact, err));
    while (wk_stream_peek(c->stream, &hash)) {
        c->places.count = 0;
        PF_TRY(find_in(c->lookup_base, hash, c->exact, &c->places, err));
        PF_TRY(wk_stream_next(c->stream, &place, err));
        if (c->places.count == 0 && (!wk_stream_peek(c->stream, &next) || next != hash))
            continue; /* alone with its hash */
        PF_TRY(check_new(c, hash, place, err));
    }
    return SLUICE_OK;
}

static bool is_weak(const checking *c, const wk_place *place)
{
    const st_row_set *weak = c->run->weak ? c->run->weak[wk_side_item(place->side, place->fragment)] : NULL;
    return weak && st_row_set_contains(weak, place->position);
}

static bool is_earlier(const wk_place *a, const wk_place *b)
{
    return a->fragment != b->fragment ? a->fragment < b->fragment : a->position < b->position;
}

/* Each row before the last one of its key: first the last ones of a hash are found, then what comes before them. */
static sluice_status run_last(checking *c, sluice_error *err)
{
    const wk_run_plan *plan = &c->probe->plan;
    uint64_t hash, next;
    wk_place place;
    uint32_t member;

    while (wk_stream_peek(c->stream, &hash)) {
        uint64_t rows = 0;
        wk_group_clear(&c->group, c->exact);
        while (wk_stream_peek(c->stream, &next) && next == hash) {
            PF_TRY(wk_stream_next(c->stream, &place, err));
            rows++;
            if (is_weak(c, &place))
                continue;
            PF_TRY(find_member(c, &place, plan, &member, err));
            if (member == UINT32_MAX)
                PF_TRY(wk_group_add(&c->group, &place, plan, err));
            else
                c->group.members.items[member] = place;
        }
        PF_TRY(wk_stream_skip_singles(c->stream, err));
        if (rows < 2)
            continue;
        PF_TRY(wk_stream_skip(c->behind, hash, err));
        while (wk_stream_peek(c->behind, &next) && next == hash) {
            PF_TRY(wk_stream_next(c->behind, &place, err));
            PF_TRY(find_member(c, &place, plan, &member, err));
            if (member != UINT32_MAX && is_earlier(&place, &c->group.members.items[member]))
                PF_TRY(report(c, &place, &c->group.members.items[member], err));
        }
    }
    return SLUICE_OK;
}

/* Passes over the hashes whose endpoints are known to exist. *next is the first missing hash that may still come. */
static sluice_status skip_confirmed(checking *c, size_t *next, bool *ret_any, uint64_t *ret_hash, sluice_error *err)
{
    const wk_missing *missing = &c->missing;

    while ((*ret_any = wk_stream_peek(c->stream, ret_hash)) && missing->is_known) {
        while (*next < missing->hashes.count && missing->hashes.items[*next] < *ret_hash)
            ++*next;
        *ret_any = *next < missing->hashes.count;
        if (!*ret_any || missing->hashes.items[*next] == *ret_hash)
            break;
        PF_TRY(wk_stream_skip(c->stream, missing->hashes.items[*next], err));
    }
    return SLUICE_OK;
}

static sluice_status run_ends(checking *c, sluice_error *err)
{
    uint64_t hash = 0, next;
    size_t next_missing = 0;
    wk_place place;

    if (!c->missing.is_known)
        PF_TRY(wk_lookup_follow(c->lookup_base, c->stream, c->exact ? c->lookup_load : NULL, c->exact, err));
    for (;;) {
        bool any = false;
        PF_TRY(skip_confirmed(c, &next_missing, &any, &hash, err));
        if (!any)
            break;
        c->places.count = 0;
        PF_TRY(find_in(c->lookup_load, hash, c->exact, &c->places, err));
        if (!c->exact || c->places.count == 0)
            PF_TRY(find_in(c->lookup_base, hash, c->exact, &c->places, err));
        if (c->exact && c->places.count > 0) {
            PF_TRY(wk_stream_skip_hash(c->stream, hash, err));
            continue;
        }
        wk_group_clear(&c->group, c->exact);
        for (uint32_t i = 0; i < c->places.count; i++)
            PF_TRY(wk_group_add(&c->group, &c->places.items[i], &c->node_plan, err));
        while (wk_stream_peek(c->stream, &next) && next == hash) {
            uint32_t member;
            PF_TRY(wk_stream_next(c->stream, &place, err));
            PF_TRY(find_member(c, &place, &c->probe->plan, &member, err));
            if (member == UINT32_MAX)
                PF_TRY(c->probe->rule == WK_RULE_STRANDED ? report(c, NULL, &place, err)
                                                          : report(c, &place, NULL, err));
        }
    }
    return SLUICE_OK;
}

/* Is it the id of a row that the load adds? The fragments that have ids, which are those of inputs that name their rows,
 * come in the order of the ids. */
static bool is_in_load(const checking *c, uint64_t id)
{
    const wk_side *side = c->node_load;
    const wk_staged *items = c->run->catalogue->items;
    uint32_t low = 0, high = wk_side_count(side);

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        uint32_t named = middle;
        while (named < high && !items[wk_side_item(side, named)].add.first_row_given)
            named++;
        if (named < high && items[wk_side_item(side, named)].add.first_row <= id)
            low = named + 1;
        else
            high = middle;
    }
    if (low == 0)
        return false;
    const st_edit_add *add = &items[wk_side_item(side, low - 1)].add;
    return add->first_row_given && id - add->first_row < add->fragment.rows &&
           !wk_side_is_dead(side, low - 1, id - add->first_row);
}

/* Ends and keys that are row ids: of rows of the base, or of nodes of the load alone. */
static sluice_status run_row_ids(checking *c, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t hash, next;

    if (c->probe->node_named)
        PF_TRY(wk_side_of_load(c->run->volume, c->probe->node, c->run->catalogue, &c->node_load, err));
    PF_TRY(st_table_reader_get(c->run->base, c->probe->node->table, &reader, err));
    while (wk_stream_peek(c->stream, &hash)) {
        bool found = false, first = true;
        wk_place stored = {.side = c->base};
        while (wk_stream_peek(c->stream, &next) && next == hash) {
            wk_place place;
            PF_TRY(wk_stream_next(c->stream, &place, err));
            if ((c->probe->node_named || !c->probe->node_alone) && (first || !c->exact)) {
                wk_key key;
                PF_TRY(wk_side_key(place.side, &c->probe->plan, place.fragment, place.position, &key, err));
                if (c->probe->node_named)
                    found = is_in_load(c, ((const uint64_t *)key.columns[0]->values)[key.row]);
                else
                    PF_TRY(st_table_find_key(reader, key.columns, key.count, key.row, &found, &stored.fragment,
                                             &stored.position, err));
                if (found && c->probe->removed && !c->probe->node_named)
                    found = !st_row_set_contains(c->probe->removed, wk_row_code(stored.fragment, stored.position));
                first = false;
            }
            if (c->probe->rule == WK_RULE_DELETE ? found : !found)
                PF_TRY(report(c, &place, found ? &stored : NULL, err));
        }
    }
    return SLUICE_OK;
}

/* Counts one more edge of the node that `place` names; *ret_count is how many there are now. */
static sluice_status count_one(checking *c, const wk_place *place, uint64_t *ret_count, sluice_error *err)
{
    uint32_t member;

    PF_TRY(find_member(c, place, &c->probe->plan, &member, err));
    if (member == UINT32_MAX) {
        PF_TRY(wk_group_add(&c->group, place, &c->probe->plan, err));
        member = c->group.members.count - 1;
    }
    *ret_count = ++c->group.counts[member];
    return SLUICE_OK;
}

static sluice_status run_counts(checking *c, sluice_error *err)
{
    uint64_t hash, next, count = 0;
    wk_place place;

    while (wk_stream_peek(c->stream, &hash)) {
        c->places.count = 0;
        PF_TRY(find_in(c->lookup_base, hash, false, &c->places, err));
        wk_group_clear(&c->group, c->exact);
        for (uint32_t i = 0; i < c->places.count; i++)
            PF_TRY(count_one(c, &c->places.items[i], &count, err));
        while (wk_stream_peek(c->stream, &next) && next == hash) {
            PF_TRY(wk_stream_next(c->stream, &place, err));
            PF_TRY(count_one(c, &place, &count, err));
            if (count > c->probe->limit)
                PF_TRY(report(c, &place, NULL, err));
        }
        if (count <= c->probe->limit) /* different keys would have fewer still */
            wk_deferred_forget_class(&c->deferred);
    }
    return SLUICE_OK;
}

static sluice_status open_node_sides(checking *c, sluice_error *err)
{
    const st_type_def *node = c->probe->node;

    c->node_plan.use = ST_RUN_KEY;
    for (uint32_t i = 0; i < node->key_count; i++)
        c->node_plan.columns[c->node_plan.count++] = node->key[i];
    PF_TRY(side_of_load(c->run, node, &c->node_load, err));
    if (c->probe->node_alone)
        return SLUICE_OK;
    PF_TRY(side_of_base(c->run, node, &c->node_base, err));
    wk_side_hide(c->node_base, c->probe->removed);
    return SLUICE_OK;
}

static sluice_status open_nodes(checking *c, uint64_t expected, sluice_error *err)
{
    if (c->missing.is_known)
        expected = c->missing.hashes.count;
    PF_TRY(open_node_sides(c, err));
    PF_TRY(wk_lookup_open(c->node_load, ST_RUN_KEY, 0, c->run->range, expected, &c->lookup_load, err));
    if (!c->node_base)
        return SLUICE_OK;
    return wk_lookup_open(c->node_base, ST_RUN_KEY, 0, c->run->range, expected, &c->lookup_base, err);
}

static sluice_status check_ends(checking *c, uint64_t expected, sluice_error *err)
{
    bool there = false;

    PF_TRY(open_nodes(c, expected, err));
    if (c->missing.is_known)
        return run_ends(c, err);
    wk_ends ends = {.edges = c->load,
                    .end = &c->probe->plan,
                    .nodes = {c->node_load, c->node_base},
                    .key = &c->node_plan,
                    .by_text = !c->exact,
                    .range = c->run->range,
                    .pieces = expected / range_entries() + 1};
    PF_TRY(wk_ends_are_there(&ends, &there, err));
    return there ? SLUICE_OK : run_ends(c, err);
}

/* Edges of the base. Nodes without a key get other ids by a replacement: none of their edges finds them. */
static sluice_status check_stranded(checking *c, uint64_t expected, sluice_error *err)
{
    const wk_run_plan *plan = &c->probe->plan;

    PF_TRY(side_of_base(c->run, c->probe->type, &c->base, err));
    PF_TRY(wk_stream_open(c->base, plan->use, 0, c->run->range, &c->stream, err));
    if (c->probe->node->key_count > 0)
        PF_TRY(open_nodes(c, expected, err));
    return run_ends(c, err);
}

/* Of a repeated key, the first row is reported. */
static sluice_status check_delete(checking *c, uint64_t expected, sluice_error *err)
{
    wk_run_plan *joined = &c->joined_plan;
    uint64_t hash, next;
    uint32_t member;
    wk_place place;

    joined->use = c->probe->joined_use;
    joined->count = st_run_columns(c->probe->joined, joined->use, 0, joined->columns);
    if (joined->use == ST_RUN_KEY)
        *joined = c->probe->plan;
    PF_TRY(side_of_base(c->run, c->probe->joined, &c->base, err));
    if (c->probe->node)
        return run_row_ids(c, err);
    PF_TRY(wk_lookup_open(c->base, joined->use, 0, c->run->range, expected, &c->lookup_base, err));
    while (wk_stream_peek(c->stream, &hash)) {
        c->places.count = 0;
        PF_TRY(find_in(c->lookup_base, hash, false, &c->places, err));
        wk_group_clear(&c->group, c->exact);
        while (wk_stream_peek(c->stream, &next) && next == hash) {
            PF_TRY(wk_stream_next(c->stream, &place, err));
            PF_TRY(find_member(c, &place, &c->probe->plan, &member, err));
            if (member == UINT32_MAX)
                PF_TRY(wk_group_add(&c->group, &place, &c->probe->plan, err));
        }
        for (uint32_t i = 0; i < c->places.count; i++) {
            PF_TRY(find_member(c, &c->places.items[i], joined, &member, err));
            if (member != UINT32_MAX)
                PF_TRY(report(c, &c->group.members.items[member], &c->places.items[i], err));
        }
    }
    return SLUICE_OK;
}

static sluice_status report_joined(void *context, const wk_place *row, const wk_place *edge, sluice_error *err)
{
    return report(context, row, edge, err);
}

static sluice_status check_by_values(checking *c, uint64_t expected, sluice_error *err)
{
    wk_by_values join = {c->probe->given, c->stream, .reports_missing = c->probe->must_exist, .report = report_joined,
                         .context = c};

    PF_TRY(side_of_base(c->run, c->probe->type, &c->base, err));
    PF_TRY(wk_lookup_open(c->base, ST_RUN_FROM, 0, c->run->range, expected, &c->lookup_base, err));
    PF_TRY(st_table_reader_get(c->run->base, c->probe->type->table, &join.reader, err));
    join.lookup = c->lookup_base;
    return wk_join_by_values(&join, err);
}

/* Rows that are written anew give up their unique tuples for what the load says. */
static const st_row_set *find_hidden(const wk_catalogue *catalogue, const st_type_def *type)
{
    for (uint32_t i = 0; i < catalogue->hidden_count; i++)
        if (catalogue->hidden[i].table == type->table)
            return catalogue->hidden[i].rows;
    return NULL;
}

static sluice_status open_load(checking *c, sluice_error *err)
{
    const wk_probe *probe = c->probe;

    if (probe->rule == WK_RULE_ENDS || probe->rule == WK_RULE_COUNTS || /* edges never move */
        (probe->removed && probe->rule != WK_RULE_UNIQUE))
        PF_TRY(wk_side_of_added(c->run->volume, probe->type, c->run->catalogue, &c->load, err));
    else
        PF_TRY(wk_side_of_load(c->run->volume, probe->type, c->run->catalogue, &c->load, err));
    wk_side_set_spool(c->load, c->run->spool);
    wk_side_except(c->load, c->run->except);
    return SLUICE_OK;
}

static sluice_status check(checking *c, sluice_error *err)
{
    const wk_probe *probe = c->probe;
    uint64_t expected = probe->entries / wk_probe_ranges(probe) + 1;

    if (probe->end_files.count > 0)
        PF_TRY(wk_scatter_join((wk_scatter){c->run->spool, c->run->plan}, probe->end_files, probe->node_files,
                               c->run->range, &c->missing, err));
    if (c->missing.is_known && c->missing.hashes.count == 0)
        return SLUICE_OK;
    if (!probe->of_names)
        PF_TRY(wk_run_is_exact(st_snapshot_view(c->run->base)->schema, probe->type, &probe->plan, &c->exact, err));
    if (probe->rule == WK_RULE_STRANDED)
        return check_stranded(c, expected, err);
    PF_TRY(open_load(c, err));
    PF_TRY(wk_stream_open(c->load, probe->plan.use, probe->plan.unique, c->run->range, &c->stream, err));
    if (!wk_stream_peek(c->stream, &(uint64_t){0})) /* such as the endpoints of a load that only updates edges */
        return SLUICE_OK;
    if (probe->given)
        return check_by_values(c, expected, err);
    if (probe->last_counts) {
        PF_ASSERT(probe->alone);
        PF_TRY(wk_stream_open(c->load, probe->plan.use, probe->plan.unique, c->run->range, &c->behind, err));
        return run_last(c, err);
    }
    if (probe->rule == WK_RULE_DELETE)
        return check_delete(c, expected, err);
    if (probe->rule == WK_RULE_ENDS || (probe->must_exist && probe->node))
        return wk_type_has_key(probe->node) ? check_ends(c, expected, err) : run_row_ids(c, err);
    if (!probe->alone) {
        PF_TRY(side_of_base(c->run, probe->type, &c->base, err));
        if (probe->rule == WK_RULE_UNIQUE)
            wk_side_hide(c->base, c->run->hidden ? c->run->hidden : find_hidden(c->run->catalogue, probe->type));
        else
            wk_side_hide(c->base, probe->removed);
        PF_TRY(wk_lookup_open(c->base, probe->plan.use, probe->plan.unique, c->run->range, expected, &c->lookup_base,
                              err));
    }
    if (probe->must_exist) {
        c->node_plan = probe->plan;
        return run_ends(c, err);
    }
    return probe->rule == WK_RULE_COUNTS ? run_counts(c, err) : run_new(c, err);
}

static void free_checking(checking *c)
{
    wk_group_free(&c->group);
    wk_deferred_free(&c->deferred);
    free(c->waiting.items);
    free(c->missing.hashes.items);
    wk_places_free(&c->places);
    free(c->same);
    wk_lookup_close(c->lookup_load);
    wk_lookup_close(c->lookup_base);
    wk_stream_close(c->stream);
    wk_stream_close(c->behind);
    wk_side_close(c->load);
    wk_side_close(c->base);
    wk_side_close(c->node_load);
    wk_side_close(c->node_base);
}

sluice_status wk_probe_check(const wk_probe_run *run, sluice_error *err)
{
    checking c = {.run = run,
                  .probe = run->probe,
                  .deferred = {.ranges = wk_probe_ranges(run->probe), .start = run->range.low},
                  .capacity = wk_deferred_capacity()};

    if (!pf_test_without("deferred-keys"))
        c.group.deferred = &c.deferred;
    sluice_status status = check(&c, err);
    if (status == SLUICE_OK)
        status = confirm_waiting(&c, err);
    free_checking(&c);
    if (!c.has_collision)
        return status;
    c = (checking){.run = run, .probe = run->probe, .passed_over = c.delivered};
    status = check(&c, err);
    free_checking(&c);
    return status;
}

static sluice_status scatter_keys(checking *c, uint32_t file, sluice_error *err)
{
    const wk_scatter scatter = {c->run->spool, c->run->plan};
    const wk_probe *probe = c->probe;

    if (file - probe->node_files.first < probe->node_files.count) {
        PF_TRY(open_node_sides(c, err));
        return wk_scatter_write(scatter, probe->node_files, file, (wk_side *[]){c->node_load, c->node_base},
                                &c->node_plan, err);
    }
    PF_TRY(probe->rule == WK_RULE_STRANDED ? side_of_base(c->run, probe->type, &c->base, err) : open_load(c, err));
    return wk_scatter_write(scatter, probe->end_files, file, (wk_side *[]){c->base ? c->base : c->load, NULL},
                            &probe->plan, err);
}

sluice_status wk_probe_scatter(const wk_probe_run *run, uint32_t file, sluice_error *err)
{
    checking c = {.run = run, .probe = run->probe};
    const sluice_status status = scatter_keys(&c, file, err);

    free_checking(&c);
    return status;
}
