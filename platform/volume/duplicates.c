/* See duplicates.h. */
#include "platform/volume/duplicates.h"
#include "platform/digest.h"
#include "platform/ids.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_BYTES 4096u
#define BLOCK_BITS  12u
#define BLOCKS_MAX  ((1u << BLOCK_BITS) - 1)
#define MARK_DIGITS 10u
#define HASH_MASK   0xfffffffu

static uint32_t hash_name(const char *name)
{
    return (uint32_t)pf_xxh64_of(name, strlen(name)) & HASH_MASK;
}

static uint64_t hash_with_table(uint64_t table, uint64_t hash)
{
    const uint64_t words[2] = {table, hash};
    return pf_xxh64_of(words, sizeof words) | 1;
}

bool pf_duplicate_name(const char *stem, const char *witness, uint64_t id_bytes, char *ret_name, size_t room)
{
    const uint64_t blocks = id_bytes / BLOCK_BYTES;
    const int length = snprintf(ret_name, room, "%s.%07x%03x.arrow", stem, (unsigned)hash_name(witness),
                                blocks < BLOCKS_MAX ? (unsigned)blocks : BLOCKS_MAX);
    return length > 0 && (size_t)length < room;
}

bool pf_duplicates_add(pf_duplicates *found, uint64_t table, bool is_fragment, const char *name, uint64_t bytes)
{
    if (strlen(name) <= PF_ID_TEXT)
        return true;
    const char *end = name + PF_ID_TEXT + strcspn(name + PF_ID_TEXT, ".-"); /* of "<attempt id>-<word>" */
    pf_listed_file file = {.stem = hash_with_table(table, pf_xxh64_of(name, (size_t)(end - name))), .bytes = bytes};
    if (is_fragment && *end == '.' && strspn(end + 1, "0123456789abcdef") == MARK_DIGITS) {
        const uint64_t mark = strtoull(end + 1, NULL, 16), id_bytes = (mark & BLOCKS_MAX) * BLOCK_BYTES;
        file.witness = hash_with_table(table, mark >> BLOCK_BITS);
        file.id_bytes = id_bytes < bytes ? id_bytes : bytes;
    }
    if (is_fragment && PF_ARRAY_PUSH(&found->fragments, NULL, hash_with_table(table, hash_name(name))) != SLUICE_OK)
        return false;
    return PF_ARRAY_PUSH(&found->files, NULL, file) == SLUICE_OK;
}

static int by_hash(const void *a, const void *b)
{
    const uint64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

/* A merged fragment precedes the other files of its stem. */
static int by_stem(const void *a, const void *b)
{
    const pf_listed_file *left = a, *right = b;
    return left->stem != right->stem ? by_hash(&left->stem, &right->stem) : by_hash(&right->witness, &left->witness);
}

static uint64_t sum_duplicates(pf_duplicates *found)
{
    uint64_t bytes = 0, duplicate_stem = 0;
    qsort(found->fragments.items, found->fragments.count, sizeof(uint64_t), by_hash);
    qsort(found->files.items, found->files.count, sizeof(pf_listed_file), by_stem);
    for (size_t i = 0; i < found->files.count; i++) {
        const pf_listed_file *file = &found->files.items[i];
        if (file->witness &&
            bsearch(&file->witness, found->fragments.items, found->fragments.count, sizeof(uint64_t), by_hash))
            duplicate_stem = file->stem;
        bytes += file->stem == duplicate_stem ? file->bytes : file->id_bytes;
    }
    return bytes;
}

uint64_t pf_duplicates_finish(pf_duplicates *found)
{
    const uint64_t bytes = found->fragments.count > 0 && found->files.count > 0 ? sum_duplicates(found) : 0;
    PF_ARRAY_FREE(&found->files);
    PF_ARRAY_FREE(&found->fragments);
    return bytes;
}
