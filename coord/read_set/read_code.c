/*
 * Read sets as canonical JSON ("sluice-reads/1"), for intents: what recovery arbitrates with.
 *
 * Hashes of one read stand in one string, 16 hex digits each, ascending. Decoding trusts nothing: every number, name,
 * order and count is checked, and the bytes must be what the decoded set encodes to.
 */
#include "coord/read_set/read_set.h"
#include "platform/check.h"
#include "store/state/codec.h"

static const char *const kind_names[] = {
    [CO_READ_KEY_ABSENT] = "key-absent",
    [CO_READ_KEY_PRESENT] = "key-present",
    [CO_READ_UNIQUE_ABSENT] = "unique-absent",
    [CO_READ_UNIQUE_PRESENT] = "unique-present",
    [CO_READ_EDGES_EMPTY] = "edges-empty",
    [CO_READ_COUNT] = "count",
    [CO_READ_ROW] = "row",
    [CO_READ_OBJECT] = "object",
    [CO_READ_PROPERTY] = "property",
    [CO_READ_FRAGMENTS] = "fragments",
    [CO_READ_WHOLE_TABLE] = "whole-table",
};
static_assert(sizeof kind_names / sizeof *kind_names == CO_READ_KIND_COUNT, "each kind of read has a name");

const char *co_read_kind_name(co_read_kind kind)
{
    PF_ASSERT(kind < CO_READ_KIND_COUNT);
    return kind_names[kind];
}

static bool is_file_name(const char *text, size_t length)
{
    return length > 0 && text[0] != '.' && !strchr(text, '/');
}

static const st_field run_fields[] = {
    ST_FIELD_U64(struct st_change_run, table, "table"),
    ST_FIELD_WORD(struct st_change_run, run.use, st_run_use_names, "use"),
    ST_FIELD_NUMBER(struct st_change_run, run.unique, "unique"),
    ST_FIELD_TEXT(struct st_change_run, run.info.name, "run", .valid = is_file_name),
    ST_FIELD_U64(struct st_change_run, run.info.entries, "entries"),
    ST_FIELD_U64(struct st_change_run, run.info.bytes, "run_bytes"),
    ST_FIELD_SHA256(struct st_change_run, run.info.footer, "run_footer"),
    ST_FIELD_TEXT(struct st_change_run, fragment.name, "fragment", .valid = is_file_name),
    ST_FIELD_U64(struct st_change_run, fragment.rows, "rows"),
    ST_FIELD_U64(struct st_change_run, fragment.bytes, "bytes"),
    ST_FIELD_SHA256(struct st_change_run, fragment.footer, "footer"),
    ST_FIELD_BOOL(struct st_change_run, fragment.explicit_ids, "explicit_ids"),
    {0},
};

static const st_field read_fields[] = {
    ST_FIELD_WORD(co_read, kind, kind_names, "kind"),
    ST_FIELD_U64(co_read, set.table, "table", .min = 1),
    ST_FIELD_NUMBER(co_read, set.unique, "unique"),
    ST_FIELD_U64(co_read, set.property, "property", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(co_read, set.whole, "whole"),
    ST_FIELD_HASHES(co_read, set.hashes, set.hash_count, "hashes"),
    ST_FIELD_LIST(co_read, set.runs, set.run_count, "runs", .fields = run_fields),
    {0},
};

static const st_field set_fields[] = {
    ST_FIELD_FORMAT("sluice-reads/1"),
    ST_FIELD_U64(co_read_set, incarnation, "incarnation"),
    ST_FIELD_SHA256(co_read_set, schema_identity, "schema"),
    ST_FIELD_ID(co_read_set, head, "head", .presence = ST_NULLABLE, ST_FLAG(co_read_set, reads_head)),
    ST_FIELD_LIST(co_read_set, reads, count, "reads", .fields = read_fields),
    {0},
};

sluice_status co_read_set_encode(const co_read_set *set, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(set_fields, set, buffer, err);
}

sluice_status co_read_set_decode(const void *bytes, size_t length, co_read_set *ret_set, sluice_error *err)
{
    co_read_set set = {0};
    PF_TRY(st_fields_decode(set_fields, bytes, length, &set, err));
    *ret_set = set;
    return SLUICE_OK;
}
