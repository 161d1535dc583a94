/* See duplicates.h. */
#include "platform/volume/duplicates.h"
#include "platform/digest.h"
#include "platform/ids.h"
#include "platform/number_map.h"
#include <stdlib.h>
#include <string.h>

#define BLOCK_BYTES 8192u
#define BLOCK_BITS  10u
#define BLOCKS_MAX  ((1u << BLOCK_BITS) - 1)
#define HASH_BITS   20u
#define HASH_MASK   ((1u << HASH_BITS) - 1)
#define MARK_DIGITS (PF_MARK_BYTES - 2)
#define TIME_CHARS  13u /* at the start of a UUIDv7 */

static const char digits[] = "0123456789abcdefghijklmnopqrstuv";

/* ---- marks ---- */

typedef struct name_facts {
    bool is_marked;
    uint32_t own, witness, origin; /* hashes */
    uint32_t id_bytes;
} name_facts;

static name_facts parse_name(const char *name)
{
    const uint32_t own = (uint32_t)pf_xxh64_of(name, strlen(name)) & HASH_MASK;
    const char *dot = strchr(name, '.');
    if (!dot || strspn(dot + 1, digits) != MARK_DIGITS)
        return (name_facts){.own = own, .origin = own};
    const uint64_t mark = strtoull(dot + 1, NULL, 32);
    return (name_facts){.is_marked = true,
                        .own = own,
                        .witness = (uint32_t)(mark >> (HASH_BITS + BLOCK_BITS)),
                        .origin = (uint32_t)(mark >> BLOCK_BITS) & HASH_MASK,
                        .id_bytes = (uint32_t)(mark & BLOCKS_MAX) * BLOCK_BYTES};
}

void pf_duplicate_mark(const char *first, const char *last, uint64_t id_bytes, char ret_mark[PF_MARK_BYTES])
{
    const uint64_t blocks = id_bytes / BLOCK_BYTES;
    uint64_t mark = ((uint64_t)parse_name(last).own << HASH_BITS | parse_name(first).origin) << BLOCK_BITS;
    mark |= blocks < BLOCKS_MAX ? blocks : BLOCKS_MAX;
    ret_mark[0] = '.';
    for (unsigned at = MARK_DIGITS; at > 0; at--, mark /= 32)
        ret_mark[at] = digits[mark % 32];
    ret_mark[MARK_DIGITS + 1] = '\0';
}

bool pf_has_duplicate_mark(const char *name)
{
    return parse_name(name).is_marked;
}

/* ---- listings ---- */

typedef struct pf_listed_file {
    uint64_t table, stem; /* the stem is hashed */
    uint64_t bytes;
    uint64_t counted_before; /* of older fragments, so not of those that the same write has added */
    name_facts name;
    char time[TIME_CHARS];
    bool is_fragment;
} pf_listed_file;

bool pf_duplicates_add(pf_duplicates *found, uint64_t table, bool is_fragment, const char *name, uint64_t bytes)
{
    if (strlen(name) <= PF_ID_TEXT)
        return true;
    const size_t length = PF_ID_TEXT + strcspn(name + PF_ID_TEXT, ".-"); /* of "<attempt id>-<word>" */
    pf_listed_file file = {.table = table,
                           .stem = pf_xxh64_of(name, length),
                           .bytes = bytes,
                           .name = parse_name(name),
                           .is_fragment = is_fragment};
    memcpy(file.time, name, TIME_CHARS);
    return PF_ARRAY_PUSH(found, NULL, file) == SLUICE_OK;
}

/* A fragment directly precedes the other files of its stem. */
static int by_table_and_time(const void *a, const void *b)
{
    const pf_listed_file *left = a, *right = b;
    int order = pf_compare_u64(&left->table, &right->table);
    order = order ? order : memcmp(left->time, right->time, TIME_CHARS);
    order = order ? order : pf_compare_u64(&left->stem, &right->stem);
    return order ? order : right->is_fragment - left->is_fragment;
}

/* Leaves only the fragments, oldest first, each with the bytes of its whole stem. */
static void combine_stems(pf_duplicates *found)
{
    size_t count = 0;
    PF_ARRAY_SORT(found, by_table_and_time);
    for (size_t i = 0; i < found->count; i++) {
        const pf_listed_file file = found->items[i];
        if (file.is_fragment)
            found->items[count++] = file;
        else if (count > 0 && found->items[count - 1].table == file.table && found->items[count - 1].stem == file.stem)
            found->items[count - 1].bytes += file.bytes;
    }
    found->count = count;
}

static uint64_t make_key(uint64_t table, uint32_t hash)
{
    const uint64_t words[2] = {table, hash};
    return pf_xxh64_of(words, sizeof words);
}

static bool note_first(pf_number_map *map, uint64_t key, size_t position)
{
    return pf_number_map_find(map, key) != PF_NO_POSITION || pf_number_map_add(map, key, position, NULL) == SLUICE_OK;
}

static uint64_t sum_duplicates(pf_duplicates *found, const pf_number_map *names, const pf_number_map *origins)
{
    uint64_t sum = 0, counted = 0;
    for (size_t i = 0; i < found->count; i++) {
        pf_listed_file *file = &found->items[i];
        const size_t oldest = pf_number_map_find(origins, make_key(file->table, file->name.origin));
        uint64_t exempt = file->name.id_bytes;
        const bool is_as_old = i > 0 && file[-1].table == file->table && !memcmp(file[-1].time, file->time, TIME_CHARS);
        file->counted_before = is_as_old ? file[-1].counted_before : counted;
        if (file->name.is_marked &&
            pf_number_map_find(names, make_key(file->table, file->name.witness)) != PF_NO_POSITION)
            exempt = file->bytes;
        else if (file->name.is_marked && oldest < i)
            exempt += file->counted_before - found->items[oldest].counted_before;
        exempt = exempt < file->bytes ? exempt : file->bytes;
        sum += exempt;
        counted += file->bytes - exempt;
    }
    return sum;
}

uint64_t pf_duplicates_finish(pf_duplicates *found)
{
    pf_number_map names = {0}, origins = {0};
    bool has_memory = true;
    combine_stems(found);
    for (size_t i = 0; i < found->count && has_memory; i++) {
        const pf_listed_file *file = &found->items[i];
        has_memory = note_first(&names, make_key(file->table, file->name.own), i) &&
                     note_first(&origins, make_key(file->table, file->name.origin), i);
    }
    const uint64_t bytes = sum_duplicates(found, &names, &origins);
    pf_number_map_free(&names);
    pf_number_map_free(&origins);
    PF_ARRAY_FREE(found);
    return bytes;
}
