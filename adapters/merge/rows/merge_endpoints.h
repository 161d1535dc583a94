/*
 * The identity of an edge's two endpoints, for merges that group the edges from one node to another.
 *
 * A hash of keys only finds candidates, since different keys can share one. The digest tells those apart in constant space.
 */
#ifndef ADAPTERS_MERGE_ROWS_MERGE_ENDPOINTS_H
#define ADAPTERS_MERGE_ROWS_MERGE_ENDPOINTS_H

#include "platform/digest.h"
#include "store/fragment/key.h"

/* `columns` begins with those of the two endpoints. The contents of `scratch` are replaced. */
static inline sluice_status mrg_digest_endpoints(const st_column *columns, uint64_t row, pf_buffer *scratch,
                                                 pf_sha256 *ret_digest, sluice_error *err)
{
    const st_column *const endpoints[] = {&columns[0], &columns[1]};
    const size_t length = st_key_bytes(endpoints, 2, row, NULL, 0);

    scratch->length = 0;
    PF_TRY(pf_buffer_reserve(scratch, length, err));
    scratch->length = st_key_bytes(endpoints, 2, row, scratch->data, length);
    *ret_digest = pf_sha256_of(scratch->data, scratch->length);
    return SLUICE_OK;
}

#endif
