/*
 * The second step of an RDF import (rdf.h): from one partition of all runs to nodes and edges.
 *
 * A hash table finds the node of each key, and chains its values. Sorting a node's values then brings duplicates together, and
 * gives lists an order that does not depend on the input.
 *
 * The result of a task is a partition_summary, its blocks, and its sums.
 */
#include "ops/input/rdf/triples.h"

#define BLOCK_BYTES   ((size_t)256 << 10)
#define PENDING_BYTES ((size_t)4 << 20) /* of all streams together */
#define FEW_VALUES    24u               /* are sorted by insertion */
#define SCOPE_SUM (UINT64_C(1) << 63) /* plus a file: the digest of its blank nodes. Other sums count a term's shape */
/* Plus a hash of a blank node's label and its file's series: in how many parts it occurs, is a subject, and is an object. */
#define LABEL_SUM  (UINT64_C(1) << 62)
#define COUNT_BITS 21u /* of each of those numbers */

typedef struct node {
    const uint8_t *key; /* as bytes of a record */
    uint64_t position;  /* of its first triple as a subject, or else of its first mention */
    uint32_t last;      /* its last value, plus 1 */
    uint32_t count;     /* of its values */
    bool is_object;
} node;

typedef struct slot {
    uint32_t check, node; /* the latter plus 1; 0: free */
} slot;

typedef struct chained {
    const uint8_t *record;
    uint32_t run, previous; /* the latter as node.last */
} chained;

typedef struct sum {
    uint64_t subject, value;
} sum;

typedef struct output {
    pf_buffer records;
    rdf_block block;
} output;

typedef struct partition_summary {
    uint64_t nodes;
    uint64_t bare; /* of them: without labels and properties */
} partition_summary;

typedef struct grouper {
    const rdf_import *import;
    rdf_area pieces, records, slots, nodes, chains, values;
    output *outputs; /* per stream */
    /* Of the current task: */
    uint64_t slot_mask;
    uint32_t node_count, value_count;
    size_t pending;
    partition_summary summary;
    pf_buffer blocks;
    PF_ARRAY(sum) sums;
    pf_number_map sum_positions;
} grouper;

/* ---- gathering ---- */

