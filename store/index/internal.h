/*
 * What the files of the framework share.
 *
 * build.c      the table of kinds, digests of definitions, and making the bytes of a file
 * file.c       reading them
 * cache.c      the files that a handle keeps open
 * directory.c  storing, listing and checking files
 *
 * A file is its parts, each padded with zeros to ST_INDEX_PART_ALIGNMENT, and a footer:
 *
 *   per part     u64 rows, u64 bytes
 *   per block    XXH3-128 of each 64 KiB of each part
 *   trailer      "SLUICEI1", u64 parts, u64 blocks, the definition's digest, the fragment's footer digest, and
 *                XXH3-128 of the footer up to here
 */
#ifndef STORE_INDEX_INTERNAL_H
#define STORE_INDEX_INTERNAL_H

#include "store/fragment/ranged.h"
#include "store/index/files.h"

#define IX_MAGIC      "SLUICEI1"
#define IX_PART_ENTRY 16u

typedef struct ix_trailer {
    char magic[8];
    uint64_t parts, blocks;
    pf_xxh128 definition;
    pf_sha256 fragment;
    pf_xxh128 checksum;
} ix_trailer;
static_assert(sizeof(ix_trailer) == 88, "the trailer is stored as it is");

struct st_index_file {
    st_ranged map;
    uint8_t *built; /* the bytes, if they were built in memory and not mapped */
    st_index_part *parts;
    uint32_t part_count;
    const uint8_t *checksums;
    uint8_t *checked;      /* per block */
    uint32_t *last_groups; /* by part: where the last seek in its dictionary ended, as a hint for the next */
    bool damaged;
    uint32_t shares; /* owners beyond the first one */
    uint64_t inode;
    char path[ST_INDEX_PATH];
};

extern const st_index_methods *const ix_kinds[ST_INDEX_KINDS];

/* The footer digest of the fragment after which the file is named. */
static inline const pf_sha256 *ix_footer_of(const st_index *index, const st_fragment_info *fragment)
{
    return index->lender.name[0] ? &index->lender.footer : &fragment->footer;
}

typedef sluice_status ix_sink(void *context, const void *bytes, size_t length, sluice_error *err);
/* Passes the bytes of the file to `sink`, in order. */
sluice_status ix_build(const st_index *index, const st_fragment_info *fragment, ix_sink *sink, void *context,
                       sluice_error *err);

/* These check the footer: CORRUPT if it is damaged or belongs to another file. The first fetches a listed object on demand.
 * The second maps all of a file, and gives NOT_FOUND if there is none. */
sluice_status ix_file_open_listed(const st_index *index, const st_fragment_info *fragment, uint64_t bytes,
                                  st_index_file **ret_file, sluice_error *err);
sluice_status ix_file_map(const st_index *index, const st_fragment_info *fragment, st_index_file **ret_file,
                          sluice_error *err);
sluice_status ix_file_copy(const st_index *index, const st_fragment_info *fragment, const void *bytes, size_t length,
                           st_index_file **ret_file, sluice_error *err);

#endif
