/* The error for a table's file that is intact by itself, but contradicts the table's list. */
#ifndef STORE_STATE_DAMAGE_H
#define STORE_STATE_DAMAGE_H

#include "platform/reason.h"
#include "store/fragment/sealed.h"

static inline sluice_status st_fail_table_file(sluice_error *err, uint64_t table, const char *directory,
                                               const char *name, const char *text)
{
    char path[ST_PATH_MAX];
    PF_TRY(st_sealed_path(table, directory, name, path, err));
    return pf_fail_file(err, path, "%s", text);
}

#endif
