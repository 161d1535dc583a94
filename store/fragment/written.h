/*
 * The total size of the fragment files that this process has written. By its growth, a caller learns without a system call
 * that a commit, or the compaction that came with it, may have left a large fragment.
 */
#ifndef STORE_FRAGMENT_WRITTEN_H
#define STORE_FRAGMENT_WRITTEN_H

#include <stdint.h>

typedef struct st_fragment_totals {
    uint64_t rows, bytes;
} st_fragment_totals;
st_fragment_totals st_fragments_written(void);

#endif
