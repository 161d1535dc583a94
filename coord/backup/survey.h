/* Predicts whether a copy can be fetched into a directory (coord/backup/follower.h). It changes neither. */
#ifndef COORD_BACKUP_SURVEY_H
#define COORD_BACKUP_SURVEY_H

#include "store/graph/graph.h"

/* NO_SPACE unless that many bytes of data files fit, with some room for logs. */
sluice_status co_check_room(uint64_t bytes, uint64_t free_bytes, sluice_error *err);
/* Sums the data files that the directory `local` lacks, and verifies them if they fit. `local` may be missing. */
sluice_status co_copy_survey(st_graph *copy, const char *local, uint64_t free_bytes, uint64_t *ret_bytes,
                             sluice_error *err);

#endif
