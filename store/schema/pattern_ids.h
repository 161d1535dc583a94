/*
 * The `_id` of an element that MERGE creates. It records the pattern, so that a merge of branches can recognize twins
 * (adapters/merge/twins/merge_twins.h). Keys stay random: a node that was renamed or deleted never passes its key on to another.
 *
 * A **term** is the hash of one label, relationship type or property of a pattern. A row still matches its pattern if some
 * of its own terms have a sum with the fingerprint of its id.
 *
 * | element                                      | bits 62 to 31: the fingerprint of           | bits 30 to 0                 |
 * |----------------------------------------------|---------------------------------------------|------------------------------|
 * | a lone node; a relationship of bound nodes   | its terms                                   | 0, undirected, then random   |
 * | a **link**: a relationship with a new node   | its terms, and those of its new endpoints   | mark, links, position, ends  |
 * | a new node of a path                         | random                                      | random                       |
 *
 * The lowest bit of a link's mark is clear if its pattern has no direction.
 *
 * A sync or an overwrite gives one of several relationships between two nodes a **parallel** id. Bits 30 to 14 have a mark, and the
 * others are random. Its values identify it, so only an equal relationship is its twin.
 *
 * An id is **partial** if its MERGE has more parts than the ids can connect: a relationship of bound nodes within a longer
 * path, and the links of such a path. The random bits of the former begin with a mark. In the mark of the latter, the second
 * bit is clear. This is a stored format.
 */
#ifndef STORE_SCHEMA_PATTERN_IDS_H
#define STORE_SCHEMA_PATTERN_IDS_H

#include "platform/digest.h"
#include "store/format/mix.h"

#define ST_PROPERTY_TWINS "_twins" /* hidden, list<int64>?: the rows that merges have fused with this one */

#define ST_LINKS_MAX     63u /* of a pattern; with more, they get random ids */
#define ST_LINK_MARK     UINT64_C(0x1B5A7)
#define ST_LINK_DIRECTED (UINT64_C(1) << 14) /* the lowest bit of the mark */
#define ST_LINK_COMPLETE (UINT64_C(1) << 15) /* the next: the id is not partial */

#define ST_PARALLEL_MASK (UINT64_C(0x1FFFF) << 14)

#define ST_ID_UNDIRECTED   (UINT64_C(1) << 29) /* the pattern matches a relationship in either direction */
#define ST_ID_PARTIAL_MASK (UINT64_C(0x1FF) << 20)
#define ST_ID_PARTIAL_MARK (UINT64_C(0x169) << 20)

typedef struct st_pattern_traits { /* of a relationship; zeroed for a node */
    bool undirected, partial;
} st_pattern_traits;

typedef struct st_pattern_link {
    uint32_t count, position; /* the pattern's links, and this one's number among them, from 0 */
    bool creates[2];          /* the start node, the end node */
} st_pattern_link;

/* `value` has the canonical bytes of a property (equality.h), and is empty for a label or relationship type. */
static inline uint64_t st_pattern_term(const char *name, size_t name_length, const void *value, size_t value_length)
{
    return st_mix(st_mix(pf_xxh64_of(name, name_length)) + (value_length ? pf_xxh64_of(value, value_length) : 0));
}

/* What a term, or a sum of terms, of a link's start node (0) or end node (1) adds to the link's sum. */
static inline uint64_t st_endpoint_term(uint64_t term, unsigned end)
{
    return term * (end ? UINT64_C(0x9E3779B97F4A7C15) : UINT64_C(0xC2B2AE3D27D4EB4F));
}

static inline uint64_t st_pattern_id(uint64_t sum, uint64_t random)
{
    return (uint64_t)(uint32_t)~sum << 31 | (random & (ST_ID_UNDIRECTED - 1));
}

/* Of a lone node, or a relationship of bound nodes. */
static inline uint64_t st_bound_id(uint64_t sum, uint64_t random, st_pattern_traits traits)
{
    if (traits.partial)
        random = (random & ~ST_ID_PARTIAL_MASK) | ST_ID_PARTIAL_MARK;
    else if ((random & ST_ID_PARTIAL_MASK) == ST_ID_PARTIAL_MARK)
        random ^= ST_ID_PARTIAL_MASK;
    return st_pattern_id(sum, random) | (traits.undirected ? ST_ID_UNDIRECTED : 0);
}

static inline uint64_t st_link_id(uint64_t sum, st_pattern_link link, st_pattern_traits traits)
{
    const uint64_t cleared = (traits.undirected ? ST_LINK_DIRECTED : 0) | (traits.partial ? ST_LINK_COMPLETE : 0);
    return st_pattern_id(sum, 0) | (ST_LINK_MARK << 14 ^ cleared) | link.count << 8 | link.position << 2 |
           (unsigned)link.creates[1] << 1 | (unsigned)link.creates[0];
}

/* It depends on the id's other bits, so consecutive ids do not have it together by chance. */
static inline uint64_t st_parallel_mark(uint64_t id)
{
    return (st_mix(id & ~ST_PARALLEL_MASK) & ST_PARALLEL_MASK) | UINT64_C(1) << 30;
}

static inline uint64_t st_parallel_id(uint64_t random)
{
    const uint64_t id = (uint64_t)(uint32_t)(random >> 14) << 31 | (random & 0x3FFF);
    return id | st_parallel_mark(id);
}

static inline bool st_id_is_parallel(uint64_t id)
{
    return (id & ST_PARALLEL_MASK) == st_parallel_mark(id);
}

static inline uint64_t st_link_without_traits(uint64_t id)
{
    return id | ST_LINK_DIRECTED | ST_LINK_COMPLETE;
}

static inline uint32_t st_id_fingerprint(uint64_t id) /* the low half of the sum */
{
    return ~(uint32_t)(id >> 31);
}

/* Both can be true of a random id. */
static inline bool st_id_may_have_pattern(uint64_t id)
{
    return !(id >> 30 & 1) && id >> 31 != 0 && id >> 63 == 0;
}

static inline bool st_id_may_be_link(uint64_t id, st_pattern_link *ret_link)
{
    *ret_link = (st_pattern_link){id >> 8 & ST_LINKS_MAX, id >> 2 & ST_LINKS_MAX, {id & 1, id >> 1 & 1}};
    return (st_link_without_traits(id) >> 14 & 0x1FFFF) == ST_LINK_MARK && (id & 3) != 0;
}

static inline bool st_id_is_undirected(uint64_t id) /* of a relationship, if it has a pattern */
{
    return st_id_may_be_link(id, &(st_pattern_link){0}) ? !(id & ST_LINK_DIRECTED)
                                                        : st_id_may_have_pattern(id) && (id & ST_ID_UNDIRECTED) != 0;
}

static inline bool st_id_is_partial(uint64_t id) /* likewise */
{
    return st_id_may_be_link(id, &(st_pattern_link){0}) ? !(id & ST_LINK_COMPLETE)
                                                        : (id & ST_ID_PARTIAL_MASK) == ST_ID_PARTIAL_MARK;
}

#endif
