/*
 * Encodes and decodes the first line of an opening record's manifest, which holds the log's own metadata. The caller's
 * manifest is the second line (docs/internals/format.md "Opening record").
 *
 * The line lists the earlier segments, so that old generations can be found without listing the directory. It has at
 * most the newest ST_EARLIER_MAX of them. Older ones are found through the opening record of the oldest in the list.
 */
#include "store/log/internal.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/format/fields.h"
#include "store/format/json.h"
#include <stdlib.h>
#include <string.h>

#define FORMAT         "sluice-opening/1"
#define FORMAT_HORIZON "sluice-opening/2"

static const st_field spared_fields[] = {
    ST_FIELD_U64(st_stop, at.number, "segment", .min = 1),
    ST_FIELD_U64(st_stop, at.first, "first", .min = 1),
    ST_FIELD_U64(st_stop, last, "last"),
    ST_FIELD_SHA256(st_stop, at.opening, "opening"),
    {0},
};

static const st_field horizon_fields[] = {
    ST_FIELD_U64(st_horizon, segment, "segment", .min = 1),
    ST_FIELD_U64(st_horizon, generation, "generation", .min = 1),
    ST_FIELD_LIST(st_horizon, spared, spared_count, "spared", .fields = spared_fields),
    {0},
};

sluice_status st_opening_line_adopt(const st_opening_line *line, st_segment *segment, sluice_error *err)
{
    st_horizon *horizon = &segment->horizon;
    segment->repeats = line->repeats;
    segment->oldest = line->oldest;
    PF_TRY(PF_NEW(segment->earlier, (size_t)line->earlier_count + 1, err));
    for (uint32_t i = 0; i < line->earlier_count; i++)
        segment->earlier[segment->earlier_count++] = line->earlier[i];
    *horizon = (st_horizon){.segment = line->horizon.segment, .generation = line->horizon.generation};
    for (uint32_t i = 0; i < line->horizon.spared_count; i++)
        PF_TRY(PF_APPEND(horizon->spared, horizon->spared_count, err, line->horizon.spared[i]));
    return SLUICE_OK;
}

sluice_status st_opening_line_encode(uint64_t segment, const st_opening_line *line, pf_buffer *buffer,
                                     sluice_error *err)
{
    st_json json;
    st_json_begin(&json, buffer);
    st_json_object(&json);
    st_json_name(&json, "format");
    st_json_text(&json, line->horizon.segment ? FORMAT_HORIZON : FORMAT);
    st_json_name(&json, "segment");
    st_json_u64(&json, segment);
    st_json_name(&json, "repeats");
    st_json_bool(&json, line->repeats);
    st_json_name(&json, "oldest");
    st_json_u64(&json, line->oldest);
    st_json_name(&json, "earlier");
    st_json_array(&json);
    for (uint32_t i = 0; i < line->earlier_count; i++) {
        st_json_object(&json);
        st_json_name(&json, "segment");
        st_json_u64(&json, line->earlier[i].number);
        st_json_name(&json, "first");
        st_json_u64(&json, line->earlier[i].first);
        st_json_name(&json, "opening");
        st_json_sha256(&json, &line->earlier[i].opening);
        st_json_object_end(&json);
    }
    st_json_array_end(&json);
    if (line->horizon.segment) {
        st_json_name(&json, "horizon");
        st_fields_write(&json, horizon_fields, &line->horizon);
    }
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

static sluice_status decode_earlier(const cJSON *list, st_earlier **ret_earlier, uint32_t *ret_count, sluice_error *err)
{
    const cJSON *item;
    size_t count = 0;
    cJSON_ArrayForEach(item, list) count++;
    if (count > ST_EARLIER_MAX)
        return pf_fail(err, SLUICE_CORRUPT, "an opening record names too many segments");
    st_earlier *earlier = calloc(count ? count : 1, sizeof(*earlier));
    if (!earlier)
        return pf_fail_memory(err);
    *ret_earlier = earlier; /* freed with the segment, also on failure */
    *ret_count = 0;
    cJSON_ArrayForEach(item, list)
    {
        st_earlier *to = &earlier[*ret_count];
        PF_TRY(st_json_get_u64(item, "segment", &to->number, err));
        PF_TRY(st_json_get_u64(item, "first", &to->first, err));
        PF_TRY(st_json_get_sha256(item, "opening", &to->opening, err));
        if (*ret_count > 0 && (to->number <= to[-1].number || to->first < to[-1].first))
            return pf_fail(err, SLUICE_CORRUPT, "an opening record names segments out of order");
        ++*ret_count;
    }
    return SLUICE_OK;
}

static sluice_status decode_horizon(const cJSON *object, st_segment *segment, sluice_error *err)
{
    const st_horizon *horizon = &segment->horizon;
    PF_TRY(st_fields_read(object, horizon_fields, &segment->horizon, err));
    bool valid = segment->incarnation != 0 && horizon->segment < segment->number && segment->oldest > 0 &&
                 horizon->generation >= segment->oldest;
    for (const st_stop *stop = horizon->spared; stop < horizon->spared + horizon->spared_count; stop++)
        valid &= stop->at.number < horizon->segment && stop->last < horizon->generation &&
                 (stop == horizon->spared || (stop->at.number > stop[-1].at.number && stop->at.first > stop[-1].last));
    return valid ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "an opening record has an invalid horizon");
}

