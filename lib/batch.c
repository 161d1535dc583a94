/*
 * Batches: changes as JSON Lines, as `sluice mutate` reads them, whether they came as text or value by value.
 *
 * A change that is being built is one line behind the finished ones; what is wrong with it is kept until its end, which
 * drops the line then.
 */
#include "lib/batch.h"
#include "store/format/json.h"
#include "store/value/value.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct sluice_batch {
    pf_buffer lines;
    size_t whole; /* bytes of finished lines */
    bool building;
    sluice_status status; /* of the change that is being built */
    sluice_error error;
    st_json json;
    int part;      /* that values go to; -1: none is open */
    unsigned done; /* parts that are over, as bits */
    bool object;   /* the open part is an object */
    lib_guard guard;
    atomic_bool incomplete; /* a call that cannot return an error was refused; reset by clearing the batch */
};

static const char *const part_names[] = {
    [SLUICE_KEY] = "key", [SLUICE_FROM] = "from", [SLUICE_TO] = "to",         [SLUICE_ROW_ID] = "_row_id",
    [SLUICE_SET] = "set", [SLUICE_IF] = "if",     [SLUICE_EQUALS] = "equals",
};

lib_guard *lib_batch_guard(const sluice_batch *batch)
{
    return (lib_guard *)(uintptr_t)&batch->guard;
}

/* For calls that return nothing: a refusal makes the batch unfit to commit. */
static lib_guard *enter(sluice_batch *batch)
{
    lib_guard *entered = lib_guard_enter(&batch->guard, false, NULL);
    if (!entered)
        batch->incomplete = true;
    return entered;
}

static void destroy_batch(void *handle)
{
    sluice_batch *batch = handle;
    pf_buffer_free(&batch->lines);
    free(batch);
}

sluice_status sluice_batch_new(sluice_batch **ret_batch, sluice_error *err)
{
    PF_TRY(lib_need(ret_batch, "ret_batch", err));
    *ret_batch = calloc(1, sizeof **ret_batch);
    if (!*ret_batch)
        return pf_fail_memory(err);
    lib_guard_init(&(*ret_batch)->guard, destroy_batch, *ret_batch);
    return SLUICE_OK;
}

void sluice_batch_free(sluice_batch *batch)
{
    if (batch)
        lib_guard_close(&batch->guard);
}

void sluice_batch_clear(sluice_batch *batch)
{
    LIB_SCOPED(entered) = enter(batch);
    if (!entered)
        return;
    batch->incomplete = false;
    batch->lines.length = batch->whole = 0;
    batch->building = false;
}

sluice_status lib_batch_text(const sluice_batch *batch, const char **ret_text, size_t *ret_length, sluice_error *err)
{
    if (batch->incomplete)
        return pf_fail(err, SLUICE_USAGE, "the batch was used by two calls at once; clear it and fill it again");
    if (batch->building)
        return pf_fail(err, SLUICE_USAGE, "a change was begun but not ended");
    *ret_text = batch->lines.data ? (const char *)batch->lines.data : "";
    *ret_length = batch->whole;
    return SLUICE_OK;
}

sluice_status sluice_batch_json(sluice_batch *batch, const char *lines, size_t length, sluice_error *err)
{
    PF_TRY(lib_need(batch, "the batch", err));
    LIB_GUARD(entered, &batch->guard, false, err);
    PF_TRY(lib_need(lines, "the text", err));
    if (batch->building)
        return pf_fail(err, SLUICE_USAGE, "a change was begun but not ended");
    sluice_status status = pf_buffer_append(&batch->lines, lines, length, err);
    if (status == SLUICE_OK && length > 0 && lines[length - 1] != '\n')
        status = pf_buffer_append(&batch->lines, "\n", 1, err);
    if (status == SLUICE_OK)
        batch->whole = batch->lines.length;
    batch->lines.length = batch->whole;
    return status;
}

/* ---- value by value ---- */

static void refuse(sluice_batch *batch, const char *why)
{
    if (batch->status == SLUICE_OK)
        batch->status = pf_fail(&batch->error, SLUICE_USAGE, "%s", why);
}

void sluice_batch_begin(sluice_batch *batch, sluice_op op, sluice_kind kind, const char *type)
{
    static const char *const ops[] = {[SLUICE_INSERT] = "insert",
                                      [SLUICE_UPSERT] = "upsert",
                                      [SLUICE_UPDATE] = "update",
                                      [SLUICE_DELETE] = "delete",
                                      [SLUICE_ASSERT] = "assert"};
    bool known = (unsigned)op < sizeof ops / sizeof ops[0] && (unsigned)kind <= SLUICE_EDGE && type;
    LIB_SCOPED(entered) = enter(batch);
    if (!entered)
        return;
    if (batch->building) {
        refuse(batch, "a change was begun before the previous one was ended");
        return;
    }
    batch->building = true;
    batch->status = SLUICE_OK;
    pf_error_clear(&batch->error);
    batch->part = -1;
    batch->done = 0;
    batch->object = false;
    st_json_begin(&batch->json, &batch->lines);
    st_json_object(&batch->json);
    if (!known) {
        refuse(batch, "no such operation or kind, or the type is missing (NULL)");
        return;
    }
    st_json_name(&batch->json, "op");
    st_json_text(&batch->json, ops[op]);
    st_json_name(&batch->json, kind == SLUICE_NODE ? "node" : "edge");
    st_json_text(&batch->json, type);
}

static void end_part(sluice_batch *batch)
{
    if (batch->object)
        st_json_object_end(&batch->json);
    if (batch->part >= 0)
        batch->done |= 1u << batch->part;
    batch->part = -1;
    batch->object = false;
}