static sluice_status read_partition(grouper *g, uint32_t partition, sluice_error *err)
{
    const rdf_import *import = g->import;
    uint64_t bytes = 0, keys = 0, values = 0, slots = 16;

    PF_TRY(rdf_area_reserve(&g->pieces, (uint64_t)import->range_count * sizeof(rdf_piece), err));
    rdf_piece *pieces = g->pieces.bytes;
    for (uint32_t i = 0; i < import->range_count; i++) {
        const rdf_extent entry = {import->runs[i].table + partition * sizeof *pieces, sizeof *pieces};
        PF_TRY(rdf_read(import, RDF_RUNS, entry, &pieces[i], err));
        bytes += pieces[i].extent.length;
        keys += pieces[i].keys;
        values += pieces[i].values;
    }
    if (keys >= UINT32_MAX || values >= UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a few resources have over 4 billion triples");
    while (slots <= keys + keys / 4)
        slots *= 2;
    g->slot_mask = slots - 1;
    PF_TRY(rdf_area_reserve(&g->records, bytes, err));
    PF_TRY(rdf_area_reserve(&g->slots, slots * sizeof(slot), err));
    PF_TRY(rdf_area_reserve(&g->nodes, keys * sizeof(node), err));
    PF_TRY(rdf_area_reserve(&g->chains, values * sizeof(chained), err));
    memset(g->slots.bytes, 0, (size_t)slots * sizeof(slot));
    uint8_t *to = g->records.bytes;
    for (uint32_t i = 0; i < import->range_count; to += pieces[i++].extent.length)
        PF_TRY(rdf_read(import, RDF_RUNS, pieces[i].extent, to, err));
    return SLUICE_OK;
}

static inline st_datum key_of(const node *n)
{
    const uint8_t *at = n->key;
    return rdf_take_bytes(&at);
}

/* Takes a key, and finds or adds its node. */
static inline node *take_node(grouper *g, const uint8_t **at, uint64_t position)
{
    const uint8_t *start = *at;
    const st_datum key = rdf_take_bytes(at);
    const uint64_t hash = pf_xxh64_of(key.bytes, key.length);
    node *nodes = g->nodes.bytes;

    for (uint64_t i = hash;; i++) {
        slot *s = (slot *)g->slots.bytes + (i & g->slot_mask);
        if (s->node == 0) {
            nodes[g->node_count++] = (node){start, .position = position};
            *s = (slot){(uint32_t)(hash >> 32), g->node_count};
            return &nodes[s->node - 1];
        }
        if (s->check == hash >> 32 && rdf_same_bytes(key, key_of(&nodes[s->node - 1])))
            return &nodes[s->node - 1];
    }
}

static void chain_values(grouper *g)
{
    const rdf_piece *pieces = g->pieces.bytes;
    const uint8_t *at = g->records.bytes;
    chained *chains = g->chains.bytes;
    node *subject = NULL;

    for (uint32_t run = 0; run < g->import->range_count; run++)
        for (const uint8_t *end = at + pieces[run].extent.length; at < end;) {
            const uint8_t *record = at++;
            const uint64_t position = g->import->runs[run].base + st_varint_take(&at);
            if (*record == RDF_MENTION) {
                take_node(g, &at, position)->is_object = true;
            } else if (*record == RDF_SUBJECT) {
                subject = take_node(g, &at, position);
                subject->position = subject->count ? subject->position : position;
            } else {
                PF_ALWAYS(subject);
                chains[g->value_count++] = (chained){record, run, subject->last};
                subject->last = g->value_count;
                subject->count++;
                at += sizeof(uint64_t);
                (void)rdf_take_bytes(&at);
            }
        }
}

/* ---- the values of one node ---- */

static void list_values(const grouper *g, const node *n, rdf_value *values)
{
    const chained *chains = g->chains.bytes;
    rdf_value *to = values + n->count;

    for (uint32_t i = n->last; i > 0; i = chains[i - 1].previous) {
        const uint8_t *at = chains[i - 1].record;
        uint64_t term;
        to--;
        to->kind = (rdf_kind)*at++;
        to->position = g->import->runs[chains[i - 1].run].base + st_varint_take(&at);
        memcpy(&term, at, sizeof term);
        at += sizeof term;
        to->term = (uint32_t)pf_number_map_find(&g->import->by_hash, term);
        to->datum = rdf_take_bytes(&at);
    }
}

static void sort_by_insertion(rdf_value *values, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        const rdf_value value = values[i];
        size_t at = i;
        for (; at > 0 && values[at - 1].term >= value.term; at--) {
            if (values[at - 1].term == value.term && rdf_compare_values(&values[at - 1], &value) <= 0)
                break;
            values[at] = values[at - 1];
        }
        values[at] = value;
    }
}

/* Returns how many differ. Of equal ones, the first position remains. */
static size_t sort_distinct(rdf_value *values, size_t count)
{
    size_t kept = 0;

    if (count <= FEW_VALUES)
        sort_by_insertion(values, count);
    else
        pf_items_sort(values, count, sizeof *values, rdf_compare_values);
    for (size_t i = 0; i < count; i++) {
        rdf_value *last = kept ? &values[kept - 1] : NULL;
        if (!last || last->term != values[i].term || last->kind != values[i].kind ||
            !rdf_same_bytes(last->datum, values[i].datum))
            values[kept++] = values[i];
        else if (values[i].position < last->position)
            last->position = values[i].position;
    }
    return kept;
}

