/*
 * The documents in a transfer's frames (transfer.h).
 */
#include "store/schema/grow.h"
#include "store/state/codec.h"
#include "store/transfer/sender.h"
#include "store/value/scalar.h"
#include <stdio.h>
#include <string.h>

#define PUSHER_BYTES 8u
#define PUSH_PREFIX  "push/"

const st_field st_sent_head_fields[] = {
    ST_FIELD_FORMAT("sluice-transfer/1"),
    ST_FIELD_ID(st_sent_head, graph, "graph"),
    ST_FIELD_ID(st_sent_head, commit, "commit", .min = 1),
    ST_FIELD_TIME(st_sent_head, time_us, "time"),
    ST_FIELD_U64(st_sent_head, behind, "behind"),
    ST_FIELD_ID(st_sent_head, oldest, "oldest", .min = 1),
    ST_FIELD_TIME(st_sent_head, oldest_us, "oldest_time"),
    ST_FIELD_U64(st_sent_head, next_table, "next_table", .max = ST_DERIVED_ID_FIRST),
    ST_FIELD_U64(st_sent_head, next_property, "next_property", .max = ST_DERIVED_ID_FIRST),
    ST_FIELD_U64(st_sent_head, next_row_block, "next_row_block", .max = UINT64_MAX / ST_ROW_BLOCK),
    {0},
};

const st_field st_sent_commit_fields[] = {
    ST_FIELD_ID(st_sent_commit, commit.id, "id", .min = 1),
    ST_FIELD_TEXT(st_sent_commit, commit.kind, "kind", .min = 1),
    ST_FIELD_TEXT(st_sent_commit, commit.actor, "actor"),
    ST_FIELD_STRING(st_sent_commit, commit.message, "message", .presence = ST_OPTIONAL, .max = ST_MESSAGE_MAX),
    ST_FIELD_TIME(st_sent_commit, commit.time_us, "time"),
    ST_FIELD_ID(st_sent_commit, commit.parents[0], "parent", .presence = ST_OPTIONAL),
    ST_FIELD_ID(st_sent_commit, commit.parents[1], "merged", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_sent_commit, commit.inserted, "inserted", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_sent_commit, commit.updated, "updated", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_sent_commit, commit.deleted, "deleted", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_sent_commit, commit.rejected, "rejected", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(st_sent_commit, is_whole, "whole", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(st_sent_commit, has_push, "push", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(st_sent_commit, has_other_push, "other_push", .presence = ST_OPTIONAL),
    {0},
};

const st_field st_sent_table_fields[] = {
    ST_FIELD_U64(st_sent_table, table, "table", .min = ST_FIRST_TABLE),
    ST_FIELD_BOOL(st_sent_table, replace, "replace", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_sent_table, carried, "carried", .presence = ST_OPTIONAL),
    {0},
};

static sluice_status check_row_ids(void *value, sluice_error *err)
{
    const st_edit_add *add = value;
    if (add->fragment.explicit_ids == (add->first_row == 0) && add->first_row <= UINT64_MAX - add->fragment.rows)
        return SLUICE_OK;
    return pf_fail(err, SLUICE_CORRUPT, "the origin has sent a fragment with invalid row ids");
}

/* Unlike a stored add, it always has its row ids, has no deletion file, and may be attached whatever its size. */
const st_field st_sent_add_fields[] = {
    ST_FIELD_INLINE(st_edit_add, fragment, st_fragment_info_fields),
    ST_FIELD_BOOL(st_edit_add, fragment.attached, "attached", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(st_edit_add, fragment.explicit_ids, "has_ids", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_edit_add, first_row, "first", .presence = ST_OPTIONAL),
    ST_FIELD_ID(st_edit_add, commit, "commit", .presence = ST_OPTIONAL),
    ST_FIELD_INCLUDE(st_add_files_fields),
    ST_FIELD_CHECK(check_row_ids),
    {0},
};

pf_sha256 st_received_request(bool is_whole)
{
    const char *text = is_whole ? "sluice-received/1 whole" : "sluice-received/1";
    return pf_sha256_of(text, strlen(text));
}

pf_sha256 st_gap_request(void)
{
    static const char text[] = "sluice-received/1 gap";
    return pf_sha256_of(text, sizeof text - 1);
}

bool st_commit_follows_gap(const st_commit *commit)
{
    const pf_sha256 gap = st_gap_request();
    return pf_sha256_equal(&commit->request, &gap);
}

pf_id st_push_operation(const pf_id *clone, const pf_id *commit)
{
    pf_id id;
    memcpy(id.bytes, pf_sha256_of(clone->bytes, sizeof clone->bytes).bytes, PUSHER_BYTES);
    memcpy(id.bytes + PUSHER_BYTES, pf_sha256_of(commit->bytes, sizeof commit->bytes).bytes,
           sizeof id.bytes - PUSHER_BYTES);
    id.bytes[6] = (uint8_t)(0x80 | (id.bytes[6] & 0x0f)); /* version 8 counts as chosen, so its receipt never expires */
    id.bytes[8] = (uint8_t)(0x80 | (id.bytes[8] & 0x3f));
    return id;
}

bool st_is_same_pusher(const pf_id *one, const pf_id *two)
{
    return !pf_id_is_nil(one) && memcmp(one->bytes, two->bytes, PUSHER_BYTES) == 0;
}

const char *st_push_branch_name(uint64_t target, const pf_id *operation, char name[ST_PUSH_BRANCH_BYTES])
{
    char id[PF_ID_TEXT];
    pf_id_text(operation, id);
    (void)snprintf(name, ST_PUSH_BRANCH_BYTES, PUSH_PREFIX "%llu/%s", (unsigned long long)target, id);
    return name;
}

bool st_push_branch_parse(const char *name, uint64_t *ret_target, pf_id *ret_operation)
{
    if (strncmp(name, PUSH_PREFIX, strlen(PUSH_PREFIX)) != 0)
        return false;
    const char *target = name + strlen(PUSH_PREFIX), *slash = strchr(target, '/');
    return slash && st_parse_u64(target, (size_t)(slash - target), ret_target) == ST_PARSE_OK &&
           pf_id_parse(slash + 1, ret_operation);
}

sluice_status st_sender_put_document(st_sender *sender, const char *name, const st_field *fields, const void *value,
                                     sluice_error *err)
{
    sender->scratch.length = 0;
    PF_TRY(st_fields_encode(fields, value, &sender->scratch, err));
    return st_frame_put(sender->out, name, sender->scratch.data, sender->scratch.length, err);
}
