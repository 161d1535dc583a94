/*
 * Withdraws from a replaced primary the access that its successor has withdrawn, without fetching anything.
 *
 * Invariant: access is only ever removed. A token stays if the archive's newer record grants it no less, and a user if
 * that record lists it. The record's revision is not adopted, so a standby later applies the record in full.
 *
 * A tenant that the successor has removed may have uncopied commits. It loses all access, and becomes a removed graph that
 * never expires. A standby then deletes it, sets it aside, or revives it (standby.c).
 *
 * Each step replaces or renames the entry (host/disk/entry.h), and can be repeated.
 */
#ifndef HOST_FAILOVER_WITHDRAW_H
#define HOST_FAILOVER_WITHDRAW_H

#include "host/backup/reduce.h"

#define HOST_WITHDRAWN_UNTIL UINT64_C(253402300799) /* the end of the year 9999 */

/* Reads host.json again. ALREADY_EXISTS if the archive is that of another directory. */
sluice_status host_withdraw_refresh(host_transfer *transfer, sluice_error *err);
/* For a fenced host. `keys` are as host_record_keys gives them, and each is locked. One failure does not stop the others. */
sluice_status host_withdraw_access(host_transfer *transfer, const pf_buffer *keys, bool *ret_changed,
                                   sluice_error *err);
/* For one key, whose lock the caller holds. A removed tenant only loses its tokens and users. */
sluice_status host_withdraw_tokens(host_transfer *transfer, const char *key, sluice_error *err);

#endif