/* Sums wrap around. */
static sluice_status add_to_sum(grouper *g, uint64_t subject, uint64_t value, sluice_error *err)
{
    const size_t at = pf_number_map_find(&g->sum_positions, subject);

    if (at != PF_NO_POSITION) {
        g->sums.items[at].value += value;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARRAY_PUSH(&g->sums, err, (sum){subject, value}));
    return pf_number_map_add(&g->sum_positions, subject, g->sums.count - 1, err);
}

/* Without the number of a blank node's file, which depends on the other inputs. */
static uint64_t hash_part(st_datum bytes, bool is_blank)
{
    const size_t skipped = is_blank ? RDF_BLANK_HEAD : 0;
    return pf_xxh64_of((const char *)bytes.bytes + skipped, bytes.length - skipped);
}

static sluice_status digest_blank_nodes(grouper *g, st_datum key, const rdf_value *values, size_t count,
                                        sluice_error *err)
{
    for (const rdf_value *value = values; value < values + count; value++) {
        const bool has_blank_object = value->kind == RDF_RESOURCE && rdf_is_blank(value->datum);
        if (!has_blank_object && !rdf_is_blank(key))
            continue;
        const uint64_t parts[] = {hash_part(key, rdf_is_blank(key)), g->import->terms.items[value->term].hash,
                                  value->kind, hash_part(value->datum, has_blank_object)};
        PF_TRY(add_to_sum(g, SCOPE_SUM + rdf_file_of_blank(has_blank_object ? value->datum : key),
                          pf_xxh64_of(parts, sizeof parts), err));
    }
    return SLUICE_OK;
}

static sluice_status count_label(grouper *g, const node *n, sluice_error *err)
{
    const st_datum key = key_of(n);

    if (!rdf_is_blank(key) || !g->import->files[rdf_file_of_blank(key)].is_part)
        return SLUICE_OK;
    const uint64_t hash = st_mix(hash_part(key, true) + g->import->files[rdf_file_of_blank(key)].series);
    const uint64_t is_subject = n->count > 0, is_object = n->is_object;
    return add_to_sum(g, LABEL_SUM + hash % LABEL_SUM, 1 + (is_subject << COUNT_BITS) + (is_object << 2 * COUNT_BITS),
                      err);
}

/* ---- rows ---- */

static sluice_status flush_output(grouper *g, output *out, sluice_error *err)
{
    g->pending -= out->records.length;
    out->block.stream = (uint32_t)(out - g->outputs);
    return rdf_flush_block(g->import, &out->records, &out->block, &g->blocks, err);
}

/* Many streams would each keep the memory of their largest block. */
static sluice_status flush_outputs(grouper *g, sluice_error *err)
{
    for (output *out = g->outputs; out < g->outputs + g->import->streams.count; out++) {
        PF_TRY(flush_output(g, out, err));
        if (out->records.capacity > 2 * PENDING_BYTES / g->import->streams.count)
            pf_buffer_free(&out->records);
    }
    return SLUICE_OK;
}

static inline sluice_status end_record(grouper *g, output *out, const uint8_t *end, sluice_error *err)
{
    const size_t length = (size_t)(end - out->records.data);

    g->pending += length - out->records.length;
    out->records.length = length;
    out->block.records++;
    if (length >= BLOCK_BYTES)
        return flush_output(g, out, err);
    return g->pending < PENDING_BYTES ? SLUICE_OK : flush_outputs(g, err);
}

static sluice_status put_edges(grouper *g, st_datum key, const rdf_value *edges, size_t count, sluice_error *err)
{
    const output *last = NULL;

    for (const rdf_value *edge = edges; edge < edges + count; edge++) {
        output *out = &g->outputs[g->import->terms.items[edge->term].stream];
        PF_TRY(rdf_reserve(&out->records, key.length + edge->datum.length, err));
        uint8_t *at = st_varint_put(out->records.data + out->records.length, edge->position);
        at = out == last && out->block.records > 0 ? st_varint_put(at, 0) : rdf_put_bytes(at, key);
        PF_TRY(end_record(g, out, rdf_put_bytes(st_varint_put(at, edge->term), edge->datum), err));
        last = out;
    }
    return SLUICE_OK;
}

