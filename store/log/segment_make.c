/*
 * Creates a segment: its opening record, and the zeros that later records overwrite.
 *
 * Crash rule: the file and its name are durable before CURRENT names it (append.c). Until then it is an orphan, which the
 * next switch replaces.
 */
#include "store/log/internal.h"

#include "platform/check.h"
#include "platform/sabotage.h"
#include "platform/volume/parking.h"
#include <stdio.h>
#include <string.h>

/* The opening record of the plan, and behind it the record that the plan brings along. */
static sluice_status encode_start(const st_segment_plan *plan, st_segment *segment, pf_buffer *bytes, sluice_error *err)
{
    pf_buffer manifest = {0};
    st_expected place = {.version = plan->version,
                         .kind = ST_RECORD_OPENING,
                         .number = plan->base,
                         .incarnation = plan->incarnation,
                         .parent = plan->base_digest};
    sluice_status status;

    memcpy(place.salt, segment->salt, sizeof(place.salt));
    PF_GOTO(status, done, st_opening_line_encode(plan->number, &plan->line, &manifest, err));
    PF_GOTO(status, done, pf_buffer_append(&manifest, plan->manifest->data, plan->manifest->length, err));
    PF_GOTO(status, done,
            st_record_encode(&place, manifest.data, manifest.length, plan->attachments->data, plan->attachments->length,
                             bytes, &segment->opening, err));
    segment->opening_size = bytes->length;
    segment->opening_check = pf_xxh64_of(manifest.data, manifest.length);
    segment->opening_sum = st_prefix_extend(segment, 0, bytes->data, bytes->length);
    if (plan->behind) {
        PF_GOTO(status, done, pf_buffer_append(bytes, plan->behind, plan->behind_size, err));
        st_record_resalt(bytes->data + segment->opening_size, segment->salt);
    }
done:
    pf_buffer_free(&manifest);
    return status;
}

static sluice_status create_file(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    pf_stat stat;
    if (pf_stat_path(volume, path, &stat, NULL) ==
        SLUICE_OK) /* a switch was cut short; CURRENT never named this file */
        PF_TRY(pf_remove(volume, path, err));
    return pf_create(volume, path, ret_file, err);
}

sluice_status st_segment_make(pf_volume *volume, const char *folder, const st_segment_plan *plan,
                              st_segment *ret_segment, sluice_error *err)
{
    st_segment segment = {.number = plan->number,
                          .version = plan->version,
                          .incarnation = plan->incarnation,
                          .base = plan->base,
                          .base_digest = plan->base_digest};
    char path[128], log_folder[128];
    pf_buffer bytes = {0};
    st_head head;
    sluice_status status;

    pf_random_bytes(segment.salt, sizeof(segment.salt));
    st_segment_path(folder, plan->number, path);
    (void)snprintf(log_folder, sizeof(log_folder), "%s/log", folder);
    PF_GOTO(status, done, st_opening_line_adopt(&plan->line, &segment, err));
    PF_GOTO(status, done, encode_start(plan, &segment, &bytes, err));
    uint64_t room = st_segment_room(plan->incarnation, plan->line.earlier_count + 1);
    if (plan->most > 0 && room > plan->most)
        room = plan->most;
    if (room < plan->room || plan->is_exact)
        room = plan->room;
    segment.size = segment.opening_size + room;
    segment.end = segment.opening_size;
    if (plan->behind) {
        st_head_state state = st_head_decode(bytes.data + segment.opening_size, &head);
        PF_ALWAYS(state == ST_HEAD_VALID);
        PF_GOTO(status, done, st_segment_note_intact(&segment, &head, bytes.data + segment.opening_size, err));
    }
    PF_GOTO(status, done, create_file(volume, path, &segment.file, err));
    pf_allow_parking(segment.file, PF_PARK_SYNCED);
    PF_GOTO(status, done, pf_write(segment.file, 0, bytes.data, bytes.length, err));
    PF_GOTO(status, done, pf_zero_fill(segment.file, segment.size, err));
    if (!PF_SABOTAGE(opening_not_synced))
        PF_GOTO(status, done, pf_sync(segment.file, err));
    if (!PF_SABOTAGE(segment_name_not_synced))
        PF_GOTO(status, done, pf_sync_dir(volume, log_folder, err));
    *ret_segment = segment;
    segment = (st_segment){0};
done:
    if (segment.file)
        (void)pf_remove(volume, path, NULL); /* gives the space back; a file that stays is in nobody's way */
    st_segment_close(&segment);
    pf_buffer_free(&bytes);
    return status;
}
