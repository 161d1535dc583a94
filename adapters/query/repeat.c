/*
 * Reproducing the outcome of statements that are already committed (adapters/query/statement.h).
 *
 * A commit does not store rows. Its statements run again on the state before it: nothing that they read had changed by
 * then. Their hidden keys and random numbers follow from a seed, and a lone statement's clock is its commit's minted time.
 * The clocks of a transaction are kept with its commit (replay.c).
 *
 * That run can still differ: by another query plan, or a commit that has not kept its clocks or is of an older release.
 * So the last bytes of the commit's id are a checksum of the outcome, and rows count as the commit's only if they match it.
 */
#include "adapters/query/statement.h"
#include "coord/stages/commit_outcome.h"
#include "platform/bytes.h"
#include <inttypes.h>

#define CHECKSUM_AT 12u /* leaves 42 random bits for each millisecond */

pf_id ad_seed_of(st_graph *handle, uint64_t incarnation, const pf_id *operation, uint64_t content)
{
    pf_id parts[3] = {*st_graph_id(handle), *operation}, seed;
    pf_put_u64(parts[2].bytes, incarnation);
    pf_put_u64(parts[2].bytes + 8, content);
    const pf_xxh128 hash = pf_xxh128_of(parts, sizeof parts);
    memcpy(&seed, &hash, sizeof seed);
    return seed;
}

uint64_t ad_chain(uint64_t digest, uint64_t next)
{
    const uint64_t words[2] = {digest, next};
    return pf_xxh64_of(words, sizeof words);
}

/* A transaction of one statement is the same request as that statement alone, so it has the same digest. */
uint64_t ad_digest_add(uint64_t digest, uint64_t outcome)
{
    return outcome + (digest ? ad_chain(digest, 0) : 0);
}

void ad_checksum_put(pf_id *commit, uint64_t digest)
{
    pf_put_u32(commit->bytes + CHECKSUM_AT, (uint32_t)digest);
}

bool ad_checksum_matches(const pf_id *commit, uint64_t digest)
{
    return pf_get_u32(commit->bytes + CHECKSUM_AT) == (uint32_t)digest;
}

st_reach ad_place_before(const co_receipt *receipt)
{
    return receipt->index > 0 ? (st_reach){receipt->incarnation, receipt->generation, receipt->index - 1}
                              : (st_reach){receipt->incarnation, receipt->generation - 1, ST_INDEX_LAST};
}

sluice_status ad_clock_of(st_graph *handle, const co_receipt *receipt, int64_t *ret_clock_us, sluice_error *err)
{
    return co_commit_origin(handle, receipt, &(pf_id){0}, ret_clock_us, err);
}

sluice_status ad_find_commit(st_graph *handle, uint64_t incarnation, const pf_id *operation, co_receipt *ret_receipt,
                             sluice_error *err)
{
    st_log *log = NULL;
    st_receipt stored;
    bool found = false;
    PF_TRY(co_peek_receipt(handle, incarnation, operation, &log, &found, &stored, err));
    *ret_receipt = (co_receipt){.committed = found,
                                .acknowledged = stored.generation <= st_log_end(log).acknowledged,
                                .commit = stored.commit,
                                .operation = *operation,
                                .incarnation = incarnation,
                                .generation = stored.generation,
                                .index = stored.index};
    return SLUICE_OK;
}

sluice_status ad_fail_rows_lost(const co_receipt *receipt, sluice_error *err)
{
    pf_error_clear(err);
    pf_fail(err, SLUICE_ALREADY_EXISTS,
            "the operation is committed, but the rows that it returned cannot be reproduced");
    pf_details(err, "{\"rows_lost\":true}");
    pf_hint(err, "do not write it again; discard any rows of this attempt, and read the stored values instead");
    co_write_stands(receipt, err);
    return SLUICE_ALREADY_EXISTS;
}

sluice_status ad_fail_only_rows_lost(const co_receipt *receipt, sluice_error *err)
{
    const sluice_status status = ad_fail_rows_lost(receipt, err);
    pf_details(err,
               "{\"rows_lost\":true,\"receipt\":{\"generation\":%" PRIu64 ",\"index\":%" PRIu32 ",\"time_us\":%" PRId64
               ",\"inserted\":%" PRIu64 ",\"updated\":%" PRIu64 ",\"deleted\":%" PRIu64 "}}",
               receipt->generation, receipt->index, receipt->time_us, receipt->inserted, receipt->updated,
               receipt->deleted);
    return status;
}

void ad_withhold_rows(co_query_result *result, const co_receipt *receipt)
{
    pf_buffer_free(&result->outcome.rows);
    result->outcome.summary.receipt = *receipt;
    result->rows_lost = true;
}