static bool is_bare(const rdf_import *import, const rdf_value *values, size_t count)
{
    return count == 0 || (count == 1 && strcmp(import->terms.items[values->term].text + 1, RDF_FULL_IRI) == 0);
}

static sluice_status is_stored(const rdf_import *import, st_datum key, bool *ret_stored, sluice_error *err)
{
    *ret_stored = false;
    if (!import->stored_keys || rdf_is_blank(key))
        return SLUICE_OK;
    PF_TRY(imp_key_set(import->job, &(wk_cell){WK_CELL_STRING, key.bytes, key.length}, ST_STRING, err));
    *ret_stored = imp_key_find(import->job, import->stored_keys) != NULL;
    return SLUICE_OK;
}

/* A resource without labels and properties is only an endpoint, which an insert need not add again. */
static sluice_status put_node(grouper *g, const node *n, const rdf_value *values, size_t count, sluice_error *err)
{
    const st_datum key = key_of(n);
    const bool bare = is_bare(g->import, values, count);
    size_t bytes = key.length;
    bool stored = false;

    if (bare)
        PF_TRY(is_stored(g->import, key, &stored, err));
    if (stored)
        return SLUICE_OK;
    g->summary.nodes++;
    g->summary.bare += bare;
    for (size_t i = 0; i < count; i++)
        bytes += values[i].datum.length + 2 * RDF_NUMBER_MAX;
    for (size_t i = 0; i < count;) {
        const uint64_t term = values[i].term;
        unsigned shape;
        i += rdf_take_shape(values + i, count - i, &shape);
        PF_TRY(add_to_sum(g, term * RDF_SHAPES + shape, 1, err));
    }
    PF_TRY(rdf_reserve(&g->outputs->records, bytes, err));
    uint8_t *at = g->outputs->records.data + g->outputs->records.length;
    return end_record(g, g->outputs, rdf_put_node(at, n->position, key, values, count), err);
}

static sluice_status put_resource(grouper *g, const node *n, sluice_error *err)
{
    PF_TRY(rdf_area_reserve(&g->values, ((uint64_t)n->count + FEW_VALUES) * sizeof(rdf_value), err));
    rdf_value *values = g->values.bytes;
    list_values(g, n, values);
    const size_t count = sort_distinct(values, n->count);
    size_t own = 0; /* the terms of relationships sort last */
    while (own < count && values[own].kind != RDF_RESOURCE)
        own++;
    PF_TRY(digest_blank_nodes(g, key_of(n), values, count, err));
    PF_TRY(count_label(g, n, err));
    PF_TRY(put_node(g, n, values, own, err));
    return put_edges(g, key_of(n), values + own, count - own, err);
}

/* ---- tasks ---- */

static sluice_status group_partition(const rdf_import *import, void *state, uint32_t task, pf_buffer *result,
                                     uint64_t *ret_triples, sluice_error *err)
{
    grouper *g = state;

    g->import = import;
    if (!g->outputs)
        PF_TRY(PF_NEW(g->outputs, import->streams.count, err));
    for (output *out = g->outputs; out < g->outputs + import->streams.count; out++) /* the last task may have failed */
        out->records.length = out->block.records = 0;
    g->pending = g->blocks.length = g->sums.count = g->node_count = g->value_count = 0;
    g->summary = (partition_summary){0};
    pf_number_map_clear(&g->sum_positions);
    PF_TRY(read_partition(g, task, err));
    chain_values(g);
    for (uint32_t i = 0; i < g->node_count; i++)
        PF_TRY(put_resource(g, (const node *)g->nodes.bytes + i, err));
    PF_TRY(flush_outputs(g, err));
    *ret_triples = g->value_count;
    PF_TRY(co_put(result, &g->summary, sizeof g->summary, err));
    PF_TRY(co_put(result, g->blocks.data, g->blocks.length, err));
    return co_put(result, g->sums.items, g->sums.count * sizeof *g->sums.items, err);
}