/* False: the value is not to be written. */
static bool begin_value(sluice_batch *batch, sluice_part part, const char *name)
{
    if (!batch->building)
        return false;
    if (batch->status != SLUICE_OK)
        return false;
    if ((unsigned)part >= sizeof part_names / sizeof part_names[0]) {
        refuse(batch, "there is no such part of a change");
        return false;
    }
    bool named = part == SLUICE_SET || part == SLUICE_IF || part == SLUICE_EQUALS;
    if ((named && !name) || (part == SLUICE_ROW_ID && name)) {
        refuse(batch, named ? "setting or comparing a property requires its name" : "a row id has no name");
        return false;
    }
    if ((int)part != batch->part) {
        end_part(batch);
        if (batch->done & 1u << part) {
            refuse(batch, "the values of one part of a change must be consecutive");
            return false;
        }
        batch->part = (int)part;
        batch->object = name != NULL;
        st_json_name(&batch->json, part_names[part]);
        if (name)
            st_json_object(&batch->json);
    } else if (!batch->object || !name) {
        refuse(batch, "a part of a change must be one unnamed value or several named ones");
        return false;
    }
    if (name)
        st_json_name(&batch->json, name);
    return true;
}

void sluice_batch_null(sluice_batch *batch, sluice_part part, const char *name)
{
    LIB_SCOPED(entered) = enter(batch);
    if (entered && begin_value(batch, part, name))
        st_json_null(&batch->json);
}

void sluice_batch_bool(sluice_batch *batch, sluice_part part, const char *name, bool value)
{
    LIB_SCOPED(entered) = enter(batch);
    if (entered && begin_value(batch, part, name))
        st_json_bool(&batch->json, value);
}

void sluice_batch_int64(sluice_batch *batch, sluice_part part, const char *name, int64_t value)
{
    LIB_SCOPED(entered) = enter(batch);
    if (entered && begin_value(batch, part, name))
        st_json_number(&batch->json, value);
}

void sluice_batch_uint64(sluice_batch *batch, sluice_part part, const char *name, uint64_t value)
{
    LIB_SCOPED(entered) = enter(batch);
    if (entered && begin_value(batch, part, name))
        st_json_unsigned(&batch->json, value);
}

/* A mutation refuses to round a number that is written as an integer. Larger ones than these get an exponent. */
static bool looks_like_rounded_integer(double value)
{
    return fabs(value) < 1e17 && !islessgreater(value, trunc(value)) && islessgreater(value, (double)(float)value);
}

void sluice_batch_double(sluice_batch *batch, sluice_part part, const char *name, double value)
{
    LIB_SCOPED(entered) = enter(batch);
    if (!entered || !begin_value(batch, part, name))
        return;
    if (looks_like_rounded_integer(value)) { /* other values keep their text, which the digest of a retry covers */
        char text[32];
        st_json_raw(&batch->json, text, (size_t)snprintf(text, sizeof text, "%.0f.0", value));
    } else if (isfinite(value)) {
        st_json_double(&batch->json, value);
    } else {
        st_json_text(&batch->json, isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity");
    }
}

void sluice_batch_text(sluice_batch *batch, sluice_part part, const char *name, const char *text, size_t length)
{
    LIB_SCOPED(entered) = enter(batch);
    if (!entered)
        return;
    if (!text && length > 0)
        refuse(batch, "a string is missing (NULL)");
    else if (begin_value(batch, part, name))
        st_json_bytes_text(&batch->json, text ? text : "", length);
}

void sluice_batch_value(sluice_batch *batch, sluice_part part, const char *name, const char *json, size_t length)
{
    st_datum_room room = {0};
    st_datum value;
    if (!begin_value(batch, part, name))
        return;
    batch->status = st_datum_parse(ST_JSON, (st_text_style){0}, json, json ? length : 0, &room, &value, &batch->error);
    if (batch->status == SLUICE_CONSTRAINT_TYPE)
        batch->status =
            pf_fail(&batch->error, SLUICE_USAGE, "a value is not valid JSON within the limits of the type json");
    else if (batch->status == SLUICE_OK)
        st_json_raw(&batch->json, value.bytes ? value.bytes : "null", value.bytes ? value.length : 4);
    pf_buffer_free(&room.buffer);
}

void sluice_batch_flag(sluice_batch *batch, sluice_flag flag)
{
    static const char *const names[] = {
        [SLUICE_DETACH] = "detach", [SLUICE_ABSENT] = "absent", [SLUICE_PRESENT] = "present"};
    LIB_SCOPED(entered) = enter(batch);
    if (!entered || !batch->building || batch->status != SLUICE_OK)
        return;
    if ((unsigned)flag >= sizeof names / sizeof names[0]) {
        refuse(batch, "there is no such flag");
        return;
    }
    end_part(batch);
    st_json_name(&batch->json, names[flag]);
    st_json_bool(&batch->json, true);
}

sluice_status sluice_batch_end(sluice_batch *batch, sluice_error *err)
{
    PF_TRY(lib_need(batch, "the batch", err));
    LIB_GUARD(entered, &batch->guard, false, err);
    if (!batch->building)
        return pf_fail(err, SLUICE_USAGE, "no change has been begun");
    batch->building = false;
    if (batch->status != SLUICE_OK) {
        batch->lines.length = batch->whole;
        if (err)
            *err = batch->error;
        return batch->status;
    }
    end_part(batch);
    st_json_object_end(&batch->json);
    sluice_status status = st_json_end(&batch->json, true, err);
    if (status == SLUICE_INTERNAL)
        status = pf_fail(err, SLUICE_USAGE, "a name or text is not UTF-8");
    if (status == SLUICE_OK)
        batch->whole = batch->lines.length;
    batch->lines.length = batch->whole;
    return status;
}
