/*
 * A first backup that fetches only what a local graph, the donor, lacks. The donor has the same origin as the source, and
 * each may have gone its own way since. Their common files become hard links (store/graph/sharing.h).
 *
 *   file                 is common if both have it with the same size, and
 *   tables/...           always, because its name begins with the id of the attempt that wrote it
 *   segment or lineage   it precedes the fork of its log (store/log/fork.h)
 *   any other            never: it is small, or changes in place
 *
 * A first backup verifies every byte of its result, so a wrong or damaged file of the donor cannot get into it. The donor
 * changes only by its marks.
 */
#ifndef COORD_BACKUP_DONOR_H
#define COORD_BACKUP_DONOR_H

#include "coord/backup/backup.h"

struct co_registry;

/* `destination` does not exist, and after an error the caller deletes it. `donor` is a directory, which may be damaged or hold
 * another graph. *ret_trusted: it holds this graph, and no damage was found. The source must have at least hooks.min_term. */
sluice_status co_backup_with_donor(const char *source, const char *donor, const char *destination,
                                   const struct co_registry *registry, co_backup_hooks hooks,
                                   co_backup_report *ret_report, bool *ret_trusted, sluice_error *err);

#endif
