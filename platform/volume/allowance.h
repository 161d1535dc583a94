/*
 * Disk space that the processes of a graph may take together: counted as files grow, so that the write that would go
 * beyond it is refused.
 *
 * One per process. Every file that the process creates is counted, but only those in the named directories are refused:
 * logs, intents and what recovery writes never fail for a quota. What is removed is seen when the count reaches the
 * limit, because the disk is then measured again.
 *
 * Invariant: the count includes every write that has finished. So a write is counted after it is made, when a measurement can
 * see it, and a measurement keeps what was counted while it ran. Concurrent writes may all pass the check before them. Those that
 * then pass the limit fail, and their attempts are removed.
 */
#ifndef PLATFORM_VOLUME_ALLOWANCE_H
#define PLATFORM_VOLUME_ALLOWANCE_H

#include "platform/fail.h"
#include <stdint.h>

typedef struct pf_disk_count { /* in memory that the processes share; zero at first */
    _Atomic uint64_t used;     /* the last measurement, plus what was written since it began */
    _Atomic uint64_t exempt;   /* the duplicates that it omitted */
    _Atomic uint64_t added;    /* all that was ever written */
} pf_disk_count;

/* Measures the directory as a quota counts it, corrects the count, and returns the measurement. Any process may call it at any time. */
uint64_t pf_disk_recount(pf_disk_count *count, const char *folder, uint64_t quota);

typedef struct pf_allowance {
    pf_disk_count *count;
    uint64_t limit, quota;      /* the limit may exceed the quota, which messages name */
    const char *folder;         /* an absolute path: what is measured */
    const char *const *limited; /* prefixes of paths below a volume's root; ends with NULL */
    bool is_scheduled;          /* the job is the host's own, so the fragments that it rewrites are duplicates */
    bool fits_quota;            /* history expires as the quota nears, so it must be freeable in small parts */
} pf_allowance;

/* What makes room. */
#define PF_QUOTA_HINT                                                                                                  \
    "delete the rows, branches and checkpoints that you do not need, which a write token still can. History keeps "    \
    "their space until a retention expires it. To give up all history now, an admin token must run "                   \
    "`sluice gc GRAPH --keep 1`, `sluice optimize GRAPH --purge` (for each branch) and "                               \
    "`sluice gc GRAPH --keep 1 --drop-metadata`, in this order. Or ask the host's operator for a larger \"quota\""

/* Copied, but not what it points to; NULL: no bound. */
void pf_allowance_set(const pf_allowance *allowance);
uint64_t pf_allowance_quota(void); /* 0: none is set */
uint64_t pf_allowance_left(void);  /* of the quota; UINT64_MAX if nothing is counted */
/* The same if duplicates (duplicates.h) counted too. */
uint64_t pf_allowance_spare(void);
bool pf_allowance_is_scheduled(void);
bool pf_allowance_fits_quota(void);
/* How many more bytes of duplicates would be exempt. */
uint64_t pf_allowance_exemption_left(void);
/* Measures a graph's directory as this process's quota counts it. */
uint64_t pf_allowance_measure(const char *folder);
/* Measures the graph again if the count nears the limit. Call it after writing files that a measurement omits. */
void pf_allowance_correct(void);
/* Lowers the limit to the quota, for files that the graph can do without. */
void pf_allowance_hold_to_quota(void);
typedef enum pf_charge {
    PF_CHARGE_NONE,
    PF_CHARGE_COUNTED,
    PF_CHARGE_LIMITED,
    PF_CHARGE_TRANSIENT /* a measurement may omit the file (disk_usage.h), so it is refused only beyond the limit */
} pf_charge;
/* How a file that is created now is charged. */
pf_charge pf_allowance_charge(const char *path);
/* Counts so many more bytes of this process's unnamed files, which no measurement sees. False: they exceed the limit. */
bool pf_allowance_reserve(uint64_t bytes);
void pf_allowance_release(uint64_t bytes);
bool pf_allowance_has_denied_reserve(void); /* since pf_allowance_set */
/* Before a write: QUOTA when so much more is not allowed. */
sluice_status pf_allowance_check(pf_charge charge, uint64_t bytes, sluice_error *err);
/* After a write: counts its bytes. QUOTA if concurrent writes have taken its room. */
sluice_status pf_allowance_count(pf_charge charge, uint64_t bytes, sluice_error *err);

#endif
