/* Encoded plans (coord/stages/encoded_plan.h). */
#include "coord/stages/encoded_plan.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "store/format/binary.h"
#include "store/read/empty_snapshot.h"
#include "store/read/endpoint_key.h"
#include "store/read/sole_hash.h"
#include "store/state/layout.h"
#include "store/state/row_record.h"
#include <string.h>

enum { READ_BYTES = 4, GATE_BYTES = 3, PART_BYTES = 1 }; /* at least, which bounds the count before them */

/* ---- reads ---- */

static st_run_use use_of(const co_read *read)
{
    return read->kind == CO_READ_UNIQUE_ABSENT ? ST_RUN_UNIQUE : ST_RUN_KEY;
}

/* Does a search for its hashes show whether the read holds? A key is absent if its hash is, but present only if equal hashes
 * prove equal keys. */
static bool is_testable(const st_schema *schema, const co_read *read)
{
    const st_type_def *type = st_schema_find_table(schema, read->set.table);
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    if (!type || read->set.whole || read->set.run_count > 0 ||
        st_run_columns(type, use_of(read), read->set.unique, columns) == 0)
        return false;
    if (read->kind == CO_READ_KEY_PRESENT)
        return !type->edge && st_endpoint_is_exact(type);
    return read->kind == CO_READ_KEY_ABSENT || read->kind == CO_READ_UNIQUE_ABSENT;
}

static sluice_status test_read(st_snapshot *base, const co_read *read, bool *ret_holds, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(base, read->set.table, &reader, err));
    *ret_holds = true;
    for (uint64_t i = 0; i < read->set.hash_count && *ret_holds; i++) {
        bool found = false;
        PF_TRY(st_table_has_hash(reader, use_of(read), read->set.unique, read->set.hashes[i], &found, err));
        *ret_holds = found == (read->kind == CO_READ_KEY_PRESENT) || PF_SABOTAGE(encoded_plan_believed);
    }
    return SLUICE_OK;
}

/* ---- encoding ---- */

/* Explicit ids come with the id of the commit, which only the leader knows. */
static bool has_explicit_ids(const st_delta *delta)
{
    for (uint32_t i = 0; i < delta->edit_count; i++)
        for (uint32_t k = 0; k < delta->edits[i].edit.add_count; k++)
            if (delta->edits[i].edit.adds[k].fragment.explicit_ids)
                return true;
    return false;
}

static bool is_encodable(const co_write *write)
{
    const st_delta *delta = &write->delta;
    if (!delta->in_rows || delta->edit_count == 0 || delta->commit.deleted > 0 || has_explicit_ids(delta))
        return false;
    if (st_delta_changes_schema(delta) || delta->trailer.length > 0 || write->note.length > 0 ||
        write->reads.reads_head)
        return false;
    for (uint32_t i = 0; i < write->reads.count; i++)
        if (!is_testable(st_snapshot_view(write->base)->schema, &write->reads.reads[i]))
            return false;
    return true;
}

static void write_reads(st_binary_writer *out, const co_read_set *reads)
{
    st_write_number(out, reads->count);
    for (uint32_t i = 0; i < reads->count; i++) {
        const co_read *read = &reads->reads[i];
        st_write_number(out, read->kind);
        st_write_number(out, read->set.table);
        st_write_number(out, read->set.unique);
        st_write_number(out, read->set.hash_count);
        st_write_bytes(out, read->set.hashes, (size_t)read->set.hash_count * sizeof *read->set.hashes);
    }
}

static void write_gates(st_binary_writer *out, const co_write *write)
{
    st_write_number(out, write->gate_count);
    for (uint32_t i = 0; i < write->gate_count; i++) {
        st_write_number(out, write->gates[i].kind);
        st_write_number(out, write->gates[i].table);
        st_write_number(out, write->gates[i].exclusive);
    }
}

/* With its length before it, in 32 bits. */
static sluice_status write_edit(const st_edit *edit, pf_buffer *buffer, sluice_error *err)
{
    const size_t start = buffer->length;
    uint32_t length = 0;
    PF_TRY(pf_buffer_append(buffer, &length, sizeof length, err));
    PF_TRY(st_row_edit_encode(edit, buffer, err));
    length = (uint32_t)(buffer->length - start - sizeof length);
    memcpy(buffer->data + start, &length, sizeof length);
    return SLUICE_OK;
}