static void release_grouper(const rdf_import *import, void *state)
{
    grouper *g = state;
    rdf_area *areas[] = {&g->pieces, &g->records, &g->slots, &g->nodes, &g->chains, &g->values};

    for (size_t i = 0; i < sizeof areas / sizeof *areas; i++)
        rdf_area_free(areas[i]);
    for (size_t i = 0; g->outputs && i < import->streams.count; i++)
        pf_buffer_free(&g->outputs[i].records);
    free(g->outputs);
    pf_buffer_free(&g->blocks);
    free(g->sums.items);
    pf_number_map_free(&g->sum_positions);
}

/* Files that number their blank nodes share labels too, but each of them uses a label in the same ways. */
static sluice_status collect_label(rdf_import *import, sum part, sluice_error *err)
{
    const uint64_t mask = (UINT64_C(1) << COUNT_BITS) - 1;
    const size_t at = pf_number_map_find(&import->label_positions, part.subject);

    if (at == PF_NO_POSITION) {
        PF_TRY(pf_number_map_add(&import->label_positions, part.subject, import->label_counts.count, err));
        PF_TRY(PF_ARRAY_PUSH(&import->label_counts, err, part.value));
    } else {
        part.value = import->label_counts.items[at] += part.value;
    }
    const uint64_t parts = part.value & mask, subjects = part.value >> COUNT_BITS & mask;
    const uint64_t objects = part.value >> 2 * COUNT_BITS;
    import->has_cut_blank_node |= (subjects > 0 && subjects < parts) || (objects > 0 && objects < parts);
    return SLUICE_OK;
}

static void find_parts(rdf_import *import)
{
    const imp_job *job = import->job;

    for (uint32_t i = 0; i < job->table_count; i++) {
        rdf_file *file = &import->files[i];
        file->series = 0;
        for (const char *at = job->tables[i].given.path; *at; at++)
            if (*at < '0' || *at > '9')
                file->series = st_mix(file->series + (uint8_t)*at);
        if (i > 0 && file[-1].series == file->series)
            file->is_part = file[-1].is_part = true;
    }
}

static sluice_status collect_partition(rdf_import *import, uint32_t task, co_result *result, sluice_error *err)
{
    partition_summary summary;

    (void)task;
    co_take_copy(result, &summary, sizeof summary);
    const co_result blocks = co_take(result), sums = co_take(result);
    if (!import->shapes) /* only now, so that the workers do not inherit it */
        PF_TRY(PF_NEW(import->shapes, import->terms.count, err));
    import->nodes += summary.nodes;
    import->job->missing_nodes += summary.bare;
    for (size_t at = 0; at < sums.length; at += sizeof(sum)) {
        sum part;
        memcpy(&part, sums.data + at, sizeof part);
        if (part.subject >= SCOPE_SUM)
            import->files[part.subject - SCOPE_SUM].digest += part.value;
        else if (part.subject >= LABEL_SUM)
            PF_TRY(collect_label(import, part, err));
        else
            import->shapes[part.subject / RDF_SHAPES][part.subject % RDF_SHAPES] += part.value;
    }
    return rdf_collect_blocks(import, blocks, 0, err);
}

sluice_status rdf_group(rdf_import *import, sluice_error *err)
{
    static const rdf_step step = {sizeof(grouper), group_partition, release_grouper, collect_partition};

    import->job->missing_nodes = 0;
    find_parts(import);
    const sluice_status status = rdf_step_run(import, &step, import->partitions, err);
    pf_number_map_free(&import->label_positions);
    PF_ARRAY_FREE(&import->label_counts);
    PF_TRY(status);
    pf_scratch_close(import->temporaries[RDF_RUNS]);
    import->temporaries[RDF_RUNS] = NULL;
    return SLUICE_OK;
}
