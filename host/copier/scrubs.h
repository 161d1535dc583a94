/*
 * Schedules the scrubbing of a primary's backup or continuous copy (host/backup/scrub.h): one check at a time, in a child process.
 *
 * Two passes go through the keys in order and share the budget equally. The listing pass finds lost files soon, and the
 * reading pass finds damaged ones in time. A graph whose rounds fail is also listed out of turn.
 *
 * Time is counted in steps of an hour divided by "scrub_requests". A check is followed by a pause of one step for each
 * request that it has cost, so the budget is exceeded by at most one check.
 *
 * Crash rule: the child stores the positions in scrub.json after each check. Without that file, both passes begin again.
 */
#ifndef HOST_COPIER_SCRUBS_H
#define HOST_COPIER_SCRUBS_H

#include "host/base/host.h"

bool host_scrubs_are_busy(const host_server *host); /* a check runs */
/* Both report a finding of the last checks, until a backup ends. They are false with a continuous copy. */
bool host_scrubs_need_backup(const host_server *host);      /* to complete a repair */
bool host_scrubs_lack_destination(const host_server *host); /* it is unreachable, or its backup is gone */
void host_scrubs_tick(host_server *host, int64_t now);
void host_scrubs_stop(host_server *host);

#endif
