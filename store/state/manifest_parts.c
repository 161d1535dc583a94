/*
 * Shared parts of manifests (manifest_parts.h).
 *
 * Skip pointers: generation n names, for k = 0, 1, 2, ..., the generation with the greatest number below n that 2^k
 * divides, with the digest of its record. They follow from the parent's alone, and lead to any ancestor in a number of
 * steps that grows with the logarithm of the distance.
 */
#include "store/state/manifest_parts.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

static sluice_status damaged(const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a manifest is damaged: %s", what);
}

const st_field st_commit_id_fields[] = {
    ST_FIELD_ID(st_commit, id, "id", .min = 1),
    ST_FIELD_ID(st_commit, operation, "operation", .presence = ST_NULLABLE),
    ST_FIELD_SHA256(st_commit, request, "request"),
    {0},
};

const st_field st_commit_origin_fields[] = {
    ST_FIELD_TEXT(st_commit, kind, "kind"),
    ST_FIELD_TEXT(st_commit, actor, "actor"),
    ST_FIELD_STRING(st_commit, message, "message", .presence = ST_NULLABLE, .max = ST_MESSAGE_MAX),
    ST_FIELD_TIME(st_commit, minted_us, "minted"),
    {0},
};

static const st_field reach_fields[] = {
    ST_FIELD_U64(st_reach, incarnation, "incarnation", .min = 1),
    ST_FIELD_U64(st_reach, generation, "generation", .min = 1),
    ST_FIELD_NUMBER(st_reach, index, "index"),
    {0},
};

static sluice_status check_ancestry(void *value, sluice_error *err)
{
    const st_commit *commit = value;
    if (pf_id_is_nil(&commit->parents[1]) == (commit->merged_count == 0))
        return SLUICE_OK;
    return damaged(commit->merged_count ? "an ancestry without a merge" : "a merge without its ancestry", err);
}

const st_field st_commit_effect_fields[] = {
    ST_FIELD_ID(st_commit, parents[1], "merged", .presence = ST_NULLABLE),
    ST_FIELD_LIST(st_commit, merged, merged_count, "ancestry", .fields = reach_fields, .presence = ST_OPTIONAL),
    ST_FIELD_CHECK(check_ancestry),
    ST_FIELD_ID(st_commit, epoch, "epoch", .presence = ST_NULLABLE),
    ST_FIELD_U64(st_commit, inserted, "inserted"),
    ST_FIELD_U64(st_commit, updated, "updated"),
    ST_FIELD_U64(st_commit, deleted, "deleted"),
    ST_FIELD_U64(st_commit, rejected, "rejected", .presence = ST_OPTIONAL),
    {0},
};

const st_field st_state_page_fields[] = {
    ST_FIELD_U64(st_state_page, incarnation, "incarnation"),
    ST_FIELD_U64(st_state_page, generation, "generation"),
    ST_FIELD_NUMBER(st_state_page, attachment, "attachment"),
    ST_FIELD_NUMBER(st_state_page, entries, "entries", .min = 1),
    ST_FIELD_SHA256(st_state_page, digest, "digest"),
    {0},
};

static const st_field attachment_fields[] = {
    ST_FIELD_NUMBER(st_attachment, offset, "offset"),
    ST_FIELD_NUMBER(st_attachment, length, "length"),
    ST_FIELD_XXH128(st_attachment, check, "check"),
    {0},
};

static sluice_status set_capacity(void *value, sluice_error *err)
{
    st_attachments *attachments = value;
    (void)err;
    attachments->capacity = attachments->count;
    return SLUICE_OK;
}

const st_field st_attachments_fields[] = {
    ST_FIELD_LIST(st_attachments, items, count, "attachments", .fields = attachment_fields),
    ST_FIELD_CHECK(set_capacity),
    {0},
};

const st_field st_skip_fields[] = {
    ST_FIELD_U64(st_skip, number, "number", .min = 1),
    ST_FIELD_SHA256(st_skip, digest, "digest"),
    {0},
};

uint64_t st_skip_number(uint64_t n, uint32_t k)
{
    return n == 0 || k > 63 ? 0 : (n - 1) >> k << k;
}

sluice_status st_skips_check(uint64_t number, const st_skip *skips, uint32_t count, sluice_error *err)
{
    for (uint32_t k = 0; k < count; k++)
        if (skips[k].number != st_skip_number(number, k))
            return damaged("a skip pointer", err);
    return st_skip_number(number, count) == 0 ? SLUICE_OK : damaged("too few skip pointers", err);
}

sluice_status st_skips_next(uint64_t number, const pf_sha256 *digest, const st_skip *skips, uint32_t count,
                            st_skip **ret_skips, uint32_t *ret_count, sluice_error *err)
{
    uint32_t wanted = 0;
    while (st_skip_number(number + 1, wanted) > 0)
        wanted++;
    st_skip *next = calloc(wanted + 1, sizeof(*next));
    if (!next)
        return pf_fail_memory(err);
    for (uint32_t k = 0; k < wanted; k++) {
        bool parent = st_skip_number(number + 1, k) == number;
        PF_ASSERT(parent || k < count);
        next[k] = parent ? (st_skip){.number = number, .digest = *digest} : skips[k];
    }
    PF_ASSERT(count <= wanted);
    *ret_skips = next;
    *ret_count = wanted;
    return SLUICE_OK;
}
