/*
 * What a commit keeps for a retry of its statements (adapters/query/statement.h), as a document in its trailer
 * (store/state/trailer.h). Only a commit under a caller's operation id can be retried, so no other has one.
 */
#include "adapters/query/statement.h"
#include "adapters/registry.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/format/fields.h"
#include "store/state/trailer.h"

static const st_field replay_fields[] = {
    ST_FIELD_FORMAT(ST_REPLAY_FORMAT),
    ST_FIELD_U64(ad_replay, first, "first", .min = 1),
    ST_FIELD_ID(ad_replay, base, "base", .presence = ST_OPTIONAL),
    ST_FIELD_LIST(ad_replay, clocks_ns, clock_count, "clocks", .item = ST_AS_TIME, .presence = ST_OPTIONAL),
    {0},
};

uint64_t ad_hash_first(st_datum statements)
{
    const uint8_t *bytes = statements.bytes;
    size_t length = 0;
    for (unsigned part = 0; part < 2; part++) { /* the text, then the parameters */
        PF_ASSERT(statements.length - length >= 8 && pf_get_u64(bytes + length) <= statements.length - length - 8);
        length += 8 + (size_t)pf_get_u64(bytes + length);
    }
    return pf_xxh64_of(bytes, length) | 1;
}

sluice_status ad_replay_add_clock(ad_replay *replay, int64_t clock_ns, sluice_error *err)
{
    return PF_APPEND(replay->clocks_ns, replay->clock_count, err, clock_ns);
}

void ad_replay_free(ad_replay *replay)
{
    st_fields_free(replay_fields, replay);
    *replay = (ad_replay){0};
}

sluice_status ad_replay_attach(const ad_replay *replay, co_write *write, sluice_error *err)
{
    PF_ASSERT(write->delta.trailer.length == 0);
    return st_fields_encode(replay_fields, replay, &write->delta.trailer, err);
}

static sluice_status decode_replay(const st_record *record, const st_attachments *attachments, const st_commit *commit,
                                   ad_replay *replay, sluice_error *err)
{
    const void *bytes = NULL;
    size_t length = 0;
    replay->of_other_kind = strcmp(commit->kind, ad_query.kind) != 0;
    PF_TRY(st_trailer_find(record, attachments, commit, ST_REPLAY_PREFIX, &bytes, &length, err));
    return length > 0 ? st_fields_decode(replay_fields, bytes, length, replay, err) : SLUICE_OK;
}

sluice_status ad_replay_read(st_graph *handle, const co_receipt *receipt, ad_replay *replay, sluice_error *err)
{
    st_log *log = NULL;
    st_record record = {0};
    st_generation generation = {0};
    st_attachments attachments = {0};
    ad_replay_free(replay);
    PF_TRY(st_graph_log(handle, receipt->incarnation, &log, err));
    sluice_status status = st_log_read_lineage(log, receipt->generation, &record, err);
    if (status == SLUICE_NOT_FOUND) { /* gc has removed the record */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_GOTO(status, done, st_manifest_decode(&record, &generation, &attachments, err));
    status = receipt->index < generation.commit_count
                 ? decode_replay(&record, &attachments, &generation.commits[receipt->index], replay, err)
                 : pf_fail(err, SLUICE_CORRUPT, "a receipt names a commit that its generation does not have");
done:
    st_attachments_free(&attachments);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

bool ad_replay_is_of_another(const ad_replay *replay, uint64_t first)
{
    return replay->of_other_kind || (replay->first && replay->first != first);
}