sluice_status st_opening_line_decode(const char *manifest, size_t length, st_segment *segment, size_t *ret_line,
                                     sluice_error *err)
{
    cJSON *document = NULL;
    const cJSON *list;
    uint64_t number;
    pf_buffer again = {0};
    sluice_status status;

    const char *end = memchr(manifest, '\n', length);
    PF_ASSERT(end); /* a whole record's manifest ends with LF */
    size_t line = (size_t)(end - manifest) + 1;
    if (line == length)
        return pf_fail(err, SLUICE_CORRUPT, "an opening record has no state");
    PF_GOTO(status, done, st_json_parse(manifest, line, &document, err));
    const cJSON *horizon = cJSON_GetObjectItemCaseSensitive(document, "horizon");
    PF_GOTO(status, done, st_json_check_format(document, horizon ? FORMAT_HORIZON : FORMAT, err));
    PF_GOTO(status, done, st_json_get_u64(document, "segment", &number, err));
    PF_GOTO(status, done, st_json_get_bool(document, "repeats", &segment->repeats, err));
    PF_GOTO(status, done, st_json_get_u64(document, "oldest", &segment->oldest, err));
    PF_GOTO(status, done, st_json_get_array(document, "earlier", &list, err));
    PF_GOTO(status, done, decode_earlier(list, &segment->earlier, &segment->earlier_count, err));
    if (horizon)
        PF_GOTO(status, done, decode_horizon(horizon, segment, err));
    if (number != segment->number ||
        (segment->earlier_count > 0 && segment->earlier[segment->earlier_count - 1].number >= number)) {
        status = pf_fail(err, SLUICE_CORRUPT, "an opening record belongs to another segment");
        goto done;
    }
    st_opening_line decoded = {.repeats = segment->repeats,
                               .oldest = segment->oldest,
                               .earlier = segment->earlier,
                               .earlier_count = segment->earlier_count,
                               .horizon = segment->horizon};
    PF_GOTO(status, done, st_opening_line_encode(segment->number, &decoded, &again, err));
    PF_GOTO(status, done, st_json_check_canonical(manifest, line, &again, err));
    *ret_line = line;
done:
    pf_buffer_free(&again);
    st_json_free(document);
    return status;
}

void st_opening_line_skip(st_record *record)
{
    const char *end = memchr(record->manifest, '\n', record->manifest_length);
    PF_ASSERT(end);
    size_t line = (size_t)(end - record->manifest) + 1;
    record->manifest += line;
    record->manifest_length -= line;
}