sluice_status co_plan_encode_offer(const co_write *write, pf_buffer *buffer, sluice_error *err)
{
    const st_delta *delta = &write->delta;
    st_binary_writer out = {.buffer = buffer};
    PF_ASSERT(st_snapshot_is_empty(write->base) && write->effect_count == 0);
    if (!is_encodable(write))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the plan needs the stored rows");
    st_write_bytes(&out, &delta->schema_identity, sizeof delta->schema_identity);
    write_reads(&out, &write->reads);
    write_gates(&out, write);
    st_write_number(&out, delta->commit.inserted);
    st_write_number(&out, delta->edit_count);
    PF_TRY(st_write_end(&out, err));
    for (uint32_t i = 0; i < delta->edit_count; i++)
        PF_TRY(write_edit(&delta->edits[i].edit, buffer, err));
    return st_row_changes_encode(&delta->changes, buffer, err);
}

/* ---- adopting ---- */

static sluice_status fail_malformed(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "an offered plan is malformed");
}

static sluice_status read_reads(st_binary_reader *in, const st_schema *schema, co_read_set *reads, sluice_error *err)
{
    for (uint32_t count = st_read_count(in, READ_BYTES); count > 0; count--) {
        co_read read = {.kind = (co_read_kind)st_read_number(in, CO_READ_KIND_COUNT - 1)};
        read.set.table = st_read_number(in, UINT64_MAX);
        read.set.unique = (uint32_t)st_read_number(in, UINT32_MAX);
        read.set.hash_count = st_read_count(in, sizeof *read.set.hashes);
        if (in->failed || !is_testable(schema, &read))
            return fail_malformed(err);
        PF_TRY(PF_RESIZE(read.set.hashes, read.set.hash_count + 1, err));
        st_read_bytes(in, read.set.hashes, (size_t)read.set.hash_count * sizeof *read.set.hashes);
        const sluice_status status = co_read_set_add(reads, &read, err);
        if (status != SLUICE_OK) {
            free(read.set.hashes);
            return status;
        }
    }
    return in->failed ? fail_malformed(err) : SLUICE_OK;
}

static sluice_status read_gates(st_binary_reader *in, co_write *write, sluice_error *err)
{
    const uint32_t count = st_read_count(in, GATE_BYTES);
    PF_TRY(PF_RESIZE(write->gates, (size_t)count + 1, err));
    while (write->gate_count < count) {
        lk_gate_key *gate = &write->gates[write->gate_count++];
        *gate = (lk_gate_key){.incarnation = write->reads.incarnation};
        gate->kind = (lk_gate_kind)st_read_number(in, LK_GATE_TABLE);
        gate->table = st_read_number(in, UINT64_MAX);
        gate->exclusive = st_read_number(in, 1);
    }
    return SLUICE_OK;
}

static sluice_status read_edit(st_binary_reader *in, co_write *write, sluice_error *err)
{
    uint32_t length = 0;
    st_edit edit = {0};
    st_read_bytes(in, &length, sizeof length);
    const uint8_t *bytes = st_read_span(in, length);
    sluice_status status = in->failed ? fail_malformed(err) : st_row_edit_decode(bytes, length, &edit, err);
    if (status == SLUICE_OK && !st_schema_find_table(st_snapshot_view(write->base)->schema, edit.table))
        status = fail_malformed(err);
    if (status == SLUICE_OK)
        status = st_delta_add_edit(st_graph_volume(write->graph), &write->delta, &edit, "", err);
    st_edit_free(&edit);
    return status;
}

static sluice_status read_delta(st_binary_reader *in, co_write *write, sluice_error *err)
{
    write->delta.in_rows = true;
    write->delta.commit.inserted = st_read_number(in, UINT32_MAX);
    for (uint32_t count = st_read_count(in, PART_BYTES); count > 0; count--)
        PF_TRY(read_edit(in, write, err));
    if (in->failed)
        return fail_malformed(err);
    return st_row_changes_decode(in->at, in->left, &write->delta.changes, err);
}

sluice_status co_plan_adopt(co_write *write, co_offered_plan *offered, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    const co_read_set no_reads = write->reads;
    st_binary_reader in = {.at = offered->bytes, .left = offered->length};
    pf_sha256 schema = {0};
    bool holds = true;
    PF_ASSERT(write->row_records && no_reads.count == 0 && write->gate_count == 0 && write->delta.edit_count == 0);
    st_read_bytes(&in, &schema, sizeof schema);
    offered->fate = CO_PLAN_OUTDATED;
    if (!pf_sha256_equal(&schema, &base->schema_identity))
        return SLUICE_OK;
    PF_TRY(read_reads(&in, base->schema, &write->reads, err));
    for (uint32_t i = 0; i < write->reads.count && holds; i++)
        PF_TRY(test_read(write->base, &write->reads.reads[i], &holds, err));
    offered->fate = holds ? CO_PLAN_ADOPTED : CO_PLAN_REFUTED;
    if (!holds) {
        co_read_set_free(&write->reads);
        write->reads = no_reads;
        return SLUICE_OK;
    }
    PF_TRY(read_gates(&in, write, err));
    return read_delta(&in, write, err);
}
