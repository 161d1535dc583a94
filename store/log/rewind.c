/*
 * Rewinds a log's handle after a rollback (store/log/rewind.h). Usually this only removes a record or two from the
 * index. After a segment switch, or a failure that made the handle suspect, the active segment is read again.
 */
#include "store/log/rewind.h"
#include "store/log/internal.h"
#include <stdlib.h>

sluice_status st_log_rewind(st_log *log, sluice_error *err)
{
    st_segment *active = &log->active;

    PF_TRY(st_mark_read(log->volume, log->folder, log->access, &log->mark_file, &log->mark, err));
    log->mark_unsynced = false;
    if (log->suspect || active->number > log->mark.segment) {
        log->suspect = false;
        st_segment_close(active);
        for (size_t i = 0; i < log->old_count; i++)
            st_segment_close(&log->old[i]);
        return st_log_refresh(log, err);
    }
    while (active->entry_count > 0 && st_segment_end_number(active) > log->mark.number)
        active->end = active->entries[--active->entry_count].offset;
    for (size_t i = 0; i < log->old_count; i++) /* one may be the lineage of a segment that is back */
        if (log->old[i].collected)
            st_segment_close(&log->old[i]);
    return SLUICE_OK;
}
